package index

import (
	"errors"
	"fmt"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/persistence/snapshot"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// OpenOptions are what Open checks the files against.
type OpenOptions struct {
	// Epoch returns the leader epoch of a message in the log; -1 if the log does not know it.
	Epoch func(sequence uint64) int32
	// Uploaded reports whether a message is in the object store, and is still the one that was saved
	// with an epoch. It may be nil.
	Uploaded func(sequence uint64, epoch int32) bool
	// Note is called for each message that has one, in order.
	Note func(sequence uint64, n Note)
}

// fits reports whether the log has a record that was saved with an epoch. A record with the same
// offset and leader epoch has the same records before it.
func (o *OpenOptions) fits(sequence uint64, epoch int32) bool {
	return o.Epoch(sequence) == epoch || o.Uploaded != nil && o.Uploaded(sequence, epoch)
}

// cut removes what the log does not have from a list.
func (l *list) cut(o *OpenOptions) {
	if l.End != nil && l.End.Epoch >= 0 && o.fits(l.End.Last, l.End.Epoch) {
		return
	}
	l.End = nil
	for n := len(l.Blocks); n > 0 && !o.fits(l.Blocks[n-1].Last, l.Blocks[n-1].Epoch); n-- {
		l.Blocks = l.Blocks[:n-1]
	}
}

// last returns the last sequence that a list accounts for; 0 if there is none.
func (l *list) last() uint64 {
	switch {
	case l.End != nil:
		return l.End.Last
	case len(l.Blocks) > 0:
		return l.Blocks[len(l.Blocks)-1].Last
	}
	return 0
}

func loadList(files vfs.FS, path string) (l list, err error) {
	version, body, err := snapshot.Load(files, path)
	if err != nil {
		return l, err
	}
	if version != listVersion {
		return l, fmt.Errorf("%s has version %d", path, version)
	}
	if err := msgpack.Unmarshal(body, &l); err != nil {
		return l, fmt.Errorf("%s: %w", path, err)
	}
	return l, nil
}

// Open returns the index that was saved, and the Extra that was saved with it. The log has what
// came after it. x is nil if there is none that fits the log; err is then the reason, if there was
// a file.
func Open(f Files, o OpenOptions) (x *Index, extra []byte, err error) {
	l, err := loadList(f.FS, f.listPath())
	if errors.Is(err, snapshot.ErrMissing) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	l.cut(&o)
	if l.last() == 0 || l.Prefix != f.Prefix || l.Promotion != f.Promotion {
		return nil, nil, nil
	}
	x = New(1, f)
	defer x.CloseFiles()
	for i := range l.Blocks {
		if err := x.restore(&l.Blocks[i], o.Note); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", f.path(l.Blocks[i].File), err)
		}
		x.subjects.spillWhileOpening()
	}
	x.next = l.last() + 1
	if l.End != nil {
		x.listedLast = l.End.Last
		x.lastTime = l.End.LastTime
	}
	return x, l.Extra.bytes, x.findGarbage()
}

// restore adds a block from its file.
func (x *Index) restore(l *listed, eachNote func(uint64, Note)) error {
	b := &block{first: l.First, last: l.Last, count: l.Count, live: l.Count, removed: l.Removed, bytes: l.Bytes, maxTime: l.MaxTime, lastTime: l.LastTime, file: l.File, saved: true, sum: l.Sum}
	if l.Removed != nil && len(l.Removed) != (l.Count+63)/64 {
		return errDamaged
	}
	oneByOne := l.Removed != nil || x.files.History > 0
	d, err := x.files.read(b, oneByOne)
	if err != nil {
		return err
	}
	if d.sum != l.Sum {
		return errDamaged
	}
	b.names = newFilter(d.names)
	x.blocks = append(x.blocks, b)
	x.lastFile = max(x.lastFile, b.file)
	x.lastTime = b.lastTime
	if oneByOne {
		err = x.countEntries(b, d)
	} else {
		err = x.countNames(b, d)
	}
	if err != nil {
		return err
	}
	x.messages += uint64(b.live)
	for _, n := range d.notes {
		if int(n.entry) >= b.count {
			return errDamaged
		}
		if !b.isRemoved(int(n.entry)) {
			eachNote(b.sequence(int(n.entry)), n.Note)
		}
	}
	return nil
}

// countNames counts the messages of a block without removed ones.
func (x *Index) countNames(b *block, d *data) error {
	x.bytes += b.bytes
	for i := range d.names {
		n := &d.names[i]
		if err := x.countSubject(n.text, b.first, b.sequence(int(n.last)), uint64(n.count)); err != nil {
			return err
		}
	}
	return nil
}

// countEntries counts the messages of a block one by one.
func (x *Index) countEntries(b *block, d *data) error {
	b.live = 0
	for i := range d.entries {
		if b.isRemoved(i) {
			continue
		}
		b.live++
		e := &d.entries[i]
		x.bytes += uint64(e.size)
		text := d.names[e.name].text
		s, err := x.subjects.get(text)
		if err != nil {
			return err
		}
		s.add(b.sequence(i), e.size, x.files.History)
		x.subjects.set(text, s, s.Count > 1)
	}
	return nil
}

// countSubject adds messages of a subject. first is not above the first of them.
func (x *Index) countSubject(text string, first, last, count uint64) error {
	s, err := x.subjects.get(text)
	if err != nil {
		return err
	}
	existed := s.Count > 0
	if !existed {
		s.first = -int64(first)
		s.firstSize = unknownSize
	}
	s.Count += count
	if last > s.Last {
		s.Last = last
		s.lastSize = unknownSize
	}
	if s.Count == 1 {
		s.first = int64(last)
		s.firstSize = unknownSize
	}
	x.subjects.set(text, s, existed)
	return nil
}

// blockNumber returns the number in the name of a block's file; 0 for other files.
func blockNumber(name string) (file uint64) {
	_, _ = fmt.Sscanf(name, "stream-%d.index", &file)
	return file
}

// findGarbage finds the files that a crash has left.
func (x *Index) findGarbage() error {
	names, err := x.files.FS.List(x.files.Dir)
	for _, name := range names {
		file := blockNumber(name)
		if file > 0 && !slices.ContainsFunc(x.blocks, func(b *block) bool { return b.file == file }) {
			x.garbage = append(x.garbage, file)
			x.lastFile = max(x.lastFile, file)
		}
	}
	return err
}
