// Package index knows which messages a stream has: for each its subject, size and time, and for
// each subject its last message and how many there are.
//
// The log is the truth, and the index is built by reading it. A message can be missing in the index
// although the log still has its record: it was deleted, or a limit has removed it.
//
// Messages are in blocks. Full blocks are written to files, and only a few of them are in memory. A
// filter of the subjects and the removed messages stay there: up to two bytes for each message.
//
// The state of a subject takes about 30 bytes and the key. Above Files.SubjectBytes the states are
// written to sorted files, and about two bytes for each stay in memory. The message IDs of the
// duplicate window move to such files too.
package index

import (
	"iter"
	"math"
	"sort"
	"strings"

	"github.com/troupe-broker/troupe/persistence/subject"
)

// Index is the index of one stream. Sequences begin at 1.
type Index struct {
	// Arrivals replace the times with which messages were added.
	Arrivals Arrivals

	files Files
	next  uint64
	// blocks are in order. Only the last one may have fewer than files.BlockSize entries.
	blocks   []*block
	subjects *subjects
	ids      messageIDs
	spills   *spills
	// shortBlock is the number of entries at which memory has ended the last block; 0 if it was full.
	shortBlock int

	messages uint64
	bytes    uint64
	// lastTime is the time of the last message that was added.
	lastTime int64

	// unsaved is set if NeedsSaving.
	unsaved bool
	// listedLast is the last sequence that the saved list of a tiered log accounts for.
	listedLast uint64
	// lastFile is the highest number of a file, and garbage the files that are not needed when the
	// list of blocks is saved.
	lastFile uint64
	garbage  []uint64
	// loaded are the finished blocks whose data is in memory, and loads counts their uses.
	loaded []*block
	loads  uint64
}

// Message is a message in the index.
type Message struct {
	Sequence uint64
	Subject  string
	Time     int64 // milliseconds
	Size     uint32
}

// New returns an empty index whose first message will have a sequence of at least first.
func New(first uint64, f Files) *Index {
	if f.BlockSize == 0 {
		f.BlockSize = defaultBlockSize
	}
	if f.SubjectBytes == 0 {
		f.SubjectBytes = math.MaxInt
	}
	d := &spills{files: &f}
	return &Index{files: f, next: first, spills: d, subjects: d.newSet(f.Prefix, f.SubjectBytes)}
}

// SetHistory changes Files.History.
func (x *Index) SetHistory(messages int) { x.files.History = messages }

// State are the totals of a stream.
type State struct {
	Messages, Bytes uint64
	// First is the sequence of the first message, or the next sequence if there is none.
	First, Last uint64
	// FirstTime and LastTime are in milliseconds; 0: there was no message.
	FirstTime, LastTime int64
	Subjects            int
}

// State returns the totals.
func (x *Index) State() State {
	s := State{Messages: x.messages, Bytes: x.bytes, First: x.next, Last: x.next - 1, LastTime: x.lastTime, Subjects: x.subjects.count}
	if m, ok := x.Next(0, nil); ok {
		s.First = m.Sequence
		s.FirstTime = m.Time
		s.LastTime = x.Arrivals.TimeOf(x.blocks[len(x.blocks)-1].last, x.lastTime)
	}
	return s
}

// Totals returns the number of messages and their bytes.
func (x *Index) Totals() (messages, bytes uint64) { return x.messages, x.bytes }

// NextSequence is the sequence that the next message gets.
func (x *Index) NextSequence() uint64 { return x.next }

// Skip moves the next sequence up: the log has no message below it.
func (x *Index) Skip(next uint64) { x.next = max(x.next, next) }

// Add adds the message with a sequence above all others. Sequences that were left out have no
// message.
func (x *Index) Add(sequence uint64, text string, size int, time int64, n Note) Message {
	x.next = sequence + 1
	b := x.growing(sequence)
	s := x.Subject(text)
	known := s.Count > 0
	at := uint32(len(b.data.names))
	if known && s.Last >= b.first {
		at = b.data.entries[b.find(s.Last)].name
		text = b.data.names[at].text
	} else {
		text = strings.Clone(text) // it may be part of much larger text
		b.data.names = append(b.data.names, name{text: text})
		b.data.textBytes += len(text)
	}
	b.data.names[at].last = uint32(b.count)
	b.data.names[at].count++
	if n != (Note{}) {
		b.data.notes = append(b.data.notes, note{uint32(b.count), n})
	}
	b.add(sequence, entry{time: time, name: at, size: uint32(size)})
	s.add(sequence, uint32(size), x.files.History)
	x.subjects.set(text, s, known)
	x.messages++
	x.bytes += uint64(size)
	x.lastTime = time
	return Message{Sequence: sequence, Subject: text, Time: time, Size: uint32(size)}
}

// growing returns the last block, or another one if it is full.
func (x *Index) growing(sequence uint64) *block {
	if n := len(x.blocks); n > 0 && x.blocks[n-1].names == nil && x.blocks[n-1].fits(sequence, x.files.BlockSize) {
		return x.blocks[n-1]
	}
	if x.growingBlock() != nil {
		x.shortBlock = 0
	}
	x.finishBlock()
	b := &block{first: sequence, last: sequence, data: &data{}}
	x.blocks = append(x.blocks, b)
	return b
}

// growingBlock returns the last block if it still grows; otherwise nil.
func (x *Index) growingBlock() *block {
	if n := len(x.blocks); n > 0 && x.blocks[n-1].names == nil {
		return x.blocks[n-1]
	}
	return nil
}

// finishBlock ends the growth of the last block.
func (x *Index) finishBlock() {
	if b := x.growingBlock(); b != nil {
		b.names = newFilter(b.data.names)
		x.unsaved = true
		x.loaded = append(x.loaded, b)
	}
}

// position returns the block and the entry of a message; nil if it does not exist.
func (x *Index) position(sequence uint64) (b *block, i int) {
	b, i = x.entryOf(sequence)
	if b == nil || b.isRemoved(i) {
		return nil, 0
	}
	return b, i
}

// entryOf is position for removed messages, too, as long as there is an entry.
func (x *Index) entryOf(sequence uint64) (b *block, i int) {
	n := x.blockFrom(sequence)
	if n == len(x.blocks) {
		return nil, 0
	}
	b = x.blocks[n]
	i = b.find(sequence)
	if b.sequence(i) != sequence {
		return nil, 0
	}
	return b, i
}

// blockFrom returns the index of the first block whose last entry is not before a sequence.
func (x *Index) blockFrom(sequence uint64) int {
	if n := len(x.blocks); n > 0 && x.blocks[n-1].first <= sequence && sequence <= x.blocks[n-1].last {
		return n - 1
	}
	return sort.Search(len(x.blocks), func(i int) bool { return x.blocks[i].last >= sequence })
}

// Has reports whether there is a message with a sequence.
func (x *Index) Has(sequence uint64) bool {
	b, _ := x.position(sequence)
	return b != nil
}

// Sequences yields those of the messages from from up to, but without, to. It reads no file.
func (x *Index) Sequences(from, to uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for _, b := range x.blocks[x.blockFrom(from):] {
			for i := b.nextLive(b.find(from)); i < b.count; i = b.nextLive(i + 1) {
				if b.sequence(i) >= to || !yield(b.sequence(i)) {
					return
				}
			}
		}
	}
}

// Removed yields the sequences of removed messages from one on, as far as they still have entries.
// It reads no file.
func (x *Index) Removed(from uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for _, b := range x.blocks[x.blockFrom(from):] {
			for i := b.find(from); b.removed != nil && i < b.count; i++ {
				if b.isRemoved(i) && !yield(b.sequence(i)) {
					return
				}
			}
		}
	}
}

// Get returns the message with a sequence.
func (x *Index) Get(sequence uint64) (Message, bool) {
	b, i := x.position(sequence)
	if b == nil {
		return Message{}, false
	}
	return x.message(b, i), true
}

func (x *Index) message(b *block, i int) Message {
	d := x.load(b)
	e := &d.entries[i]
	sequence := b.sequence(i)
	return Message{Sequence: sequence, Subject: d.names[e.name].text, Time: x.Arrivals.TimeOf(sequence, e.time), Size: e.size}
}

// Remove removes a message, and reports whether there was one.
func (x *Index) Remove(sequence uint64) (Message, bool) {
	b, i := x.position(sequence)
	if b == nil {
		return Message{}, false
	}
	m := x.message(b, i)
	x.remove(b, i, &m)
	return m, true
}

// RemoveFirst removes the first message of a subject that has one. The result may have no time.
func (x *Index) RemoveFirst(text string) Message {
	s := x.Subject(text)
	m := Message{Sequence: uint64(s.first), Subject: text, Size: s.firstSize}
	if s.first < 0 {
		m, _ = x.Next(s.From(), []string{text})
	}
	b, i := x.position(m.Sequence)
	if m.Size == unknownSize {
		m.Size = x.readEntry(b, i).size
	}
	x.remove(b, i, &m)
	return m
}

// RemoveAll removes all messages, and passes each to removed, which must not use the index. It
// looks no subject up.
func (x *Index) RemoveAll(removed func(Message)) {
	for _, b := range x.blocks {
		for i := 0; b.live > 0; i++ {
			if !b.isRemoved(i) {
				m := x.message(b, i)
				x.removeEntry(b, i, m.Size)
				removed(m)
			}
		}
	}
	x.subjects.clear()
}

func (x *Index) removeEntry(b *block, i int, size uint32) {
	b.remove(i)
	x.unsaved = x.unsaved || b.live == 0 && b.names != nil
	x.messages--
	x.bytes -= uint64(size)
}

func (x *Index) remove(b *block, i int, m *Message) {
	x.removeEntry(b, i, m.Size)
	s := x.Subject(m.Subject)
	s.remove(m.Sequence, func() (uint64, uint32) { return x.lastBefore(m.Sequence, m.Subject) })
	x.subjects.set(m.Subject, s, true)
}

// lastBefore returns the last message of a subject before a sequence, and its size. There is one.
func (x *Index) lastBefore(sequence uint64, text string) (last uint64, size uint32) {
	for n := x.blockFrom(sequence); ; n-- {
		b := x.blocks[n]
		if b.live == 0 || !b.names.mayHave(text) {
			continue
		}
		d := x.load(b)
		for i := b.find(sequence) - 1; i >= 0; i-- {
			if !b.isRemoved(i) && d.names[d.entries[i].name].text == text {
				return b.sequence(i), d.entries[i].size
			}
		}
	}
}

// Last returns the sequence of the newest message whose subject matches a filter; 0 if there is
// none.
func (x *Index) Last(filter string) (newest uint64) {
	if s := x.Subject(filter); s.Count > 0 {
		return s.Last
	}
	if !subject.Literal(filter) {
		x.eachSubject(func(text string, s Subject) {
			if s.Last > newest && subject.Matches(text, filter) {
				newest = s.Last
			}
		})
	}
	return newest
}

// Subject returns the state of a subject.
func (x *Index) Subject(text string) Subject {
	s, err := x.subjects.get(text)
	x.checkSubjects(err)
	return s
}

func (x *Index) eachSubject(do func(text string, s Subject)) { x.checkSubjects(x.subjects.each(do)) }
