package mirror

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/promotion"
)

// selection has the patterns of a promotion or a failover.
type selection struct{ topics, groups []string }

func (s selection) isWhole() bool { return len(s.topics)+len(s.groups) == 0 }

// mirrorFacts describes the mirror for a decision, without a request. img must have the mirror.
func (w *watcher) mirrorFacts(img *image.Image, o *observation, named selection) promotion.Mirror {
	m := img.Mirror(w.name)
	f := promotion.Mirror{State: m.State, Groups: w.groupFacts(m, w.groups.last(), named)}
	var names []string
	for t := range img.TopicsOfMirror(w.name) {
		one := o.topicFacts(t)
		one.IsNamed = matchesAny(named.topics, t.Name)
		one.CompleteAt = w.readableSince(o, m, t)
		if w.isLeftOut(t) { // nothing waits for it
			one.IsDeleted = true
			one.Stopped = ""
			one.Partitions = nil
		}
		f.Topics = append(f.Topics, one)
		names = append(names, t.Name)
	}
	f.UnknownTopics = unmatched(named.topics, names)
	conflicts, _ := w.topics.lastProblems()
	for _, name := range sortedKeys(conflicts) {
		if w.copyOf(img, name) == nil {
			f.Conflicts = append(f.Conflicts,
				promotion.Conflict{Name: name, IsNamed: matchesAny(named.topics, name), Cause: conflicts[name].reason})
		}
	}
	return f
}

func (o *observation) topicFacts(t *image.Topic) promotion.Topic {
	f := promotion.Topic{
		Name:           t.Name,
		IsPromoted:     t.Mirror.Promoted,
		IsDeleted:      o.isDeleted(t),
		IsStartingOver: isStartingOver(t),
		Stopped:        t.Mirror.Stopped,
	}
	if source := o.topics[t.Name]; source != nil {
		f.SourcePartitions = len(source.leaders)
	}
	for i := range int32(len(t.Partitions)) {
		r := o.progress[t.PartitionID(i)]
		end, _ := o.progress.readableEnd(t, i)
		f.Partitions = append(f.Partitions, promotion.Partition{
			SourceEnd:   known(o.ends[partition{t.Name, i}]),
			IsCurrent:   o.isCurrent(t, i),
			End:         end,
			LogEnd:      r.End,
			IsConfirmed: r.Confirmed,
			FetchedEnd:  r.SourceEnd,
			QuietMillis: r.QuietMillis,
		})
	}
	return f
}

// isStartingOver reports whether a partition of a copy was emptied, and has reached no cut since.
func isStartingOver(t *image.Topic) bool {
	return slices.ContainsFunc(t.Partitions, func(p image.Partition) bool {
		if p.IsLimited() && p.Mirror.Rewind.Cause == message.RewindDiverged {
			return p.Mirror.End < p.Mirror.Rewind.AsideFrom
		}
		return p.IsLimited() && p.Mirror.Rewind.Cause == message.RewindOutdated && p.Mirror.End == 0
	})
}

func (w *watcher) groupFacts(m *image.Mirror, state groupsState, named selection) (all []promotion.Group) {
	for _, name := range sortedKeys(state.atSource) {
		all = append(all, promotion.Group{
			Name:       name,
			IsNamed:    matchesAny(named.groups, name),
			IsShare:    w.cuts.state.isShareGroup(name),
			HasMembers: state.atSource[name],
			HasMoved:   hasMoved(m, name),
			IsBehind:   state.behind[name],
			OffsetsErr: state.failed[name],
			IsLasting:  isLasting(state.failed[name]),
			StateErr:   w.cuts.state.problem(name),
		})
	}
	return all
}
