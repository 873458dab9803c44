package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
)

// unfenceTimeout is how long the removal of the fence can delay a stop.
const unfenceTimeout = 5 * time.Second

var errHoldEnded = fmt.Errorf("%w: their records may now wait for their turn", errTopicsChanged)

// rollbackGuard keeps release 0.3.0 from a bookmark with waiting records. It would skip these
// entries, and process the records after the committed offset again.
//
// Either the order is held, so that no record passes another, or the manifest is fenced before such
// a bookmark is committed. Release 0.4.0 refuses a fenced manifest too, so an application that
// comes from there has no guard.
type rollbackGuard struct {
	*Runner
	layout *layout
	// active is false if the application needs no guard.
	active bool
	// held is true if records are processed in the order of their log, for the whole session.
	held bool
	// fencedEnd has an end of the manifest at which it had the fence. One task at a time takes it.
	fencedEnd chan int64
}

// sorts reports whether a plan has an input whose records wait for their turn.
func sorts(plan *graph.Plan) bool {
	return slices.ContainsFunc(plan.Parts, func(part *graph.Part) bool {
		return slices.ContainsFunc(part.Inputs, func(in *graph.Input) bool { return in.Sorted })
	})
}

func newRollbackGuard(ctx context.Context, c *claims, l *layout) (g *rollbackGuard, err error) {
	isNeeded := sorts(c.plan) && c.manifest.Predecessor() != manifest.Release040
	g = &rollbackGuard{Runner: c.Runner, layout: l, active: isNeeded || c.manifest.IsFenced()}
	g.fencedEnd = make(chan int64, 1)
	g.fencedEnd <- 0
	if isNeeded {
		g.held, err = g.mustHold(ctx, c.manifest)
	}
	return g, err
}

// mustHold reports whether the cluster is at the level of 0.3.0, or a copy of that release may be
// running. Such a copy can get the tasks back without reading the manifest.
func (g *rollbackGuard) mustHold(ctx context.Context, m *manifest.Manifest) (bool, error) {
	if m.IsFenced() {
		return false, nil
	}
	isOld, err := level.IsBelow(ctx, g.client.Kafka(), level.Release040)
	if isOld || err != nil || m.Predecessor() != manifest.Release030 {
		return isOld, err
	}
	members, err := g.members(ctx)
	for _, member := range members {
		if len(member.ProtocolMetadata) == 0 {
			return false, errors.New("the group is rebalancing")
		}
		if r := parseReport(member.ProtocolMetadata); r.Layout != g.layout.fingerprint && !r.Sorts {
			return true, nil
		}
	}
	return false, err
}

// holdHasEnded reports whether a new session would let records wait for their turn.
func (g *rollbackGuard) holdHasEnded(ctx context.Context) (bool, error) {
	if !g.held {
		return false, nil
	}
	m, err := g.readManifest(ctx)
	if err != nil {
		return false, err
	}
	held, err := g.mustHold(ctx, m)
	return !held && err == nil, err
}

// confirmHold returns nil if the tasks of a new assignment may start. The hold was decided before
// the copy joined, when the group still listed dead members. Only live ones finish a rebalance.
func (g *rollbackGuard) confirmHold(ctx context.Context) error {
	hasEnded := false
	err := g.persist(ctx, "its group", func() (err error) {
		hasEnded, err = g.holdHasEnded(ctx)
		return err
	})
	if hasEnded {
		return errHoldEnded
	}
	return err
}

func (g *rollbackGuard) members(ctx context.Context) ([]kmsg.DescribeGroupsResponseGroupMember, error) {
	q := kmsg.DescribeGroupsRequest{Groups: []string{g.plan.App}}
	r, err := q.RequestWith(ctx, g.client.Kafka())
	if err != nil {
		offsets.RefreshCoordinator(ctx, g.client.Kafka(), g.plan.App, err)
		return nil, err
	}
	if len(r.Groups) != 1 {
		return nil, offsets.ErrNotListed
	}
	if r.Groups[0].ErrorCode == kerr.GroupIDNotFound.Code {
		return nil, nil
	}
	return r.Groups[0].Members, fault.Explain("group "+g.plan.App, kerr.ErrorForCode(r.Groups[0].ErrorCode))
}

// fence returns nil once the manifest is fenced. A task calls it in each tenure, since another copy
// can have removed the fence while this one was no member.
func (g *rollbackGuard) fence(ctx context.Context) error {
	if !g.active {
		return nil
	}
	end, err := g.client.End(ctx, manifest.TopicOf(g.plan.App), 0)
	if err != nil {
		return err
	}
	var fenced int64
	select {
	case fenced = <-g.fencedEnd:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { g.fencedEnd <- fenced }()
	if end <= fenced {
		return nil
	}
	m, err := g.setFence(ctx, true)
	if err == nil {
		fenced = m.End
	}
	return err
}

// setFence returns the manifest as it was before the change.
func (g *rollbackGuard) setFence(ctx context.Context, fenced bool) (*manifest.Manifest, error) {
	m, err := g.readManifest(ctx)
	if err != nil {
		return nil, err
	}
	changed := slices.DeleteFunc(m.Claims(), func(e manifest.Entry) bool { return e.Fenced == fenced })
	for i := range changed {
		changed[i].Fenced = fenced
	}
	return m, g.writeManifest(ctx, changed)
}

// unfence is called after the copy has left its group. The last copy removes the fence unless
// records wait. If that fails, the fence stays until the next stop.
func (g *rollbackGuard) unfence(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, unfenceTimeout)
	defer cancel()
	if !g.active || !g.isAtRest(limited) {
		return
	}
	was, err := g.setFence(limited, false)
	switch {
	case was == nil || !was.IsFenced():
	case err == nil && g.isAtRest(limited):
		g.log(kgo.LogLevelInfo, "no records wait for their turn, so an earlier release can run the application")
	default: // a copy that has joined meanwhile may rely on the fence
		_ = g.persist(ctx, "its topics", func() error {
			_, err := g.setFence(ctx, true)
			return err
		})
	}
}

// isAtRest reports whether the group is known to have no members and no waiting records.
func (g *rollbackGuard) isAtRest(ctx context.Context) bool {
	if members, err := g.members(ctx); err != nil || len(members) > 0 {
		return false
	}
	committed, err := g.committedOffsets(ctx)
	waits := slices.ContainsFunc(committed.Sorted(), func(o kadm.OffsetResponse) bool {
		var mark bookmark
		mark.add(o.Metadata)
		return len(mark.waitingEntries(g.layout.topics[o.Topic])) > 0
	})
	return err == nil && len(committed) > 0 && !waits
}
