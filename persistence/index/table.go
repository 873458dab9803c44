package index

import (
	"hash/maphash"
	"math"
	"math/bits"
)

// table has the states of subjects in memory, by their stored text.
//
// A map would need 100 bytes for each, and the garbage collector would look at all of them. This
// table takes rowBytes and the text, in pieces without pointers. It grows by one bucket with each
// subject (linear hashing), so that no message waits while a large table is copied.
type table struct {
	seed maphash.Seed
	// buckets have the number of their first row, and the rows of a bucket are linked. 0 is none.
	buckets pieces[uint32]
	rows    pieces[subjectRow]
	free    uint32 // the first unused row
	count   int
	// several has the rest of the state of those with several messages, by their row.
	several map[uint32]severalMessages
	texts   texts
	// textBytes is what the texts of all rows take.
	textBytes int
	// historyBytes is what the histories in several take.
	historyBytes int
}

const (
	// rowBytes is the memory of a row and its bucket, and severalBytes that of an entry in several.
	rowBytes     = 28
	severalBytes = 64
	// noMessages is subjectRow.last for a state without messages.
	noMessages = math.MaxUint64
)

// subjectRow is a subject whose last message has this sequence and size. An unused row has none.
type subjectRow struct {
	last uint64
	size uint32
	next uint32
	// chunk and offset are the place of its text.
	chunk  uint32
	offset uint16
	// hash has some bits of the text's hash, which spare most comparisons with other texts.
	hash uint16
}

// severalMessages are the fields of Subject that a single message does not need.
type severalMessages struct {
	count     uint64
	first     int64
	firstSize uint32
	earlier   history
}

func newTable() *table {
	t := &table{seed: maphash.MakeSeed(), several: map[uint32]severalMessages{}}
	t.rows.add(subjectRow{})
	return t
}

// bytes returns about how much memory the states take.
func (t *table) bytes() int {
	return t.count*rowBytes + len(t.several)*severalBytes + t.textBytes + t.historyBytes
}

// get returns the state that the table has for a text.
func (t *table) get(text string) (Subject, bool) {
	if id := t.find(text); id != 0 {
		return t.state(id), true
	}
	return Subject{}, false
}

// state returns the state in a row.
func (t *table) state(id uint32) Subject {
	r := t.rows.at(id)
	if r.last == noMessages {
		return Subject{}
	}
	s := oneMessage(r.last, r.size)
	if more, ok := t.several[id]; ok {
		s.Count = more.count
		s.first = more.first
		s.firstSize = more.firstSize
		s.earlier = more.earlier
	}
	return s
}

// set stores a state, also one without messages.
func (t *table) set(text string, s Subject) {
	defer t.moveTexts()
	id := t.find(text)
	if id == 0 {
		id = t.add(text)
	}
	r := t.rows.at(id)
	r.last = s.Last
	r.size = s.lastSize
	if s.Count == 0 {
		r.last = noMessages
	}
	t.historyBytes -= len(t.several[id].earlier)
	if s.Count > 1 {
		t.several[id] = severalMessages{s.Count, s.first, s.firstSize, s.earlier}
		t.historyBytes += len(s.earlier)
	} else {
		delete(t.several, id)
	}
}

// each calls do for all rows in use. do must not change them.
func (t *table) each(do func(text string, s Subject)) {
	for id := range uint32(t.rows.count) {
		if r := t.rows.at(id); r.last > 0 {
			do(t.text(r), t.state(id))
		}
	}
}

func (t *table) text(r *subjectRow) string { return t.texts.get(r.chunk, r.offset) }

// find returns the row with a text; 0 if there is none.
func (t *table) find(text string) uint32 {
	if t.count == 0 {
		return 0
	}
	h := maphash.String(t.seed, text)
	id := *t.buckets.at(t.bucket(h))
	for id != 0 {
		r := t.rows.at(id)
		if r.hash == uint16(h>>48) && t.text(r) == text {
			break
		}
		id = r.next
	}
	return id
}

// bucket returns the number of the bucket for a hash. The buckets after the last power of two have
// taken half of the rows from those that are as far after the first bucket.
func (t *table) bucket(hash uint64) uint32 {
	power := uint64(1) << bits.Len(uint(t.buckets.count-1))
	b := hash & (power - 1)
	if b >= uint64(t.buckets.count) {
		b -= power / 2
	}
	return uint32(b)
}

// add adds a row with a text, and a bucket.
func (t *table) add(text string) uint32 {
	id := t.free
	if id != 0 {
		t.free = t.rows.at(id).next
	} else {
		id = t.rows.add(subjectRow{})
	}
	t.count++
	t.textBytes += textBytes(text)
	if t.count > t.buckets.count {
		t.split()
	}
	h := maphash.String(t.seed, text)
	chunk, offset := t.texts.add(text)
	*t.rows.at(id) = subjectRow{chunk: chunk, offset: offset, hash: uint16(h >> 48)}
	t.link(id, h)
	return id
}

// split adds a bucket with the rows that belong there now.
func (t *table) split() {
	b := t.buckets.add(0)
	if b == 0 {
		return
	}
	from := t.buckets.at(b - 1<<(bits.Len32(b)-1))
	id := *from
	*from = 0
	for id != 0 {
		r := t.rows.at(id)
		next := r.next
		t.link(id, maphash.String(t.seed, t.text(r)))
		id = next
	}
}

// link puts a row into its bucket.
func (t *table) link(id uint32, hash uint64) {
	b := t.buckets.at(t.bucket(hash))
	t.rows.at(id).next = *b
	*b = id
}

// remove removes the row with a text, if there is one.
func (t *table) remove(text string) {
	id := t.find(text)
	if id == 0 {
		return
	}
	defer t.moveTexts()
	r := t.rows.at(id)
	at := t.buckets.at(t.bucket(maphash.String(t.seed, text)))
	for *at != id {
		at = &t.rows.at(*at).next
	}
	*at = r.next
	t.historyBytes -= len(t.several[id].earlier)
	delete(t.several, id)
	t.texts.remove(r.chunk, r.offset)
	*r = subjectRow{next: t.free}
	t.free = id
	t.count--
	t.textBytes -= textBytes(text)
	if t.count == 0 && t.rows.count > pieceSize {
		*t = *newTable()
	}
}

// moveTexts moves the texts out of sparse chunks.
func (t *table) moveTexts() {
	for len(t.texts.sparse) > 0 {
		chunk := t.texts.sparse[0]
		for offset := 0; offset < len(t.texts.chunks[chunk].bytes); {
			text := t.texts.get(chunk, uint16(offset))
			if r := t.rows.at(t.find(text)); r.last > 0 && r.chunk == chunk && r.offset == uint16(offset) {
				r.chunk, r.offset = t.texts.add(text)
			}
			offset += textBytes(text)
		}
		t.texts.drop(chunk)
	}
}
