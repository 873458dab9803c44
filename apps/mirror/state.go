package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

const (
	// rereadInterval is how often stored states are read again. An earlier conductor may have changed
	// them late, and a group that was refused may be accepted now.
	rereadInterval = time.Minute
	// stateQueryBytes is the size from which on a query takes no further step.
	stateQueryBytes = 4 << 20
)

var errOtherGroup = errors.New("it is that of another group")

// stateSync stores the states of streams and share groups that a cut has. Its callers have the
// groups' turn.
type stateSync struct {
	link     *link
	settings groupSettings
	// stored is what the coordinators here have, as far as that is known.
	stored map[stateKey]*storedState
	// registered has the result for each share group with state in a topic: nil, or a lasting refusal.
	registered map[shareTopic]error
	readAt     time.Time
	// sights is only for the goroutine that polls and commits cuts, and needs no turn.
	sights groupSights
	// kept are the groups of which the last round has kept something that its cut lacks.
	kept map[string]bool
	// mustReread has the next round read the stored states again. Any goroutine may set it.
	mustReread atomic.Bool

	mu sync.Mutex
	// shares has the share groups of the last cut, and problems why a group is not copied wholly.
	shares   map[string]bool
	problems map[string]error
}

// stateKey names the state of a partition's stream, or that of all its share groups.
type stateKey struct {
	partition message.PartitionID
	ofShares  bool
}

type shareTopic struct {
	group string
	topic message.TopicID
}

// storedState has the values that were made from the source's states with some sums.
type storedState struct {
	// values is nil until they are read.
	values values
	sums   []uint64
	// leaderEpoch is the copy's at that time; -1 while the values are not the source's.
	leaderEpoch int32
	// hasKept: some values are of a group that the cut lacks, and that may only be hidden.
	hasKept bool
}

// stateTask brings one stored state up to a cut.
type stateTask struct {
	stateKey
	at     partition
	local  *image.Partition
	source []mirroring.State
	stored *storedState
	// steps are those that are left. wanted is nil until they are the ones that store it.
	steps  []mirroring.StateStep
	wanted values
	// cutTime is zero for a topic that is at an earlier cut than the others.
	cutTime time.Time
	hasKept bool
}

func (t *stateTask) step() mirroring.StateStep {
	return mirroring.StateStep{Partition: t.partition, LeaderEpoch: t.local.LeaderEpoch, OfShares: t.ofShares}
}

func sumsOf(states []mirroring.State) (sums []uint64) {
	for _, s := range states {
		sums = append(sums, s.Sum)
	}
	return sums
}

func newStateSync(l *link) *stateSync {
	return &stateSync{link: l, settings: groupSettings{link: l}, stored: map[stateKey]*storedState{},
		registered: map[shareTopic]error{}, readAt: time.Now(), sights: groupSights{}, kept: map[string]bool{}}
}

// isShareGroup reports whether the source had state of a share group in the last cut.
func (s *stateSync) isShareGroup(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shares[name]
}

// problem returns why a group lacks its state or its settings; nil if it does not.
func (s *stateSync) problem(group string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.problems[group]
}

// sync stores what the copies lack of a cut that is committed.
func (s *stateSync) sync(ctx context.Context, cut *mirroring.Cut, laggards map[string]laggard) error {
	img, m := s.link.mirror()
	if m == nil {
		return errDeleted
	}
	if s.mustReread.Swap(false) || time.Since(s.readAt) > rereadInterval {
		s.forget(img)
	}
	clear(s.kept)
	shares := s.shareGroups(img, cut)
	// A share group without its settings would deliver delayed records at once.
	problems, err := s.settings.sync(ctx, img, cut, func(group string) bool {
		hasCopy, isShare := shares[group]
		return s.link.selectsGroup(group) && !hasMoved(m, group) && (hasCopy || !isShare)
	}, func(group string) bool { return s.mayDelete(group, cut.Time) })
	err = cmp.Or(err, s.register(ctx, img, m, cut))
	for key, refusal := range s.registered {
		problems[key.group] = cmp.Or(refusal, problems[key.group])
	}
	tasks := s.plan(img, m, cut, nil)
	for _, t := range tasks {
		if _, isBehind := laggards[t.at.topic]; !isBehind {
			t.cutTime = cut.Time
		}
	}
	err = cmp.Or(s.run(ctx, m, tasks), err)
	for group := range s.kept {
		if !s.sights[group].hiddenAt.IsZero() {
			problems[group] = errGroupHidden
		}
	}
	s.mu.Lock()
	s.shares = map[string]bool{}
	for name := range shares {
		s.shares[name] = true
	}
	s.problems = problems
	s.mu.Unlock()
	return err
}

// mayDelete reports whether a group may lose what a cut lacks of it.
func (s *stateSync) mayDelete(group string, cut time.Time) bool {
	isConfirmed := s.sights.confirms(group, cut)
	if !isConfirmed && !cut.IsZero() {
		s.kept[group] = true
	}
	return isConfirmed
}

// awaitsSource reports whether a later cut has to show if a group is deleted or hidden.
func (s *stateSync) awaitsSource() bool {
	return slices.ContainsFunc(sortedKeys(s.kept), func(group string) bool { return s.sights[group].hiddenAt.IsZero() })
}

// replaces reports whether a task replaces or deletes the stored state of a share group.
func (s *stateSync) replaces(m *image.Mirror, t *stateTask, group string) bool {
	if !s.follows(m, group, t.partition.Topic) {
		return false
	}
	isInCut := slices.ContainsFunc(t.source, func(state mirroring.State) bool { return state.Group == group })
	if isInCut || s.mayDelete(group, t.cutTime) {
		return true
	}
	t.hasKept = true
	return false
}

// replaceDiverged stores the streams' states of a cut before that moves their logs beyond a
// failback's rewind. The states here are about the tails that were set aside.
func (s *stateSync) replaceDiverged(ctx context.Context, img *image.Image, m *image.Mirror, cut *mirroring.Cut) error {
	return s.run(ctx, m, s.plan(img, m, cut, func(key stateKey, p *message.MirroredPartition) bool {
		return !key.ofShares && p.Rewind.Cause == message.RewindDiverged && p.End == p.Rewind.To &&
			(s.stored[key] == nil || s.stored[key].leaderEpoch < p.Rewind.LeaderEpoch)
	}))
}

// forget drops what is known of the states that are not empty, and of topics that are gone.
func (s *stateSync) forget(img *image.Image) {
	s.readAt = time.Now()
	s.settings.forgetRefusals()
	clear(s.registered)
	maps.DeleteFunc(s.stored, func(key stateKey, _ *storedState) bool {
		t := img.TopicByID(key.partition.Topic)
		return t == nil || !t.IsMirrored()
	})
	for _, one := range s.stored {
		if len(one.values) > 0 {
			*one = storedState{leaderEpoch: -1}
		}
	}
}

// copied returns the copy of a topic in a cut; nil unless it follows the cuts.
func (s *stateSync) copied(img *image.Image, t mirroring.CutTopic) *image.Topic {
	local := s.link.copyOf(img, t.Name)
	if local == nil || !local.IsMirrored() || local.Mirror.Stopped != "" || local.Mirror.SourceID != t.ID || len(local.Partitions) < len(t.Partitions) {
		return nil
	}
	return local
}

// shareGroups returns for each share group of a cut whether one of its topics is still a copy.
func (s *stateSync) shareGroups(img *image.Image, cut *mirroring.Cut) map[string]bool {
	all := map[string]bool{}
	for _, t := range cut.Topics {
		isCopied := s.copied(img, t) != nil
		for _, p := range t.Partitions {
			for _, state := range p.States {
				all[state.Group] = all[state.Group] || isCopied
			}
		}
	}
	delete(all, "")
	return all
}

// register creates the share groups of a cut, and adds their topics to them.
func (s *stateSync) register(ctx context.Context, img *image.Image, m *image.Mirror, cut *mirroring.Cut) error {
	missing := map[shareTopic]mirroring.StateStep{}
	for _, t := range cut.Topics {
		local := s.copied(img, t)
		for i := 0; local != nil && i < len(t.Partitions); i++ {
			for _, state := range t.Partitions[i].States {
				key := shareTopic{state.Group, local.ID}
				_, isKnown := s.registered[key]
				if !isKnown && key.group != "" && s.link.selectsGroup(key.group) && !hasMoved(m, key.group) {
					missing[key] = mirroring.StateStep{Partition: local.PartitionID(0), LeaderEpoch: local.Partitions[0].LeaderEpoch, Register: key.group}
				}
			}
		}
	}
	steps := slices.Collect(maps.Values(missing))
	results, err := s.link.local.takeStateSteps(ctx, steps)
	for i, r := range results {
		key, failure := shareTopic{steps[i].Register, steps[i].Partition.Topic}, problemError(r.Problem)
		if failure != nil {
			failure = fmt.Errorf("the share group %s cannot be created here: %w", key.group, failure)
		}
		if failure == nil || isRefusal(r.Problem) {
			s.registered[key] = failure
		} else {
			err = cmp.Or(err, failure)
		}
	}
	return err
}

// follows reports whether a share group gets the source's state of a topic.
func (s *stateSync) follows(m *image.Mirror, group string, topic message.TopicID) bool {
	return s.link.selectsGroup(group) && !hasMoved(m, group) && s.registered[shareTopic{group, topic}] == nil
}

// plan returns a task for each state that is not known to be that of a cut. only may be nil.
func (s *stateSync) plan(img *image.Image, m *image.Mirror, cut *mirroring.Cut, only func(stateKey, *message.MirroredPartition) bool) (tasks []*stateTask) {
	for _, t := range cut.Topics {
		local := s.copied(img, t)
		for i := int32(0); local != nil && int(i) < len(t.Partitions); i++ {
			for _, ofShares := range []bool{false, true} {
				task := stateTask{stateKey: stateKey{local.PartitionID(i), ofShares}, at: partition{t.Name, i}, local: &local.Partitions[i]}
				isReady := only == nil || only(task.stateKey, task.local.Mirror)
				for _, state := range t.Partitions[i].States {
					if (state.Group != "") == ofShares && (!ofShares || s.follows(m, state.Group, local.ID)) {
						_, isRegistered := s.registered[shareTopic{state.Group, local.ID}]
						isReady = isReady && (isRegistered || !ofShares)
						task.source = append(task.source, state)
					}
				}
				// A log that has started over is behind the cut, and its next cut brings the state.
				if isReady && (only != nil || task.local.Mirror.End >= t.Partitions[i].End) && s.isOutdated(img, &task) {
					tasks = append(tasks, new(task))
				}
			}
		}
	}
	return tasks
}

// isOutdated also gives the task its stored state.
func (s *stateSync) isOutdated(img *image.Image, t *stateTask) bool {
	if s.stored[t.stateKey] == nil {
		s.stored[t.stateKey] = &storedState{leaderEpoch: -1}
		if t.ofShares && img.Topic(message.ShareStateTopic) == nil || !t.ofShares && img.Topic(message.StreamStateTopic) == nil {
			s.stored[t.stateKey] = &storedState{values: values{}}
		}
	}
	t.stored = s.stored[t.stateKey]
	return t.stored.leaderEpoch < 0 || t.stored.hasKept || !slices.Equal(t.stored.sums, sumsOf(t.source)) ||
		(len(t.source) > 0 && t.stored.leaderEpoch != t.local.LeaderEpoch)
}

// run takes the steps of each task in their order. A task that fails begins with a read next time.
func (s *stateSync) run(ctx context.Context, m *image.Mirror, tasks []*stateTask) (first error) {
	failed := func(t *stateTask, err error) bool {
		if err != nil {
			*t.stored = storedState{leaderEpoch: -1}
			first = cmp.Or(first, fmt.Errorf("the state of the stream or the share groups of %s is not stored: %w", t.at, err))
		}
		return err != nil
	}
	for {
		tasks = slices.DeleteFunc(tasks, func(t *stateTask) bool { return failed(t, s.advance(m, t)) || len(t.steps) == 0 })
		if len(tasks) == 0 {
			return first
		}
		steps := make([]mirroring.StateStep, len(tasks))
		for i, t := range tasks {
			steps[i] = t.steps[0]
			t.steps = t.steps[1:]
		}
		results, err := s.link.local.takeStateSteps(ctx, steps)
		var going []*stateTask
		for i, t := range tasks {
			if i >= len(results) {
				failed(t, err)
			} else if !failed(t, problemError(results[i].Problem)) {
				t.noteRead(results[i])
				going = append(going, t)
			}
		}
		tasks = going
	}
}

// noteRead takes the values of a step's result, and plans the read of the next ones.
func (t *stateTask) noteRead(r mirroring.StateResult) {
	for _, v := range r.Values {
		t.stored.values[string(v.Name)] = v.Value
	}
	if r.More && len(r.Values) > 0 {
		next := t.step()
		next.After = r.Values[len(r.Values)-1].Name
		t.steps = append(t.steps, next)
	}
}

// advance plans the next steps of a task that has none left. It is done if it gets none.
func (s *stateSync) advance(m *image.Mirror, t *stateTask) (err error) {
	switch {
	case len(t.steps) > 0:
		return nil
	case t.stored.values == nil:
		t.stored.values = values{}
		t.steps = append(t.steps, t.step())
		return nil
	case t.wanted != nil:
	case t.ofShares:
		follows := func(group string) bool { return s.replaces(m, t, group) }
		t.wanted, err = shareValues(t.source, t.stored.values, follows, t.local)
		t.steps = replacement(t.step(), t.stored.values, t.wanted)
	default:
		t.wanted = streamValues(mirroring.StateOf(t.source, ""), t.local)
		t.steps = replacement(t.step(), t.stored.values, t.wanted)
	}
	if len(t.steps) == 0 {
		*t.stored = storedState{values: t.wanted, sums: sumsOf(t.source), leaderEpoch: t.local.LeaderEpoch,
			hasKept: t.hasKept}
	}
	return err
}

// takeStateSteps returns the results of the steps, or with an error those of the first ones.
func (c *cluster) takeStateSteps(ctx context.Context, steps []mirroring.StateStep) (results []mirroring.StateResult, err error) {
	for len(steps) > 0 {
		n := 0
		for size := 0; n < min(len(steps), mirroring.StateStepsMax) && size < stateQueryBytes; n++ {
			for _, v := range steps[n].Set {
				size += len(v.Name) + len(v.Value)
			}
		}
		reply, err := step(ctx, c.kafka.SeedBrokers()[0], mirroring.Query{States: steps[:n]})
		if err == nil && len(reply.States) != n {
			err = errors.New("the node has not answered for each state")
		}
		if err != nil {
			return results, err
		}
		results = append(results, reply.States...)
		steps = steps[n:]
	}
	return results, nil
}
