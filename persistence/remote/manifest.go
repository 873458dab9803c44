package remote

import (
	"context"
	"encoding/binary"
	"math"
	"sort"
	"unsafe"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// Manifest lists objects in the order of their offsets. It is a tier's manifest or a page of one.
// It has at least one entry and never changes.
type Manifest struct{ Entries []Entry }

// Entry describes an object, or all objects of a page.
type Entry struct {
	// Level is 0 for an object. A page's level is above that of its entries.
	Level int
	// Base and Next are the offsets that the entry covers. They may begin below the tier's start.
	Base, Next int64
	// Bytes is the size of the batches. Those of an object begin at its position 0.
	Bytes int64
	// MaxTimestamp is the largest timestamp of a record; -1 if none has one.
	MaxTimestamp int64
	// AgeMillis is the time from which retention counts the age; for a page, the latest.
	AgeMillis int64
	// LastEpoch is the leader epoch of the last batch.
	LastEpoch int32
	// Section is the object's index, or the page.
	Section logview.Section
}

// IsPage reports whether the entry's section is a page and not an index.
func (e Entry) IsPage() bool { return e.Level > 0 }

// ObjectSizes lists the objects with records, by name.
func ObjectSizes(ctx context.Context, store logview.Store) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, store.List(Prefix, func(o logview.Object) error {
		sizes[o.Name] = o.Size
		return ctx.Err()
	})
}

// CheckSize returns a *Damaged if an object of this size lacks batches or index. A missing one has
// the size 0.
func (e Entry) CheckSize(size int64) error {
	if size < e.Section.Position+e.Section.Length {
		return e.damaged(errMissingOrShort)
	}
	return nil
}

func (e Entry) damaged(cause error) error { return &Damaged{e.Section.Object, e.Base, e.Next, cause} }

// Find returns the entry that covers an offset. The error is a *Damaged for a hole before an entry,
// and logview.ErrOffsetOutOfRange after the last one.
func (m *Manifest) Find(offset int64) (Entry, error) {
	rest := m.From(offset)
	if len(rest) == 0 {
		return Entry{}, logview.ErrOffsetOutOfRange
	}
	if offset < rest[0].Base {
		return Entry{}, &Damaged{First: offset, Next: rest[0].Base, Err: ErrHole}
	}
	return rest[0], nil
}

func (m *Manifest) last() Entry { return m.Entries[len(m.Entries)-1] }

// From returns the entries that end after an offset.
func (m *Manifest) From(offset int64) []Entry {
	return m.Entries[sort.Search(len(m.Entries), func(i int) bool { return m.Entries[i].Next > offset }):]
}

// firstHole returns the error for the first hole from the offset start on; nil if there is none.
func (m *Manifest) firstHole(start int64) *Damaged {
	for _, e := range m.From(start) {
		if e.Base > start {
			return &Damaged{First: start, Next: e.Base, Err: ErrHole}
		}
		start = e.Next
	}
	return nil
}

// MemoryBytes is about the memory that the manifest needs.
func (m *Manifest) MemoryBytes() int {
	return len(m.Entries) * (int(unsafe.Sizeof(Entry{})) + len(m.Entries[0].Section.Object))
}

// DecodeManifest checks and decodes the bytes of a tier's Manifest. Its error is a *Damaged. The
// result does not keep data, and is the same for all tiers with that section.
func DecodeManifest(t *logview.Tier, data []byte) (*Manifest, error) {
	m, err := decodeEntries(t.Manifest, data)
	if err == nil && m.Entries[len(m.Entries)-1].Next != t.End {
		err = ErrMalformed
	}
	if err != nil {
		return nil, &Damaged{t.Manifest.Object, t.Start, t.End, err}
	}
	return m, nil
}

// DecodePage is DecodeManifest for the section of an entry that is a page.
func DecodePage(e Entry, data []byte) (*Manifest, error) {
	m, err := decodeEntries(e.Section, data)
	if err != nil {
		return nil, e.damaged(err)
	}
	if summarize(m.Entries, e.Section) != e { // levels fall, so pages form no cycle
		return nil, e.damaged(ErrMalformed)
	}
	return m, nil
}

// summarize returns the entry for a page.
func summarize(entries []Entry, page logview.Section) Entry {
	last := entries[len(entries)-1]
	sum := Entry{Base: entries[0].Base, Next: last.Next, MaxTimestamp: -1, AgeMillis: -1, LastEpoch: last.LastEpoch, Section: page}
	for _, e := range entries {
		sum.Level = max(sum.Level, e.Level+1)
		sum.Bytes += e.Bytes
		sum.MaxTimestamp = max(sum.MaxTimestamp, e.MaxTimestamp)
		sum.AgeMillis = max(sum.AgeMillis, e.AgeMillis)
	}
	return sum
}

func appendEntries(dst []byte, entries []Entry) []byte {
	dst = appendNumbers(append(dst, kindManifest, format), int64(len(entries)))
	var previous Entry
	for _, e := range entries {
		name := e.Section.Object
		shared := sharedPrefix(name, previous.Section.Object)
		dst = appendNumbers(dst, int64(e.Level), e.Base-previous.Next, e.Next-e.Base, e.Bytes, e.MaxTimestamp, e.AgeMillis,
			int64(e.LastEpoch), int64(shared), int64(len(name)-shared))
		dst = appendNumbers(append(dst, name[shared:]...), e.Section.Position, e.Section.Length)
		dst = binary.BigEndian.AppendUint32(dst, e.Section.CRC)
		previous = e
	}
	return dst
}

func sharedPrefix(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

func decodeEntries(s logview.Section, data []byte) (*Manifest, error) {
	const leastEntryBytes = 15
	d := newDecoder(s, data, kindManifest)
	m := &Manifest{Entries: make([]Entry, d.count(1, leastEntryBytes))}
	var previous Entry
	for i := 0; i < len(m.Entries) && d.err == nil; i++ {
		m.Entries[i] = d.entry(previous)
		previous = m.Entries[i]
	}
	return m, d.finish()
}

func (d *decoder) entry(previous Entry) (e Entry) {
	e.Level = int(d.number(0, maxLevel))
	e.Base = d.offsetAfter(previous.Next, 0)
	e.Next = d.offsetAfter(e.Base, 1)
	e.Bytes = d.number(1, math.MaxInt64)
	e.MaxTimestamp = d.millis()
	e.AgeMillis = d.millis()
	e.LastEpoch = d.epoch()
	shared := previous.Section.Object[:d.number(0, int64(len(previous.Section.Object)))]
	e.Section.Object = shared + string(d.bytes(d.number(0, maxNameBytes)))
	e.Section.Position = d.number(1, maxObjectBytes)
	e.Section.Length = d.number(1, e.maxSectionBytes())
	e.Section.CRC = d.crc()
	_, named := ParseName(e.Section.Object)
	d.require(named && (e.IsPage() || e.Bytes == e.Section.Position && e.Bytes <= MaxBytes))
	return e
}

func (e Entry) maxSectionBytes() int64 {
	if e.IsPage() {
		return maxManifestBytes
	}
	return maxIndexBytes
}
