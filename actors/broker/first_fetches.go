package broker

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	// firstFetchWait is how long after its assignment a member's first fetch is recognized.
	firstFetchWait = time.Minute
	// fetchWatchBytes is about what a watch takes, without the name of its group.
	fetchWatchBytes = 256
	// fetchWatchesBytesMax bounds all watches, and watchesPerReaderMax those that one fetch visits.
	fetchWatchesBytesMax = 8 << 20
	watchesPerReaderMax  = 256
)

// firstFetches reports to coordinators where the members of their groups begin to read.
//
// Several consumers can share a host and a client ID, and a reconnect looks like a first fetch. So
// a watch reports each offset that is lower than those before: a group may repeat records, but it
// does not skip any.
type firstFetches struct {
	// Both lists have the watches in the order of their ends.
	all      []*fetchWatch
	byReader map[partitionReader][]*fetchWatch
	bytes    int
}

// partitionReader is a client of a partition. Under another leader epoch, the client may have read
// elsewhere before.
type partitionReader struct {
	client      message.ClientKey
	partition   message.PartitionID
	leaderEpoch int32
}

// watchingGroup is a group at its coordinator.
type watchingGroup struct {
	coordinator message.Address
	name        string
}

type fetchWatch struct {
	reader partitionReader
	group  *watchingGroup
	tenure int32
	lowest int64
	end    time.Time
	// earliest is the log start, if the log had records when the watch began; otherwise -1. The
	// member asks for its position later, so a reset to the end gives it a higher one.
	earliest int64
}

// earliestOf returns fetchWatch.earliest for a partition of this node.
func earliestOf(c stage.Context, id message.PartitionID) int64 {
	if view, isOpen := c.Published(message.PartitionAt(c.Self().Node, id)).(logview.View); isOpen {
		if b := view.Bounds(); b.Start() < b.LastStableOffset {
			return b.Start()
		}
	}
	return -1
}

// watch begins the watches for a member. Beyond the limits, the member gets none.
func (f *firstFetches) watch(c stage.Context, m *message.WatchFirstFetches) {
	f.expire(c.Now())
	if f.byReader == nil {
		f.byReader = map[partitionReader][]*fetchWatch{}
	}
	group := &watchingGroup{c.Caller().Address, m.Group}
	for _, p := range m.Partitions {
		reader := partitionReader{m.Client, p.Partition, p.LeaderEpoch}
		if f.bytes >= fetchWatchesBytesMax || len(f.byReader[reader]) >= watchesPerReaderMax {
			continue
		}
		w := &fetchWatch{reader: reader, group: group, tenure: p.Tenure, lowest: math.MaxInt64,
			end: c.Now().Add(firstFetchWait), earliest: earliestOf(c, p.Partition)}
		f.all = append(f.all, w)
		f.byReader[reader] = append(f.byReader[reader], w)
		f.bytes += fetchWatchBytes + len(m.Group)
	}
	c.Answer(c.Caller(), &message.FirstFetchesWatched{})
}

// report passes a connection's first fetches to the groups that watch them.
func (f *firstFetches) report(c stage.Context, m *message.FirstFetches) {
	f.expire(c.Now())
	if len(f.all) == 0 {
		return
	}
	var groups []*watchingGroup
	started := map[*watchingGroup][]message.ReadPosition{}
	for _, p := range m.Positions {
		for _, w := range f.byReader[partitionReader{m.Client, p.Partition, p.LeaderEpoch}] {
			if p.Offset >= w.lowest {
				continue
			}
			if started[w.group] == nil {
				groups = append(groups, w.group)
			}
			w.lowest = p.Offset
			at := p
			at.Tenure = w.tenure
			if at.Offset == w.earliest {
				at.Offset = message.FromEarliest
			}
			started[w.group] = append(started[w.group], at)
		}
	}
	for _, g := range groups {
		c.Send(g.coordinator, &message.GroupStarted{Group: g.name, Positions: started[g]})
	}
}

// expire ends the watches whose time is over.
func (f *firstFetches) expire(now time.Time) {
	for len(f.all) > 0 && !now.Before(f.all[0].end) {
		w := f.all[0]
		f.all[0] = nil
		f.all = f.all[1:]
		f.bytes -= fetchWatchBytes + len(w.group.name)
		f.byReader[w.reader] = f.byReader[w.reader][1:]
		if len(f.byReader[w.reader]) == 0 {
			delete(f.byReader, w.reader)
		}
	}
	if len(f.all) == 0 {
		*f = firstFetches{}
	}
}
