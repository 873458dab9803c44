package index

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The file of a block, in big endian:
//
//	for each entry: 8 time, 4 name, 4 size
//	for each entry, if there are gaps: 4 distance from the first sequence
//	for each name: 4 last entry, 4 number of entries, 4 length
//	the names' text
//	for each note: 4 entry, 4 marker, 8 expires
//	trailer: 4 entries, 4 gaps, 4 names, 4 text, 4 notes, 4 CRC-32C of the entries, 4 of the rest
//
// The entries have a checksum of their own, because opening an index reads those of few blocks.
const (
	entrySize   = 16
	trailerSize = 28
)

func (b *block) encode() []byte {
	d, put := b.data, binary.BigEndian.AppendUint32
	out := make([]byte, 0, len(d.entries)*(entrySize+4)+len(d.names)*40+trailerSize)
	for i := range d.entries {
		e := &d.entries[i]
		out = put(put(binary.BigEndian.AppendUint64(out, uint64(e.time)), e.name), e.size)
	}
	entries := len(out)
	for _, g := range b.gaps {
		out = put(out, g)
	}
	text := 0
	for i := range d.names {
		n := &d.names[i]
		out = put(put(put(out, n.last), n.count), uint32(len(n.text)))
		text += len(n.text)
	}
	for i := range d.names {
		out = append(out, d.names[i].text...)
	}
	for _, n := range d.notes {
		marker := uint32(0)
		if n.Marker {
			marker = 1
		}
		out = binary.BigEndian.AppendUint64(put(put(out, n.entry), marker), uint64(n.Expires))
	}
	for _, count := range [...]int{len(d.entries), len(b.gaps), len(d.names), text, len(d.notes)} {
		out = put(out, uint32(count))
	}
	out = put(out, crc32.Checksum(out[:entries], record.Castagnoli))
	return put(out, crc32.Checksum(out[entries:], record.Castagnoli))
}

var errDamaged = errors.New("the file is damaged")

// decode reads a block. Without the entries it leaves them out.
func (b *block) decode(f io.ReaderAt, size int64, withEntries bool) (*data, error) {
	in := make([]byte, trailerSize)
	if _, err := f.ReadAt(in, size-trailerSize); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	counts := [5]int64{}
	for i := range counts {
		counts[i] = int64(binary.BigEndian.Uint32(in[4*i:]))
	}
	entries, gaps, names, text, notes := counts[0], counts[1], counts[2], counts[3], counts[4]
	if int(entries) != b.count || entries*entrySize+gaps*4+names*12+text+notes*16+trailerSize != size || gaps > 0 && gaps != entries {
		return nil, errDamaged
	}
	from := entries * entrySize
	if withEntries {
		from = 0
	}
	all := make([]byte, size-from)
	if _, err := f.ReadAt(all, from); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	rest := all[entries*entrySize-from:]
	end := len(rest) - 4
	if crc32.Checksum(rest[:end], record.Castagnoli) != binary.BigEndian.Uint32(rest[end:]) {
		return nil, errDamaged
	}
	d := &data{names: make([]name, names), notes: make([]note, notes), sum: binary.BigEndian.Uint32(rest[end:])}
	d.textBytes = int(text)
	if withEntries {
		own := all[:entries*entrySize]
		if crc32.Checksum(own, record.Castagnoli) != binary.BigEndian.Uint32(rest[end-4:]) {
			return nil, errDamaged
		}
		d.entries = make([]entry, entries)
		for i := range d.entries {
			d.entries[i] = decodeEntry(own[i*entrySize:])
		}
	}
	take := func() uint32 {
		v := binary.BigEndian.Uint32(rest)
		rest = rest[4:]
		return v
	}
	if b.gaps == nil && gaps > 0 {
		b.gaps = make([]uint32, gaps)
		for i := range b.gaps {
			b.gaps[i] = take()
		}
	} else {
		rest = rest[4*gaps:]
	}
	words := string(rest[12*names : 12*names+text])
	for i := range d.names {
		n := &d.names[i]
		n.last = take()
		n.count = take()
		length := take()
		n.text = words[:length]
		words = words[length:]
	}
	rest = rest[text:]
	for i := range d.notes {
		d.notes[i].entry = take()
		d.notes[i].Marker = take() == 1
		d.notes[i].Expires = int64(take())<<32 | int64(take())
	}
	return d, nil
}

func decodeEntry(b []byte) entry {
	return entry{time: int64(binary.BigEndian.Uint64(b)), name: binary.BigEndian.Uint32(b[8:]), size: binary.BigEndian.Uint32(b[12:])}
}

// Files are where an index keeps its blocks.
type Files struct {
	FS  vfs.FS
	Dir string
	// BlockSize is the number of messages in a block; 0: the default.
	BlockSize int
	// Prefix is what most subjects begin with. Files that were saved with another one do not count.
	Prefix string
	// Promotion is the leader epoch in which a mirror's copy was last promoted; 0 if it never was.
	// Earlier files do not count, since a tail that was set aside may have removed messages.
	Promotion int32
	// SubjectBytes is how much memory the states of subjects take before they are written to a file;
	// 0: no limit.
	SubjectBytes int
	// History is how many messages before its last one the state of a subject lists.
	History int
	// Instance is in the names of those files. It must differ from that of every other index in Dir,
	// since the work of one that is no longer used may still be running.
	Instance uint64
}

const (
	defaultBlockSize = 1 << 16
	// loadedMax is how many blocks that have a file are in memory.
	loadedMax = 4
)

func blockName(file uint64) string { return fmt.Sprintf("stream-%d.index", file) }

func (f *Files) path(file uint64) string { return f.Dir + "/" + blockName(file) }

// checkDir fails if the log was deleted. Its directory must not return.
func (f *Files) checkDir() error {
	_, err := f.FS.Stat(f.Dir)
	return err
}

// removeAll removes the files with these names, if they exist.
func (f *Files) removeAll(names []string) error {
	for _, name := range names {
		if err := f.FS.Remove(f.Dir + "/" + name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// read reads a block from its file.
func (f *Files) read(b *block, withEntries bool) (*data, error) {
	file, err := f.FS.Open(f.path(b.file))
	if err != nil {
		return nil, err
	}
	size, err := file.Size()
	var d *data
	switch {
	case err != nil:
	case size < trailerSize:
		err = errDamaged
	default:
		d, err = b.decode(file, size, withEntries)
	}
	return d, errors.Join(err, file.Close())
}

// load returns a block's data.
func (x *Index) load(b *block) *data {
	x.loads++
	b.used = x.loads
	if b.data != nil {
		return b.data
	}
	d, err := x.files.read(b, true)
	if err != nil {
		x.fail(b, err)
	}
	b.data = d
	x.loaded = append(x.loaded, b)
	x.Unload(loadedMax)
	return d
}

// Unload leaves blocks to their files, first those that were not needed for the longest time, until
// at most so many of them are in memory.
func (x *Index) Unload(most int) {
	for len(x.loaded) > most {
		oldest := -1
		for i, b := range x.loaded {
			if b.saved && (oldest < 0 || b.used < x.loaded[oldest].used) {
				oldest = i
			}
		}
		if oldest < 0 {
			return
		}
		x.loaded[oldest].data = nil
		x.loaded[oldest] = x.loaded[len(x.loaded)-1]
		x.loaded = x.loaded[:len(x.loaded)-1]
	}
}

// readEntry returns one entry without loading its block.
func (x *Index) readEntry(b *block, i int) entry {
	if b.data != nil {
		return b.data.entries[i]
	}
	var e [entrySize]byte
	f, err := x.files.FS.Open(x.files.path(b.file))
	if err == nil {
		_, err = f.ReadAt(e[:], int64(i)*entrySize)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		x.fail(b, err)
	}
	return decodeEntry(e[:])
}

// fail ends the use of an index that cannot read a block. The actor begins again with the log, or
// with the same files after a temporary shortage.
func (x *Index) fail(b *block, err error) {
	x.CloseFiles()
	if !vfs.Shortage(err) {
		err = errors.Join(err, x.files.Discard())
	}
	panic(fmt.Errorf("the index of a stream cannot be read, and is made again: %s: %w", x.files.path(b.file), err))
}

// checkSubjects ends the use of an index that cannot read its subjects or IDs. The actor opens it
// again.
func (x *Index) checkSubjects(err error) {
	if err != nil {
		x.CloseFiles()
		panic(fmt.Errorf("the subjects or IDs of a stream cannot be read, and are counted again: %w", err))
	}
}

// CloseFiles closes the files that lookups keep open for the next ones. The index stays usable.
func (x *Index) CloseFiles() {
	for _, t := range x.spills.sets {
		t.closeFiles()
	}
}

// Discard has the next Open find no index.
func (f *Files) Discard() error { return f.FS.RemoveAll(f.listPath()) }
