package rollback

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// Limits of a History. A node that was away for more marks than these is trusted.
const (
	spansMax = 4
	marksMax = 256
)

// History identifies the committed entries that a node has applied, by ascending index. A snapshot
// from the leader leaves a gap between two spans.
//
// Raft compares logs by index and term. That fails if a majority was restored from backups and has
// continued, because it uses both again for other entries. Each such continuation begins with a new
// term and with registrations of new incarnations, so these entries are enough to recognise it.
type History []message.HistorySpan

// Through returns the last index in the history; 0 if it is empty.
func (h History) Through() int64 {
	if len(h) == 0 {
		return 0
	}
	return h[len(h)-1].Through
}

// extend adds the entry at an index above Through. Its hash is 0 unless it is a mark.
func (h History) extend(index, hash int64) History {
	if len(h) == 0 || index != h.Through()+1 {
		h = append(h[max(0, len(h)+1-spansMax):], message.HistorySpan{From: index})
	}
	last := &h[len(h)-1]
	last.Through = index
	if hash != 0 {
		last.Marks = append(last.Marks, message.HistoryMark{Index: index, Hash: hash})
	}
	if len(last.Marks) > marksMax {
		last.From = last.Marks[0].Index + 1
		last.Marks = last.Marks[1:]
	}
	return h
}

// Contradicts reports whether two histories have different entries at an index that both cover.
func (h History) Contradicts(other History) bool {
	for _, a := range h {
		for _, b := range other {
			from, through := max(a.From, b.From), min(a.Through, b.Through)
			if from <= through && !slices.Equal(marksWithin(a, from, through), marksWithin(b, from, through)) {
				return true
			}
		}
	}
	return false
}

func marksWithin(s message.HistorySpan, from, through int64) []message.HistoryMark {
	byIndex := func(m message.HistoryMark, index int64) int { return cmp.Compare(m.Index, index) }
	first, _ := slices.BinarySearchFunc(s.Marks, from, byIndex)
	end, _ := slices.BinarySearchFunc(s.Marks, through+1, byIndex)
	return s.Marks[first:max(first, end)]
}
