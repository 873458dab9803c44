package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// recheckInterval is how often a group is compared that the source does not list.
const recheckInterval = time.Minute

// offsetDeletions is what a groupSync needs to delete the offsets that the source has deleted. The
// groups' turn guards it.
//
// Only groups that have got offsets from the source lose any, so the standby's own groups are safe.
type offsetDeletions struct {
	// suspects are the groups with a copied offset that the last round lacked.
	suspects map[string]bool
	// comparedAt has when this conductor has compared each group with the source's. It is zero if the
	// source listed the group then, so that the group is due as soon as it is gone.
	comparedAt map[string]time.Time
}

// noteEmpty spares the groups without offsets here their first comparison. They have none from an
// earlier conductor, so it could only delete what is committed here in the meantime.
func (d *offsetDeletions) noteEmpty(groups map[string]bool, here map[groupPartition]position, failed map[string]error) {
	empty := maps.Clone(groups)
	for key := range here {
		delete(empty, key.group)
	}
	for name := range empty {
		if failed[name] == nil {
			d.comparedAt[name] = time.Now()
		}
	}
}

// noteCopied adds groups to the mirror's CopiedGroups, for the next conductor.
func (s *groupSync) noteCopied(ctx context.Context, groups map[string]bool) error {
	if len(groups) == 0 {
		return nil
	}
	return s.link.change(ctx, func(q *message.SetMirror) bool {
		var added []string
		for name := range groups {
			if _, has := slices.BinarySearch(q.Mirror.CopiedGroups, name); !has {
				added = append(added, name)
			}
		}
		if len(added) == 0 || q.Mirror.State != message.MirrorRunning {
			return false
		}
		q.Mirror.CopiedGroups = slices.Sorted(slices.Values(append(added, q.Mirror.CopiedGroups...)))
		return true
	})
}

// dueGroups returns those that may have offsets which the source has deleted, and what was copied
// to them.
func (s *groupSync) dueGroups(m *image.Mirror, final bool) (due []string, copied map[groupPartition]position) {
	names, d, atSource := map[string]bool{}, &s.deletions, s.last().atSource
	maps.Copy(names, d.suspects)
	clear(d.suspects)
	for _, name := range m.CopiedGroups {
		_, exists := atSource[name]
		at, isCompared := d.comparedAt[name]
		if final || !isCompared || (!exists && time.Since(at) > recheckInterval) {
			names[name] = true
		}
	}
	maps.DeleteFunc(names, func(name string, _ bool) bool { return hasMoved(m, name) || !s.link.selectsGroup(name) })
	if len(names) == 0 {
		return nil, nil
	}
	return sortedKeys(names), maps.Clone(s.copied)
}

// groupComparison has the offsets of some groups on both sides.
type groupComparison struct {
	copied, here, source map[groupPartition]position
	// follows reports whether the source shows a topic, and the copy is still of that topic.
	follows func(topic string) bool
	// isFirst reports whether an earlier conductor may have copied offsets that are not in copied.
	isFirst func(group string) bool
	// marked has the offsets that the coordinators here know as copies.
	marked map[groupPartition]bool
}

// deleted returns the offsets that the source has deleted, and the groups that keep any others. An
// offset that was committed here stays.
func (c groupComparison) deleted() (doomed map[string]kadm.TopicsSet, keep map[string]bool) {
	doomed, keep = map[string]kadm.TopicsSet{}, map[string]bool{}
	for key, at := range c.here {
		_, exists := c.source[key]
		before, isCopied := c.copied[key]
		isEarlierCopy := c.isFirst(key.group) && c.marked[key]
		if exists || !c.follows(key.topic) || (isCopied && at != before) || (!isCopied && !isEarlierCopy) {
			keep[key.group] = true
			continue
		}
		set := doomed[key.group]
		set.Add(key.topic, key.index)
		doomed[key.group] = set
	}
	return doomed, keep
}

// followDeletions asks the source without the turn, since a failover needs that.
func (s *groupSync) followDeletions(ctx context.Context, m *image.Mirror, final bool) error {
	if err := s.turn.take(ctx); err != nil {
		return err
	}
	due, copied := s.dueGroups(m, final)
	s.turn.release()
	if len(due) == 0 {
		return nil
	}
	source, failed := s.link.source.committed(ctx, due, false)
	listed, err := s.link.source.describe(ctx, false) // the offsets of a hidden topic are left out too
	if err != nil {
		return err
	}
	if err := s.turn.take(ctx); err != nil {
		return err
	}
	defer s.turn.release()
	img, m := s.link.mirror()
	if m == nil || m.State != message.MirrorRunning {
		return nil
	}
	for key, at := range s.copied {
		if before, had := copied[key]; !had || before != at { // it is newer than the source's response
			source[key] = at
		}
	}
	for name, err := range failed {
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			s.deletions.comparedAt[name] = time.Now()
		}
	}
	due = slices.DeleteFunc(due, func(name string) bool { return failed[name] != nil || hasMoved(m, name) })
	return s.deleteOffsets(ctx, due, groupComparison{copied: copied, source: source,
		isFirst: func(group string) bool {
			_, isCompared := s.deletions.comparedAt[group]
			return !isCompared
		},
		follows: func(name string) bool {
			t, at := s.link.copyOf(img, name), listed.topics[name]
			return isCopying(t) && at != nil && at.err == nil && sameTopic(t.Mirror, at.id)
		}})
}

// deleteOffsets completes a comparison of groups, and acts on it. The caller has the turn.
func (s *groupSync) deleteOffsets(ctx context.Context, groups []string, c groupComparison) error {
	hasMembers, err := s.link.local.groups(ctx)
	if err != nil {
		return err
	}
	var failed map[string]error
	c.here, failed = s.link.local.committed(ctx, groups, false)
	c.marked = s.link.markedCopies(ctx, groups, failed)
	doomed, keep := c.deleted()
	done, gone, atSource := map[string]bool{}, map[string]bool{}, s.last().atSource
	for _, name := range groups {
		_, exists := atSource[name]
		if failed[name] == nil && len(doomed[name]) > 0 && !hasMembers[name] {
			failed[name] = s.deleteOf(ctx, name, doomed[name], !exists && !keep[name])
		}
		if failed[name] == nil {
			delete(failed, name)
			s.deletions.comparedAt[name] = time.Now()
			if exists {
				s.deletions.comparedAt[name] = time.Time{}
			}
			done[name] = true
			gone[name] = !exists
		}
	}
	for key := range s.copied {
		if _, exists := c.source[key]; done[key.group] && !exists {
			delete(s.copied, key)
			delete(s.ahead, key)
		}
	}
	for key := range c.source {
		delete(gone, key.group)
	}
	return cmp.Or(s.forgetGroups(ctx, gone), firstPassing(failed))
}

// markedCopies returns the offsets of groups that a mirror has committed here, and adds errors to
// failed.
func (l *link) markedCopies(ctx context.Context, groups []string, failed map[string]error) map[groupPartition]bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	marked := map[groupPartition]bool{}
	for some := range slices.Chunk(groups, offsetsPerRequest) {
		q := kmsg.NewPtrOffsetFetchRequest()
		for _, name := range some {
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group = name
			g.UnknownTags.Set(protocol.OnlyCopiesTag, nil)
			q.Groups = append(q.Groups, g)
		}
		r, err := q.RequestWith(ctx, l.local.kafka)
		if err != nil {
			for _, name := range some {
				failed[name] = err
			}
			continue
		}
		for _, g := range r.Groups {
			if err := kerr.ErrorForCode(g.ErrorCode); err != nil {
				failed[g.Group] = err
			}
			for _, t := range g.Topics {
				if known := l.node.Image().TopicByPublicID(t.TopicID); known != nil {
					t.Topic = known.Name
				}
				for _, p := range t.Partitions {
					marked[groupPartition{g.Group, partition{t.Topic, p.Partition}}] = p.Offset >= 0
				}
			}
		}
	}
	return marked
}

// deleteOf deletes some offsets of a group, or the whole group.
func (s *groupSync) deleteOf(ctx context.Context, group string, offsets kadm.TopicsSet, whole bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if whole {
		_, err = s.link.local.admin().DeleteGroup(ctx, group)
	} else {
		var deleted kadm.DeleteOffsetsResponses
		deleted, err = s.link.local.admin().DeleteOffsets(ctx, group, offsets)
		err = cmp.Or(err, deleted.Error())
	}
	switch {
	case fault.IsOneOf(err, kerr.NonEmptyGroup, kerr.GroupSubscribedToTopic, kerr.GroupIDNotFound):
		return nil
	case err != nil:
		return fmt.Errorf("they are not deleted: %w", err)
	}
	s.link.node.Log.Info("offsets are deleted, as at the source", "mirror", s.link.name, "group", group)
	return nil
}

// forgetGroups removes groups from the mirror's CopiedGroups.
func (s *groupSync) forgetGroups(ctx context.Context, gone map[string]bool) error {
	isGone := func(name string) bool { return gone[name] }
	err := s.link.change(ctx, func(q *message.SetMirror) bool {
		before := q.Mirror.CopiedGroups
		q.Mirror.CopiedGroups = slices.DeleteFunc(slices.Clone(before), isGone)
		return len(q.Mirror.CopiedGroups) < len(before)
	})
	if err == nil {
		maps.DeleteFunc(s.deletions.comparedAt, func(name string, _ time.Time) bool { return gone[name] })
	}
	return err
}
