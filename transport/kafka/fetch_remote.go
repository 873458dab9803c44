package kafka

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// A fetch asks the remote reader for offsets that only the object store has (KIP-405), and responds
// with the partitions that are ready. An answer that comes too late serves the next fetch. While
// the store fails, a partition has no records and no error, so that every client keeps its place.
//
// A read holds memory of Memory.remote from its request until its records are sent. A fetch that
// gets none waits as for a slow store. So does one whose read waits for its turn (RemotePace).

const (
	// remoteReadsMax is how many reads a connection has open, or keeps the answers of.
	remoteReadsMax = 16
	// remoteTimeout is how long the remote reader may take.
	remoteTimeout = 30 * time.Second
	// remoteAnswerBytes is reserved for an answer whose size is not known yet: one block.
	remoteAnswerBytes = 1 << 20
	// remoteKeepTime is how long an answer waits for the next fetch while memory is short.
	remoteKeepTime = 2 * time.Second
	// remotePaceSetting sets the rate of the RemotePace.
	remotePaceSetting = "remote.fetch.paced.bytes.per.second"
)

// remoteRead is a ReadRemote whose batches the client has not got yet. A partition has at most one.
type remoteRead struct {
	k         *connection
	ask       *message.ReadRemote
	partition *session.Partition
	answer    *message.RemoteRead // nil until it arrives
	memory    reservation
	// keepTimer runs while the answer holds memory.
	keepTimer stage.Timer
	// turn has a wait until the request is sent. Only the connection's end drops the read before.
	turn turn
}

// failed reports whether the answer has nothing for the client, while a new try may.
func (a *remoteRead) failed() bool {
	return a.answer != nil && a.answer.Slice.Bytes == 0 && a.answer.Code != message.CorruptMessage
}

// readRemote adds batches from the object store to out, or has the fetch wait for them.
func (f *fetch) readRemote(c stage.Context, p *session.Partition, out session.Result, limit int64, room int,
	oneAtLeast bool) session.Result {
	want := message.ReadRemote{Partition: p.Metadata.ID, Tier: out.Bounds.Tier, Offset: p.Offset, Limit: limit,
		MaxBytes: min(int(p.MaxBytes), f.maxBytes), OneAtLeast: true}
	switch a := f.askRemote(c, p, want); {
	case a == nil || a.answer == nil || a.failed():
		out.Deferred = true
		out.Downloading = true
		f.awaitRemote(c, a == nil || a.turn.wait > 0)
	case a.answer.Code != message.OK:
		return session.Result{Code: a.answer.Code}
	case a.answer.Slice.Bytes > room && !oneAtLeast:
		out.Deferred = true
	default:
		out.Slice = a.answer.Slice
		f.respondNow = f.respondNow || out.Slice.Next < limit
		if f.readCommitted {
			out.Aborted = a.answer.Aborted
		}
	}
	return out
}

// askRemote returns the partition's read: one without an answer, or one whose answer serves want.
// It is nil if the connection has too many, or the node no memory.
func (f *fetch) askRemote(c stage.Context, p *session.Partition, want message.ReadRemote) *remoteRead {
	k := f.r.conn
	rd := &k.fetchState
	if i := slices.IndexFunc(rd.remote, func(a *remoteRead) bool { return a.ask.Partition == want.Partition }); i >= 0 {
		a := rd.remote[i]
		if a.answer == nil || a.ask.Offset == want.Offset && a.ask.Limit <= want.Limit && a.ask.MaxBytes <= want.MaxBytes {
			a.partition = p
			return a
		}
		a.drop()
	}
	if len(rd.remote) >= remoteReadsMax {
		return nil
	}
	a := &remoteRead{k: k, ask: &want, partition: p}
	var ok bool
	a.turn, ok = k.opts.RemotePace.takeTurn(c.Now(), &rd.pace, len(rd.remote) > 0)
	if !ok || a.turn.wait == 0 && !a.send(c) {
		return nil
	}
	rd.remote = append(rd.remote, a)
	if a.turn.wait > 0 {
		c.After(a.turn.wait, &delayedCall{a.beginTurn})
		pace := usage.Quota{Setting: remotePaceSetting, Value: float64(k.opts.RemotePace.bytesPerSecond)}
		topics := map[string]int64{f.billedTopic(want.Partition.Topic): 1}
		f.r.countThrottle(usage.Throttle{Quota: pace, Delay: a.turn.wait, Topics: topics}, c.Now())
	}
	return a
}

// beginTurn sends a read that has waited. Without memory it is forgotten, and a later fetch asks
// again.
func (a *remoteRead) beginTurn(c stage.Context) {
	a.turn = turn{}
	if !a.send(c) {
		a.drop()
	}
}

// send asks the remote reader, if there is memory for the answer.
func (a *remoteRead) send(c stage.Context) bool {
	if !a.reserve() {
		return false
	}
	a.k.onAnswer(c.Ask(message.RemoteReaderAt(a.k.opts.Node), a.ask, remoteTimeout), a, 0)
	return true
}

// reserve takes memory for the answer. The second half of the budget is for connections without a
// read, so that clients with many partitions do not keep the others out.
func (a *remoteRead) reserve() bool {
	m := a.k.opts.Memory
	if m == nil {
		return true
	}
	holdsOthers := slices.ContainsFunc(a.k.fetchState.remote, func(b *remoteRead) bool { return b != a && b.turn.wait == 0 })
	if holdsOthers && isHalfUsed(m.remote) {
		return false
	}
	return a.memory.tryAcquire(m.remote, remoteAnswerBytes)
}

// keep holds the answer for the next fetch, unless the client pauses while others need the memory.
func (a *remoteRead) keep(c stage.Context) {
	a.keepTimer = c.After(remoteKeepTime, &delayedCall{func(c stage.Context) {
		switch {
		case a.memory.bytes == 0:
		case a.k.fetchState.parked == nil && isHalfUsed(a.memory.budget):
			a.drop()
		default:
			a.keep(c)
		}
	}})
}

func (a *remoteRead) drop() { a.k.fetchState.dropRemote(func(b *remoteRead) bool { return a == b }) }

// dropRemote forgets the reads that match, and returns their memory.
func (rd *fetchState) dropRemote(matches func(*remoteRead) bool) {
	rd.remote = slices.DeleteFunc(rd.remote, func(a *remoteRead) bool {
		if !matches(a) {
			return false
		}
		if a.turn.wait > 0 {
			a.k.opts.RemotePace.returnTurn(a.turn)
		}
		a.keepTimer.Stop()
		a.memory.release()
		return true
	})
}

// handleAnswer has the parked fetch read the partition again. That fetch does not repeat a read
// that has failed, so a client cannot loop faster than its fetches wait.
func (a *remoteRead) handleAnswer(c stage.Context, _ int, answer any) {
	a.answer, _ = answer.(*message.RemoteRead)
	if a.answer == nil {
		a.answer = &message.RemoteRead{Code: message.KafkaStorageError}
	}
	a.k.fetchState.pace.answerBytes = max(a.answer.Slice.Bytes, 1)
	reserved := a.memory
	a.memory.bytes = 0
	a.memory.add(a.answer.Slice.Bytes)
	reserved.release()
	if a.memory.bytes > 0 {
		a.keep(c)
	}
	rd, p := &a.k.fetchState, a.partition
	if f := rd.parked; f != nil && !p.Stale() && p.FetchNumber == f.number && p.Result.Downloading {
		f.logChanged(c, p)
	} else if a.failed() {
		a.drop()
	}
}

// awaitRemote starts remote.fetch.max.wait.ms, once for each fetch. A fetch whose read cannot begin
// yet waits for a random part of it: clients that came together would otherwise return together,
// again and again.
func (f *fetch) awaitRemote(c stage.Context, isHeldBack bool) {
	if f.awaitsRemote {
		return
	}
	f.awaitsRemote = true
	wait := f.r.conn.resolveSettings(f.r.Image).parsed.remoteFetchWait
	if isHeldBack {
		wait -= time.Duration(c.Rand().Int64N(int64(wait/2) + 1))
	}
	f.remoteTimer = c.After(wait, &delayedCall{func(c stage.Context) {
		f.remoteExpired = true
		if f.r.conn.fetchState.parked == f && f.canRespond() {
			f.respond(c)
		}
	}})
}

// dropRemoteReads forgets the answers that the response has, and those that no fetch will want.
// The response takes over the memory of its records. Only served answers are released for reuse:
// one that is dropped elsewhere may still be in a conversion, and is left to the garbage collector.
func (f *fetch) dropRemoteReads(response *Response) {
	f.remoteTimer.Stop()
	f.r.conn.fetchState.dropRemote(func(a *remoteRead) bool {
		p := a.partition
		served := a.answer != nil && p.FetchNumber == f.number && !p.Result.Deferred
		if served {
			a.answer.Slice.Release()
		}
		if served && f.convertedBytes == 0 {
			response.reservation.budget = a.memory.budget
			response.reservation.add(int(a.memory.bytes))
		}
		return served || a.answer != nil && (a.failed() || p.Stale())
	})
}

// hasTier reports whether a partition of this node has ever had records in the object store.
func (k *connection) hasTier(c stage.Context, id message.PartitionID) bool {
	view, _ := c.Published(message.PartitionAt(k.opts.Node, id)).(logview.View)
	return view != nil && view.Bounds().Tier != nil
}
