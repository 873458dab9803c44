//go:build integration

package faults

import (
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// stream is the records of one producer in one partition. They are numbered from 0, in order.
type stream struct{ producer, partition uint32 }

// id identifies a record.
type id struct {
	stream
	number uint64
}

func (i id) value() []byte {
	b := binary.BigEndian.AppendUint32(nil, i.producer)
	b = binary.BigEndian.AppendUint32(b, i.partition)
	return append(binary.BigEndian.AppendUint64(b, i.number), make([]byte, 100)...)
}

func idOf(b []byte) id {
	return id{stream{binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:])}, binary.BigEndian.Uint64(b[8:])}
}

// ledger is the acknowledged records and the times of acknowledgements.
type ledger struct {
	mu sync.Mutex
	// acked maps each acknowledged record to its offset, or to -1 if the client does not know the
	// offset.
	acked  map[id]int64
	failed []error
	// lastAck is the time of each stream's last acknowledgement.
	lastAck map[stream]time.Time
	// gap is the longest time between two acknowledgements since countGaps.
	gap map[stream]time.Duration
}

func newLedger() *ledger {
	return &ledger{acked: map[id]int64{}, lastAck: map[stream]time.Time{}, gap: map[stream]time.Duration{}}
}

// answered records the result of one record.
func (l *ledger) answered(i id, offset int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failed = append(l.failed, err)
		return
	}
	l.acked[i] = offset
	l.acknowledge(i.stream, time.Now())
}

func (l *ledger) acknowledge(s stream, now time.Time) {
	if before, ok := l.lastAck[s]; ok {
		l.gap[s] = max(l.gap[s], now.Sub(before))
	}
	l.lastAck[s] = now
}

// countGaps starts the measurement of gaps. Earlier gaps do not count.
func (l *ledger) countGaps() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.lastAck {
		l.lastAck[s] = time.Now()
	}
	clear(l.gap)
}

// gapsUntilNow returns the longest gap of each stream, including the time since its last
// acknowledgement.
func (l *ledger) gapsUntilNow() map[stream]time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[stream]time.Duration{}
	for s := range l.lastAck {
		l.acknowledge(s, time.Now())
		all[s] = l.gap[s]
	}
	return all
}

// ackedSince returns how many streams have had an acknowledgement after the given time.
func (l *ledger) ackedSince(t time.Time) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, at := range l.lastAck {
		if at.After(t) {
			n++
		}
	}
	return n
}

// progress describes the streams for a failure.
func (l *ledger) progress() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	ages := map[stream]time.Duration{}
	for s, at := range l.lastAck {
		ages[s] = time.Since(at).Round(time.Millisecond)
	}
	return fmt.Sprintf("the last were %+v ago, and the first errors are %v", ages, l.failed[:min(3, len(l.failed))])
}

func (l *ledger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

// mismatches counts the differences between a topic and its acknowledged records.
type mismatches struct {
	lost    int // acknowledged and missing
	doubled int // present more than once
	// wrong are the records that are out of order, at another offset than acknowledged, or after a
	// missing one.
	wrong int
	first string
}

func (v *mismatches) note(format string, values ...any) {
	if v.first == "" {
		v.first = fmt.Sprintf(format, values...)
	}
}

// verify compares the acknowledged records with records, which holds those of each partition in
// order.
func (l *ledger) verify(records []*kgo.Record) (v mismatches) {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen, next := map[id]int64{}, map[stream]uint64{}
	for _, r := range records {
		i := idOf(r.Value)
		if at, ok := seen[i]; ok {
			v.doubled++
			v.note("record %+v is at offsets %d and %d", i, at, r.Offset)
			continue
		}
		seen[i] = r.Offset
		if uint32(r.Partition) != i.partition || i.number != next[i.stream] {
			v.wrong++
			v.note("partition %d, offset %d: found record %+v, want number %d", r.Partition, r.Offset, i, next[i.stream])
		}
		next[i.stream] = i.number + 1
	}
	for i, offset := range l.acked {
		at, ok := seen[i]
		switch {
		case !ok:
			v.lost++
			v.note("record %+v was acknowledged at offset %d and is missing", i, offset)
		case at != offset && offset >= 0:
			v.wrong++
			v.note("record %+v was acknowledged at offset %d and is at %d", i, offset, at)
		}
	}
	return v
}
