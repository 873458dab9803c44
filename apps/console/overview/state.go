package overview

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// checkWait is for how long after its start a page waits for a check.
const checkWait = 3 * time.Second

// state is what the pages show. A part that could not be loaded is nil.
type state struct {
	vitals  []admin.NodeVitals
	history *admin.ClusterHistory
	trends  *admin.Trends
	// check is nil before the first has ended. isChecked is false if the cluster has changed since.
	check     *check
	isChecked bool
	// refusal is set if the user may not describe the cluster.
	refusal error
}

// loadState asks for all parts at once, so that a silent node is waited for only once.
func loadState(r *web.Request, withTrends bool) (*state, error) {
	s, c, deadline := &state{}, checkers.Of(r), time.Now().Add(checkWait)
	var loads panics.Group
	defer loads.Wait()
	// The vitals have the same errors.
	loads.Go(func() { s.history, _ = history.Client(r).ClusterHistory(r.Context()) })
	if withTrends {
		loads.Go(func() { s.trends = c.loadTrends(r) })
	}
	var err error
	s.vitals, err = r.Admin().Vitals(r.Context())
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(s.vitals, func(n admin.NodeVitals) bool { return web.IsForbidden(n.Err) }); i >= 0 {
		s.refusal = s.vitals[i].Err
		return s, nil
	}
	s.check, s.isChecked = c.current(r, s.vitals, deadline)
	if s.check != nil && web.IsForbidden(s.check.err) {
		s.refusal = s.check.err
	}
	return s, nil
}

// cluster returns the state of the last check; nil if there is none.
func (s *state) cluster() *admin.Cluster {
	if s.check == nil {
		return nil
	}
	return s.check.cluster
}

// hidesTopics reports whether there are topics that the user may not see.
func (s *state) hidesTopics() bool {
	return slices.ContainsFunc(s.vitals, func(n admin.NodeVitals) bool { return n.HidesTopics })
}

// isSilent reports whether a node has not answered at all.
func isSilent(n *admin.NodeVitals) bool {
	return n.Err != nil && !errors.Is(n.Err, admin.ErrNotReported) && !web.IsForbidden(n.Err)
}

// node is all that is known of a node. Each part may be nil.
type node struct {
	id      int32
	member  *admin.Node
	vitals  *admin.NodeVitals
	history *admin.History
	// isPartial is set if the counts of member lack topics that the user may not see.
	isPartial bool
}

// nodes returns the registered nodes, and those that only have replicas, by ID.
func (s *state) nodes() (all []node) {
	for i := range s.vitals {
		all = append(all, node{id: s.vitals[i].ID, vitals: &s.vitals[i]})
	}
	if cluster := s.cluster(); cluster != nil {
		for i := range cluster.Nodes {
			at := slices.IndexFunc(all, func(n node) bool { return n.id == cluster.Nodes[i].ID })
			if at < 0 {
				at = len(all)
				all = append(all, node{id: cluster.Nodes[i].ID})
			}
			all[at].member = &cluster.Nodes[i]
		}
	}
	isPartial := s.hidesTopics()
	for i := range all {
		all[i].isPartial = isPartial
		if s.history != nil {
			all[i].history = s.history.Nodes[all[i].id]
		}
	}
	slices.SortFunc(all, func(a, b node) int { return int(a.id) - int(b.id) })
	return all
}

// reports reports whether the node has sent its vitals.
func (n node) reports() bool { return n.vitals != nil && n.vitals.Err == nil }

// isUp reports whether the node answers and takes part in the cluster.
func (n node) isUp() bool { return n.vitals != nil && !n.vitals.Fenced && !isSilent(n.vitals) }

// status returns the node's state in a word or two.
func (n node) status() web.Cell {
	switch v := n.vitals; {
	case v == nil:
		return web.Badge("Gone", web.Bad)
	case isSilent(v) && v.Fenced:
		return web.Badge("Down", web.Bad)
	case isSilent(v):
		return web.Badge("No answer", web.Bad)
	case v.Disk.Full:
		return web.Badge("Disk full", web.Bad)
	case v.Fenced:
		return web.Badge("Fenced", web.Bad)
	case v.Unready != "":
		return web.Badge("Not ready", web.Warning)
	case n.member != nil && n.member.Cordoned:
		return web.Badge("Drained", web.Info)
	}
	return web.Badge("Up", web.Good)
}
