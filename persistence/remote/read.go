package remote

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// trustedBytes is the most memory that is allocated before the store has shown that the object is
// as long as a section claims.
const trustedBytes = 16 << 20

// scanBlocks is the number of blocks that Scan reads with one request.
const scanBlocks = 8

// checkSection reports whether memory may be allocated for a section of at most maxBytes. The
// caller has roomBytes already.
func checkSection(store logview.Store, s logview.Section, maxBytes int64, roomBytes int) error {
	if s.Length <= 0 || s.Length > maxBytes || s.Position < 0 || s.Position > maxObjectBytes {
		return ErrMalformed
	}
	if s.Length > max(trustedBytes, int64(roomBytes)) {
		return store.ReadAt(s.Object, make([]byte, 1), s.Position+s.Length-1)
	}
	return nil
}

// readSection reads a section of at most maxBytes, into room if that is large enough.
func readSection(store logview.Store, s logview.Section, maxBytes int64, room []byte) ([]byte, error) {
	if err := checkSection(store, s, maxBytes, cap(room)); err != nil {
		return nil, err
	}
	data := slices.Grow(room[:0], int(s.Length))[:s.Length]
	return data, store.ReadAt(s.Object, data, s.Position)
}

// ReadManifest reads a tier's manifest. It is nil if the tier has no records. Like all functions
// that read, it returns a *Damaged, or an error of the store that a retry may mend.
func ReadManifest(store logview.Store, t *logview.Tier) (*Manifest, error) {
	if !t.HasRecords() {
		return nil, nil
	}
	m, damage := readManifestSection(store, t)
	if !isLost(damage) || errors.Is(damage, logview.ErrNoObject) {
		return m, damage
	}
	m, _, err := readTail(store, t.Manifest.Object) // a rebuilt object may have another manifest
	if err != nil || m.Entries[0].Base > t.Start || m.last().Next != t.End {
		return nil, cmp.Or(unlessDamaged(err), damage)
	}
	return m, nil
}

func readManifestSection(store logview.Store, t *logview.Tier) (*Manifest, error) {
	data, err := readSection(store, t.Manifest, maxManifestBytes, nil)
	if err != nil {
		return nil, ReadError(err, t.Manifest.Object, t.Start, t.End)
	}
	return DecodeManifest(t, data)
}

// ReadPage reads the page of an entry. It finds the entries of a lost page in an earlier object.
func ReadPage(store logview.Store, e Entry) (*Manifest, error) {
	if e.isLostRange() {
		return readLostRange(store, e)
	}
	m, damage := readPageSection(store, e)
	if !isLost(damage) {
		return m, damage
	}
	m, err := salvagePage(store, e)
	if m == nil {
		return nil, cmp.Or(err, damage)
	}
	return m, nil
}

func readPageSection(store logview.Store, e Entry) (*Manifest, error) {
	data, err := readSection(store, e.Section, maxManifestBytes, nil)
	if err != nil {
		return nil, ReadError(err, e.Section.Object, e.Base, e.Next)
	}
	return DecodePage(e, data)
}

// ReadIndex reads the index of an object.
func ReadIndex(store logview.Store, e Entry) (*Index, error) {
	e, err := resolve(store, e)
	if err != nil {
		return nil, err
	}
	data, err := readSection(store, e.Section, maxIndexBytes, nil)
	if err != nil {
		return nil, ReadError(err, e.Section.Object, e.Base, e.Next)
	}
	return DecodeIndex(e, data)
}

// ReadBlocks reads one or more adjacent blocks of an index with one request, and checks them. Their
// memory is room if that is large enough.
func ReadBlocks(store logview.Store, blocks []Block, room []byte) ([]byte, error) {
	data, err := readSection(store, Span(blocks), MaxBytes, room)
	if err != nil {
		return nil, spanError(err, blocks)
	}
	if err := checkBlocks(blocks, data); err != nil {
		return nil, err
	}
	return data, nil
}

// ReadEachBlock is ReadBlocks with memory of its own for each block, so that one can outlive the
// others. The caller holds them. The store's bytes go straight into that memory.
func ReadEachBlock(store logview.Store, blocks []Block) ([]*logview.Memory, error) {
	all := Span(blocks)
	if err := checkSection(store, all, MaxBytes, 0); err != nil {
		return nil, spanError(err, blocks)
	}
	each, parts := make([]*logview.Memory, len(blocks)), make([][]byte, len(blocks))
	for i, b := range blocks {
		each[i] = NewMemory(int(b.Section.Length))
		parts[i] = each[i].Bytes()
	}
	if err := logview.ReadParts(store, all.Object, parts, all.Position); err != nil {
		return nil, spanError(err, blocks)
	}
	for i, b := range blocks {
		if err := b.Check(parts[i]); err != nil {
			return nil, err
		}
	}
	return each, nil
}

func spanError(err error, blocks []Block) error {
	return ReadError(err, blocks[0].Section.Object, blocks[0].Base, blocks[len(blocks)-1].Next)
}

// Span returns the section of adjacent blocks. Its checksum is that of the first.
func Span(blocks []Block) logview.Section {
	all, last := blocks[0].Section, blocks[len(blocks)-1].Section
	all.Length = last.Position + last.Length - all.Position
	return all
}

func checkBlocks(blocks []Block, data []byte) error {
	for _, b := range blocks {
		if err := b.Check(data[:b.Section.Length]); err != nil {
			return err
		}
		data = data[b.Section.Length:]
	}
	return nil
}

// ReadObject reads a whole object and checks every byte. Its memory is room if that is large
// enough. The batches are its first e.Bytes.
func ReadObject(store logview.Store, e Entry, room []byte) ([]byte, *Index, error) {
	e, err := resolve(store, e)
	if err != nil {
		return nil, nil, err
	}
	name := e.Section.Object
	stat, err := store.Stat(name)
	if err != nil {
		return nil, nil, ReadError(err, name, e.Base, e.Next)
	}
	if stat.Size > e.Bytes+e.Section.Length+2*maxManifestBytes {
		return nil, nil, e.damaged(ErrMalformed)
	}
	object, err := readSection(store, logview.Section{Object: name, Length: stat.Size}, maxObjectBytes, room)
	if err != nil {
		return nil, nil, ReadError(err, name, e.Base, e.Next)
	}
	x, err := CheckObject(e, object)
	if err != nil {
		return nil, nil, err
	}
	return object, x, nil
}

// CheckObject checks every byte of a whole object, and returns its index. Its error is a *Damaged.
func CheckObject(e Entry, object []byte) (*Index, error) {
	if int64(len(object)) < e.Bytes+e.Section.Length+trailerBytes {
		return nil, e.damaged(logview.ErrShortObject)
	}
	x, err := DecodeIndex(e, object[e.Bytes:][:e.Section.Length])
	if err != nil {
		return nil, err
	}
	end := len(object) - 4
	if checksum(object[e.Bytes:end]) != binary.BigEndian.Uint32(object[end:]) {
		return nil, e.damaged(ErrChecksum)
	}
	if err := checkBlocks(x.Blocks, object); err != nil {
		return nil, err
	}
	return x, nil
}

// Walk calls each for every object with records of a tier, in the order of offsets. These objects
// also hold the manifest and all pages that the tier needs. The first error ends the walk. An entry
// whose Base is above the previous one's Next follows a hole.
func Walk(store logview.Store, t *logview.Tier, each func(Entry) error) error {
	m, err := ReadManifest(store, t)
	if m == nil {
		return err
	}
	return m.Walk(store, t.Start, each)
}

// Walk calls each for every object that ends after an offset, which is at least the tier's start.
// It reads pages as it needs them.
func (m *Manifest) Walk(store logview.Store, from int64, each func(Entry) error) error {
	return m.visit(store, from, func(e Entry) (bool, error) {
		if e.IsPage() {
			return true, nil
		}
		return false, each(e)
	})
}

// visit calls each for the entries that end after an offset, and then for those of a page if each
// asks to open it.
func (m *Manifest) visit(store logview.Store, from int64, each func(Entry) (open bool, err error)) error {
	for _, e := range m.From(from) {
		open, err := each(e)
		if err != nil {
			return err
		}
		if !open || !e.IsPage() {
			continue
		}
		page, err := ReadPage(store, e)
		if err != nil {
			return err
		}
		if err := page.visit(store, from, each); err != nil {
			return err
		}
	}
	return nil
}

// Scan calls each with the checked batches of a tier, in order, from the batch that holds the
// offset from on. The bytes are valid during the call. A hole is an error.
func Scan(store logview.Store, t *logview.Tier, from int64, each func(batches []byte) error) error {
	m, err := ReadManifest(store, t)
	if m == nil {
		return err
	}
	next := max(from, t.Start)
	var room []byte
	return m.Walk(store, next, func(e Entry) error {
		if e.Base > next {
			return &Damaged{First: next, Next: e.Base, Err: ErrHole}
		}
		x, err := ReadIndex(store, e)
		if err != nil {
			return err
		}
		for blocks := range slices.Chunk(x.Blocks[x.Find(next):], scanBlocks) {
			room, err = ReadBlocks(store, blocks, room)
			if err != nil {
				return err
			}
			batches, _, _ := Cut(room, next, e.Next, len(room), true)
			if err := each(batches); err != nil {
				return err
			}
		}
		next = e.Next
		return nil
	})
}
