package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// Position is a place in a partition. A position outside the partition becomes the nearest position
// in it. The zero value is the committed offset.
type Position struct {
	spec  offsets.Spec
	shift int64 // the distance from the committed offset, if spec is nowhere
}

// AtStart is the position of the oldest record.
func AtStart() Position { return Position{spec: offsets.Spec{Kind: offsets.AtStart}} }

// AtEnd is the position after the newest record.
func AtEnd() Position { return Position{spec: offsets.Spec{Kind: offsets.AtEnd}} }

// AtOffset is the position of the record with an offset.
func AtOffset(offset int64) Position {
	return Position{spec: offsets.Spec{Kind: offsets.AtOffset, N: offset}}
}

// AtTime is the position of the first record at or after a time, or else the end.
func AtTime(t time.Time) Position {
	return Position{spec: offsets.Spec{Kind: offsets.AtTime, N: t.UnixMilli()}}
}

// ShiftBy is the position n offsets after the committed one, or before it if n is negative. A
// partition without a committed offset is refused with [ErrNoCommittedOffset]. For a whole topic,
// ShiftBy(0) leaves such a partition out if another has an offset.
func ShiftBy(n int64) Position { return Position{shift: n} }

// ResetTarget is where a group is to continue in a topic.
type ResetTarget struct {
	Topic      string
	Partitions []int32 // none: all
	To         Position
}

// Reset is a partition's committed offset before and after a reset.
type Reset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed *int64 `json:"committed"` // before; nil: none
	To        int64  `json:"to"`
	Err       error  `json:"-"` // why the commit has failed
	// Streams is true if a stream application has committed the offset. Its stores do not move.
	Streams bool `json:"streams,omitempty"`
	// LogStart is the partition's oldest offset.
	LogStart int64 `json:"log_start"`
}

// Skipped counts the unread offsets before To that the partition still has. Without a committed
// offset, all are unread.
func (r Reset) Skipped() int64 {
	from := r.LogStart
	if r.Committed != nil {
		from = max(from, *r.Committed)
	}
	return max(r.To-from, 0)
}

// PlanReset returns what [Client.ResetGroup] would commit, in the order of the targets. It changes
// nothing. A group with members is [ErrGroupHasMembers], and a share group [ErrGroupType].
func (c *Client) PlanReset(ctx context.Context, group string, targets ...ResetTarget) ([]Reset, error) {
	if err := validateReset(c.findGroup(ctx, group)); err != nil {
		return nil, err
	}
	committed, err := offsets.Committed(ctx, c.kadm, group)
	if err != nil {
		return nil, err
	}
	return planResets(ctx, c.kadm, committed, targets)
}

func planResets(ctx context.Context, a *kadm.Client, committed kadm.OffsetResponses, targets []ResetTarget) ([]Reset, error) {
	var all []Reset
	var named kadm.TopicsSet
	for _, t := range targets {
		resets, err := t.plan(ctx, a, committed)
		if err != nil {
			return nil, err
		}
		for _, r := range resets {
			if named.Lookup(r.Topic, r.Partition) {
				return nil, fmt.Errorf("%s/%d is in two targets", r.Topic, r.Partition)
			}
			named.Add(r.Topic, r.Partition)
		}
		all = append(all, resets...)
	}
	return all, nil
}

// ResetGroup commits other offsets for a group without members, and creates a missing group. It
// commits nothing unless [Client.PlanReset] succeeds for every target.
//
// If the commit fails, each result reports its own error, and the first of them is returned too.
func (c *Client) ResetGroup(ctx context.Context, group string, targets ...ResetTarget) ([]Reset, error) {
	resets, err := c.PlanReset(ctx, group, targets...)
	if err != nil {
		return nil, err
	}
	return resets, c.CommitResets(ctx, group, resets)
}

// CommitResets commits exactly the offsets from [Client.PlanReset], and sets the error of each
// reset. It returns the first error.
func (c *Client) CommitResets(ctx context.Context, group string, resets []Reset) error {
	commit := kadm.Offsets{}
	for _, r := range resets {
		commit.Add(kadm.Offset{Topic: r.Topic, Partition: r.Partition, At: r.To, LeaderEpoch: -1})
	}
	done, err := c.kadm.CommitOffsets(ctx, group, commit)
	var first error
	for i := range resets {
		r := &resets[i]
		r.Err = cmp.Or(err, done[r.Topic][r.Partition].Err)
		if errors.Is(r.Err, kerr.UnknownMemberID) {
			r.Err = refuse(errors.Join(ErrGroupHasMembers, r.Err), "%s has new members: stop them first (%v)", group, r.Err)
		}
		first = cmp.Or(first, r.Err)
	}
	return cmp.Or(first, err)
}

// validateReset returns an error if a group cannot be reset: its members would overwrite the
// offsets. A missing group can be reset; the commit creates it.
func validateReset(s Group, err error) error {
	switch {
	case errors.Is(err, ErrUnknownGroup):
		return nil
	case err != nil:
		return err
	case s.Type == shareKind:
		return refuse(ErrGroupType, "%s is a share group, and commits no offsets", s.Name)
	case len(s.Members) > 0 || s.State != "Empty":
		return refuse(ErrGroupHasMembers, "%s is %s and has members (%d): stop them first, or they overwrite the offsets",
			s.Name, s.State, len(s.Members))
	}
	return nil
}

// plan returns the offsets to commit.
func (t ResetTarget) plan(ctx context.Context, a *kadm.Client, committed kadm.OffsetResponses) ([]Reset, error) {
	topics, err := a.ListTopicsWithInternal(ctx, t.Topic)
	if err != nil {
		return nil, err
	}
	if err := topics[t.Topic].Err; err != nil {
		return nil, &TopicError{t.Topic, err}
	}
	chosen, err := choosePartitions(t.Topic, topics[t.Topic].Partitions.Numbers(), t.Partitions)
	if err != nil {
		return nil, err
	}
	b, err := offsets.ListBounds(ctx, a, false, t.Topic, t.To.spec)
	if err != nil {
		return nil, err
	}
	if err := b.Problems(chosen); err != nil {
		return nil, err
	}
	if t.To == ShiftBy(0) && len(t.Partitions) == 0 {
		kept := slices.DeleteFunc(slices.Clone(chosen), func(p int32) bool {
			o, found := committed.Lookup(t.Topic, p)
			return !found || o.Err == nil && o.At < 0
		})
		if len(kept) > 0 {
			chosen = kept
		}
	}
	return t.To.rows(b, chosen, committed)
}

// choosePartitions returns the wanted partitions, all if none is named.
func choosePartitions(topic string, all, wanted []int32) ([]int32, error) {
	if len(wanted) == 0 {
		return all, nil
	}
	for _, p := range wanted {
		if !slices.Contains(all, p) {
			return nil, fmt.Errorf("%s has no partition %d: it has %d", topic, p, len(all))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(wanted))), nil
}

// rows resolves the position in each partition.
func (g Position) rows(b *offsets.Bounds, partitions []int32, committed kadm.OffsetResponses) ([]Reset, error) {
	rows := []Reset{}
	for _, p := range partitions {
		r := Reset{Topic: b.Topic, Partition: p, LogStart: b.In(b.Start, p)}
		if o, ok := committed.Lookup(b.Topic, p); ok && o.Err == nil && o.At >= 0 {
			r.Committed = &o.At
			r.Streams = strings.HasPrefix(o.Metadata, manifest.BookmarkPrefix)
		}
		switch {
		case g.spec.Kind != offsets.Nowhere:
			r.To = b.Offset(p, g.spec)
		case r.Committed == nil:
			return nil, fmt.Errorf("%s partition %d: %w to count %+d from", b.Topic, p, ErrNoCommittedOffset, g.shift)
		default:
			r.To = *r.Committed + min(g.shift, math.MaxInt64-*r.Committed)
		}
		r.To = min(max(r.To, r.LogStart), b.In(b.End, p))
		rows = append(rows, r)
	}
	return rows, nil
}
