package history

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol/lag"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const (
	// closedRecheck is how often the end of a closed log is asked for. An append opens it, so this
	// only notices retention.
	closedRecheck = time.Minute
	// inspectionsMax bounds the positions whose logs are read in one measurement.
	inspectionsMax = 200
	// inspectAfter is when an unread batch is inspected even if many follow it.
	inspectAfter = progress.DefaultPatience / 2
	// markersMax is the largest lag that is suspected of being only transaction markers.
	markersMax = 8
	// headersMax bounds the batches that all inspections of one measurement read.
	headersMax = 10_000
)

// readPartition is a partition in which groups of this node have committed offsets.
type readPartition struct {
	id message.PartitionID
	// ends follows the high watermark, and stables the last stable offset. Without an open replica on
	// this node, that is taken to be the high watermark.
	ends, stables vitals.Ends
	// start is the first offset, as far as a replica has shown it.
	start int64
	// lowest is the lowest committed offset.
	lowest int64
	// isLocal is set if this node has a replica in sync, and isCurrent if the end is the present one.
	isLocal, isCurrent, isDeleted bool
	// closedAt is when the end was asked for while the local log was closed; zero: it was open since.
	closedAt time.Time
}

// position is a committed offset, with what is known of the first unread record.
type position struct {
	partition *readPartition
	// offset is -1 without a commit.
	offset int64
	// awaitsCommit is set if members subscribe to the partition and have not committed in it.
	awaitsCommit bool
	// countedFrom stands in for a missing offset: the end when the subscription was first measured.
	countedFrom int64
	// next is the first unread offset that the fields below are about.
	next int64
	// behindSince is when there first was an unread record; zero: there is none.
	behindSince time.Time
	// arrived is when that record arrived. Without isExact it may have been earlier.
	arrived time.Time
	isExact bool
	// isInspected is set once the log was read at next.
	isInspected bool
	// markersEnd is the offset below which only transaction markers and aborted records are unread.
	markersEnd int64
	// isAborted is set if an inspection has stopped at next amid aborted records, and will continue.
	isAborted bool
	// tracker stays when the offset changes.
	tracker progress.Tracker
}

func (at position) isDeleted() bool { return at.partition.isDeleted }

// readEnds takes each partition's end from the replica on this node, or else from its leader.
func (m *lagMeter) readEnds(now time.Time, img *image.Image) {
	var asks []request
	for id, p := range m.partitions {
		m.work++
		_, state := img.Partition(id)
		p.isDeleted = state == nil
		if state == nil || state.Leader == message.NoNode {
			p.isCurrent = false
			continue
		}
		p.isLocal = state.InSync(m.sources.Stage.Node())
		switch view := m.sources.view(id); {
		case p.isLocal && view != nil:
			b := view.Bounds()
			p.start = b.Start()
			p.closedAt = time.Time{}
			p.setEnd(now, b.HighWatermark, b.LastStableOffset)
		case p.isLocal && p.isCurrent && now.Sub(p.closedAt) < closedRecheck:
			p.setEnd(now, p.ends.End(), p.stables.End())
		default:
			asks = append(asks, m.boundsRequests(now, p, state)...)
		}
	}
	m.askAll(asks)
	m.readRemoteStarts(img)
}

// readRemoteStarts asks the leaders for the starts of partitions that have a lag, and no replica in
// sync on this node.
func (m *lagMeter) readRemoteStarts(img *image.Image) {
	var asks []request
	ask := &message.FindEpochStart{Epoch: message.BeforeAllEpochs, LeaderEpoch: message.BeforeAllEpochs}
	for id, p := range m.partitions {
		_, state := img.Partition(id)
		if !p.isCurrent || state == nil || state.InSync(m.sources.Stage.Node()) || max(p.lowest, p.start) >= p.ends.End() {
			continue
		}
		asks = append(asks, request{message.PartitionAt(state.Leader, id), ask, func(answer any) {
			if start, ok := answer.(*message.EpochStartFound); ok && start.Code == message.OK {
				p.start = state.Tier.LogStart(start.Offset)
			}
		}})
	}
	m.askAll(asks)
}

// boundsRequests ask the leader for a partition's end, and the replica on this node for its start.
func (m *lagMeter) boundsRequests(now time.Time, p *readPartition, state *image.Partition) []request {
	p.start = state.Tier.LogStart(p.start)
	asks := []request{{message.PartitionAt(state.Leader, p.id), &message.ReadHighWatermark{}, func(answer any) {
		p.isCurrent = false
		if end, ok := answer.(*message.HighWatermarkRead); ok && end.Offset >= 0 {
			p.closedAt = now
			p.setEnd(now, end.Offset, end.Offset)
		}
	}}}
	if node := m.sources.Stage.Node(); state.InSync(node) {
		asks = append(asks, request{message.PartitionAt(node, p.id), &message.ReadLogStart{}, func(answer any) {
			if start, ok := answer.(*message.LogStartRead); ok {
				p.start = state.Tier.LogStart(start.Offset)
			}
		}})
	}
	return asks
}

func (p *readPartition) setEnd(now time.Time, end, stable int64) {
	p.isCurrent = true
	p.ends.Set(now, end)
	p.ends.Forget(max(p.lowest, p.start))
	p.stables.Set(now, min(stable, end))
	p.stables.Forget(max(p.lowest, p.start))
}

func (at *position) place() lag.Position {
	p, from := at.partition, at.offset
	if from < 0 {
		from = at.countedFrom
	}
	return lag.Position{Committed: from, Start: p.start, End: p.ends.End(), MarkersEnd: at.markersEnd}
}

func (at *position) lag() lag.Lag { return lag.Of(at.place()) }

// update finds the first unread record among the arrivals, and reports whether there is one.
func (at *position) update(now time.Time) bool {
	p, unread := at.partition, at.lag()
	if p.isDeleted || !unread.Waits {
		at.behindSince = time.Time{}
		return false
	}
	if at.behindSince.IsZero() || unread.Next != at.next {
		at.next = unread.Next
		at.isInspected = false
		at.isAborted = false
		at.arrived, at.isExact = p.ends.Arrival(at.next)
	}
	if at.behindSince.IsZero() {
		at.behindSince = now
	}
	return true
}

// addLag adds the position to the lag of its group.
func (at *position) addLag(now time.Time, sum *vitals.GroupLag) {
	p := at.partition
	if p.isDeleted {
		return
	}
	sum.AtLeast = sum.AtLeast || at.hasUnknownLag()
	sum.Records += at.lag().Records
	switch {
	case !at.update(now):
	case at.isAborted:
		sum.AtLeast = true
	default:
		sum.Seconds = max(sum.Seconds, now.Sub(at.arrived).Round(100*time.Millisecond).Seconds())
		sum.StalledSeconds = max(sum.StalledSeconds, now.Sub(at.behindSince).Round(time.Second).Seconds())
		sum.AtLeast = sum.AtLeast || !at.isExact
	}
}

// inspectUnread reads the header of the first unread batch where the arrivals are not enough: the
// batch is older than they are, or it stays unread and may have no age. It needs a local replica.
func (m *lagMeter) inspectUnread(now time.Time) {
	var due []*position
	var opens []request
	opening := map[*readPartition]bool{}
	m.eachPosition(func(at *position) {
		p := at.partition
		if !at.update(now) || at.isInspected || !p.isLocal || len(due) >= inspectionsMax {
			return
		}
		isRecent := !at.isAborted && p.ends.End()-at.next > markersMax && now.Sub(at.behindSince) < inspectAfter
		if at.isExact && (at.behindSince.Equal(now) || (isRecent && len(at.abortedAround(m.sources.view(p.id))) == 0)) {
			return
		}
		due = append(due, at)
		if !opening[p] && m.sources.view(p.id) == nil {
			opening[p] = true
			opens = append(opens, request{message.PartitionAt(m.sources.Stage.Node(), p.id), &message.WatchLog{HighWatermark: -1}, func(any) {}})
		}
	})
	m.askAll(opens)
	for _, at := range due {
		if view := m.sources.view(at.partition.id); view != nil {
			at.inspect(now, view, headersMax/len(due))
		}
	}
}

// inspect skips up to limit markers and aborted batches, and takes the next batch's timestamp for
// an arrival that is not known. A batch whose transaction is open is inspected again.
func (at *position) inspect(now time.Time, view logview.View, limit int) {
	at.isAborted = false
	b := view.Bounds()
	at.partition.start = b.Start()
	header := make(record.Batch, record.HeaderSize)
	for range limit {
		if !at.update(now) {
			return
		}
		at.isInspected = true
		s, err := view.Read(at.next, b.HighWatermark, 1, true)
		if err != nil || s.File == nil {
			return
		}
		if _, err := s.File.ReadAt(header, s.Position); err != nil {
			return
		}
		isTransactional := header.Attributes().Has(record.Transactional)
		isOwn := func(a logview.AbortedTxn) bool { return a.ProducerID == header.ProducerID() }
		isAborted := isTransactional && slices.ContainsFunc(at.abortedAround(view), isOwn)
		if isAborted || header.Attributes().Has(record.Control) {
			at.markersEnd = header.NextOffset()
			continue
		}
		if written := time.UnixMilli(header.MaxTimestamp()); !at.isExact && header.MaxTimestamp() > 0 && written.Before(at.arrived) {
			at.arrived = written
			at.isExact = true
		}
		at.isInspected = !isTransactional || at.next < b.LastStableOffset
		return
	}
	at.isAborted = at.update(now)
}

// abortedAround returns the aborted transactions that span the first unread offset. view is nil for
// a closed log.
func (at *position) abortedAround(view logview.View) []logview.AbortedTxn {
	if view == nil || at.next < view.Bounds().Start() || at.next >= view.Bounds().LastStableOffset {
		return nil
	}
	aborted, _ := view.AbortedTxns(at.next, at.next+1) // the batch counts as a record then
	return slices.DeleteFunc(aborted, func(a logview.AbortedTxn) bool {
		return at.next < a.FirstOffset || a.LastOffset < at.next
	})
}
