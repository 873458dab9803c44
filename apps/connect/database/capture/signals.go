package capture

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// These bound a signal's data, and the waiting requests in the offset.
const signalBytesMax, requestBytesMax = 64 << 10, 256 << 10

// signalData is the JSON in the third column of the signal table.
type signalData struct {
	Tables     []string `json:"data-collections"`
	Type       string   `json:"type"`
	Conditions []struct {
		Table  string `json:"data-collection"`
		Filter string `json:"filter"`
	} `json:"additional-conditions"`
	// Condition is the older form, for all tables.
	Condition    string `json:"additional-condition"`
	Message      string `json:"message"`
	SurrogateKey string `json:"surrogate-key"`
}

// Request asks for a snapshot of a table.
type Request[ID comparable] struct {
	Signal string `json:"signal"`
	Table  ID     `json:"table"`
	// Filter is empty, a condition for an incremental snapshot, or a query for a blocking one.
	Filter string `json:"filter,omitempty"`
	// SurrogateKey is empty, or the column by which an incremental snapshot is read.
	SurrogateKey string `json:"surrogate_key,omitempty"`
}

// Requests are the snapshots that signals have asked for. Each field is replaced, never changed.
// ID identifies a table, and B is the source's type for a place within one.
type Requests[ID comparable, B any] struct {
	Incremental []Request[ID] `json:"incremental,omitempty"`
	Blocking    []Request[ID] `json:"blocking,omitempty"`
	IsPaused    bool          `json:"paused,omitempty"`
	// ReadUpTo is nil until a chunk of the first incremental request is done. End is its highest key.
	ReadUpTo *B       `json:"border,omitempty"`
	End      []string `json:"end,omitempty"`
}

// requests returns one for each table of a signal.
func (l Captured[ID]) requests(d signalData, id string) (all []Request[ID], err error) {
	filters := map[ID]string{}
	for _, c := range d.Conditions {
		tables := l.findTables(c.Table)
		if len(tables) == 0 {
			return nil, fmt.Errorf("no captured table matches %q in additional-conditions", text.Clip(c.Table, 100))
		}
		for _, t := range tables {
			filters[t.ID] = cmp.Or(filters[t.ID], c.Filter)
		}
	}
	seen := map[ID]bool{}
	for _, name := range d.Tables {
		tables := l.findTables(name)
		if len(tables) == 0 {
			err = fmt.Errorf("no captured table matches %q", text.Clip(name, 100))
		}
		for _, t := range tables {
			if !seen[t.ID] {
				filter := strings.TrimSpace(cmp.Or(filters[t.ID], d.Condition))
				all = append(all, Request[ID]{id, t.ID, filter, Unquote(d.SurrogateKey)})
			}
			seen[t.ID] = true
		}
	}
	return all, err
}

// execute queues a signal's tables. A name without a table does not hold up the others.
func (q *Requests[ID, B]) execute(d signalData, id string, l Captured[ID]) error {
	queue := map[string]*[]Request[ID]{"": &q.Incremental, "incremental": &q.Incremental,
		"blocking": &q.Blocking}[strings.ToLower(d.Type)]
	if queue == nil || len(d.Tables) == 0 {
		return errors.New("it needs data-collections, and the type incremental or blocking")
	}
	added, err := l.requests(d, id)
	size := 0
	for _, r := range slices.Concat(q.Incremental, q.Blocking, added) {
		encoded, _ := json.Marshal(r) // strings and a number
		size += len(encoded)
		if size > requestBytesMax {
			return errors.New("too many snapshots would wait: send it later, or for fewer tables")
		}
	}
	*queue = slices.Concat(*queue, added)
	return err
}

// stop ends the incremental snapshots of a signal's tables, or of all if it names none.
func (q *Requests[ID, B]) stop(d signalData, l Captured[ID]) error {
	named, err := l.requests(d, "")
	isStopped := func(r Request[ID]) bool {
		return len(d.Tables) == 0 || slices.ContainsFunc(named, func(other Request[ID]) bool {
			return other.Table == r.Table
		})
	}
	for len(q.Incremental) > 0 && isStopped(q.Incremental[0]) {
		q.EndFirst()
	}
	q.Incremental = slices.DeleteFunc(slices.Clone(q.Incremental), isStopped)
	return err
}

// EndFirst removes the first incremental request.
func (q *Requests[ID, B]) EndFirst() {
	*q = Requests[ID, B]{Incremental: q.Incremental[1:], Blocking: q.Blocking, IsPaused: q.IsPaused &&
		len(q.Incremental) > 1}
}

// Captured lists the tables that a signal can name, in the order of their snapshots.
type Captured[ID comparable] []Named[ID]

// Named is a table with its full name.
type Named[ID comparable] struct {
	ID   ID
	Name string
}

// findTables returns the tables that have a name, perhaps in quotes, or else match it.
func (l Captured[ID]) findTables(name string) Captured[ID] {
	plain := Unquote(name)
	if at := slices.IndexFunc(l, func(t Named[ID]) bool { return t.Name == name || t.Name == plain }); at >= 0 {
		return l[at : at+1]
	}
	expression, _ := pattern.Compile(plain) // an invalid one matches nothing
	return slices.DeleteFunc(slices.Clone(l), func(t Named[ID]) bool { return !expression.Match(t.Name) })
}

// Signal is a row of the signal table.
type Signal struct{ ID, Type, Data string }

// NewSignal takes the first three columns of the row.
func NewSignal(id, kind, data string) Signal {
	return Signal{strings.Clone(text.Clip(id, 64)), strings.TrimSpace(kind), cmp.Or(data, "{}")}
}

// Obey applies a signal. If dropsChunk is set, the source must forget the chunk that it holds. An
// error is for [RejectSignal], since a task that failed at a signal could never pass it.
func (q *Requests[ID, B]) Obey(s Signal, l Captured[ID], log *slog.Logger) (dropsChunk bool, err error) {
	var d signalData
	if len(s.Data) > signalBytesMax || json.Unmarshal([]byte(s.Data), &d) != nil {
		return false, fmt.Errorf(`its data must be JSON of up to %s, such as {"data-collections": ["public.orders"]}`,
			text.Bytes(signalBytesMax))
	}
	switch s.Type {
	case "execute-snapshot":
		return false, q.execute(d, s.ID, l)
	case "stop-snapshot":
		return true, q.stop(d, l)
	case "pause-snapshot", "resume-snapshot":
		q.IsPaused = s.Type == "pause-snapshot" && len(q.Incremental) > 0
		return true, nil
	case "log":
		log.Info("a log signal has arrived", "signal", text.Escape(s.ID),
			"message", text.Escape(text.Clip(d.Message, 2048)))
	case "snapshot-window-open", "snapshot-window-close": // Debezium's watermarks
	default:
		return false, fmt.Errorf("the type %q is unknown", text.Clip(s.Type, 64))
	}
	return false, nil
}

// RejectSignal reports a failed signal. It takes and returns the list of those in the offset.
func RejectSignal(task *connect.SourceTask, rejected []string, id, cause string) []string {
	task.Log.Warn("a signal has failed", "signal", text.Escape(id), "cause", text.Escape(cause))
	rejected = AppendLatest(rejected, id+" ("+text.Clip(cause, 300)+")")
	ReportNotes(task, "failed signals", rejected, "")
	return rejected
}

// Report puts the incremental snapshots in the status. nameOf returns "" for a table that is gone.
func (q *Requests[ID, B]) Report(task *connect.SourceTask, state string, nameOf func(ID) string) {
	var names []string
	for _, waiting := range q.Incremental {
		if name := nameOf(waiting.Table); name != "" {
			names = append(names, name)
		}
	}
	if q.IsPaused {
		state = "paused"
	}
	task.Report("incremental snapshot", Abridge(names, strings.TrimSuffix(": "+state, ": ")))
}
