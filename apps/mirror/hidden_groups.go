package mirror

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

const (
	// hiddenInterval is how often the source is asked for a hidden group. It logs each refusal.
	hiddenInterval = 10 * time.Second
	// goneMemory is for how long a confirmed deletion is remembered, for copies that lag.
	goneMemory = time.Hour
)

var errGroupHidden = errors.New("the mirror's user lacks the right Describe on it at the source, so it keeps its " +
	"last settings and state. Grant that right, or add it to the mirror's --exclude-groups")

// groupSights records whether a group that a cut lacks is deleted or hidden. It has the groups with
// settings or a queue's state. All times are those of the source's cuts.
type groupSights map[string]groupSight

type groupSight struct {
	// shownSince is the time from which on cuts have all of the group; zero if none is known to.
	shownSince time.Time
	// hiddenAt is when the source has last refused it, and goneAt when it has confirmed its absence.
	hiddenAt, goneAt time.Time
}

// confirms reports whether the source really lacks what a cut lacks of a group. The source is
// asked about an unknown group with the next cut.
func (all groupSights) confirms(group string, cut time.Time) bool {
	s, isKnown := all[group]
	if !isKnown {
		all[group] = groupSight{}
	}
	return !s.shownSince.IsZero() && !cut.Before(s.shownSince)
}

// noteCut returns the groups to ask the source about.
func (all groupSights) noteCut(cut *mirroring.Cut, selects func(group string) bool) (absent []string) {
	present := map[string]bool{}
	for _, g := range cut.GroupSettings {
		present[g.Group] = true
	}
	for _, t := range cut.Topics {
		for _, p := range t.Partitions {
			for _, state := range p.States {
				present[state.Group] = true
			}
		}
	}
	for group := range present {
		if group != "" && selects(group) && (!all.confirms(group, cut.Time) || !all[group].goneAt.IsZero()) {
			all[group] = groupSight{shownSince: cut.Time}
		}
	}
	for group, s := range all {
		switch {
		case present[group], cut.Time.Sub(s.hiddenAt) < hiddenInterval:
		case s.goneAt.IsZero():
			absent = append(absent, group)
		case cut.Time.Sub(s.goneAt) > goneMemory:
			delete(all, group)
		}
	}
	return absent
}

// noteAnswer takes the source's answer for a group that a cut lacks. The group must be visible both
// before and after that cut, since a right can be granted at any time.
func (all groupSights) noteAnswer(group string, cut time.Time, err error) {
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		all[group] = groupSight{hiddenAt: cut}
	case err != nil && !errors.Is(err, kerr.CoordinatorNotAvailable):
		all[group] = groupSight{}
	case all.confirms(group, cut):
		all[group] = groupSight{shownSince: all[group].shownSince, goneAt: cut}
	default:
		all[group] = groupSight{shownSince: cut.Add(time.Nanosecond)}
	}
}

// ask needs the node that has sent the cut, since another may not know of a changed ACL yet.
func (all groupSights) ask(ctx context.Context, node kmsg.Requestor, groups []string, cut time.Time) error {
	for some := range slices.Chunk(groups, offsetsPerRequest) {
		r, err := (&kmsg.FindCoordinatorRequest{CoordinatorKeys: some}).RequestWith(ctx, node)
		if err != nil {
			return err
		}
		if len(r.Coordinators) != len(some) {
			return errors.New("the source has not answered for each group")
		}
		for _, c := range r.Coordinators {
			all.noteAnswer(c.Key, cut, kerr.ErrorForCode(c.ErrorCode))
		}
	}
	return nil
}

// visibleGroups is groups without the hidden ones, which the right to describe a cluster lists too.
func (c *cluster) visibleGroups(ctx context.Context) (map[string]bool, error) {
	all, err := c.groups(ctx)
	if err != nil {
		return nil, err
	}
	_, failed := c.committed(ctx, sortedKeys(all), false)
	for name, err := range failed {
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			delete(all, name)
		}
	}
	return all, nil
}
