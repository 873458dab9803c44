package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/readiness"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// assess rehearses the mirror from its creation to its promotion, and adds to the plan what the
// standby would lack. The plan has the users and rights already.
func (s *survey) assess(ctx context.Context, set *message.SetMirror) error {
	var known standbyFindings
	err := insist(ctx, func() (err error) {
		known.inspection, err = s.inspect(ctx, s.img)
		return err
	})
	if err != nil {
		return s.unreachable(err)
	}
	r, err := s.rehearse(s.img)
	if err != nil {
		return err
	}
	if why := r.decide(set); r.img.Mirror(s.name) == nil { // it exists if the job has begun again
		return errors.New(cmp.Or(why, "the controller would not store the mirror"))
	}
	s.rehearseTopics(r)
	groups, unchecked := s.rehearseGroups(ctx, r)
	copied := r.img
	known.hasEmptyRegistry, _ = s.isRegistryEmpty(ctx, copied) // the conductor asks again
	known.streams.refusals = r.promoteStreams()
	known.refused = nil // the plan has them, and the missing rights
	known.unreadable = nil
	f := s.copyFacts(copied, &observation{}, known)
	f.Groups = groups
	f.Unchecked = unchecked
	s.plan.LeftBehind = append(s.plan.LeftBehind, readiness.Assess(f).Sentences()...)
	return nil
}

// rehearseTopics adds the controller's refusals to the conflicts.
func (s *survey) rehearseTopics(r *rehearsal) {
	for i, t := range s.plan.Topics {
		if t.Conflict != "" || s.copyOf(s.img, t.Name) != nil {
			continue
		}
		change := message.MirrorTopicChange{Op: message.MirrorCreate, Name: t.Name, Settings: s.settings[t.Name].kept,
			ReplicationFactor: cmp.Or(s.ReplicationFactor, -1),
			Partitions:        make([]message.MirrorPosition, t.Partitions)}
		if local := s.img.Topic(t.Name); local != nil {
			change.Op = message.MirrorAdopt
			change.ID = local.ID
			for n := range min(len(local.Partitions), t.Partitions) { // planExisting has judged the tiers
				change.Partitions[n].End = local.Partitions[n].Tier.OrZero().End
			}
		}
		s.plan.Topics[i].Conflict = r.alter(change)
	}
}

// rehearseGroups asks for the right DescribeConfigs only on the groups that have settings.
func (s *survey) rehearseGroups(ctx context.Context, r *rehearsal) (groups []readiness.Group, unchecked []string) {
	if !s.hasCuts || len(s.plan.MissingRights) > 0 {
		return nil, nil
	}
	cut := s.awaitCut(ctx)
	if cut == nil {
		return nil, []string{"the settings of groups, since the source has taken no cut yet"}
	}
	var hidden []string
	for _, g := range cut.GroupSettings {
		switch {
		case !s.selectsGroup(g.Group):
		case g.Values == nil:
			hidden = append(hidden, g.Group)
		default:
			groups = append(groups, readiness.Group{Name: g.Group, Missing: r.setGroup(g.Group, g.Values)})
		}
	}
	if len(hidden) > 0 {
		s.plan.MissingRights = append(s.plan.MissingRights, "DescribeConfigs on "+nameSome("group", hidden))
	}
	return groups, nil
}

// awaitCut returns one that the source takes after the call; nil if that takes too long.
func (s *survey) awaitCut(ctx context.Context) *mirroring.Cut {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout/2)
	defer cancel()
	began, cuts := time.Now(), newCutSync(s.link, nil, nil)
	for {
		if cuts.poll(ctx) == nil && cuts.newest != nil && !cuts.newest.at.Before(began) {
			return cuts.known
		}
		if !delay.For(ctx, cutPollInterval/4) {
			return cuts.known
		}
	}
}

// skippedError returns nil if each topic of a plan gets its copy. One that a group still reads in a
// failback gets it once the members have left.
func skippedError(outcome string, plan *protocol.MirrorPlan) error {
	var skipped []string
	for _, t := range plan.Topics {
		if t.Conflict != "" && !isCircle(t.Conflict) && !strings.Contains(t.Conflict, errGroupRuns.Error()) {
			skipped = append(skipped, t.Name)
		}
	}
	if len(skipped) == 0 {
		return nil
	}
	return fmt.Errorf("%s %s: apply the fix in the plan, or use --exclude-topics", outcome,
		text.Clip(nameSome("topic", skipped), 1000))
}
