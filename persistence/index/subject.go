package index

import (
	"encoding/binary"
	"math"
)

// Subject is the state of one subject. The zero value is that of one without messages.
type Subject struct {
	// Last is the sequence of its last message.
	Last  uint64
	Count uint64
	// first is the sequence of its first message. If it is negative, the first message is not known,
	// and is not before -first.
	first int64
	// firstSize and lastSize are the sizes of these messages; unknownSize: only their block has them.
	firstSize, lastSize uint32
	// earlier are the messages right before the last one, up to Files.History of them. Without it,
	// each message that a full history drops would need a search for the next one.
	earlier history
}

const unknownSize = math.MaxUint32

// history has the sequence and the size of some messages, from the oldest on. It is a string so
// that states can be copied and compared.
type history string

const historyEntryBytes = 12

func (h history) len() int { return len(h) / historyEntryBytes }

func (h history) at(i int) (sequence uint64, size uint32) {
	e := []byte(h[i*historyEntryBytes : (i+1)*historyEntryBytes])
	return binary.BigEndian.Uint64(e), binary.BigEndian.Uint32(e[8:])
}

// find returns the index of the first message from a sequence on; len if there is none.
func (h history) find(from uint64) (i int) {
	for ; i < h.len(); i++ {
		if sequence, _ := h.at(i); sequence >= from {
			break
		}
	}
	return i
}

// with returns the history with one more message, and at most most of them.
func (h history) with(sequence uint64, size uint32, most int) history {
	if most == 0 {
		return ""
	}
	var e [historyEntryBytes]byte
	binary.BigEndian.PutUint64(e[:], sequence)
	binary.BigEndian.PutUint32(e[8:], size)
	return h[max(0, h.len()+1-most)*historyEntryBytes:] + history(e[:])
}

func (h history) without(sequence uint64) history {
	i := h.find(sequence)
	if i == h.find(sequence+1) {
		return h
	}
	return h[:i*historyEntryBytes] + h[(i+1)*historyEntryBytes:]
}

// oneMessage returns the state of a subject with one message.
func oneMessage(sequence uint64, size uint32) Subject {
	return Subject{Last: sequence, lastSize: size, Count: 1, first: int64(sequence), firstSize: size}
}

// From returns a sequence that is not above the subject's first message.
func (s *Subject) From() uint64 { return uint64(max(s.first, -s.first)) }

// add adds a message after all others. historyMost is Files.History.
func (s *Subject) add(sequence uint64, size uint32, historyMost int) {
	if s.Count == 0 {
		*s = oneMessage(sequence, size)
		return
	}
	s.earlier = s.earlier.with(s.Last, s.lastSize, historyMost)
	s.Last = sequence
	s.lastSize = size
	s.Count++
}

// remove removes a message. lastBefore finds the one before it, if that is needed.
func (s *Subject) remove(sequence uint64, lastBefore func() (uint64, uint32)) {
	s.Count--
	switch {
	case s.Count == 0:
		return
	case s.Last == sequence && s.earlier == "":
		s.Last, s.lastSize = lastBefore()
	case s.Last == sequence:
		s.Last, s.lastSize = s.earlier.at(s.earlier.len() - 1)
		sequence = s.Last
	case s.From() == sequence:
		s.first = -int64(sequence + 1)
	}
	s.earlier = s.earlier.without(sequence)
	if s.Count == 1 {
		*s = oneMessage(s.Last, s.lastSize)
	} else if s.Count == uint64(s.earlier.len())+1 {
		first, size := s.earlier.at(0)
		s.first = int64(first)
		s.firstSize = size
	}
}

// next returns the subject's first message from a sequence on, which is not above Last. If the
// state does not show it, known is false, and it is not before the returned sequence.
func (s *Subject) next(from uint64) (sequence uint64, known bool) {
	from = max(from, s.From())
	i := s.earlier.find(from)
	switch {
	case from == s.Last, s.first == int64(from):
		return from, true
	case i == 0 && s.Count > uint64(s.earlier.len())+1:
		return from, false
	case i == s.earlier.len():
		return s.Last, true
	}
	sequence, _ = s.earlier.at(i)
	return sequence, true
}
