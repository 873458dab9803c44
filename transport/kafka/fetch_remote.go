package kafka

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// A fetch asks the remote reader for offsets that only the object store has (KIP-405), and responds
// with the partitions that are ready. An answer that comes too late serves the next fetch. While
// the store fails, a partition has no records and no error, so that every client keeps its place.

const (
	// remoteReadsMax is how many reads a connection has open, or keeps the answers of.
	remoteReadsMax = 16
	// remoteTimeout is how long the remote reader may take.
	remoteTimeout = 30 * time.Second
)

// remoteRead is a ReadRemote whose batches the client has not got yet. A partition has at most one.
type remoteRead struct {
	k         *connection
	ask       *message.ReadRemote
	partition *session.Partition
	answer    *message.RemoteRead // nil until it arrives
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
	if p.Offset < out.Bounds.LogStart {
		want.Limit = min(limit, out.Bounds.LogStart)
	}
	switch a := f.r.conn.askRemote(c, p, want); {
	case a == nil || a.answer == nil || a.failed():
		out.Deferred = true
		out.Downloading = true
		f.awaitRemote(c)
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
// It is nil if the connection has too many.
func (k *connection) askRemote(c stage.Context, p *session.Partition, want message.ReadRemote) *remoteRead {
	rd := &k.fetchState
	if i := slices.IndexFunc(rd.remote, func(a *remoteRead) bool { return a.ask.Partition == want.Partition }); i >= 0 {
		a := rd.remote[i]
		if a.answer == nil || a.ask.Offset == want.Offset && a.ask.Limit <= want.Limit && a.ask.MaxBytes <= want.MaxBytes {
			a.partition = p
			return a
		}
		rd.remote = slices.Delete(rd.remote, i, i+1)
	}
	if len(rd.remote) >= remoteReadsMax {
		return nil
	}
	a := &remoteRead{k: k, ask: &want, partition: p}
	rd.remote = append(rd.remote, a)
	k.onAnswer(c.Ask(message.RemoteReaderAt(k.opts.Node), a.ask, remoteTimeout), a, 0)
	return a
}

// handleAnswer has the parked fetch read the partition again. That fetch does not repeat a read
// that has failed, so a client cannot loop faster than its fetches wait.
func (a *remoteRead) handleAnswer(c stage.Context, _ int, answer any) {
	a.answer, _ = answer.(*message.RemoteRead)
	if a.answer == nil {
		a.answer = &message.RemoteRead{Code: message.KafkaStorageError}
	}
	rd, p := &a.k.fetchState, a.partition
	if f := rd.parked; f != nil && !p.Stale() && p.FetchNumber == f.number && p.Result.Downloading {
		f.logChanged(c, p)
	} else if a.failed() {
		rd.remote = slices.DeleteFunc(rd.remote, func(b *remoteRead) bool { return a == b })
	}
}

// awaitRemote starts remote.fetch.max.wait.ms, once for each fetch.
func (f *fetch) awaitRemote(c stage.Context) {
	if f.awaitsRemote {
		return
	}
	f.awaitsRemote = true
	f.remoteTimer = c.After(f.r.conn.resolveSettings(f.r.Image).parsed.remoteFetchWait, &delayedCall{func(c stage.Context) {
		f.remoteExpired = true
		if f.r.conn.fetchState.parked == f && f.canRespond() {
			f.respond(c)
		}
	}})
}

// dropRemoteReads forgets the answers that the response has, and those that no fetch will want.
func (f *fetch) dropRemoteReads() {
	f.remoteTimer.Stop()
	rd := &f.r.conn.fetchState
	rd.remote = slices.DeleteFunc(rd.remote, func(a *remoteRead) bool {
		p := a.partition
		return a.answer != nil && (a.failed() || p.Stale() || p.FetchNumber == f.number && !p.Result.Deferred)
	})
}

// hasTier reports whether a partition of this node has ever had records in the object store.
func (k *connection) hasTier(c stage.Context, id message.PartitionID) bool {
	view, _ := c.Published(message.PartitionAt(k.opts.Node, id)).(logview.View)
	return view != nil && view.Bounds().Tier != nil
}
