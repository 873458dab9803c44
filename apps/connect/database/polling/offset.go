package polling

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// offset is the stored form of a position. The first three fields are those of Java's connectors.
type offset struct {
	Counter *int64 `json:"incrementing,omitempty"`
	Millis  *int64 `json:"timestamp,omitempty"`
	// Nanos is the whole fraction of the second, and replaces that of Millis.
	Nanos *int64 `json:"timestamp_nanos,omitempty"`
	// Shift is for a timestamp in an hour that db.timezone skips. It has the seconds by which the
	// column differs from the wall-clock time of Millis.
	Shift int64 `json:"timestamp_shift,omitempty"`
	// Tie is nil if all rows of the position have been sent.
	Tie *tie `json:"tie,omitempty"`
}

// tie describes the rows that have been sent, among those with one timestamp and counter.
type tie struct {
	// Columns names the terms of the order. In another order the other fields mean nothing.
	Columns []string `json:"columns"`
	// Key is that of the last row, if the order has a key.
	Key []string `json:"key,omitempty"`
	// Rows and Checksum cover the rows, if they are ordered by content.
	Rows     int64  `json:"rows,omitempty"`
	Checksum uint32 `json:"checksum,omitempty"`
}

// add notes a row as sent.
func (t *tie) add(db Database, l *layout, row [][]byte) {
	t.Key = t.Key[:0]
	for _, i := range l.key {
		t.Key = append(t.Key, db.Text(&l.columns[i], row[i]))
	}
	if !l.order.ByContent {
		return
	}
	t.Rows++
	var length [4]byte
	for _, value := range row {
		binary.BigEndian.PutUint32(length[:], uint32(len(value)))
		if value == nil {
			length[0] = 0xff
		}
		t.Checksum = crc32.Update(crc32.Update(t.Checksum, crc32.IEEETable, length[:]), crc32.IEEETable, value)
	}
}

func (o Order) columns() []string { return slices.Concat(o.Times, []string{o.Counter}, o.Key) }

// position has a row's timestamp, in UTC as its column holds it, and its counter.
type position struct {
	time                time.Time
	counter             int64
	hasTime, hasCounter bool
}

// terms returns the position as a bound of a Selection.
func (p position) terms() (all []any) {
	if p.hasTime {
		all = append(all, p.time)
	}
	if p.hasCounter {
		all = append(all, p.counter)
	}
	return all
}

// positionOf returns that of an offset. Missing fields come from the initial one.
func (l *layout) positionOf(o, initial offset) (p position) {
	if millis := cmp.Or(o.Millis, initial.Millis); millis != nil && len(l.times) > 0 {
		p.hasTime = true
		p.time = time.UnixMilli(*millis).UTC()
		if o.Nanos != nil {
			p.time = time.Unix(p.time.Unix(), *o.Nanos).UTC()
		}
		if !isInfinite(p.time) {
			p.time = l.calendar.Wall(p.time).Add(time.Duration(o.Shift) * time.Second)
		}
	}
	if counter := cmp.Or(o.Counter, initial.Counter); counter != nil && len(l.counter) > 0 && (p.hasTime || len(l.times) == 0) {
		p.hasCounter = true
		p.counter = *counter
	}
	return p
}

func (l *layout) offsetOf(p position) (o offset) {
	if p.hasCounter {
		o.Counter = &p.counter
	}
	if p.hasTime {
		at := instant(l.calendar, p.time)
		o.Millis = new(at.UnixMilli())
		o.Nanos = new(int64(at.Nanosecond()))
		o.Shift = p.time.Unix() - l.positionOf(o, offset{}).time.Unix()
	}
	return o
}

// recode converts between an offset and its Fields by way of JSON.
func recode(from, to any) error {
	encoded, err := json.Marshal(from)
	if err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	decoder.DisallowUnknownFields()
	return decoder.Decode(to)
}

func parseOffset(fields connect.Fields) (o offset, err error) {
	if err := recode(fields, &o); err != nil {
		return o, fmt.Errorf("an offset has the integers incrementing, timestamp and timestamp_nanos: %w", err)
	}
	if o.Nanos != nil && (o.Millis == nil || *o.Nanos < 0 || *o.Nanos >= int64(time.Second)) {
		return o, errors.New("timestamp_nanos must be from 0 to 999999999, and needs timestamp")
	}
	return o, nil
}

func checkOffset(o connect.Offset) error {
	p := o.Partition
	isTable := p.Text("table") != "" && (len(p) == 1 || len(p) == 2 && p.Text("protocol") == "1")
	if !isTable && (len(p) != 1 || p.Text("query") != "query") {
		return errors.New(`the partition must be {"protocol": "1", "table": "SCHEMA.TABLE"} or {"query": "query"}`)
	}
	_, err := parseOffset(o.Position)
	return err
}

// partitions returns those under which some version of Java keeps a relation's offset. Ours is the
// first.
func (r Relation) partitions() (all []connect.Fields) {
	if r.Query != "" {
		return []connect.Fields{{"query": "query"}}
	}
	for _, name := range r.Table.names() {
		all = append(all, connect.Fields{"protocol": "1", "table": name})
	}
	return append(all, connect.Fields{"table": r.Table.Name})
}

func partitionKey(p connect.Fields) [3]string {
	return [3]string{p.Text("query"), p.Text("protocol"), p.Text("table")}
}
