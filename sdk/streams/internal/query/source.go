// Package query reads the committed rows of a store from all of its tasks, also on other copies of
// the application. It knows keys and values only as bytes.
//
// A query is a series of pages. Each task lists its keys in the order of their positions, and a
// page merges these lists up to the end of the shortest one that goes on.
package query

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"slices"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Source has the rows of a table or a store.
type Source struct {
	// Identity is equal for sources with the same rows. Tables that share a store differ in it.
	Identity any
	Store    string
	// Scattered is true if a key can be in any task.
	Scattered bool
	// Unchecked is true if the rows were stored without being decoded. A listing leaves out those for
	// which Lookup fails.
	Unchecked bool
	// Windows is set for a store of windows.
	Windows Windows
	// Lookup returns the value of a key with its time, or nil. It panics as an operator does.
	Lookup func(rows state.Reader, key []byte) (value []byte, time int64)
	// ParseKey returns the bytes of a key in a URL. For a store of windows it has no window.
	ParseKey func(text string) ([]byte, error)
	// Show returns a row as encoding/json takes it.
	Show func(Row) (any, error)
}

// Windows is the layout of a store of windows.
type Windows interface {
	// Key returns a windowed key without its window.
	Key(windowed []byte) []byte
	// List returns the positions and windowed keys of a span, from the position start on. An entry
	// that the span leaves out can be returned with a nil key, so that a page can end there.
	List(rows state.Reader, span Span, start []byte) iter.Seq2[[]byte, []byte]
}

// Span selects rows. A nil field selects all.
type Span struct {
	// Key is that of one row.
	Key []byte `json:"key"`
	// From is the first key, and To the first one that is left out.
	From []byte `json:"from"`
	To   []byte `json:"to"`
	// WindowsOf is a key without a window.
	WindowsOf []byte `json:"windowsOf"`
	// A window must have an instant at Since or later, and one before Until.
	Since *int64 `json:"since"`
	Until *int64 `json:"until"`
}

// Cursor is a place among the rows of all tasks.
type Cursor struct {
	Position  []byte `json:"position"`
	Partition int32  `json:"partition"`
}

func (c Cursor) compare(other Cursor) int {
	return cmp.Or(bytes.Compare(c.Position, other.Position), cmp.Compare(c.Partition, other.Partition))
}

// Row is a row with its place.
type Row struct {
	Cursor
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
	Time  int64  `json:"time"`
}

func (r Row) size() int { return len(r.Position) + len(r.Key) + len(r.Value) }

// Page has rows in order. Next is nil if no further rows can follow.
type Page struct {
	Rows []Row   `json:"rows"`
	Next *Cursor `json:"next"`
}

// check refuses a span that does not fit the store.
func (s *Source) check(span Span) error {
	switch {
	case s.Windows == nil && (span.WindowsOf != nil || span.Since != nil || span.Until != nil):
		return errors.New("the store " + s.Store + " has no windows: select its rows by their keys")
	case s.Windows != nil && (span.From != nil || span.To != nil):
		return errors.New("the store " + s.Store + " has windows: select them by a key or by their times")
	}
	return nil
}

// list returns positions with their keys, from the position start on.
func (s *Source) list(rows state.Reader, span Span, start []byte) iter.Seq2[[]byte, []byte] {
	if s.Windows != nil && span.Key == nil {
		return s.Windows.List(rows, span, start)
	}
	return func(yield func(position, key []byte) bool) {
		if span.Key != nil {
			if bytes.Compare(span.Key, start) >= 0 {
				yield(span.Key, span.Key)
			}
			return
		}
		from, to := start, []byte{state.Rows + 1}
		if bytes.Compare(span.From, start) > 0 {
			from = span.From
		}
		if span.To != nil {
			to = append([]byte{state.Rows}, span.To...)
		}
		for key := range rows.Scan(append([]byte{state.Rows}, from...), to) {
			if !yield(key[1:], key[1:]) {
				return
			}
		}
	}
}

// read returns a task's page. Keys without a row count towards the limit, so that a filter cannot
// make it long.
func (s *Source) read(rows state.Reader, partition int32, r request) (page Page, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			// The new error has no mark such as sdk.Stop, which would act on the caller.
			err = errors.New("the store " + s.Store + " cannot be read: " + task.ErrorOf(cause).Error())
		}
	}()
	var start []byte
	if r.After != nil {
		start = slices.Clone(r.After.Position)
		if partition <= r.After.Partition {
			start = append(start, 0)
		}
	}
	lookup := s.Lookup
	if s.Unchecked && r.Span.Key == nil {
		lookup = s.lookupIfDecodable
	}
	keys, size, last := 0, 0, Cursor{Partition: partition}
	for position, key := range s.list(rows, r.Span, start) {
		if keys > 0 && (keys >= r.Keys || size >= pageBytes/int(r.Tasks)) {
			page.Next = &last
			break
		}
		keys++
		last.Position = slices.Clone(position)
		if key == nil {
			continue
		}
		row := Row{Cursor: last, Key: slices.Clone(key)}
		row.Value, row.Time = lookup(rows, row.Key)
		if row.Value != nil {
			page.Rows = append(page.Rows, row)
			size += row.size()
		}
	}
	return page, nil
}

// lookupIfDecodable is Lookup that panics only for a failure of the database, or of a codec's
// registry.
func (s *Source) lookupIfDecodable(rows state.Reader, key []byte) (value []byte, time int64) {
	defer func() {
		cause := recover()
		if _, ofStore := cause.(state.Failure); ofStore || cause != nil && fault.VerdictOf(task.ErrorOf(cause)).Pause > 0 {
			panic(cause)
		}
	}()
	return s.Lookup(rows, key)
}
