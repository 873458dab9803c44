package validation

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Record is what a check reads of a record.
type Record struct{ key, value part }

// part is a key or a value, with the header that names its schema.
type part struct {
	// data is nil for null.
	data   []byte
	header []byte
	// hasHeader is set if there is such a header, and conflict if another one differs from it.
	hasHeader, conflict bool
}

// NewRecord returns a record that shares the memory of its arguments.
func NewRecord(key, value []byte, headers []record.Header) Record {
	r := Record{key: part{data: key}, value: part{data: value}}
	for _, h := range headers {
		r.addHeader(h)
	}
	return r
}

func (r *Record) addHeader(h record.Header) {
	switch string(h.Key) {
	case wire.KeyHeader:
		r.key.setHeader(h.Value)
	case wire.ValueHeader:
		r.value.setHeader(h.Value)
	}
}

func (p *part) setHeader(value []byte) {
	p.conflict = p.conflict || p.hasHeader && !bytes.Equal(p.header, value)
	p.header = value
	p.hasHeader = true
}

func (r *Record) size() int { return len(r.key.data) + len(r.value.data) }

const (
	// faultsMax is the number of faults at which the check of a batch stops.
	faultsMax = 20
	// smallRecordBytes is the largest record that is read without a reservation of memory.
	smallRecordBytes = 256 << 10
	// compressedRecordBytesMax limits a record of a compressed batch, since it is read as a whole.
	compressedRecordBytesMax = 32 << 20
	// quickCompressedBytes is the largest compressed batch that is read on the actor.
	quickCompressedBytes = 16 << 10
)

// Records checks records that are accepted or refused one by one.
func (c *Check) Records(records []Record, where Place) (v Verdict) {
	size, largest := 0, 0
	for i := range records {
		size += records[i].size()
		largest = max(largest, records[i].size())
	}
	if !c.setPlace(where, size, len(records)) {
		return Verdict{Outcome: TooHeavy}
	}
	if largest > smallRecordBytes && where == OffActor {
		defer c.reserve(int64(largest))()
	}
	for i := range records {
		if f := c.record(&records[i]); f != nil && !v.add(i, f) {
			break
		}
	}
	return v
}

// Batch checks a batch that has passed record.Inspect. All faults of the verdict have its outcome.
func (c *Check) Batch(b record.Batch, where Place) Verdict {
	size := len(b)
	if b.Attributes().Codec() != record.None {
		if where == OnActor && size > quickCompressedBytes {
			return Verdict{Outcome: TooHeavy}
		}
		size = math.MaxInt
	}
	if !c.setPlace(where, size, int(b.Count())) {
		return Verdict{Outcome: TooHeavy}
	}
	most := int64(smallRecordBytes)
	v, err := c.readBatch(b, most)
	if err != nil && where == OnActor {
		return Verdict{Outcome: TooHeavy}
	}
	for long := (*record.TooLong)(nil); errors.As(err, &long); {
		most = max(long.Bytes, 2*most) // so ever longer records restart the check only a few times
		release := c.reserve(most)
		v, err = c.readBatch(b, most)
		release()
	}
	if err != nil {
		v.add(0, invalid("the batch cannot be read: %v", err))
	}
	v.Faults = slices.DeleteFunc(v.Faults, func(f Fault) bool { return f.Outcome != v.Outcome })
	return v
}

// reserve waits for the memory to check a record.
func (c *Check) reserve(recordBytes int64) (release func()) {
	if c.rules.readsPayloads() {
		return record.AcquireMemory(12 * recordBytes) // JSON is scanned into tokens
	}
	return record.AcquireMemory(2 * recordBytes)
}

// readBatch checks a batch's records. The error is a *record.TooLong if one needs memory for more
// than most bytes.
func (c *Check) readBatch(b record.Batch, most int64) (v Verdict, err error) {
	var one record.Record
	if b.Attributes().Codec() == record.None {
		records := record.NewReader(b, b.Records())
		for i := 0; records.Next(&one); i++ {
			if size := int64(len(one.Key) + len(one.Value)); size > most && c.rules.readsPayloads() {
				return v, &record.TooLong{Bytes: size}
			}
			if !c.addToBatch(&v, i, &one) {
				break
			}
		}
		return v, records.Err()
	}
	decompressedMax := int64(math.MaxInt32)
	if c.place == OnActor {
		decompressedMax = record.StreamBufferBytes
	}
	records := record.OpenStream(b, decompressedMax)
	defer records.Close()
	i := 0
	for records.NextRecord(&one, min(most, compressedRecordBytesMax)) && c.addToBatch(&v, i, &one) {
		i++
	}
	if long := (*record.TooLong)(nil); errors.As(records.Err(), &long) && long.Bytes > compressedRecordBytesMax {
		v.add(i, invalid("the record has %d bytes, and the limit for validating a compressed one is %d", long.Bytes, compressedRecordBytesMax))
		return v, nil
	}
	return v, records.Err()
}

// addToBatch checks a record of a batch. It reports whether the check goes on.
func (c *Check) addToBatch(v *Verdict, index int, one *record.Record) bool {
	f := c.stored(one)
	return f == nil || v.add(index, f) && len(v.Faults) < faultsMax
}

// stored checks a record in the form of the log. It consumes the record's headers.
func (c *Check) stored(one *record.Record) *Fault {
	r := Record{key: part{data: one.Key}, value: part{data: one.Value}}
	for h := (record.Header{}); one.Headers.Next(&h); {
		r.addHeader(h)
	}
	return c.record(&r)
}

// WhileDecompressing returns the check as record.Validator.Passes; nil if it is too heavy for the
// place. A batch that does not pass it gets its verdict from Batch.
func (c *Check) WhileDecompressing(where Place) func(*record.Record) bool {
	if !c.setPlace(where, math.MaxInt, math.MaxInt) {
		return nil
	}
	return func(one *record.Record) bool { return c.stored(one) == nil }
}

// Summary describes a refused batch, for clients that do not read the faults of single records.
func (v *Verdict) Summary() string {
	first := v.Faults[0]
	if v.Outcome == Unavailable {
		return first.Reason
	}
	text := fmt.Sprintf("the record with index %d in its batch is invalid: %s", first.Index, first.Reason)
	switch more := len(v.Faults) - 1; {
	case more == faultsMax-1:
		return fmt.Sprintf("%s (and at least %d more)", text, more)
	case more > 0:
		return fmt.Sprintf("%s (and %d more)", text, more)
	}
	return text
}
