package kafka

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// shareDelivery is what a response delivers of one partition, as the message that takes it back.
type shareDelivery struct {
	actor message.Address
	back  message.ReturnRecords
}

// respond responds with the results, which are final.
func (f *shareRequest) respond(c stage.Context) {
	if f.lastServed != nil {
		f.session.offers.offer(c)
	} else {
		f.r.conn.opts.ShareSessions.indexes.dropUnused(c.Now(), batchIndexKept)
	}
	if !f.cutBatches(c) {
		f.writeResponse(c)
	}
}

// writeResponse writes the response and prepares the session for the next request:
//
//	throttle 4, code 2, message, lock duration 4, [id, [partition]], [endpoint]
func (f *shareRequest) writeResponse(c stage.Context) {
	s := f.session
	s.fetch = nil
	f.r.Image = f.r.conn.latestImage(c, f.r.Image)
	w := f.beginResponse(message.Problem{}, int32(s.groupSettings(f.r).LockDuration.Milliseconds()))
	named := f.writeTopics(w)
	for _, result := range f.results {
		if result.records != nil && len(result.records.Ranges) > 0 {
			back := message.ReturnRecords{Session: s.key, Ranges: result.records.Ranges}
			f.r.deliveries = append(f.r.deliveries, shareDelivery{s.actor(result.partition), back})
		}
	}
	count, at := w.appendEndpoints(f.r, named)
	w.insertLength(at, count)
	w.noTags()
	if f.lastServed != nil {
		s.moveBehind(f.lastServed)
	}
	if f.closes {
		s.end(c, false)
	} else {
		s.dropForgotten(f.r.Image)
	}
	f.r.endResponse(c, w.Response)
}

// respondError responds with an error for the whole request.
func (f *shareRequest) respondError(c stage.Context, p message.Problem) {
	w := f.beginResponse(p, 0)
	w.length(0)
	w.length(0)
	w.noTags()
	f.r.endResponse(c, w.Response)
}

func (f *shareRequest) beginResponse(p message.Problem, lockMillis int32) writer {
	w := writer{f.r.beginResponse(), true}
	w.int32(0)
	w.problem(p)
	if f.r.Key == shareFetchKey || f.r.Version >= 2 {
		w.int32(lockMillis)
	}
	return w
}

func (w writer) problem(p message.Problem) {
	w.int16(int16(p.Code))
	w.nullableText(p.Message)
}

// insertLength puts the length of a flexible array before its elements, which begin at a position
// after the last slice of a log.
func (w writer) insertLength(at, n int) {
	end := len(w.Bytes)
	w.length(n)
	length := slices.Clone(w.Bytes[end:])
	w.Bytes = slices.Insert(w.Bytes[:end], at, length...)
}

func (f *shareRequest) writeTopics(w writer) (named leaders) {
	slices.SortFunc(f.results, func(a, b *shareResult) int {
		return cmp.Or(bytes.Compare(a.partition.named.Topic[:], b.partition.named.Topic[:]),
			cmp.Compare(a.partition.id.Index, b.partition.id.Index))
	})
	var topics [][]*shareResult
	for i, one := range f.results {
		if i == 0 || one.partition.named.Topic != f.results[i-1].partition.named.Topic {
			topics = append(topics, f.results[i:i])
		}
		last := &topics[len(topics)-1]
		*last = (*last)[:len(*last)+1]
	}
	w.length(len(topics))
	for _, partitions := range topics {
		w.uuid(partitions[0].partition.named.Topic)
		w.length(len(partitions))
		for _, one := range partitions {
			f.writePartition(w, one, &named)
		}
		w.noTags()
	}
	return named
}

// writePartition writes a partition. Only ShareFetch has the first problem, and the records:
//
//	index 4, problem, problem of the acknowledgements, leader 4, leader epoch 4, records, [range]
func (f *shareRequest) writePartition(w writer, one *shareResult, named *leaders) {
	id, fetches := one.partition.id, f.r.Key == shareFetchKey
	w.int32(id.Index)
	if fetches {
		w.problem(one.fetchProblem)
	}
	w.problem(one.ackProblem)
	leader, epoch := message.NoNode, int32(-1)
	moved := one.fetchProblem.Code == message.NotLeaderOrFollower || one.ackProblem.Code == message.NotLeaderOrFollower
	if _, p := f.r.Image.Partition(id); moved && p != nil && p.Leader != message.NoNode && !f.r.Image.Stale {
		leader, epoch = p.Leader, p.LeaderEpoch
		named.add(leader)
	}
	w.int32(int32(leader))
	w.int32(epoch)
	w.noTags()
	if fetches {
		f.writeRecords(w, id, cmp.Or(one.records, &message.RecordsAcquired{}))
	}
	w.noTags()
}

func (f *shareRequest) writeRecords(w writer, id message.PartitionID, m *message.RecordsAcquired) {
	size, records := 0, int64(0)
	for _, s := range m.Slices {
		size += s.Bytes
	}
	w.length(size)
	w.embedJoined(m.Slices)
	w.length(len(m.Ranges))
	for _, r := range m.Ranges {
		w.int64(r.First)
		w.int64(r.Last)
		w.int16(r.DeliveryCount)
		w.noTags()
		records += r.Last - r.First + 1
	}
	if size > 0 {
		f.r.countTraffic(id, false, records, size)
		f.r.conn.opts.Traffic.countCause(usage.QueueFetch, size)
	}
}

// embedJoined embeds slices. Those that follow each other in a file are sent as one.
func (w writer) embedJoined(all []logview.Slice) {
	var joined logview.Slice
	for _, s := range all {
		if joined.File == s.File && joined.Position+int64(joined.Bytes) == s.Position {
			joined.Bytes += s.Bytes
			joined.Next = s.Next
			continue
		}
		w.embed(joined)
		joined = s
	}
	w.embed(joined)
}
