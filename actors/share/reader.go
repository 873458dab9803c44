package share

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// readBytes is how much of the log one read takes, unless a single batch is larger.
	readBytes = 1 << 20
	// watchTimeout is how long one WatchLog waits.
	watchTimeout = 30 * time.Second
	// remoteTimeout is how long the remote reader may take.
	remoteTimeout = 30 * time.Second
	// downloadsMax is how many downloads are kept for deliveries, and downloadsKept for how long after
	// the last use of one.
	downloadsMax  = 8
	downloadsKept = 10 * time.Second
)

// reader reads the partition's log, from the disk or from the object store.
type reader struct {
	*partition
	// watching: a WatchLog has no answer yet. The next one is not sent before watchAt.
	watching bool
	watchAt  time.Time
	// downloads are batches from the object store, the newest last. The reader never releases them,
	// so their memory is not reused while a response has them.
	downloads []logview.Slice
	usedAt    time.Time
	split     splitBatches
	fresh     freshBatches
}

// advance has the replica open its log and report changes, while somebody waits for them.
func (r *reader) advance(c stage.Context, watched bool) {
	if c.Now().Sub(r.usedAt) > downloadsKept {
		r.downloads = nil
	}
	if !watched || r.watching || c.Now().Before(r.watchAt) {
		return
	}
	at, ask := message.PartitionAt(c.Self().Node, r.id), &message.WatchLog{HighWatermark: -1}
	view := r.view
	if view == nil {
		view, _ = c.Published(at).(logview.View) // that of an earlier leader epoch
	}
	if view != nil {
		b := view.Bounds()
		ask = &message.WatchLog{HighWatermark: b.HighWatermark, LogStart: b.LogStart, LeaderEpoch: b.LeaderEpoch}
	}
	r.watching = true
	r.ask(c, at, ask, watchTimeout, func(c stage.Context, answer any) {
		r.watching = false
		if m, ok := answer.(*message.LogChanged); !ok || m.Code != message.OK || r.view == nil {
			r.watchAt = c.Now().Add(retryDelay)
		}
	})
}

func (r *reader) unwatch(c stage.Context) {
	if r.watching {
		r.watching = false
		c.Send(message.PartitionAt(c.Self().Node, r.id), &message.UnwatchLog{})
	}
}

// span names batches to read.
type span struct {
	// offset is in the first batch, or before it. The last batch ends at limit at the latest.
	offset, limit int64
	// withAborted asks for their aborted transactions. limit is then at most the last stable offset.
	withAborted bool
	// oneBatch asks for no more than the first batch from the disk.
	oneBatch bool
	// headersSuffice allows batches without their records, if each of their offsets has one.
	headersSuffice bool
}

// readResult is what a read returns from off the actor.
type readResult struct {
	value any
	err   error
}

// read passes some batches to work, which runs off the actor and must not keep their bytes. then
// gets its result, or why there is none. The reader needs a view.
func (r *reader) read(c stage.Context, what span, work func(delivery.Batches) any, then func(c stage.Context, value any, p message.Problem)) {
	finish := func(c stage.Context, result any) {
		m := result.(readResult)
		then(c, m.value, r.problemOf(c, m.err))
	}
	view := r.view
	if b := view.Bounds(); !b.IsRemote(what.offset) {
		what.headersSuffice = what.headersSuffice && b.Damaged == 0 && r.fresh.include(c.Now(), b.LogEnd, what.offset)
		r.offload(c, func() any { return readLocal(view, what, work) }, finish)
		return
	}
	r.download(c, what.offset, what.limit, func(c stage.Context, m *message.RemoteRead) {
		if m.Code != message.OK {
			then(c, nil, message.Problem{Code: m.Code, Message: m.Message})
			return
		}
		r.offload(c, func() any { return readSlice(m.Slice, m.Aborted, work) }, finish)
	})
}

func readLocal(view logview.View, what span, work func(delivery.Batches) any) readResult {
	most := readBytes
	if what.oneBatch {
		most = 0
	}
	s, err := view.Read(what.offset, what.limit, most, true)
	if err != nil {
		return readResult{err: err}
	}
	if s.Bytes == 0 { // compaction has left nothing there
		return readResult{value: work(delivery.Batches{Next: what.limit})}
	}
	if what.headersSuffice && s.First <= what.offset {
		if part, ok := readHeaders(s); ok {
			return readResult{value: work(part)}
		}
	}
	var aborted []logview.AbortedTxn
	if what.withAborted {
		aborted, err = view.AbortedTxns(what.offset, s.Next)
		if err != nil {
			return readResult{err: err}
		}
	}
	result := readSlice(s, aborted, work)
	if result.err == nil {
		return result
	}
	damage, is := errors.AsType[*logview.Damaged](logview.FindDamage(view, s))
	switch {
	case !is:
		return result
	case damage.First > what.offset: // the records before the damage are delivered
		what.limit = damage.First
		return readLocal(view, what, work)
	}
	return readResult{err: damage}
}

func readSlice(s logview.Slice, aborted []logview.AbortedTxn, work func(delivery.Batches) any) readResult {
	data := bufpool.Get(s.Bytes)[:s.Bytes]
	defer bufpool.Put(data)
	if n, err := s.File.ReadAt(data, s.Position); n < len(data) {
		return readResult{err: fmt.Errorf("the batches from offset %d are %d bytes short: %w", s.First, len(data)-n, err)}
	}
	part := delivery.Batches{Aborted: aborted, Next: s.Next}
	for rest := data; len(rest) > 0; {
		b, err := record.Check(rest)
		if err != nil {
			return readResult{err: err}
		}
		part.List = append(part.List, b)
		rest = rest[len(b):]
	}
	return readResult{value: work(part)}
}

// problemOf translates the error of a read, and has the replica repair damage.
func (r *reader) problemOf(c stage.Context, err error) message.Problem {
	if err == nil {
		return message.Problem{}
	}
	if damage, is := errors.AsType[*logview.Damaged](err); is {
		c.Send(message.PartitionAt(c.Self().Node, r.id), damage)
		return message.Problem{Code: message.CorruptMessage, Message: err.Error()}
	}
	if errors.Is(err, logview.ErrOffsetOutOfRange) { // the next view has the new log start
		return message.Problem{Code: message.OffsetNotAvailable}
	}
	return message.Problem{Code: message.KafkaStorageError, Message: err.Error()}
}

// download reads batches from the object store, and keeps them for deliveries. The answer has
// batches unless it has a code.
func (r *reader) download(c stage.Context, offset, limit int64, then func(c stage.Context, m *message.RemoteRead)) {
	ask := &message.ReadRemote{Partition: r.id, Tier: r.view.Bounds().Tier, Offset: offset, Limit: limit, MaxBytes: readBytes, OneAtLeast: true}
	r.ask(c, message.RemoteReaderAt(c.Self().Node), ask, remoteTimeout, func(c stage.Context, answer any) {
		m, ok := answer.(*message.RemoteRead)
		switch {
		case ok && m.Code == message.OK && m.Slice.Bytes > 0:
			kept := m.Slice
			kept.First = min(kept.First, offset) // it also shows that nothing lies before its first batch
			r.downloads = append(slices.Delete(r.downloads, 0, max(len(r.downloads)+1-downloadsMax, 0)), kept)
			r.usedAt = c.Now()
		case !ok || m.Code != message.CorruptMessage:
			m = &message.RemoteRead{Code: message.OffsetNotAvailable} // the store may answer later
		}
		then(c, m)
	})
}

// downloaded returns the kept batches with the offsets from first up to next, or as many of them as
// fit into room, but at least one. A batch that has other offsets too is returned alone. ok is
// false if none has first.
func (r *reader) downloaded(now time.Time, first, next int64, room int) (s logview.Slice, ok bool) {
	at := slices.IndexFunc(r.downloads, func(d logview.Slice) bool { return d.First <= first && first < d.Next })
	if at < 0 {
		return s, false
	}
	r.usedAt = now
	d := r.downloads[at]
	data := d.File.(*logview.Memory).Bytes()[:d.Position+int64(d.Bytes)]
	for position := d.Position; position < int64(len(data)) && s.Next < next; {
		b := record.Batch(data[position:])
		switch {
		case b.NextOffset() <= first:
		case s.Bytes == 0:
			s = logview.Slice{File: d.File, Position: position, Bytes: b.Size(), First: b.BaseOffset(), Next: b.NextOffset()}
		case s.Bytes+b.Size() > room, s.First < first, b.NextOffset() > next:
			return s, true
		default:
			s.Bytes += b.Size()
			s.Next = b.NextOffset()
		}
		position += int64(b.Size())
	}
	if s.Bytes == 0 {
		s = logview.Slice{First: d.Next, Next: d.Next}
	}
	return s, true
}
