package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/backups"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

const (
	// restoreInterval is how often offsets are copied again that are missing here.
	restoreInterval = time.Minute
	// commitsAtOnce limits the groups that are committed at the same time.
	commitsAtOnce = 16
)

// aheadProblem describes a group in groupsState.ahead.
const aheadProblem = "it has committed a higher offset here than at the source, and would skip records. " +
	"If that was a trial, run `troupe group delete` here, and the source's offsets return within a minute"

var errHasMembers = errors.New("the group has members here, so only they can commit")

// groupSync copies the offsets of the source's groups. With cuts, it gets them from cutSync.
type groupSync struct {
	link *link

	// turn is held while offsets are compared and committed, and guards the fields up to mu.
	turn turn
	// copied has the source's offsets that need no commit here.
	copied     map[groupPartition]position
	restoredAt time.Time
	// ahead are the offsets that were not copied, because the group had a higher one here.
	ahead map[groupPartition]bool
	// topicIDs has those of the topics in copied. A copy that is created again has no offsets.
	topicIDs  map[string]message.TopicID
	deletions offsetDeletions

	mu    sync.Mutex
	state groupsState
}

// groupsState is what the last rounds have found. Its maps are replaced, never changed.
type groupsState struct {
	// atSource has whether each selected group has members at the source.
	atSource map[string]bool
	// failed are the groups whose offsets are not copied, and behind those beyond the end of a copy.
	failed map[string]error
	behind map[string]bool
	// ahead are the groups that have committed a higher offset here.
	ahead []string
	// at is a time of which all other groups have the source's offsets.
	at time.Time
}

func newGroupSync(l *link) *groupSync {
	return &groupSync{link: l, turn: newTurn(), copied: map[groupPartition]position{},
		ahead: map[groupPartition]bool{}, topicIDs: map[string]message.TopicID{},
		deletions: offsetDeletions{suspects: map[string]bool{}, comparedAt: map[string]time.Time{}}}
}

func (s *groupSync) last() groupsState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *groupSync) update(edit func(*groupsState)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	edit(&s.state)
}

// sync makes one round. A final one waits for no later round, so it takes only stable offsets.
func (s *groupSync) sync(ctx context.Context, final bool) error {
	began := time.Now()
	if err := s.link.source.reach(ctx); err != nil {
		return err
	}
	atSource, listErr := s.link.source.groups(ctx)
	maps.DeleteFunc(atSource, func(name string, _ bool) bool { return !s.link.selectsGroup(name) })
	if listErr != nil && (final || len(atSource) == 0) {
		return listErr
	}
	s.update(func(state *groupsState) { state.atSource = atSource })
	if err := s.noteMoved(ctx, atSource); err != nil {
		return err
	}
	if _, m := s.link.mirror(); m != nil && m.State == message.MirrorRunning && listErr == nil {
		err := s.followDeletions(ctx, m, final)
		if err != nil && final {
			return err
		}
		s.link.report(ctx, "offsets that the source has deleted are still here", err)
	}
	img, m := s.link.mirror()
	if m == nil || (s.link.hasCuts && m.State != message.MirrorPromoted) {
		return listErr
	}
	// The turn comes before the offsets are read, or an earlier round could undo a later one.
	if err := s.turn.take(ctx); err != nil {
		return err
	}
	defer s.turn.release()
	followed := slices.DeleteFunc(sortedKeys(atSource), func(name string) bool { return hasMoved(m, name) })
	offsets, failed := s.link.source.committed(ctx, followed, final)
	r := s.plan(img, m, offsets, s.link.readProgress(ctx, img, false).readableEnd, final)
	maps.Copy(failed, s.apply(ctx, r))
	s.update(func(state *groupsState) {
		state.failed = failed
		state.behind = r.behind
		if listErr == nil && len(failed) == 0 {
			state.at = began
		}
	})
	return listErr
}

func hasMoved(m *image.Mirror, group string) bool {
	_, found := slices.BinarySearch(m.MovedGroups, group)
	return found
}

// noteMoved records the groups that have members here and none at the source. The members in a
// cluster that has returned are from before the failover.
func (s *groupSync) noteMoved(ctx context.Context, atSource map[string]bool) error {
	if len(atSource) == 0 || s.link.Failback {
		return nil
	}
	here, _ := s.link.local.groups(ctx) // the next round sees those that are missing
	return s.move(ctx, slices.DeleteFunc(sortedKeys(atSource), func(name string) bool { return atSource[name] || !here[name] }))
}

// move ends the copying of the offsets of groups.
func (s *groupSync) move(ctx context.Context, groups []string) error {
	return s.link.change(ctx, func(q *message.SetMirror) bool {
		before := len(q.Mirror.MovedGroups)
		q.Mirror.MovedGroups = slices.Compact(slices.Sorted(slices.Values(slices.Concat(q.Mirror.MovedGroups, groups))))
		return len(q.Mirror.MovedGroups) > before
	})
}

// offsetRound is what the source's offsets of one moment call for.
type offsetRound struct {
	changes []offsetChange
	// unchanged are committed only if the group has no offset here.
	unchanged []offsetChange
	behind    map[string]bool
}

// plan lowers the source's offsets to the ends of the copies. The caller has the turn.
func (s *groupSync) plan(img *image.Image, m *image.Mirror, offsets map[groupPartition]position, endOf func(*image.Topic, int32) (int64, bool),
	restore bool) offsetRound {
	r := offsetRound{behind: map[string]bool{}}
	restore = restore || time.Since(s.restoredAt) > restoreInterval
	if restore {
		s.restoredAt = time.Now()
		clear(s.ahead) // this round compares all offsets
		maps.DeleteFunc(s.copied, func(key groupPartition, _ position) bool {
			return s.link.copyOf(img, key.topic) == nil || hasMoved(m, key.group)
		})
	}
	s.noteMissing(img, offsets)
	for key, at := range offsets {
		t := s.link.copyOf(img, key.topic)
		if t == nil || t.Mirror.Stopped != "" || !s.link.selectsGroup(key.group) || hasMoved(m, key.group) {
			continue
		}
		end, known := endOf(t, key.index)
		if (!known || at.offset > end) && t.IsMirrored() {
			r.behind[key.group] = true
		}
		if !known {
			continue
		}
		metadata := backups.RebindCheckpoint(at.metadata, t.Mirror.SourceID, t.PublicID())
		change := offsetChange{key, position{min(at.offset, end), metadata}, -1}
		s.topicIDs[t.Name] = t.ID
		before, isCopied := s.copied[key]
		if isCopied {
			change.previous = before.offset
		}
		if !isCopied || before != change.position {
			r.changes = append(r.changes, change)
		} else if restore {
			r.unchanged = append(r.unchanged, change)
		}
	}
	sortChanges(r.changes)
	return r
}

// noteMissing looks for the copied offsets that are gone on either side.
func (s *groupSync) noteMissing(img *image.Image, offsets map[groupPartition]position) {
	maps.DeleteFunc(s.topicIDs, func(_ string, id message.TopicID) bool { return img.TopicByID(id) == nil })
	for key := range s.copied {
		if _, hasCopy := s.topicIDs[key.topic]; !hasCopy {
			delete(s.copied, key)
		} else if _, exists := offsets[key]; !exists {
			s.deletions.suspects[key.group] = true
		}
	}
}

// noteWaiting adds the groups that read a topic which is behind to a round. The caller has the
// turn.
func (s *groupSync) noteWaiting(r offsetRound, cut mixedCut) {
	if len(cut.laggards) == 0 {
		return
	}
	maps.Copy(r.behind, cut.waiting)
	for key := range s.copied { // a topic without a leader has no offsets in the cut
		if _, isBehind := cut.laggards[key.topic]; isBehind {
			r.behind[key.group] = true
		}
	}
}

// apply commits what the groups here lack, and returns the errors by group. The caller has the
// turn.
func (s *groupSync) apply(ctx context.Context, r offsetRound) map[string]error {
	names := map[string]bool{}
	for _, c := range slices.Concat(r.changes, r.unchanged) {
		names[c.group] = true
	}
	_ = s.noteCopied(ctx, names) // all groups return within restoreInterval
	local, failed := s.link.local.committed(ctx, sortedKeys(names), false)
	s.deletions.noteEmpty(names, local, failed)
	var commits []offsetChange
	for i, c := range slices.Concat(r.changes, r.unchanged) {
		switch at, exists := local[c.groupPartition]; {
		case failed[c.group] != nil:
		case c.replaces(at, exists) && (i < len(r.changes) || !exists):
			commits = append(commits, c)
			delete(s.ahead, c.groupPartition)
		case at.offset > c.offset && !r.behind[c.group]:
			s.ahead[c.groupPartition] = true
			s.copied[c.groupPartition] = c.position
		default:
			delete(s.ahead, c.groupPartition)
			s.copied[c.groupPartition] = c.position
		}
	}
	ahead := map[string]bool{}
	for key := range s.ahead {
		ahead[key.group] = true
	}
	s.update(func(state *groupsState) { state.ahead = sortedKeys(ahead) })
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(commitsAtOnce)
	for group, changes := range byGroup(commits) {
		g.Go(func() error {
			done, err := s.link.commit(ctx, changes, local)
			mu.Lock()
			defer mu.Unlock()
			for _, c := range changes[:done] {
				s.copied[c.groupPartition] = c.position
			}
			if errors.Is(err, kerr.UnknownMemberID) {
				err = errHasMembers
			}
			if err != nil {
				failed[group] = err
			}
			return nil
		})
	}
	_ = g.Wait() // failed has the errors
	return failed
}

// isLasting reports whether the offsets of a group cannot be copied however long one waits.
func isLasting(err error) bool {
	return fault.IsOneOf(err, errHasMembers, kerr.OffsetMetadataTooLarge, kerr.GroupIDNotFound, kerr.InvalidGroupID)
}

// firstPassing returns an error of a group that can pass; nil if there is none.
func firstPassing(failed map[string]error) (err error) {
	for _, group := range sortedKeys(failed) {
		if !isLasting(failed[group]) {
			err = cmp.Or(err, fmt.Errorf("the offsets of the group %s: %w", group, failed[group]))
		}
	}
	return err
}
