package jetstream

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// remoteChunk are the messages of a range of offsets that only the object store has.
type remoteChunk struct {
	// from and next are the range, without next. An offset in it that has no record is no message.
	from, next int64
	records    []Record
	bytes      int
	err        error
}

func (k *remoteChunk) covers(sequence uint64) bool {
	return k.from < int64(sequence) && int64(sequence) <= k.next
}

// find returns a message that the chunk covers; nil if the log has no record for it.
func (k *remoteChunk) find(sequence uint64) *Record {
	if i, ok := slices.BinarySearchFunc(k.records, int64(sequence)-1, compareOffset); ok {
		return &k.records[i]
	}
	return nil
}

// remoteReader reads the stream's messages from the object store.
type remoteReader struct {
	replica *replica
	asked   openRequests
	// warnAt is when warn may log again. It outlives a failure of the actor.
	warnAt *time.Time
}

// read reads whole batches of about so many bytes from the object store, up to the start of
// the disk's log. then gets the result, unless the stream is reset before.
func (r *remoteReader) read(c stage.Context, b logview.Bounds, from int64, most int,
	then func(stage.Context, *remoteChunk)) stage.RequestID {
	ask := &message.ReadRemote{Partition: r.replica.id, Tier: b.Tier, Offset: from, Limit: b.Tier.End, MaxBytes: most, OneAtLeast: true}
	id := c.Ask(message.RemoteReaderAt(c.Self().Node), ask, changeTimeout)
	r.asked.onAnswer(id, func(c stage.Context, answer any) {
		m, ok := answer.(*message.RemoteRead)
		if err := remoteError(m, ok); err != nil {
			then(c, &remoteChunk{err: err})
			return
		}
		d := r.replica.definition
		r.asked.onAnswer(c.Offload(followCost, func() any {
			records, next, buffer, err := decodeSlice(m.Slice, m.Aborted, from, &d)
			return newRemoteChunk(from, min(next, b.LogStart), records, cap(buffer), err)
		}), func(c stage.Context, k any) { then(c, k.(*remoteChunk)) })
	})
	return id
}

// remoteError returns why an answer of the remote reader has no batches. An empty one must not pass
// for a range without messages.
func remoteError(m *message.RemoteRead, answered bool) error {
	switch {
	case !answered:
		return errors.New("the object store does not answer, or this node has no remote.storage.url")
	case m.Code != message.OK:
		return errors.New(m.Message)
	case m.Slice.Bytes == 0:
		return errors.New("the object store does not have the records yet")
	}
	return nil
}

func newRemoteChunk(from, next int64, records []Record, bufferBytes int, err error) *remoteChunk {
	k := &remoteChunk{from: from, next: next, bytes: bufferBytes, err: err}
	for i := range records {
		k.bytes += records[i].memory()
	}
	end, _ := slices.BinarySearchFunc(records, next, compareOffset)
	k.records = records[:end]
	return k
}

// remoteWarnPause is the least time between two warnings of a stream about the object store.
const remoteWarnPause = time.Minute

// warn logs a read from the object store that has failed.
func (r *remoteReader) warn(c stage.Context, from int64, err error) {
	if now := c.Now(); !now.Before(*r.warnAt) {
		*r.warnAt = now.Add(remoteWarnPause)
		c.Log().Warn("stream: messages cannot be read from the object store, trying again", "stream", r.replica.name, "sequence", from+1, "err", err)
	}
}
