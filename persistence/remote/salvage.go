package remote

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	// placeholderLength is the length of the index in the entry of an object that was lost while it
	// was the newest. No real index is so short.
	placeholderLength = 1
	// unknownTimestamp is a placeholder's MaxTimestamp, so that no search by time passes it.
	unknownTimestamp = math.MaxInt64
)

func (e Entry) isPlaceholder() bool { return !e.IsPage() && e.Section.Length == placeholderLength }

// isLost reports whether an error shows that an object is missing or damaged.
func isLost(err error) bool { return IsDamaged(err) && !errors.Is(err, ErrFormat) }

func unlessDamaged(err error) error {
	if IsDamaged(err) {
		return nil
	}
	return err
}

// salvageNewest is ReadManifest for a tier whose newest object may be lost. It then returns the
// predecessor's manifest with a placeholder for that object. Retention counts the placeholder's age
// from now on, unless the tier has it.
func salvageNewest(store logview.Store, t *logview.Tier, now time.Time) (*Manifest, error) {
	m, damage := ReadManifest(store, t)
	n, named := ParseName(t.OrZero().Manifest.Object)
	if !isLost(damage) || !named {
		return m, damage
	}
	m, err := readLinked(store, n, n.follows)
	if err != nil {
		return nil, err
	}
	lost := Entry{Base: n.Base, Next: t.End, Bytes: t.Bytes, MaxTimestamp: unknownTimestamp,
		AgeMillis: max(now.UnixMilli(), 0), LastEpoch: t.LastEpoch}
	switch {
	case n.Base <= t.Start:
		m = cmp.Or(m, new(Manifest))
		lost.AgeMillis = t.OldestMillis
	case m == nil || m.Entries[0].Base > t.Start:
		return nil, damage
	}
	earlier, err := m.bytesFrom(store, t.Start)
	lost.Bytes -= earlier
	if err != nil || lost.Bytes <= 0 || lost.Bytes >= t.Manifest.Position {
		return nil, cmp.Or(err, damage)
	}
	lost.Section = logview.Section{Object: t.Manifest.Object, Position: lost.Bytes, Length: placeholderLength}
	return &Manifest{append(m.Entries, lost)}, nil
}

// bytesFrom returns the size of the objects that end after an offset. A lost range counts whole.
func (m *Manifest) bytesFrom(store logview.Store, start int64) (bytes int64, err error) {
	err = m.visit(store, start, func(e Entry) (open bool, err error) {
		open = e.IsPage() && !e.isLostRange() && e.Base < start // some of its objects have expired
		if !open {
			bytes += e.Bytes
		}
		return open, nil
	})
	return bytes, err
}

// IsSalvaged reports whether SalvageManifest has found the newest object lost. m may be nil.
func (m *Manifest) IsSalvaged() bool {
	return m != nil && (m.last().isPlaceholder() || m.last().isLostRange())
}

// salvagePage returns the entries of a lost page; nil if they cannot be found. They are the last
// entries in the manifest of the object before the page's.
func salvagePage(store logview.Store, page Entry) (*Manifest, error) {
	n, _ := ParseName(page.Section.Object) // a manifest with another name is not decoded
	earlier, err := listEarlier(store, n)
	if err != nil {
		return nil, err
	}
	for _, candidate := range earlier {
		m, _, err := readTail(store, candidate.String())
		if IsDamaged(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		entries := m.From(page.Base)
		isExact := checksum(appendEntries(nil, entries)) == page.Section.CRC
		if page.summarizes(entries) && (isExact || n.follows(candidate)) {
			return &Manifest{entries}, nil
		}
	}
	return nil, nil
}

// summarizes reports whether entries have a page's objects. They differ from the page's own entries
// if it lists another page of the same object, or a placeholder whose object is back.
func (e Entry) summarizes(entries []Entry) bool {
	if len(entries) == 0 {
		return false
	}
	sum := summarize(entries, e.Section)
	if e.MaxTimestamp == unknownTimestamp {
		sum.MaxTimestamp = e.MaxTimestamp
	}
	sum.AgeMillis = e.AgeMillis
	return sum == e
}

// resolve returns an object's own entry for its placeholder, and any other entry as it is.
func resolve(store logview.Store, e Entry) (Entry, error) {
	if !e.isPlaceholder() {
		return e, nil
	}
	m, _, err := readTail(store, e.Section.Object)
	if d, ok := errors.AsType[*Damaged](err); ok {
		return e, e.damaged(d.Err)
	}
	if err != nil {
		return e, err
	}
	if !e.describes(m.last()) {
		return e, e.damaged(ErrMalformed)
	}
	return m.last(), nil
}

// describes reports whether an entry agrees with the entry that an object has for itself.
func (e Entry) describes(own Entry) bool {
	if !e.isPlaceholder() && !e.isLostRange() {
		return own.Section == e.Section
	}
	return own.Base <= e.Base && own.Next == e.Next && own.Bytes == e.Bytes && own.LastEpoch == e.LastEpoch
}

// readTail reads and checks all bytes after an object's batches, without a pointer to them. It also
// returns the object's manifest.
func readTail(store logview.Store, name string) (m *Manifest, tail []byte, err error) {
	n, _ := ParseName(name)
	tail, err = readTailBytes(store, name)
	if err != nil {
		return nil, nil, ReadError(err, name, n.Base, n.Base+1)
	}
	m, err = decodeTail(name, tail)
	if err != nil {
		return nil, nil, &Damaged{name, n.Base, n.Base + 1, err}
	}
	return m, tail, nil
}

func readTailBytes(store logview.Store, name string) ([]byte, error) {
	stat, err := store.Stat(name)
	if err != nil {
		return nil, err
	}
	s := logview.Section{Object: name, Position: stat.Size - trailerBytes, Length: trailerBytes}
	trailer, err := readSection(store, s, trailerBytes, nil)
	if err != nil {
		return nil, err
	}
	s.Position = int64(binary.BigEndian.Uint32(trailer))
	s.Length = stat.Size - s.Position
	return readSection(store, s, maxObjectBytes-MaxBytes, nil)
}

func decodeTail(name string, tail []byte) (*Manifest, error) {
	end, crcAt := int64(len(tail))-trailerBytes, len(tail)-4
	if end < 0 || checksum(tail[:crcAt]) != binary.BigEndian.Uint32(tail[crcAt:]) {
		return nil, ErrChecksum
	}
	length := int64(binary.BigEndian.Uint32(tail[end+8:]))
	if length > min(end, maxManifestBytes) {
		return nil, ErrMalformed
	}
	data := tail[end-length : end]
	m, err := decodeEntries(logview.Section{Length: length, CRC: checksum(data)}, data)
	if err == nil && (m.last().IsPage() || m.last().Section.Object != name) {
		err = ErrMalformed
	}
	return m, err
}
