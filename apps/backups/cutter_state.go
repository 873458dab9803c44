package backups

import (
	"bytes"
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/seqset"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// partitionStates are the states of a partition in a cut.
type partitionStates struct {
	// all has that of the stream first.
	all []mirroring.State
	// shares are the stored values of the share groups; nil if their states are not the whole of them.
	shares map[string][]byte
	// frontier is the highest offset that they know of, and uncleanEpoch that of the partition.
	frontier     int64
	uncleanEpoch int32
}

// next returns the states in the cut of a time. It decodes share groups only after a change.
func (before partitionStates) next(s *source, stored storedProgress, at time.Time) (p partitionStates) {
	if values := stored.streams[s.id]; len(values) > 0 {
		p.all = append(p.all, mirroring.NextState(mirroring.StateOf(before.all, ""), "", values, at))
	}
	p.shares = stored.shares[s.id]
	p.uncleanEpoch = s.UncleanEpoch
	if before.shares != nil && before.frontier <= s.bounds.End && before.uncleanEpoch == s.UncleanEpoch && maps.EqualFunc(before.shares, p.shares, bytes.Equal) {
		p.frontier = before.frontier
		for _, state := range before.all {
			if state.Group != "" {
				p.all = append(p.all, state)
			}
		}
		return p
	}
	queues, _ := queuesOf(p.shares) // the source's leader reports a state that cannot be read
	for _, q := range queues {
		p.frontier = max(p.frontier, q.Frontier())
		values := map[string][]byte{}
		kept := q.Truncated(q.Generation(), keptOf(q, s.bounds.Start, s.bounds.End, s.UncleanEpoch))
		for _, e := range kept.Changes(nil) {
			values[e.Name] = []byte(e.Value)
		}
		p.all = append(p.all, mirroring.NextState(mirroring.StateOf(before.all, q.Group()), q.Group(), values, at))
	}
	if p.frontier > s.bounds.End {
		p.shares = nil
	}
	return p
}

// startOf returns the log start of a partition in a cut. earlier is that from before the cut. A
// stream forgets a chunk of deletions once its log begins after it, so those records are left out.
func startOf(s *source, earlier int64) int64 {
	start := min(earlier, s.bounds.Start)
	if s.topic.Configs["nats.stream"] == "" && s.topic.Configs["nats.subjects"] == "" {
		return start
	}
	const chunk = seqset.ChunkSequences
	return max(start, (s.bounds.Start+1)/chunk*chunk-1) // an offset is one less than its sequence
}

func groupSettingsOf(m *cut.Metadata) (all []mirroring.GroupSettings) {
	for _, c := range m.Saved.Configs {
		if message.ResourceKind(c.ResourceType) == message.ResourceGroup {
			all = append(all, mirroring.GroupSettings{Group: c.Name, Values: c.Values})
		}
	}
	return all
}
