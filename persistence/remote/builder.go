package remote

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	defaultBlockBytes  = 1 << 20
	defaultPageEntries = 128
	// reservedBytes is room after the batches, so that Finish rarely has to move them.
	reservedBytes = 64 << 10
)

// Builder collects batches in one reusable buffer, and makes an object of them. The zero Builder is
// ready for use.
type Builder struct {
	// BlockBytes is the size that a block exceeds only if it has one batch; 0: 1 MiB.
	BlockBytes int
	// PageEntries is the number of entries in a page, at least 2; 0: 128.
	PageEntries int
	// ArrivalMillis is a time by which the batches had arrived. The object's age counts from it, if
	// their timestamps are earlier. Reset sets it to 0.
	ArrivalMillis int64

	buf    []byte // the batches
	blocks []Block
	epochs []Epoch
}

// Reset forgets the batches and keeps the memory.
func (b *Builder) Reset() {
	b.ArrivalMillis = 0
	b.buf = b.buf[:0]
	b.blocks = b.blocks[:0]
	b.epochs = b.epochs[:0]
}

// Grow makes room for n more bytes of batches. New memory has an eighth to spare, so that it also
// fits the next object, whose size differs by some batches.
func (b *Builder) Grow(n int) {
	if need := len(b.buf) + n + reservedBytes; need > cap(b.buf) {
		b.buf = append(make([]byte, 0, max(need+need/8, 2*len(b.buf))), b.buf...)
	}
}

// Len is the size of the batches.
func (b *Builder) Len() int { return len(b.buf) }

// Base is the base offset of the first batch; 0 if there is none.
func (b *Builder) Base() int64 {
	if len(b.blocks) == 0 {
		return 0
	}
	return b.blocks[0].Base
}

// Next is the offset after the last batch; 0 if there is none.
func (b *Builder) Next() int64 {
	if len(b.blocks) == 0 {
		return 0
	}
	return b.blocks[len(b.blocks)-1].Next
}

// Add copies whole batches and checks them. Offsets must rise, and may have gaps. After an error
// the builder has the batches before the invalid one.
func (b *Builder) Add(batches []byte) error {
	room, err := b.room(len(batches))
	if err != nil {
		return err
	}
	copy(room, batches)
	return b.accept(room)
}

// ReadFrom is Add for a slice of a log, which it reads into the buffer. The error is a
// *logview.Damaged without a file if the bytes are not the slice's batches; Reset must follow it.
func (b *Builder) ReadFrom(s logview.Slice) error {
	if s.Bytes == 0 {
		return nil
	}
	room, err := b.room(s.Bytes)
	if err != nil {
		return err
	}
	if n, err := s.File.ReadAt(room, s.Position); n < len(room) {
		return err
	}
	err = b.accept(room)
	if err == nil && (record.Batch(room).BaseOffset() != s.First || b.Next() != s.Next) {
		err = errors.New("the batches have other offsets")
	}
	if err != nil {
		return &logview.Damaged{From: s.Position, To: s.Position + int64(s.Bytes), First: s.First, Next: s.Next, Why: err.Error()}
	}
	return nil
}

// room returns the n bytes after the batches.
func (b *Builder) room(n int) ([]byte, error) {
	if n > MaxBytes-len(b.buf) {
		return nil, fmt.Errorf("an object cannot have more than %d bytes of records", MaxBytes)
	}
	b.buf = slices.Grow(b.buf, n)
	return b.buf[len(b.buf):][:n], nil
}

// accept checks the batches in the room, and adds each to the buffer and the index.
func (b *Builder) accept(room []byte) error {
	for len(room) > 0 {
		batch, err := record.Check(room)
		if err != nil {
			return err
		}
		if !follows(batch, b.Next()) {
			return fmt.Errorf("a batch at offset %d follows one that ends at %d", batch.BaseOffset(), b.Next())
		}
		b.indexBatch(batch)
		b.buf = b.buf[:len(b.buf)+len(batch)]
		room = room[len(batch):]
	}
	return nil
}

func (b *Builder) indexBatch(batch record.Batch) {
	size, position := int64(len(batch)), int64(len(b.buf))
	if len(b.blocks) == 0 {
		b.blocks = append(b.blocks, Block{Base: batch.BaseOffset(), MaxTimestamp: -1})
	} else if b.blocks[len(b.blocks)-1].Section.Length+size > int64(cmp.Or(b.BlockBytes, defaultBlockBytes)) {
		b.blocks = append(b.blocks, Block{Section: logview.Section{Position: position}, Base: b.Next(), MaxTimestamp: -1})
	}
	block := &b.blocks[len(b.blocks)-1]
	block.Section.Length += size
	block.Section.CRC = crc32.Update(block.Section.CRC, record.Castagnoli, batch)
	block.Next = batch.NextOffset()
	block.MaxTimestamp = max(block.MaxTimestamp, maxTimestamp(batch))
	if len(b.epochs) == 0 || b.epochs[len(b.epochs)-1].LeaderEpoch != batch.LeaderEpoch() {
		b.epochs = append(b.epochs, Epoch{batch.LeaderEpoch(), batch.BaseOffset()})
	}
}

// Finish returns the object, and the tier and the manifest that have it. The object is in the
// builder's memory until its next use.
//
// The object continues the tier before, whose manifest is earlier. If before is nil or has no
// records, earlier is not used and the log begins at start, which may be inside the first batch.
// Offsets from name.Base up to the first batch are a gap in the log, which readers pass. Offsets
// from before.End up to name.Base are a hole, which is an error for readers.
//
// aborted must have every aborted transaction with a batch in the object. Others are left out.
func (b *Builder) Finish(name Name, before *logview.Tier, earlier *Manifest, start int64, aborted []logview.AbortedTxn,
	now time.Time) (object []byte, after logview.Tier, manifest *Manifest, err error) {
	after = logview.Tier{Start: start}
	base := min(name.Base, b.Base(), start)
	var entries []Entry
	if before.HasRecords() {
		after, base = *before, min(name.Base, b.Base())
		if earlier == nil || earlier.Entries[len(earlier.Entries)-1].Next != before.End || base < before.End {
			return nil, logview.Tier{}, nil, fmt.Errorf("offset %d does not continue a tier that ends at %d", base, before.End)
		}
		entries = slices.Clone(earlier.From(before.Start))
	}
	if _, ok := ParseName(name.String()); !ok || base < 0 || after.Start >= b.Next() {
		return nil, logview.Tier{}, nil, fmt.Errorf("%s cannot have the offsets from %d up to %d of a log that starts at %d",
			name, base, b.Next(), after.Start)
	}
	w := writer{name.String(), b.buf}
	own := b.writeIndex(&w, base, aborted, now)
	if own.Section.Length > maxIndexBytes {
		return nil, logview.Tier{}, nil, fmt.Errorf("%s would have an index of %d bytes", name, own.Section.Length)
	}
	entries = append(w.writePages(entries, max(cmp.Or(b.PageEntries, defaultPageEntries), 2)), own)
	after.Manifest = w.write(appendEntries(w.object, entries))
	w.writeTrailer(own.Section, after.Manifest)
	b.buf = w.object[:len(b.buf)]

	after.Version = before.OrZero().Version + 1
	after.End = own.Next
	after.LastEpoch = own.LastEpoch
	after.Bytes += own.Bytes
	if !before.HasRecords() {
		after.OldestMillis = own.AgeMillis
	}
	return w.object, after, &Manifest{entries}, nil
}

// writeIndex returns the object's entry.
func (b *Builder) writeIndex(w *writer, base int64, aborted []logview.AbortedTxn, now time.Time) Entry {
	x := Index{slices.Clone(b.blocks), b.epochs, overlapping(aborted, base, b.Next())}
	x.Blocks[0].Base = base
	e := Entry{Base: base, Next: b.Next(), Bytes: int64(b.Len()), MaxTimestamp: -1, AgeMillis: max(now.UnixMilli(), 0),
		LastEpoch: b.epochs[len(b.epochs)-1].LeaderEpoch, Section: w.write(appendIndex(w.object, &x))}
	for _, block := range b.blocks {
		e.MaxTimestamp = max(e.MaxTimestamp, block.MaxTimestamp)
	}
	if e.MaxTimestamp >= 0 { // as on disk, so that tiering shortens no record's life
		e.AgeMillis = max(e.MaxTimestamp, b.ArrivalMillis)
	}
	return e
}

// writer appends the sections that follow an object's batches.
type writer struct {
	name   string
	object []byte
}

// write takes the object with one more section, and returns that section.
func (w *writer) write(longer []byte) logview.Section {
	added := longer[len(w.object):]
	s := logview.Section{Object: w.name, Position: int64(len(w.object)), Length: int64(len(added)), CRC: checksum(added)}
	w.object = longer
	return s
}

// writePages replaces the last entries by a page, as long as enough of them have the same level.
// No page spans a hole, so a search finds all holes in the manifest itself.
func (w *writer) writePages(entries []Entry, pageEntries int) []Entry {
	for len(entries) >= pageEntries {
		from := len(entries) - 1
		for from > 0 && entries[from-1].Level == entries[from].Level && entries[from-1].Next == entries[from].Base {
			from--
		}
		if len(entries)-from < pageEntries {
			break
		}
		page := summarize(entries[from:], w.write(appendEntries(w.object, entries[from:])))
		entries = append(entries[:from], page)
	}
	return entries
}

func (w *writer) writeTrailer(index, manifest logview.Section) {
	for _, length := range []int64{index.Position, index.Length, manifest.Length} {
		w.object = binary.BigEndian.AppendUint32(w.object, uint32(length))
	}
	w.object = append(append(w.object, magic...), format)
	w.object = binary.BigEndian.AppendUint32(w.object, checksum(w.object[index.Position:]))
}
