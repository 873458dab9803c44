package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// PrepareScale asks the operator to drain the nodes beyond a count, and waits until their pods can
// stop. With the present count or more it cancels an earlier request. It changes no replica count.
func PrepareScale(ctx context.Context, client *api.Client, name string, nodes int32, report func(string)) error {
	report = onChange(report)
	count, isRequested := fmt.Sprint(nodes), false
	for isOpen := true; isOpen; isOpen = delay.For(ctx, pollInterval/2) {
		set, err := client.StatefulSet(ctx, name)
		notes := set.Metadata.Annotations
		switch {
		case api.IsNotFound(err): // Argo CD runs the hook before the first installation too
			report("there is no StatefulSet " + name + ", so there is nothing to drain")
			return nil
		case err != nil:
		case nodes >= set.Spec.Replicas:
			err = client.Annotate(ctx, set, map[string]string{scaleToKey: "", drainedToKey: "", refusalKey: ""})
			if err == nil {
				return nil
			}
		case !isRequested:
			err = client.Annotate(ctx, set, map[string]string{scaleToKey: count, drainedToKey: "", refusalKey: ""})
			isRequested = err == nil
		case notes[scaleToKey] != count:
			return fmt.Errorf("cannot scale down to %d: %s", nodes, cmp.Or(notes[refusalKey], "the request was cancelled"))
		case notes[drainedToKey] == count:
			return nil
		default:
			report(notes[statusKey])
		}
		if err != nil && !api.IsConflict(err) {
			report("retrying: " + err.Error())
		}
	}
	return ctx.Err()
}

// wantedNodes returns the count of nodes that stay.
func wantedNodes(set *api.StatefulSet) int32 {
	if n, err := strconv.ParseUint(set.Metadata.Annotations[scaleToKey], 10, 31); err == nil {
		return min(int32(n), set.Spec.Replicas)
	}
	return set.Spec.Replicas
}

// scaleRefusal returns why a cluster cannot lose some nodes together; empty if it can.
func scaleRefusal(state *admin.Cluster, leaving []int32) string {
	voters := filter(state.Nodes, func(n admin.Node) bool { return n.Role == admin.Voter || n.Role == admin.Leader })
	stays := func(n admin.Node) bool { return !slices.Contains(leaving, n.ID) }
	staying := filter(state.Nodes, stays)
	for _, n := range staying {
		if n.State != admin.Alive {
			return fmt.Sprintf("node %d is down: bring it back or remove it first", n.ID)
		}
	}
	for _, p := range state.Partitions {
		if replicas := len(p.Replicas) - len(p.Removing); replicas > len(staying) {
			return fmt.Sprintf("%s has %d replicas: lower its replication factor first", p.Name(), replicas)
		}
	}
	if left := len(filter(voters, stays)); 2*left <= len(voters) {
		return fmt.Sprintf("only %d of %d voters would be left: remove fewer nodes at a time", left, len(voters))
	}
	return ""
}

// scaler takes one step of a scale-down.
type scaler struct {
	api     *api.Client
	set     *api.StatefulSet
	cluster *admin.Client
}

func (s *scaler) cordoned() (nodes []int32) {
	for _, word := range listIn(s.set, cordonedKey) {
		if n, err := nodeOf(word); err == nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (s *scaler) setCordoned(ctx context.Context, nodes []int32) error {
	return s.api.Annotate(ctx, s.set, map[string]string{cordonedKey: text.Join(slices.Compact(slices.Sorted(slices.Values(nodes))), ",")})
}

// step returns an empty status if there is nothing to do.
func (s *scaler) step(ctx context.Context) (status string, err error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	wanted := wantedNodes(s.set)
	isShrinking := wanted < s.set.Spec.Replicas
	if !isShrinking {
		err := s.api.Annotate(ctx, s.set, map[string]string{scaleToKey: "", drainedToKey: ""})
		if err != nil || len(s.cordoned()) == 0 {
			return "", err
		}
	}
	state, err := s.cluster.DescribeCluster(ctx)
	if err != nil {
		return "", err
	}
	for _, id := range s.cordoned() {
		if id < wanted || id >= s.set.Spec.Replicas {
			return s.release(ctx, id, state.Node(id))
		}
	}
	return s.drain(ctx, state, wanted)
}

// release ends the drain of a node: it is removed if its pod is gone, and else taken into use
// again. node is nil if it is not registered.
func (s *scaler) release(ctx context.Context, id int32, node *admin.Node) (status string, err error) {
	status = fmt.Sprintf("removing node %d from the cluster", id)
	switch {
	case node == nil:
	case id < s.set.Spec.Replicas:
		status = fmt.Sprintf("cancelling the drain of node %d", id)
		_, err = s.cluster.Undrain(ctx, id)
	case node.State == admin.Alive:
		return fmt.Sprintf("waiting: node %d is stopping", id), nil
	case node.Replicas > 0:
		return fmt.Sprintf("draining node %d, whose pod is gone", id), s.moveAway(ctx, id)
	default:
		// A later node with this ID must not inherit the cordon.
		_, err = s.cluster.Undrain(ctx, id)
		if err == nil {
			err = s.cluster.RemoveNode(ctx, id, admin.RemoveOptions{})
		}
	}
	if err != nil {
		return "", err
	}
	return status, s.setCordoned(ctx, filter(s.cordoned(), func(other int32) bool { return other != id }))
}

// drain moves all replicas to the nodes that stay, and reports when that is done.
func (s *scaler) drain(ctx context.Context, state *admin.Cluster, wanted int32) (status string, err error) {
	var leaving []int32
	left := 0
	for _, n := range state.Nodes {
		if n.ID >= wanted && n.ID < s.set.Spec.Replicas {
			leaving = append(leaving, n.ID)
			left += n.Replicas
		}
	}
	if reason := scaleRefusal(state, leaving); reason != "" {
		return "scale-down refused: " + reason, s.api.Annotate(ctx, s.set, map[string]string{scaleToKey: "", drainedToKey: "", refusalKey: reason})
	}
	// The count of replicas is final only if the nodes were cordoned before it was taken.
	isDone := left == 0 && !slices.ContainsFunc(leaving, func(id int32) bool { return state.Node(id).State == admin.Alive && !state.Node(id).Cordoned })
	if err := s.setCordoned(ctx, append(s.cordoned(), leaving...)); err != nil {
		return "", err
	}
	for _, id := range leaving {
		if err := s.moveAway(ctx, id); err != nil {
			return "", err
		}
	}
	status, drainedTo := fmt.Sprintf("draining down to %d nodes: %s left to move", wanted, text.Plural(left, "replica")), ""
	if isDone {
		status, drainedTo = fmt.Sprintf("drained: waiting for the replica count to be lowered to %d", wanted), fmt.Sprint(wanted)
	}
	return status, s.api.Annotate(ctx, s.set, map[string]string{drainedToKey: drainedTo, refusalKey: ""})
}

// moveAway cordons a node, and starts the moves that are not in progress yet.
func (s *scaler) moveAway(ctx context.Context, id int32) error {
	result, err := s.cluster.Drain(ctx, id, admin.DrainOptions{})
	for _, move := range result.Moves {
		err = cmp.Or(err, move.Err)
	}
	if err != nil {
		return fmt.Errorf("drain node %d: %w", id, err)
	}
	return nil
}
