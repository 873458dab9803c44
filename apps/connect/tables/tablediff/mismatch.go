package tablediff

import (
	"encoding/binary"
	"time"
)

const (
	// movesMax is how often both sides must change a value before it counts as changing all the time.
	movesMax = 3
	// readingsMin is how often a value is read again at least. A value can change and change back.
	readingsMin   = 3
	mismatchBytes = 28
)

// verdict is what the readings of a value show. A row has the highest verdict of its values.
type verdict uint8

const (
	agreed verdict = iota
	changing
	undecided
	different
)

// reading is the time in which both sides were read, since the start of the comparison.
type reading struct{ began, ended time.Duration }

// mismatch is a value of a row on which the two sides have not agreed yet.
//
// A correct target passes through the source's value within the wait. So it is then seen with that
// value, or both sides have moved on. A frozen or wrong target shows neither.
type mismatch struct {
	// place is the value's place in [version.hashes].
	place int
	// hashes has the values of both sides at the time since.
	hashes [2]uint64
	since  time.Duration
	// moves counts how often both sides have moved on, and readings the readings after the last move.
	moves, readings uint8
}

// judge takes the values of another reading.
func (m *mismatch) judge(hashes [2]uint64, r reading, wait time.Duration) verdict {
	if hashes[target] == hashes[source] || hashes[target] == m.hashes[source] {
		return agreed
	}
	m.readings = min(m.readings+1, readingsMin)
	if hashes[source] != m.hashes[source] && hashes[target] != m.hashes[target] {
		*m = mismatch{place: m.place, hashes: hashes, since: r.ended, moves: min(m.moves+1, movesMax)}
	}
	switch {
	case m.moves == movesMax:
		return changing
	case wait == 0, r.began-m.since >= wait && m.readings == readingsMin:
		return different
	}
	return undecided
}

func (m *mismatch) appendTo(dst []byte) []byte {
	for _, n := range [...]uint64{m.hashes[source], m.hashes[target], uint64(m.since)} {
		dst = binary.LittleEndian.AppendUint64(dst, n)
	}
	return append(binary.LittleEndian.AppendUint16(dst, uint16(m.place)), m.moves, m.readings)
}

func readMismatch(b []byte) mismatch {
	order := binary.LittleEndian
	at := time.Duration(order.Uint64(b[16:]))
	return mismatch{hashes: [2]uint64{order.Uint64(b), order.Uint64(b[8:])}, since: at,
		place: int(order.Uint16(b[24:])), moves: b[26], readings: b[27]}
}
