package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/readiness"
)

// inspectionInterval is how often the source is inspected while no command asks for it.
const inspectionInterval = 30 * time.Second

// standby gathers the facts for readiness.Assess, and keeps the last ones when the source is gone.
type standby struct {
	*link
	watcher *watcher
	wake    chan struct{}

	mu    sync.Mutex
	known standbyFindings
}

// standbyFindings are the facts that no other part of a conductor has.
type standbyFindings struct {
	inspection
	// rights is nil until they have been read.
	rights  *sourceRights
	streams streamPlan
	// hasEmptyRegistry counts only while the schemas are not copied.
	hasEmptyRegistry bool
	// err is why the last round has failed.
	err error
}

func (s *standby) last() standbyFindings {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known
}

func (s *standby) update(edit func(*standbyFindings)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	edit(&s.known)
}

// readSource makes one round. A thorough one also reads what is otherwise read less often.
func (s *standby) readSource(ctx context.Context, thorough bool) error {
	img, m := s.mirror()
	if m == nil || m.State >= message.MirrorFailedOver {
		return nil
	}
	s.rereadRegistry(ctx, img)
	err := s.source.reach(ctx)
	if err == nil {
		err = cmp.Or(s.rereadRights(ctx), s.reinspect(ctx, img, thorough))
	}
	s.update(func(f *standbyFindings) { f.err = err })
	return err
}

func (s *standby) rereadRights(ctx context.Context) error {
	rights, err := s.rights.readRights(ctx)
	if err == nil {
		s.update(func(f *standbyFindings) { f.rights = rights })
	}
	return err
}

func (s *standby) reinspect(ctx context.Context, img *image.Image, thorough bool) error {
	if !thorough && time.Since(s.last().at) < inspectionInterval {
		return nil
	}
	found, err := s.inspect(ctx, img)
	s.update(func(f *standbyFindings) {
		if err == nil && !found.at.Before(f.at) {
			f.inspection = found
		}
	})
	return err
}

// replanStreams needs no source. A thorough call does not trust the last plan.
func (s *standby) replanStreams(thorough bool) (plan streamPlan, err error) {
	img, m := s.mirror()
	if m == nil {
		return plan, nil
	}
	if !thorough {
		plan = s.last().streams
	}
	plan, err = s.planStreams(img, s.watcher.last(), plan)
	s.update(func(f *standbyFindings) { f.streams = plan })
	return plan, err
}

// gaps makes no request. After the mirror's end, only the topics that are still copies count.
func (s *standby) gaps(img *image.Image, m *image.Mirror) readiness.Gaps {
	known, o := s.last(), s.watcher.last()
	f := s.copyFacts(img, o, known)
	if m.State >= message.MirrorFailedOver {
		return readiness.Assess(readiness.Facts{Topics: f.Topics, HasSchemas: f.HasSchemas})
	}
	conflicts, outdated := s.watcher.topics.lastProblems()
	for i, t := range f.Topics {
		if why := outdated[t.Name]; why != "" {
			f.Topics[i].Settings = append(slices.Clone(t.Settings), why)
		}
	}
	for _, name := range sortedKeys(conflicts) {
		if why := conflicts[name].reason; s.copyOf(img, name) == nil && !isCircle(why) {
			f.Topics = append(f.Topics, readiness.Topic{Name: name, Conflict: why})
		}
	}
	f.Groups = s.groupFacts(m, known)
	f.Rights = s.rights.rightsGaps(img, known.rights)
	f.Cuts = s.watcher.cuts.gaps(img, m, o)
	if o.sourceErr == nil {
		f.Failures = s.lastingProblems()
	}
	f.Unchecked = s.unchecked(m, o, known)
	return readiness.Assess(f)
}

// isCircle reports whether the cause of a conflict is that the source copies the topic from here,
// as with mirrors in both directions. Nothing is missing then.
func isCircle(conflict string) bool { return strings.Contains(conflict, "copy of this one") }

// copyFacts returns those of the copies, the hidden topics and the schemas. img has the mirror.
func (l *link) copyFacts(img *image.Image, o *observation, known standbyFindings) readiness.Facts {
	m, layers := img.Mirror(l.name), img.Layers(l.node.ID, l.node.Static)
	hasOwnSchemas := img.Topic(message.SchemasTopic) != nil && !known.hasEmptyRegistry
	f := readiness.Facts{HasSchemas: hasOwnSchemas || l.followsSchemas(img),
		CopiesSchemas: l.copyOf(img, message.SchemasTopic) != nil, HasRegistry: layers.Text("registry.listener") != ""}
	stale := l.staleOrigins(img, o, layers)
	for t := range img.TopicsOfMirror(l.name) {
		if !t.IsMirrored() {
			continue
		}
		one := readiness.Topic{Name: t.Name, HasCopy: true, IsDeleted: true, Refusal: known.streams.refusals[t.Name]}
		if l.selectsTopic(t.Name) {
			one.IsDeleted = o.isDeleted(t)
			one.IsHidden = isHidden(o.topics[t.Name])
			one.IsUnreadable = known.unreadable[t.Name]
			one.Stopped = t.Mirror.Stopped
			one.StaleOrigins = stale[t.Name]
			one.Settings = known.refused[t.Name]
			one.Validates = !f.HasSchemas && validates(img, t, layers)
		}
		f.Topics = append(f.Topics, one)
	}
	for _, name := range known.hiddenTopics {
		isWanted := m.State < message.MirrorFailedOver && !slices.Contains(m.PromotedTopics, name)
		if isWanted && l.copyOf(img, name) == nil {
			f.Topics = append(f.Topics, readiness.Topic{Name: name, IsHidden: true})
		}
	}
	return f
}

// groupFacts includes the groups that have only settings at the source.
func (s *standby) groupFacts(m *image.Mirror, known standbyFindings) (all []readiness.Group) {
	offsets, states := s.watcher.groups.last(), s.watcher.cuts.state.lastProblems()
	names := slices.Concat(sortedKeys(offsets.failed), offsets.ahead, sortedKeys(states),
		sortedKeys(known.hiddenGroups))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		g := readiness.Group{Name: name}
		if known.hiddenGroups[name] && !errors.Is(states[name], errGroupHidden) {
			g.Missing = append(g.Missing, "the mirror's user lacks the right Describe on it at the source")
		}
		if err := states[name]; err != nil {
			g.Missing = append(g.Missing, err.Error())
		}
		switch err := offsets.failed[name]; {
		case errors.Is(err, errHasMembers):
			g.Differs = append(g.Differs, err.Error())
		case isLasting(err):
			g.Missing = append(g.Missing, "its offsets are not copied: "+err.Error())
		case slices.Contains(offsets.ahead, name):
			g.Differs = append(g.Differs, aheadProblem)
		}
		if !hasMoved(m, name) {
			all = append(all, g)
		}
	}
	return all
}

// lastProblems returns the result of problem for all groups.
func (s *stateSync) lastProblems() map[string]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.problems)
}

func (s *standby) unchecked(m *image.Mirror, o *observation, known standbyFindings) (all []string) {
	const facts = "the source's topics, groups, settings and users"
	switch err := cmp.Or(o.sourceErr, known.err); {
	case known.at.IsZero():
		return []string{facts + ", since this controller has not been able to read them yet"}
	case err != nil:
		all = append(all, fmt.Sprintf("changes of %s since %s: %v", facts, known.at.UTC().Format(time.RFC3339), err))
	}
	switch applied := s.watcher.cuts.lastApplied(); {
	case m.State == message.MirrorPaused:
		all = append(all, "new topics and changed groups, since the mirror is paused")
	case m.HasCuts && (applied.IsZero() || time.UnixMilli(m.Cut.Millis).Sub(applied) > problemPatience):
		all = append(all, "the state of streams and queues and the settings of groups, which are not stored yet")
	}
	return all
}
