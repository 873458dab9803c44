package kubernetes

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
)

// nodeContainer is the name of the container with the broker. A pod can have sidecars.
const nodeContainer = "troupe"

// pod is the state of a node as Kubernetes reports it.
type pod struct {
	api.Metadata
	node int32
	// isOutdated is set if the pod is of an earlier template.
	isOutdated, hasOtherSecurity      bool
	isRunning, isReady, isTerminating bool
	// age is the time since isReady has changed.
	age time.Duration
}

// nodeOf returns the number at the end of a pod's name.
func nodeOf(name string) (int32, error) {
	n, err := strconv.ParseUint(name[strings.LastIndex(name, "-")+1:], 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%q is not the name of a StatefulSet's pod, which ends in a number", name)
	}
	return int32(n), nil
}

func podName(set string, node int32) string { return fmt.Sprint(set, "-", node) }

// podsOf returns the pods of a set, the highest number first.
func podsOf(set *api.StatefulSet, listed []api.Pod, now time.Time) (pods []pod) {
	for _, l := range listed {
		m := l.Metadata
		node, err := nodeOf(m.Name)
		if err != nil || m.Name != podName(set.Metadata.Name, node) {
			continue
		}
		p := pod{Metadata: m, node: node, age: now.Sub(m.CreationTimestamp), isTerminating: !m.DeletionTimestamp.IsZero(),
			isOutdated:       m.Labels["controller-revision-hash"] != set.Status.UpdateRevision,
			hasOtherSecurity: m.Annotations[securityKey] != set.Spec.Template.Metadata.Annotations[securityKey]}
		for _, c := range l.Status.Conditions {
			if c.Type == "Ready" {
				p.isReady = c.Status == "True"
				p.age = now.Sub(c.LastTransitionTime)
			}
		}
		for _, c := range l.Status.ContainerStatuses {
			p.isRunning = p.isRunning || c.Name == nodeContainer && c.State.Running != nil
		}
		p.isRunning = p.isRunning || p.isReady
		pods = append(pods, p)
	}
	slices.SortFunc(pods, func(a, b pod) int { return int(b.node - a.node) })
	return pods
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !keep(one) })
}

// listIn returns the elements of an annotation with commas.
func listIn(set *api.StatefulSet, key string) []string {
	return strings.FieldsFunc(set.Metadata.Annotations[key], func(r rune) bool { return r == ',' || r == ' ' })
}
