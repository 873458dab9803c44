package tablesync

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const positionHeader = "__troupe.sync"

// MarkerHeader has a [Marker] as JSON.
const MarkerHeader = "__troupe.sync.marker"

// Position numbers the records of a table without gaps, so a sink can prove that it has them all.
type Position struct {
	// Generation is about the time of its beginning in milliseconds. It is 0 before the first.
	Generation int64 `json:"generation"`
	// Sequence is 0 for the marker that begins the generation.
	Sequence int64 `json:"sequence"`
}

// Compare orders positions.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Generation, other.Generation), cmp.Compare(p.Sequence, other.Sequence))
}

// Header returns the header GENERATION.SEQUENCE.
func (p Position) Header() connect.Header {
	text := append(strconv.AppendInt(make([]byte, 0, 24), p.Generation, 10), '.')
	return connect.Header{Key: positionHeader, Value: strconv.AppendInt(text, p.Sequence, 10)}
}

// MarkerKind is what a marker does to its table.
type MarkerKind string

// The kinds of markers.
const (
	// Begin begins a generation without rows.
	Begin MarkerKind = "begin"
	// Reshape adds and drops columns outside the key.
	Reshape MarkerKind = "reshape"
	// End follows the last row that was read. The generation now equals the table.
	End MarkerKind = "end"
	// Notice changes nothing, and repeats the position of the record before it.
	Notice MarkerKind = "notice"
)

// Marker is in a header of a record without a value, which other consumers skip as a tombstone.
type Marker struct {
	Kind MarkerKind `json:"kind"`
	Name Name       `json:"name"`
	// Shape is set for Begin and Reshape.
	Shape *Shape `json:"shape,omitempty"`
	// Phase and Cause are the table's status in the source.
	Phase tablestatus.Phase `json:"phase"`
	Cause string            `json:"cause,omitempty"`
	// Rows estimates the size of the table that is being read.
	Rows int64 `json:"rows,omitempty"`
	// Probes are the requests that a Notice answers.
	Probes []string `json:"probes,omitempty"`
}

// Record returns the record of a marker.
func (m *Marker) Record(topic string, at Position) connect.Record {
	return connect.Record{Topic: topic, Partition: new(int32),
		Headers: []connect.Header{at.Header(), {Key: MarkerHeader, Value: mustJSON(m)}}}
}

func header(r *connect.Record, key string) []byte {
	if i := slices.IndexFunc(r.Headers, func(h connect.Header) bool { return h.Key == key }); i >= 0 {
		return r.Headers[i].Value
	}
	return nil
}

// ErrUnmarked is the error of [ReadMarks] for a record without a position.
var ErrUnmarked = errors.New("its topic has events from a source without table.sync=true")

// ReadMarks returns the position of a record, and its marker or nil.
func ReadMarks(r *connect.Record) (Position, *Marker, error) {
	first, second, _ := bytes.Cut(header(r, positionHeader), []byte("."))
	generation, firstErr := strconv.ParseUint(string(first), 10, 53)
	sequence, secondErr := strconv.ParseUint(string(second), 10, 53)
	if firstErr != nil || secondErr != nil {
		return Position{}, nil, ErrUnmarked
	}
	at := Position{int64(generation), int64(sequence)}
	if r.Value.Value != nil || header(r, MarkerHeader) == nil {
		return at, nil, nil
	}
	m := &Marker{}
	err := json.Unmarshal(header(r, MarkerHeader), m)
	switch {
	case err != nil:
	case m.Kind == Begin, m.Kind == Reshape:
		err = m.Shape.check()
	case m.Kind != End && m.Kind != Notice:
		err = fmt.Errorf("this release does not know the kind %.40q", m.Kind)
	}
	if err != nil {
		return at, nil, fmt.Errorf("the marker at offset %d is invalid: %w", r.Offset, err)
	}
	return at, m, nil
}

// TopicName makes a name valid for a topic. A hash keeps names apart that have lost characters.
func TopicName(name string) string {
	if valid := jdbc.TopicName(name); valid != name {
		return fmt.Sprintf("%s-%08x", valid, crc32.ChecksumIEEE([]byte(name)))
	}
	return name
}

// RequestTopic returns the topic with the requests to all sources of a group of workers.
func RequestTopic(group string) string { return group + "-table-requests" }

// Request is the JSON value of a record in partition 0 of the [RequestTopic].
type Request struct {
	// Topic asks for a new generation of its table.
	Topic string `json:"topic,omitempty"`
	// After, unless it is 0, limits that to a table without a later generation.
	After int64  `json:"after,omitempty"`
	Cause string `json:"cause,omitempty"`
	// Probe asks for a [Notice] about each table.
	Probe string `json:"probe,omitempty"`
}
