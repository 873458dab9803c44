package kafka

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// respond writes the response and prepares the session for the next request.
func (f *fetch) respond(c stage.Context) {
	f.timer.Stop()
	f.r.conn.fetchState.parked = nil
	if f.checkSlices(c) || (f.wantsMessageSets() && f.convert(c)) {
		return
	}
	if f.endSpan != nil {
		f.endSpan(c.Now())
	}
	w := f.beginResponse(message.OK, f.session.ID)
	named := f.writeTopics(w, f.partitionsToName())
	f.dropRemoteReads(w.Response)
	f.updateSession(c)
	if f.mayDrop() {
		f.r.conn.fetchState.dropPartitions(f.r.conn.opts.Sessions)
	}
	if m := f.r.conn.opts.Memory; m != nil && f.convertedBytes > 0 {
		w.reservation.budget = m.batches
		w.reservation.add(f.convertedBytes)
		w.finished = make(chan struct{})
	}
	f.endResponse(c, w, named)
}

// respondError responds with an error for the whole request.
func (f *fetch) respondError(c stage.Context, code message.Code) {
	w := f.beginResponse(code, 0)
	w.length(0)
	f.endResponse(c, w, nil)
}

func (f *fetch) beginResponse(code message.Code, id int32) writer {
	w := writer{f.r.beginResponse(), f.r.flexible()}
	if f.r.Version >= 1 {
		w.int32(0)
	}
	if f.r.Version >= 7 {
		w.int16(int16(code))
		w.int32(id)
	}
	return w
}

func (f *fetch) endResponse(c stage.Context, w writer, named leaders) {
	if w.flexible {
		w.nodeEndpoints(f.r, named)
	}
	f.r.endResponse(c, w.Response)
}

// partitionsToName returns the partitions that the response has to name: all, or those with news
// (S38).
func (f *fetch) partitionsToName() []*session.Partition {
	rd := &f.r.conn.fetchState
	list := rd.toName[:0]
	if f.fullResponse {
		for p := range f.session.All {
			list = append(list, p)
		}
	} else {
		for _, p := range f.examined {
			if p.HasNews() && !p.Stale() {
				list = append(list, p)
			}
		}
	}
	rd.toName = list
	return list
}

// writeTopics writes the partitions. Adjacent partitions of one topic share a topic entry:
//
//	[name | id, [index 4, code 2, high watermark 8, last stable 8, log start 8 (v5),
//	aborted, preferred replica 4 (v11), records]]
func (f *fetch) writeTopics(w writer, list []*session.Partition) (named leaders) {
	w.length(countTopicRuns(list))
	for len(list) > 0 {
		n := topicRun(list)
		if f.session.ByID {
			w.uuid(list[0].ID)
		} else {
			w.text(list[0].Name)
		}
		w.length(n)
		for _, p := range list[:n] {
			if !f.isProbe {
				f.countFetched(p)
			}
			p.MarkSent()
			f.writePartition(w, p, &named)
		}
		w.noTags()
		list = list[n:]
	}
	return named
}

// topicRun returns how many partitions at the front of the list belong to one topic. countTopicRuns
// returns how many such runs the list has.
func topicRun(list []*session.Partition) int {
	n := 1
	for n < len(list) && list[n].Name == list[0].Name && list[n].ID == list[0].ID {
		n++
	}
	return n
}

func countTopicRuns(list []*session.Partition) (count int) {
	for len(list) > 0 {
		list = list[topicRun(list):]
		count++
	}
	return count
}

func (f *fetch) writePartition(w writer, p *session.Partition, named *leaders) {
	o := &p.Result
	code, b, start := f.errorCode(o), o.Bounds, o.Bounds.Start()
	if code != message.OK {
		b.HighWatermark = -1
		b.LastStableOffset = -1
		start = -1
	} else if o.AckedEnd > b.HighWatermark {
		// Otherwise a client that has read up to there takes it for the end of the log.
		b.HighWatermark = o.AckedEnd
		b.LastStableOffset = o.AckedEnd
	}
	w.int32(p.Index)
	w.int16(int16(code))
	w.int64(b.HighWatermark)
	if f.wantsMessageSets() {
		w.logSlice(o.Slice)
		return
	}
	w.int64(b.LastStableOffset)
	if f.r.Version >= 5 {
		w.int64(start)
	}
	f.writeAborted(w, o, code)
	if f.r.Version >= 11 {
		w.int32(int32(preferredReadReplica(o)))
	}
	w.logSlice(o.Slice)
	if w.flexible {
		f.writeTags(w, p, code, named)
	}
}

// writeAborted writes the aborted transactions. An empty list is not null (L1): null stands for a
// client that does not ask for them (S34).
//
//	[producer 8, first offset 8]
func (f *fetch) writeAborted(w writer, o *session.Result, code message.Code) {
	if !f.readCommitted || code != message.OK {
		w.length(-1)
		return
	}
	w.length(len(o.Aborted))
	for _, a := range o.Aborted {
		w.int64(a.ProducerID)
		w.int64(a.FirstOffset)
		w.noTags()
	}
}

// preferredReadReplica returns the replica that the client should read from instead (S40).
func preferredReadReplica(o *session.Result) message.NodeID {
	if o.Redirected {
		return o.PreferredReplica
	}
	return message.NoNode
}

// errorCode returns a result's error as the request's version knows it.
func (f *fetch) errorCode(o *session.Result) message.Code {
	if o.Opening || o.Code == message.KafkaStorageError && f.r.Version <= 5 {
		return message.NotLeaderOrFollower
	}
	return o.Code
}

func (f *fetch) writeTags(w writer, p *session.Partition, code message.Code, named *leaders) {
	leads := code == message.NotLeaderOrFollower || code == message.FencedLeaderEpoch
	switch at := &p.Metadata; {
	case p.Result.Diverging:
		w.uvarint(1)
		w.uvarint(0)
		w.uvarint(13)
		w.int32(p.Result.Epoch)
		w.int64(p.Result.End)
		w.int8(0)
	case leads && f.r.Version >= 16 && at.Leader != message.NoNode && !f.image.Stale:
		named.add(at.Leader)
		w.uvarint(1)
		w.currentLeader(1, at.Leader, at.LeaderEpoch)
	default:
		w.int8(0)
	}
}

// updateSession puts every partition that was read where the next request expects it: to the back
// of the queue, or out of the queue with a watch on its log.
func (f *fetch) updateSession(c stage.Context) {
	rd := &f.r.conn.fetchState
	for _, p := range f.examined {
		o := &p.Result
		switch {
		case o.Code != message.OK || o.Diverging || o.Redirected || o.Deferred || p.Stale():
		case o.Slice.Bytes > 0:
			p.EmptyReads = 0
			f.session.MoveToBack(p)
		case rd.watches[p.Metadata.ID] != nil:
			rd.watches[p.Metadata.ID].partition = p
			f.session.Dequeue(p)
		default:
			if p.EmptyReads++; p.EmptyReads >= emptyReadsMax {
				p.EmptyReads = 0
				f.watchLog(c, p)
				f.session.Dequeue(p)
			}
		}
		o.Slice = logview.Slice{}
		o.Aborted = nil
	}
	clear(f.examined)
	rd.examined = f.examined[:0]
	clear(rd.toName)
}
