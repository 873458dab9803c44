package kubernetes

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// brokenFactor is how many times the settling time a pod is unready before it counts as broken.
// A pod that only restarts keeps its old template, which is known to work.
const brokenFactor = 3

// rollout has the facts that decide which pod restarts next.
type rollout struct {
	name     string
	replicas int32
	pods     []pod
	// settling is how long a pod must have been ready before another one stops.
	settling          time.Duration
	interruptible     []string
	allowsFullRestart bool
	// outages has what the stop of each registered node would cause. It is nil if the cluster has not
	// answered, for the reason in unknown.
	outages map[int32]*admin.Outage
	unknown error
}

// restart is the next step of a rollout. The zero value means that the rollout is complete.
type restart struct {
	pods []pod
	// evicts is set if the disruption budget must agree.
	evicts bool
	status string
}

func waiting(format string, args ...any) restart {
	return restart{status: "waiting: " + fmt.Sprintf(format, args...)}
}

func (r *rollout) outdated() []pod {
	return filter(r.pods, func(p pod) bool { return p.isOutdated && !p.isTerminating && p.node < r.replicas })
}

// crashed returns the outdated pods whose node is broken and does not run. They need no forecast,
// which takes so long without a quorum that a restarting pod changes before it can be deleted.
func (r *rollout) crashed() []pod {
	return filter(r.outdated(), func(p pod) bool { return !p.isRunning && p.age >= brokenFactor*r.settling })
}

// next replaces broken pods first, since the new template may be their fix. A ready pod stops only
// while all others are ready, so a bad template takes down one pod at most.
func (r *rollout) next() restart {
	outdated := r.outdated()
	incompatible := filter(outdated, func(p pod) bool { return p.hasOtherSecurity })
	switch {
	case len(incompatible) > 0 && (r.allowsFullRestart || r.replicas == 1):
		return restart{pods: incompatible, status: "restarting all pods together to switch TLS or SASL"}
	case slices.ContainsFunc(incompatible, func(p pod) bool { return p.isReady }):
		return waiting("switching TLS or SASL restarts all pods together: set rollout.allowFullRestart=true, or roll back")
	}
	for _, p := range append(r.crashed(), outdated...) {
		if !p.isReady && p.age >= brokenFactor*r.settling && r.canStopBroken(p) {
			return restart{pods: []pod{p}, status: "replacing " + p.Name + ", which is not ready"}
		}
	}
	if reason := r.unsettled(); reason != "" {
		return waiting("%s", reason)
	}
	for _, p := range outdated {
		if r.replicas == 1 || r.harm(p) == "" {
			return restart{pods: []pod{p}, evicts: true, status: "restarting " + p.Name}
		}
	}
	if len(outdated) > 0 {
		return waiting("%s", r.harm(outdated[0]))
	}
	return restart{}
}

// canStopBroken reports whether writes do not depend on a pod that is not ready. It may still vote,
// and have replicas in sync.
func (r *rollout) canStopBroken(p pod) bool {
	switch {
	case !p.isRunning, r.replicas == 1:
		return true
	case r.outages == nil:
		return !slices.ContainsFunc(r.pods, func(p pod) bool { return p.isReady })
	}
	return !slices.ContainsFunc(r.pods, func(p pod) bool { return p.isTerminating }) && (r.outages[p.node] == nil || r.harm(p) == "")
}

// unsettled names a pod that the cluster cannot rely on; empty if there is none.
func (r *rollout) unsettled() string {
	for _, p := range r.pods {
		switch {
		case p.isTerminating || p.node >= r.replicas:
			return p.Name + " is stopping"
		case !p.isReady:
			return p.Name + " is not ready"
		case p.age < r.settling:
			return p.Name + " has only just become ready"
		}
	}
	for node := range r.replicas {
		if !slices.ContainsFunc(r.pods, func(p pod) bool { return p.node == node }) {
			return podName(r.name, node) + " does not exist"
		}
	}
	return ""
}

// harm describes the writes that could stop with a pod; empty if none would.
func (r *rollout) harm(p pod) string {
	o := r.outages[p.node]
	switch {
	case r.outages == nil:
		return fmt.Sprintf("cannot check whether %s is safe to stop: %v", p.Name, r.unknown)
	case o == nil:
		return p.Name + " is not a member of the cluster"
	case o.LosesMajority:
		return fmt.Sprintf("stopping %s would leave %d of %d voters, which is no majority", p.Name, o.VotersLeft, o.Voters)
	}
	stopped := filter(o.Partitions, func(s admin.StoppedPartition) bool { return !r.mayInterrupt(s) })
	if len(stopped) == 0 {
		return ""
	}
	first := stopped[0]
	harm := fmt.Sprintf("stopping %s would stop writes to %s, such as %s", p.Name, text.Plural(len(stopped), "partition"), first.Name())
	if first.UnderReplicated() || first.Moving() {
		return harm + ", which has replicas out of sync"
	}
	return harm + ", which has no replica to spare: add replicas, or list the topic in rollout.interruptTopics"
}

// mayInterrupt never accepts an unclean election, which would lose records.
func (r *rollout) mayInterrupt(s admin.StoppedPartition) bool {
	return s.Effect != admin.EffectUncleanElection && slices.ContainsFunc(r.interruptible, func(pattern string) bool {
		matches, _ := path.Match(pattern, s.Topic) // a wrong pattern allows nothing
		return matches
	})
}
