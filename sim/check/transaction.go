package check

import (
	"cmp"
	"iter"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Marker is the end of a producer's transaction in a partition.
type Marker struct {
	Producer int64
	Epoch    int16
	Commit   bool
}

// markerAt identifies a marker. No client has sent it, so its offset is a part of its identity.
type markerAt struct {
	of    *Partition
	base  int64
	print uint64
}

// sentBatch returns the batch with these bytes; nil if no client has sent it and it is no marker. A
// broker writes only markers by itself.
func (h *History) sentBatch(p *Partition, b record.Batch) *Batch {
	if !b.Attributes().Has(record.Control) {
		return h.batches[fingerprint(b)]
	}
	m, err := record.ParseControl(b)
	if _, producer := h.producers[b.ProducerID()]; err != nil || !producer || m.Type != record.Abort && m.Type != record.Commit {
		return nil
	}
	at := markerAt{p, b.BaseOffset(), fingerprint(b)}
	if h.markers[at] == nil {
		if h.markers == nil {
			h.markers = map[markerAt]*Batch{}
		}
		h.markers[at] = &Batch{Client: "a coordinator", Partition: p, Count: 1, Bytes: len(b), Time: b.MaxTimestamp(), Producer: -1, Epoch: -1, Sequence: -1,
			Marker: &Marker{b.ProducerID(), b.ProducerEpoch(), m.Type == record.Commit}}
	}
	return h.markers[at]
}

// TxnDecided records the acknowledged end of a batch's transaction.
func (h *History) TxnDecided(b *Batch, commit bool) {
	p := b.Partition
	if p.txnOutcomes == nil {
		p.txnOutcomes = map[*Batch]bool{}
	}
	p.txnOutcomes[b] = commit
}

// Aborted is an aborted transaction in a fetch response.
type Aborted struct{ Producer, First int64 }

// readOutcome is what a consumer made of a transactional batch.
type readOutcome struct {
	batch *Batch
	kept  bool // the consumer returned it to the application, because its transaction is committed
}

// ReadCommitted is Read for a read_committed consumer. It decides for every batch what a client
// would, by the response's list of aborted transactions.
func (h *History) ReadCommitted(p *Partition, floor Floor, offset, high, stable int64, bytes []byte, aborted []Aborted) []Found {
	found := h.Read(p, floor, offset, high, bytes)
	if stable > high {
		h.Fail(LastStableWithinMark, "%s: its last stable offset is %d and its high watermark is %d.", p, stable, high)
	}
	slices.SortFunc(aborted, func(a, b Aborted) int { return cmp.Compare(a.First, b.First) })
	gone := map[int64]bool{}
	for _, f := range found {
		if f.Next > stable {
			h.Fail(ReadBelowLastStable, "%s: offsets %d to %d were read and the last stable offset is %d.", p, f.Base, f.Next-1, stable)
		}
		for len(aborted) > 0 && aborted[0].First < f.Next {
			gone[aborted[0].Producer] = true
			aborted = aborted[1:]
		}
		switch b, end := f.contents(); {
		case end != nil && !end.Commit:
			delete(gone, end.Producer)
		case end == nil && b != nil && b.Transactional:
			h.checkReadOutcome(p, f.Base, b, !gone[b.Producer])
		}
	}
	return found
}

// checkReadOutcome records what a consumer made of a batch. Every consumer must come to the same
// result.
func (h *History) checkReadOutcome(p *Partition, base int64, b *Batch, kept bool) {
	if !h.keepsCommitted(p) {
		return
	}
	if before, judged := p.readOutcomes[base]; judged && before.batch == b && before.kept != kept {
		h.Fail(AbortedUnseen, "%s: %v at offset %d was read as committed: %v, and now as committed: %v.", p, b, base, before.kept, kept)
	}
	if p.readOutcomes == nil {
		p.readOutcomes = map[int64]readOutcome{}
	}
	p.readOutcomes[base] = readOutcome{b, kept}
}

// keepsCommitted reports whether committed records stay in the partition and can be read.
func (h *History) keepsCommitted(p *Partition) bool {
	return p.Topic.Fsync && !p.Topic.UncleanElected && !p.HasDamage()
}

// checkTransactions checks what consumers have read, and the acknowledged ends of transactions,
// against the markers in the log.
func (h *History) checkTransactions(p *Partition, found []Found) {
	if !h.keepsCommitted(p) {
		return
	}
	ends := map[int64]*Marker{} // the next marker in the log, by producer
	for _, f := range slices.Backward(found) {
		b, marker := f.contents()
		if marker != nil {
			ends[marker.Producer] = marker
		}
		if b == nil || !b.Transactional {
			continue
		}
		end := ends[b.Producer]
		if v, read := p.readOutcomes[f.Base]; read && v.batch == b {
			switch {
			case end == nil:
				h.Fail(ReadBelowLastStable, "%s: %v at offset %d was read, and its transaction has not ended.", p, b, f.Base)
			case end.Commit != v.kept:
				h.Fail(AbortedUnseen, "%s: %v at offset %d was read as committed: %v; its transaction is committed: %v.", p, b, f.Base, v.kept, end.Commit)
			}
		}
		// These transactions have no coordinator, so a recovery aborts those that are open.
		forgotten := p.recoveredEnd != nil && f.Base < *p.recoveredEnd && end != nil && !end.Commit
		if commit, acknowledged := p.txnOutcomes[b]; acknowledged && !forgotten && (end == nil || end.Commit != commit) {
			h.Fail(EndIsKept, "%s: the end of the transaction of %v at offset %d was acknowledged, committed: %v; its marker is %+v.", p, b, f.Base, commit, end)
		}
	}
}

// LastStableOffsets replays the logs of all replicas up to their high watermarks and checks their
// last stable offsets against the open transactions.
type LastStableOffsets struct {
	history        *History
	logs           map[replica]*replayedLog
	highWatermarks map[replica]int64 // the largest that each replica has published
	// markers holds the offset of each transaction's marker by the base offsets of its batches.
	markers map[*Partition]map[int64]int64
}

// replayedLog is the state of a replica's log after the replayed batches.
type replayedLog struct {
	next     int64
	openTxns map[int64][]offsetRange // batches of open transactions, by producer
	// leaderEpoch is the one in which the replica led at the last check; -1 if it did not lead.
	leaderEpoch      int32
	lastStableOffset int64 // at the last check
}

// NewLastStableOffsets returns an empty LastStableOffsets.
func NewLastStableOffsets(h *History) *LastStableOffsets {
	return &LastStableOffsets{h, map[replica]*replayedLog{}, map[replica]int64{}, map[*Partition]map[int64]int64{}}
}

// ForgetNode forgets the replicas of a node that has restarted.
func (s *LastStableOffsets) ForgetNode(node message.NodeID) {
	for at := range s.logs {
		if at.node == node {
			delete(s.logs, at)
		}
	}
}

// ForgetReplica forgets a replica that a node no longer has. If it returns it is copied anew, and
// compaction may have left less in the source.
func (s *LastStableOffsets) ForgetReplica(node message.NodeID, of *Partition) {
	delete(s.logs, replica{node, of.ID()})
}

// NextOffset returns the offset from which a replica's log must be replayed next.
func (s *LastStableOffsets) NextOffset(node message.NodeID, of *Partition, b logview.Bounds) int64 {
	at := replica{node, of.ID()}
	r := s.logs[at]
	if r == nil || b.HighWatermark < r.next {
		r = &replayedLog{next: b.LogStart, openTxns: map[int64][]offsetRange{}, leaderEpoch: -1}
		s.logs[at] = r
	}
	if r.next < b.LogStart { // an open transaction may have ended below the log start
		r.next = b.LogStart
		clear(r.openTxns)
	}
	return r.next
}

// Replay replays whole batches up to the offset next.
func (s *LastStableOffsets) Replay(node message.NodeID, p *Partition, bytes record.Batch, next int64) {
	r := s.logs[replica{node, p.ID()}]
	r.next = next
	for b := range Batches(bytes) {
		switch a, id := b.Attributes(), b.ProducerID(); {
		case a.Has(record.Control):
			s.noteMarker(p, r.openTxns[id], b.BaseOffset())
			delete(r.openTxns, id)
		case a.Has(record.Transactional):
			r.openTxns[id] = append(r.openTxns[id], offsetRange{b.BaseOffset(), b.NextOffset()})
		}
	}
}

// Batches returns the whole batches at the front of some bytes.
func Batches(bytes record.Batch) iter.Seq[record.Batch] {
	return func(yield func(record.Batch) bool) {
		for len(bytes) >= record.HeaderSize && bytes.Size() >= record.HeaderSize && bytes.Size() <= len(bytes) {
			b := bytes[:bytes.Size()]
			bytes = bytes[len(b):]
			if !yield(b) {
				return
			}
		}
	}
}

// noteMarker records the offset of the marker that ends the transaction of these batches, unless it
// is known.
func (s *LastStableOffsets) noteMarker(of *Partition, parts []offsetRange, marker int64) {
	known := s.markers[of]
	if known == nil {
		known = map[int64]int64{}
		s.markers[of] = known
	}
	for _, part := range parts {
		if _, some := known[part.first]; !some {
			known[part.first] = marker
		}
	}
}

// CheckMarkers checks that a replica's log still has the markers of its transactional batches.
func (s *LastStableOffsets) CheckMarkers(node message.NodeID, of *Partition, bytes record.Batch) {
	here, end := map[int64]bool{}, int64(0)
	for b := range Batches(bytes) {
		here[b.BaseOffset()], end = true, b.NextOffset()
	}
	if !s.history.keepsCommitted(of) {
		return
	}
	for b := range Batches(bytes) {
		marker, known := s.markers[of][b.BaseOffset()]
		if a := b.Attributes(); known && marker < end && !here[marker] && a.Has(record.Transactional) && !a.Has(record.Control) {
			s.history.Fail(MarkersStay, "%s on node %d: offset %d belongs to a transaction of producer %d whose marker at %d is gone.", of, node, b.BaseOffset(), b.ProducerID(), marker)
		}
	}
}

// CheckBounds checks a replica's bounds against its log, which was replayed up to its high
// watermark.
func (s *LastStableOffsets) CheckBounds(node message.NodeID, of *Partition, b logview.Bounds) {
	at := replica{node, of.ID()}
	r, known := s.logs[at], s.highWatermarks[at]
	s.highWatermarks[at] = max(known, b.HighWatermark)
	// A restarted node may know that a marker above its high watermark is committed.
	if r.next != b.HighWatermark || b.HighWatermark < known || !s.history.keepsCommitted(of) {
		return
	}
	most := b.HighWatermark
	// A node that rebuilds its state from the log knows of no batch below the log start.
	for _, parts := range r.openTxns {
		if i := slices.IndexFunc(parts, func(s offsetRange) bool { return s.next > b.LogStart }); i >= 0 {
			most = min(most, max(parts[i].first, b.LogStart))
		}
	}
	if b.LastStableOffset > most {
		s.history.Fail(LastStableBelowOpen, "%s on node %d: its last stable offset is %d, but below its high watermark %d there is an open transaction from offset %d on.",
			of, node, b.LastStableOffset, b.HighWatermark, most)
	}
	if b.IsLeader && r.leaderEpoch == b.LeaderEpoch && b.LastStableOffset < r.lastStableOffset {
		s.history.Fail(LastStableNeverFalls, "%s on node %d: in epoch %d its last stable offset was %d and is %d.", of, node, b.LeaderEpoch, r.lastStableOffset, b.LastStableOffset)
	}
	r.leaderEpoch = -1
	r.lastStableOffset = b.LastStableOffset
	if b.IsLeader {
		r.leaderEpoch = b.LeaderEpoch
	}
}
