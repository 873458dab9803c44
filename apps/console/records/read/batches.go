package read

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Record is a record whose bytes belong to its batch. A nil Key or Value is null.
type Record struct {
	record.Record
	Partition int32
	Offset    int64
	State     State
	// IsMasked is set for a copy that has only what the user may see.
	IsMasked bool

	// decoded has the headers from WithHeaders. Headers is empty then.
	decoded []Header
}

// WithHeaders returns a copy with other headers.
func (r *Record) WithHeaders(headers []Header) *Record {
	other := *r
	other.Headers = record.Headers{}
	other.decoded = headers
	return &other
}

// HeaderCount returns the number of headers.
func (r *Record) HeaderCount() int { return r.Headers.Len() + len(r.decoded) }

// HeaderBytes returns the size of the headers.
func (r *Record) HeaderBytes() int {
	size := len(r.Headers.Raw())
	for _, h := range r.decoded {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// State is that of a record's transaction. It is empty for a committed record.
type State string

// States.
const (
	Aborted State = "aborted"
	// Undecided records lie after the last stable offset.
	Undecided State = "uncommitted"
)

// Header is a header of a record. A nil Value is null.
type Header = record.Header

// EachHeader iterates over the headers, with those that have the same name.
func (r *Record) EachHeader(yield func(Header) bool) {
	for _, h := range r.decoded {
		if !yield(h) {
			return
		}
	}
	var h Header
	for rest := r.Headers; rest.Next(&h) && yield(h); {
	}
}

// LastHeader returns the value of the last header with a name, or nil.
func (r *Record) LastHeader(name string) (value []byte) {
	for h := range r.EachHeader {
		if string(h.Key) == name {
			value = h.Value
		}
	}
	return value
}

// Size returns the bytes of key, value and headers.
func (r *Record) Size() int { return len(r.Key) + len(r.Value) + r.HeaderBytes() }

// Time returns the timestamp.
func (r *Record) Time() time.Time { return time.UnixMilli(r.Timestamp).UTC() }

var errTooLarge = errors.New("the batch is larger than the console's limit")

func (l *Limits) tooLarge() error {
	return fmt.Errorf("%w of %s", errTooLarge, text.Bytes(int64(l.largeBytesMax)))
}

// unreadMax limits Topic.Unread.
const unreadMax = 10

// buffers has memory for decompressed batches of the usual size.
var buffers sync.Pool

// batches reads what a fetch has returned for a span.
type batches struct {
	topic    *Topic
	span     *span
	deadline time.Time
	aborted  fetch.Aborted
	buffer   *[]byte
}

func (b *batches) read(ctx context.Context, data []byte) error {
	b.buffer = new([]byte)
	s := b.span
	if !s.large && !s.pins {
		if pooled, ok := buffers.Get().(*[]byte); ok {
			b.buffer = pooled
		}
		defer buffers.Put(b.buffer)
	}
	for !s.isDone() && len(data) >= record.HeaderSize {
		batch, err := record.CheckHeader(data)
		if err != nil {
			s.Err = fmt.Errorf("offset %d: %w", s.next, err)
			return nil
		}
		if len(batch) < batch.Size() { // a response may end within a batch
			return nil
		}
		data = data[len(batch):]
		more, err := b.readBatch(ctx, batch)
		if err != nil || !more || time.Now().After(b.deadline) {
			return err
		}
	}
	return nil
}

// stateOf follows the transactions. It gets every batch, in order.
func (b *batches) stateOf(batch record.Batch) State {
	isAborting := b.aborted.Reach(batch.ProducerID(), batch.LastOffset())
	switch attributes := batch.Attributes(); {
	case attributes.Has(record.Control):
		if marker, err := record.ParseControl(batch); err == nil && marker.Type == record.Abort {
			b.aborted.End(batch.ProducerID())
		}
	case !attributes.Has(record.Transactional):
	case isAborting:
		return Aborted
	case batch.BaseOffset() >= b.span.Stable:
		return Undecided
	}
	return ""
}

// readBatch reports whether it has reached the end of the batch.
func (b *batches) readBatch(ctx context.Context, batch record.Batch) (bool, error) {
	s, state := b.span, b.stateOf(batch)
	if batch.Attributes().Has(record.Transactional) {
		b.topic.HasTransactions = true
	}
	isHidden := batch.Attributes().Has(record.Control) || batch.Count() == 0 || state != "" && !b.topic.Uncommitted
	if !isHidden && batch.BaseOffset() < s.end && batch.LastOffset() >= s.next {
		plain, err := b.decompress(batch)
		if errors.Is(err, errTooLarge) && !s.large {
			s.large = true
			return false, nil
		}
		if s.next == s.first && (s.widens || err != nil) {
			s.first = min(s.first, max(batch.BaseOffset(), s.Start))
			s.next = s.first
		}
		if err != nil {
			b.skip(batch, err)
		} else if whole, err := b.visit(ctx, batch, plain, state); err != nil || !whole {
			return false, err
		}
	}
	if batch.BaseOffset() < s.end {
		s.fetched += int64(len(batch))
	}
	s.next = max(s.next, min(batch.NextOffset(), s.end))
	s.large = false
	return true, nil
}

func (b *batches) decompress(batch record.Batch) ([]byte, error) {
	if _, err := record.Check(batch); err != nil {
		return nil, err
	}
	limit := usualBytesMax
	if b.span.large {
		limit = b.topic.limits.largeBytesMax
	}
	plain, err := batch.DecompressRecords(*b.buffer, limit)
	if errors.Is(err, record.ErrTooLarge) {
		return nil, b.topic.limits.tooLarge()
	}
	if err == nil && batch.Attributes().Codec() != 0 {
		*b.buffer = plain[:0]
	}
	return plain, err
}

func (b *batches) skip(batch record.Batch, err error) {
	b.topic.UnreadCount++
	if len(b.topic.Unread) < unreadMax {
		b.topic.Unread = append(b.topic.Unread, Unread{b.span.ID, batch.BaseOffset(), batch.LastOffset(), err})
	}
}

// visit reports whether it has visited all records that belong to the span.
func (b *batches) visit(ctx context.Context, batch record.Batch, plain []byte, state State) (bool, error) {
	s := b.span
	defer s.flush()
	r := Record{Partition: s.ID, State: state}
	reader := record.NewReader(batch, plain)
	for reader.Next(&r.Record) {
		r.Offset = batch.BaseOffset() + int64(r.OffsetDelta)
		if r.Offset < s.next {
			continue
		}
		if r.Offset >= s.end {
			return true, nil
		}
		more, err := s.visit(b.topic.Mask(&r))
		if err != nil {
			return false, err
		}
		s.next = r.Offset + 1
		if !more || time.Until(b.deadline) < 0 {
			return false, ctx.Err()
		}
	}
	if reader.Err() != nil {
		b.skip(batch, reader.Err())
	}
	return true, nil
}
