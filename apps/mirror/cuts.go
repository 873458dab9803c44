package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

const (
	// idleCutInterval is how often a cut is stored that changes nothing but the time.
	idleCutInterval = 10 * time.Second
	// cutQueryTimeout is short, since the source's leader may be frozen.
	cutQueryTimeout = 3 * time.Second
)

// sourceCut is a cut of the source.
type sourceCut struct {
	*mirroring.Cut
	// at is no later than its Time, by the clock of this node.
	at time.Time
}

// cutSync moves the mirror's cut to the newest one of the source that all copies have reached.
type cutSync struct {
	link   *link
	topics *topicSync
	groups *groupSync
	state  *stateSync
	hidden hiddenTopics

	// leader is nil until the source has named it, and after an error.
	leader kmsg.Requestor
	// known is the last cut that has arrived; nil if the next one must be whole.
	known *mirroring.Cut
	// oldest and newest are not reached yet. Copies that are always behind still reach oldest.
	oldest, newest *sourceCut
	// unstored is the last committed cut while some of its states are not stored; else nil.
	unstored *mirroring.Cut
	// waited is for how long cuts have arrived without a commit.
	waited time.Duration
	// laggards are the topics that are behind, by name.
	laggards map[string]laggard

	mu sync.Mutex
	// appliedAt is the time of the last cut whose offsets and states are stored here.
	appliedAt time.Time
	// noted are the notes of the stored cut with notedSequence.
	noted         cutNotes
	notedSequence int64
}

func newCutSync(l *link, topics *topicSync, groups *groupSync) *cutSync {
	return &cutSync{link: l, topics: topics, groups: groups, state: newStateSync(l),
		hidden: hiddenTopics{link: l, gone: map[message.TopicID]bool{}}}
}

func (s *cutSync) lastApplied() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.appliedAt
}

// sync makes one round.
func (s *cutSync) sync(ctx context.Context, m *image.Mirror) error {
	if m.State != message.MirrorRunning {
		return nil
	}
	// The cuts that have arrived count even if the source is gone.
	return errors.Join(s.storeRest(ctx), s.poll(ctx), s.advance(ctx))
}

// storeRest tries the states of the last cut again, since the source may never send another.
func (s *cutSync) storeRest(ctx context.Context) error {
	if s.unstored == nil {
		return nil
	}
	if err := s.groups.turn.take(ctx); err != nil {
		return err
	}
	defer s.groups.turn.release()
	return s.storeStates(ctx, s.unstored)
}

func (s *cutSync) storeStates(ctx context.Context, cut *mirroring.Cut) error {
	s.unstored = cut
	err := s.state.sync(ctx, cut, s.laggards)
	if err == nil {
		s.unstored = nil
	}
	return err
}

func (s *cutSync) poll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cutQueryTimeout)
	defer cancel()
	if s.leader == nil {
		if err := s.link.source.reach(ctx); err != nil {
			return err
		}
		s.leader = s.link.source.kafka
	}
	sent, query := time.Now(), &mirroring.CutQuery{TakesPartial: true}
	if s.known != nil {
		query.Known = s.known.Time
	}
	reply, err := step(ctx, s.leader, mirroring.Query{Cut: query})
	switch {
	case (err == nil || errors.Is(err, kerr.NotController)) && reply.Leader >= 0:
		s.leader = s.link.source.kafka.Broker(int(reply.Leader))
	case err != nil:
		s.leader = nil
	}
	switch {
	case err != nil || reply.Cut == nil:
	case !completeStates(reply.Cut, s.known):
		s.known = nil
	default:
		if err := s.findWithheld(ctx, reply.Cut); err != nil {
			return fmt.Errorf("the source does not say what its cut leaves out: %w", err)
		}
		if s.known != nil {
			s.waited += min(max(reply.Cut.Time.Sub(s.known.Time), 0), cutStepMax)
		}
		s.known = reply.Cut
		s.newest = &sourceCut{reply.Cut, sent.Add(-max(reply.Now.Sub(reply.Cut.Time), 0))}
	}
	if err == nil && reply.CutError != "" {
		return errors.New("the source takes no cut: " + reply.CutError)
	}
	return err
}

// findWithheld asks whether the topics and groups that a new cut lacks are deleted or hidden.
func (s *cutSync) findWithheld(ctx context.Context, cut *mirroring.Cut) error {
	if err := s.hidden.mark(ctx, cut, s.known); err != nil {
		return err
	}
	return s.state.sights.ask(ctx, s.leader, s.state.sights.noteCut(cut, s.link.selectsGroup), cut.Time)
}

func (s *cutSync) advance(ctx context.Context) error {
	img, m := s.link.mirror()
	if m == nil || s.oldest == nil && s.newest == nil {
		return nil
	}
	conflicts, _ := s.topics.lastProblems()
	judge := cutJudge{link: s.link, img: img, m: m, conflicts: conflicts,
		progress: s.link.readProgress(ctx, img, false), notes: s.notes(m)}
	if cut := s.newest; cut != nil {
		v := judge.decide(cut.Cut)
		if v == lacksTopic {
			s.state.mustReread.Store(true) // a deleted copy returns with its id
			delay.Wake(s.topics.wake)
		}
		if v == reached || judge.leavesBehind(cut, false) {
			s.oldest = nil
			s.newest = nil
			return s.commit(ctx, judge, cut)
		}
	}
	if cut := s.oldest; cut != nil {
		switch v := judge.decide(cut.Cut); {
		case v == reached || judge.leavesBehind(cut, s.waited > cutPatience):
			s.oldest = s.newest
			s.newest = nil
			return s.commit(ctx, judge, cut)
		case judge.decideAwaited(cut) == ahead:
			return nil
		}
	}
	if s.newest != nil {
		s.oldest = s.newest
		s.newest = nil
	}
	return nil
}

// verdict is how a cut relates to the copies.
type verdict uint8

const (
	reached    verdict = iota
	ahead              // the copies have yet to reach it
	lacksTopic         // it has a topic or a partition without a copy
	void               // the copies will never be consistent at it
)

// cutJudge decides on cuts. It does no input or output.
type cutJudge struct {
	link      *link
	img       *image.Image
	m         *image.Mirror
	conflicts map[string]conflict
	progress  progress
	notes     cutNotes
}

// decide returns the worst verdict of a cut's topics.
func (j cutJudge) decide(cut *mirroring.Cut) (worst verdict) {
	for _, t := range cut.Topics {
		_, v := j.decideTopic(t)
		worst = max(worst, v)
	}
	return worst
}

// decideTopic also returns the partitions that move. A topic that is not being copied has reached
// every cut.
func (j cutJudge) decideTopic(t mirroring.CutTopic) (moves []message.CutPartition, v verdict) {
	local := j.link.copyOf(j.img, t.Name)
	_, hasConflict := j.conflicts[t.Name]
	switch {
	case !j.link.selectsTopic(t.Name), local == nil && (hasConflict || slices.Contains(j.m.PromotedTopics, t.Name)):
		return nil, reached
	case local == nil, isCopying(local) && len(local.Partitions) < len(t.Partitions):
		return nil, lacksTopic
	case !isCopying(local) || local.Mirror.SourceID != t.ID:
		return nil, reached
	case t.LacksLeader || t.HidesStates:
		return nil, void
	}
	for i, p := range t.Partitions {
		id, now := local.PartitionID(int32(i)), local.Partitions[i].Mirror
		r, isReported := j.progress[id]
		switch {
		case p.End < now.End, p.End > now.End && (p.End < r.LowestCut || hasHole(r.Skipped, p)):
			v = void
		// A log can end below the last cut too, if a rewind has emptied it.
		case isReported && 0 <= r.End && r.End < p.End,
			p.End > now.End && (!isReported || !r.Confirmed || r.End < p.End || r.LowestCut < 0):
			v = max(v, ahead)
		case p.End > now.End || p.Stable != now.Stable || p.Start != now.Start:
			moves = append(moves, message.CutPartition{Partition: id, Start: p.Start, Stable: p.Stable, End: p.End,
				RewindEpoch: now.Rewind.LeaderEpoch})
		}
	}
	return moves, v
}

// offsetsIn returns those of a cut, except in topics that the source has created again.
func (j cutJudge) offsetsIn(cut *mirroring.Cut) map[groupPartition]position {
	offsets, isOther := map[groupPartition]position{}, map[string]bool{}
	for _, t := range cut.Topics {
		if local := j.link.copyOf(j.img, t.Name); local != nil && local.Mirror.SourceID != t.ID {
			isOther[t.Name] = true
		}
	}
	for _, g := range cut.Groups {
		for _, o := range g.Offsets {
			if key := (groupPartition{g.Name, partition{o.Topic, o.Partition}}); !isOther[o.Topic] {
				offsets[key] = position{o.Offset, string(o.Metadata)}
			}
		}
	}
	return offsets
}

// commit stores a cut together with its offsets, and then gives them to the groups. A failover
// gives them those of the stored cut again, so it does not matter whether that succeeds. The states
// of streams and share groups follow the cut too. A failover in between has earlier ones.
func (s *cutSync) commit(ctx context.Context, j cutJudge, whole *sourceCut) error {
	cut := j.mix(whole, s.laggards)
	moves := cut.moves
	ends, offsets := map[message.PartitionID]int64{}, j.offsetsIn(cut.Cut)
	for _, p := range moves {
		ends[p.Partition] = p.End
	}
	if err := s.groups.turn.take(ctx); err != nil {
		return err
	}
	defer s.groups.turn.release()
	r := s.groups.plan(j.img, j.m, offsets, func(t *image.Topic, index int32) (int64, bool) {
		if end, moves := ends[t.PartitionID(index)]; moves {
			return end, true
		}
		return j.progress.readableEnd(t, index)
	}, false)
	s.groups.noteWaiting(r, cut)
	if err := s.state.replaceDiverged(ctx, j.img, j.m, cut.Cut); err != nil {
		return err
	}
	next := message.MirrorCut{Sequence: j.m.Cut.Sequence + 1, Millis: cut.at.UnixMilli(),
		Offsets: cut.notes.addTo(encodeChanges(r.changes)),
		OfCopies: slices.ContainsFunc(cut.Topics, func(t mirroring.CutTopic) bool {
			return t.IsCopy && s.link.selectsTopic(t.Name)
		})}
	if len(moves) > 0 || next.Offsets != j.m.Cut.Offsets || next.OfCopies != j.m.Cut.OfCopies || next.Millis-j.m.Cut.Millis > idleCutInterval.Milliseconds() {
		if err := s.store(ctx, next, moves); err != nil {
			return fmt.Errorf("the cut is not stored: %w", err)
		}
	}
	s.waited = 0
	s.laggards = cut.laggards
	failed := s.groups.apply(ctx, r)
	s.groups.update(func(state *groupsState) {
		state.failed = failed
		state.behind = r.behind
	})
	if err := errors.Join(firstPassing(failed), s.storeStates(ctx, cut.Cut)); err != nil || s.state.awaitsSource() {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.appliedAt = cut.at
	return nil
}

func (s *cutSync) store(ctx context.Context, next message.MirrorCut, moves []message.CutPartition) error {
	q := &message.CommitMirrorCut{Mirror: s.link.name, MirrorID: s.link.id, Cut: next, Partitions: moves}
	err := s.link.local.decideOne(ctx, mirroring.Query{CommitCut: q})
	if err != nil {
		return err
	}
	return await(ctx, func() bool {
		_, m := s.link.mirror()
		return m == nil || m.Cut.Sequence >= next.Sequence
	})
}
