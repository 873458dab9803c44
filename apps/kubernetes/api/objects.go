package api

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Metadata is common to all objects. The types here have only the fields that Troupe reads.
type Metadata struct {
	Name, UID, ResourceVersion           string
	Generation                           int64
	CreationTimestamp, DeletionTimestamp time.Time
	Labels, Annotations                  map[string]string
}

// StatefulSet runs the nodes of a cluster.
type StatefulSet struct {
	Metadata Metadata
	Spec     struct {
		Replicas, MinReadySeconds int32
		Selector                  struct{ MatchLabels map[string]string }
		Template                  struct{ Metadata Metadata }
	}
	Status struct {
		ObservedGeneration int64
		UpdateRevision     string
	}
}

// Pod runs one node.
type Pod struct {
	Metadata Metadata
	Status   struct {
		Conditions []struct {
			Type, Status       string
			LastTransitionTime time.Time
		}
		ContainerStatuses []struct {
			Name  string
			State struct{ Running *struct{} }
		}
	}
}

// Machine is a Node of Kubernetes. In Troupe, a node is a broker.
type Machine struct {
	Metadata Metadata
	Status   struct {
		Addresses []struct{ Type, Address string }
	}
}

// Service leads clients from outside Kubernetes to one node.
type Service struct {
	Spec struct {
		Type  string
		Ports []struct{ Port, NodePort int }
	}
	Status struct {
		LoadBalancer struct {
			Ingress []struct{ IP, Hostname string }
		}
	}
}

type object = map[string]any

func (c *Client) corePath(rest string) string {
	return "/api/v1/namespaces/" + c.namespace + "/" + rest
}

func (c *Client) statefulSetPath(name string) string {
	return "/apis/apps/v1/namespaces/" + c.namespace + "/statefulsets/" + url.PathEscape(name)
}

func get[T any](ctx context.Context, c *Client, path string) (*T, error) {
	result := new(T)
	return result, c.send(ctx, http.MethodGet, path, nil, result)
}

// Machine reads a Node.
func (c *Client) Machine(ctx context.Context, name string) (*Machine, error) {
	return get[Machine](ctx, c, "/api/v1/nodes/"+url.PathEscape(name))
}

// Service reads a Service.
func (c *Client) Service(ctx context.Context, name string) (*Service, error) {
	return get[Service](ctx, c, c.corePath("services/"+url.PathEscape(name)))
}

// StatefulSet reads a StatefulSet.
func (c *Client) StatefulSet(ctx context.Context, name string) (*StatefulSet, error) {
	return get[StatefulSet](ctx, c, c.statefulSetPath(name))
}

// Pods lists the pods that a StatefulSet selects.
func (c *Client) Pods(ctx context.Context, set *StatefulSet) ([]Pod, error) {
	var labels []string
	for name, value := range set.Spec.Selector.MatchLabels {
		labels = append(labels, name+"="+value)
	}
	list, err := get[struct{ Items []Pod }](ctx, c, c.corePath("pods?labelSelector="+url.QueryEscape(strings.Join(labels, ","))))
	return list.Items, err
}

// Annotate changes annotations of a StatefulSet, and removes those with an empty value. It fails if
// the set has changed since it was read, and otherwise brings set up to date.
func (c *Client) Annotate(ctx context.Context, set *StatefulSet, annotations map[string]string) error {
	changes := object{}
	for name, value := range annotations {
		switch value {
		case set.Metadata.Annotations[name]:
		case "":
			changes[name] = nil
		default:
			changes[name] = value
		}
	}
	if len(changes) == 0 {
		return nil
	}
	var changed StatefulSet
	patch := object{"metadata": object{"resourceVersion": set.Metadata.ResourceVersion, "annotations": changes}}
	err := c.send(ctx, http.MethodPatch, c.statefulSetPath(set.Metadata.Name), patch, &changed)
	if err == nil {
		*set = changed
	}
	return err
}

// Evict deletes a pod if its disruption budget allows that. The budget is shared with drains of
// machines, so the two never stop a pod each.
func (c *Client) Evict(ctx context.Context, pod Metadata) error {
	eviction := object{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": object{"name": pod.Name},
		"deleteOptions": object{"preconditions": object{"uid": pod.UID}}}
	return c.send(ctx, http.MethodPost, c.corePath("pods/"+pod.Name+"/eviction"), eviction, nil)
}

// Delete deletes a pod unless it has changed since it was read.
func (c *Client) Delete(ctx context.Context, pod Metadata) error {
	options := object{"preconditions": object{"uid": pod.UID, "resourceVersion": pod.ResourceVersion}}
	return c.send(ctx, http.MethodDelete, c.corePath("pods/"+pod.Name), options, nil)
}
