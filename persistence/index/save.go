package index

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/persistence/snapshot"
)

// list is the file that names the blocks. A block that it does not name does not count: the log has
// the messages.
type list struct {
	// Prefix is that of Files. With another one, the subjects are other ones.
	Prefix string
	// Promotion is that of Files.
	Promotion int32 `msgpack:",omitempty"`
	Blocks    []listed
	Extra     extraBytes
	// End is nil unless the log is tiered.
	End *listEnd `msgpack:",omitempty"`
}

// listEnd is the last record that a list accounts for. The records between its last block and this
// one are no messages, and need not be read again.
type listEnd struct {
	Last  uint64
	Epoch int32
	// LastTime is that of the last message that was added.
	LastTime int64
}

// listed is a block in the list.
type listed struct {
	File, First, Last, Bytes uint64
	Count                    int
	MaxTime, LastTime        int64
	// Epoch is the leader epoch of the last message.
	Epoch int32
	// Sum is the last checksum in the block's file. A file of the same name may be another one.
	Sum     uint32
	Removed []uint64
}

const listVersion = 1

func (f *Files) listPath() string { return f.Dir + "/stream.index" }

// Saving writes blocks to files. Run may be called by another goroutine while the index changes.
type Saving struct {
	files Files
	list  list
	// blocks has the block of each one in the list that gets a file, and nil for the others.
	blocks []*block
	// garbage are the files that the list does not name any more.
	garbage []uint64
	// written is set once the blocks and the list are saved, whatever becomes of the spill.
	written bool
	spill   *spill
}

// SaveOptions are what the index itself does not know.
type SaveOptions struct {
	// Extra writes what Open returns; nil: nothing. Saving.Run calls it several times, and needs as
	// many bytes each time.
	Extra func(io.Writer) error
	// Epoch returns the leader epoch of a message.
	Epoch func(sequence uint64) int32
	// Unsure are removed messages that exist again if the index is opened.
	Unsure SequenceSet
	// Tiered is set if the records after the last block may leave the disk.
	Tiered bool
}

// NeedsSaving reports whether blocks are full that have no file, or have become empty, or whether
// the files of subjects or IDs are to change.
func (x *Index) NeedsSaving() bool { return x.unsaved || x.spills.isDue() }

// FinishUpTo has the next Save account for all records up to a sequence, although their block is
// not full. Small blocks are merged later.
func (x *Index) FinishUpTo(sequence uint64) {
	if sequence <= x.listedLast || sequence >= x.next {
		return
	}
	if x.lastFinished() < sequence {
		x.finishBlock()
	}
	x.unsaved = true
}

// lastFinished returns the last sequence before the block that grows.
func (x *Index) lastFinished() uint64 {
	if n := len(x.blocks); n > 0 && x.blocks[n-1].names == nil {
		return x.blocks[n-1].first - 1
	}
	return x.next - 1
}

// Save returns what is to be written. It goes to Saved when it has run. There is one at a time.
func (x *Index) Save(o SaveOptions) *Saving {
	x.unsaved = false
	unsure := x.entriesOf(o.Unsure)
	x.merge(unsure)
	x.dropEmpty(unsure)
	s := &Saving{files: x.files, garbage: slices.Clone(x.garbage), spill: x.spills.begin(),
		list: list{Prefix: x.files.Prefix, Promotion: x.files.Promotion, Extra: extraBytes{write: o.Extra}}}
	for _, b := range x.blocks {
		if b.names == nil {
			continue
		}
		unwritten := (*block)(nil)
		if b.file == 0 {
			x.lastFile++
			b.file = x.lastFile
			unwritten = b
		}
		removed := slices.Clone(b.removed)
		for i, word := range unsure[b] {
			removed[i] &^= word
		}
		s.blocks = append(s.blocks, unwritten)
		s.list.Blocks = append(s.list.Blocks, listed{File: b.file, First: b.first, Last: b.last, Bytes: b.bytes, Count: b.count, MaxTime: b.maxTime, LastTime: b.lastTime,
			Epoch: o.Epoch(b.last), Sum: b.sum, Removed: removed})
	}
	if o.Tiered {
		x.listedLast = x.lastFinished()
		s.list.End = &listEnd{Last: x.listedLast, Epoch: o.Epoch(x.listedLast), LastTime: x.lastTime}
	}
	return s
}

// entriesOf returns the entries of removed messages by their blocks, as bits like those of
// block.removed. Some may be forgotten.
func (x *Index) entriesOf(sequences SequenceSet) map[*block][]uint64 {
	all := map[*block][]uint64{}
	for sequence := range sequences.All() {
		b, i := x.entryOf(sequence)
		if b == nil || !b.isRemoved(i) {
			continue
		}
		if all[b] == nil {
			all[b] = make([]uint64, len(b.removed))
		}
		all[b][i/64] |= 1 << (i % 64)
	}
	return all
}

// dropEmpty forgets the blocks that have no message, except for those that are needed.
func (x *Index) dropEmpty(needed map[*block][]uint64) {
	x.blocks = slices.DeleteFunc(x.blocks, func(b *block) bool {
		empty := b.live == 0 && b.names != nil && needed[b] == nil
		if empty {
			x.forget(b)
		}
		return empty
	})
}

// forget gives up a block's file and memory.
func (x *Index) forget(b *block) {
	if b.file != 0 {
		x.garbage = append(x.garbage, b.file)
	}
	if i := slices.Index(x.loaded, b); i >= 0 {
		x.loaded = slices.Delete(x.loaded, i, i+1)
	}
}

// mergeMax limits the blocks that are merged at a time. With each new one, that many go at most.
const mergeMax = 4

// merge joins neighbours with few messages, except for blocks that are needed. Without it, one old
// message could keep a whole block.
func (x *Index) merge(needed map[*block][]uint64) {
	merged := 0
	for i := 0; i+1 < len(x.blocks) && merged < mergeMax; i++ {
		a, b := x.blocks[i], x.blocks[i+1]
		if !a.saved || !b.saved || needed[a] != nil || needed[b] != nil || a.live == 0 || b.live == 0 ||
			a.live+b.live > x.blockSize()/2 || b.last-a.first >= math.MaxUint32 {
			continue
		}
		x.blocks[i] = x.join(a, b)
		x.blocks = slices.Delete(x.blocks, i+1, i+2)
		merged++
	}
}

// join returns a block with the messages of two others.
func (x *Index) join(parts ...*block) *block {
	to := &block{data: &data{}}
	for _, from := range parts {
		d := x.load(from)
		names, notes := map[uint32]uint32{}, d.notes
		for i := range d.entries {
			for len(notes) > 0 && int(notes[0].entry) < i {
				notes = notes[1:]
			}
			if from.isRemoved(i) {
				continue
			}
			e := d.entries[i]
			at, ok := names[e.name]
			if !ok {
				at = uint32(len(to.data.names))
				names[e.name] = at
				to.data.names = append(to.data.names, name{text: d.names[e.name].text})
				to.data.textBytes += len(d.names[e.name].text)
			}
			to.data.names[at].last = uint32(to.count)
			to.data.names[at].count++
			if len(notes) > 0 && int(notes[0].entry) == i {
				to.data.notes = append(to.data.notes, note{uint32(to.count), notes[0].Note})
			}
			if to.count == 0 {
				to.first = from.sequence(i)
			}
			e.name = at
			to.add(from.sequence(i), e)
		}
		x.forget(from)
	}
	to.names = newFilter(to.data.names)
	x.loaded = append(x.loaded, to)
	return to
}

// Run writes the files.
func (s *Saving) Run() error {
	err := s.writeBlocks()
	s.written = err == nil
	return errors.Join(err, s.spill.run())
}

func (s *Saving) writeBlocks() error {
	if err := s.files.checkDir(); err != nil {
		return err
	}
	for i, b := range s.blocks {
		if b == nil {
			continue
		}
		var err error
		s.list.Blocks[i].Sum, err = s.files.write(b)
		if err != nil {
			return err
		}
	}
	if err := s.files.saveList(&s.list); err != nil {
		return err
	}
	var names []string
	for _, file := range s.garbage {
		names = append(names, blockName(file))
	}
	return s.files.removeAll(names)
}

func (f *Files) saveList(l *list) error {
	encode := func(w io.Writer) error { return msgpack.NewEncoder(w).Encode(l) }
	return snapshot.SaveFrom(f.FS, f.listPath(), listVersion, encode)
}

func (f *Files) write(b *block) (sum uint32, err error) {
	file, err := f.FS.Create(f.path(b.file))
	if err != nil {
		return 0, err
	}
	content := b.encode()
	_, err = file.WriteAt(content, 0)
	if err == nil {
		err = file.Sync()
	}
	return binary.BigEndian.Uint32(content[len(content)-4:]), errors.Join(err, file.Close())
}

// Saved takes a Saving that has run. Blocks that were not written get other files later.
func (x *Index) Saved(s *Saving) {
	x.spills.end(s.spill)
	for i, b := range s.blocks {
		switch {
		case b == nil:
		case !s.written:
			x.garbage = append(x.garbage, b.file)
			b.file = 0
			x.unsaved = true
		default:
			b.saved = true
			b.sum = s.list.Blocks[i].Sum
		}
	}
	if s.written {
		x.garbage = slices.DeleteFunc(x.garbage, func(file uint64) bool { return slices.Contains(s.garbage, file) })
	} else {
		x.listedLast = 0
	}
	x.Unload(loadedMax)
}
