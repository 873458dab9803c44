package sdk

import (
	"encoding/binary"
	"errors"
	"slices"
	"sort"
)

// letterSpan has the offsets from first until before end.
type letterSpan struct{ first, end int64 }

// leftLetters are the letters that a redrive has passed and could not return. The numbers ascend,
// and begin and end a span in turn.
type leftLetters []int64

// rank counts the numbers up to an offset.
func (l leftLetters) rank(offset int64) int {
	return sort.Search(len(l), func(i int) bool { return l[i] > offset })
}

func (l leftLetters) has(offset int64) bool { return l.rank(offset)%2 == 1 }

// set adds or removes a span that is not empty.
func (l *leftLetters) set(s letterSpan, isLeft bool) {
	var edges []int64
	if l.has(s.first-1) != isLeft {
		edges = append(edges, s.first)
	}
	if l.has(s.end) != isLeft {
		edges = append(edges, s.end)
	}
	*l = slices.Replace(*l, l.rank(s.first-1), l.rank(s.end), edges...)
}

// encode returns the differences as varints, because an offset's metadata has little room.
func (l leftLetters) encode() (b []byte) {
	var last int64
	for _, offset := range l {
		b = binary.AppendUvarint(b, uint64(offset-last))
		last = offset
	}
	return b
}

var errLeftLetters = errors.New("the stored list of letters that were not returned is malformed")

func decodeLeftLetters(b []byte) (l leftLetters, err error) {
	for last := int64(0); len(b) > 0; {
		step, n := binary.Uvarint(b)
		if n <= 0 || last+int64(step) < last {
			return nil, errLeftLetters
		}
		last += int64(step)
		l = append(l, last)
		b = b[n:]
	}
	if len(l)%2 == 1 {
		return nil, errLeftLetters
	}
	return l, nil
}
