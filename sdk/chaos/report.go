package chaos

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/history"
	"github.com/troupe-broker/troupe/sim/bubble"
)

// report records the history of a run, for the case that the test fails. Any goroutine of the
// bubble may call its methods.
type report struct {
	// mu guards the fields below.
	mu sync.Mutex
	// t is the test within the bubble; nil until the run begins.
	t *testing.T
	// now returns the world's time.
	now     func() time.Duration
	history history.History
	// open has the indexes of the spans that have not ended.
	open []int
	// lines counts the lines of each kind.
	lines map[history.LineKind]int
	// number is that of the drawn fault which is being injected, or 0.
	number   int
	requests history.RequestLog
	// failed is set once history.Failed is.
	failed bool
	// marks is set in a trial, whose output shows between which lines the test has failed.
	marks bool
	// nextMark is the earliest time for another passingMark.
	nextMark time.Duration
}

// running is the report of the process's world; nil while there is none.
var running atomic.Pointer[report]

func newReport(nodes int) *report {
	return &report{now: func() time.Duration { return 0 }, history: history.History{Nodes: nodes},
		lines: map[history.LineKind]int{}}
}

// attach gives the report its test and its clock.
func (r *report) attach(t *testing.T, now func() time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.t = t
	r.now = now
}

// markInterval is the least time between two passingMarks.
const markInterval = 20 * time.Millisecond

// tick returns the time, and notices a failure of the test. The caller holds mu.
func (r *report) tick() time.Duration {
	now := r.now()
	r.history.End = now
	if r.failed || r.t == nil {
		return now
	}
	r.failed = r.t.Failed()
	r.history.Failed = now
	switch {
	case r.marks && r.failed:
		fmt.Fprintln(r.t.Output(), failedMark)
	case r.marks && now >= r.nextMark:
		fmt.Fprintln(r.t.Output(), passingMark)
		r.nextMark = now + markInterval
	}
	return now
}

// noticeFailure records the time if the test has failed since the last event.
func (r *report) noticeFailure() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tick()
}

// skipped reports whether the function has skipped its test.
func (r *report) skipped() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.t != nil && r.t.Skipped()
}

// checkFails records the text of a ready check that is about to fail, and its first wrong value.
func (r *report) checkFails(t testing.TB, text, wrong string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t != testing.TB(r.t) {
		return
	}
	r.tick()
	if !r.failed {
		r.history.Failure = history.Clip(text, history.TextMax)
		r.history.Wrong = wrong
	}
}

// linesMax is how many spans are kept, and how many lines of each kind.
const linesMax = 20_000

// addLine records a line unless it is empty. The caller holds mu.
func (r *report) addLine(kind history.LineKind, row, text string) {
	now := r.tick()
	switch {
	case text == "":
	case r.lines[kind] == linesMax:
		r.history.Omitted++
	default:
		r.lines[kind]++
		r.history.Lines = append(r.history.Lines,
			history.Line{At: now, Kind: kind, Row: row, Text: history.Clip(text, history.TextMax)})
	}
}

func (r *report) add(kind history.LineKind, row, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addLine(kind, row, text)
}

// note records a note of the test.
func (r *report) note(text string) { r.add(history.NoteLine, "", text) }

// event records something that is no fault.
func (r *report) event(row, text string) { r.add(history.NoteLine, row, text) }

// drawn runs inject, whose faults belong to the drawn fault with this number.
func (r *report) drawn(number int, inject func()) {
	set := func(number int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.number = number
	}
	set(number)
	defer set(0)
	inject()
}

// begin records the begin of a fault.
func (r *report) begin(row string, kind Fault, text string) { r.addSpan(row, kind, text, true) }

// moment records a fault without a duration.
func (r *report) moment(row string, kind Fault, text string) { r.addSpan(row, kind, text, false) }

func (r *report) addSpan(row string, kind Fault, text string, lasts bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addLine(history.FaultLine, row, text)
	h := &r.history
	if len(h.Spans) == linesMax {
		h.Omitted++
		return
	}
	if lasts {
		r.open = append(r.open, len(h.Spans))
	}
	h.Spans = append(h.Spans, history.Span{Row: row, Kind: string(kind), Text: history.Clip(text, history.TextMax),
		From: h.End, To: h.End, Number: r.number})
}

// end records the end of a row's faults of one kind.
func (r *report) end(row string, kind Fault, text string) {
	r.endSpans(row, text, func(s *history.Span) bool { return s.Row == row && s.Kind == string(kind) })
}

// endKind records the end of all faults of one kind.
func (r *report) endKind(kind Fault, text string) {
	r.endSpans("", text, func(s *history.Span) bool { return s.Kind == string(kind) })
}

// endAll records the end of all faults.
func (r *report) endAll(text string) { r.endSpans("", text, func(*history.Span) bool { return true }) }

func (r *report) endSpans(row, text string, ends func(*history.Span) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addLine(history.FaultLine, row, text)
	r.open = slices.DeleteFunc(r.open, func(i int) bool {
		s := &r.history.Spans[i]
		s.To = r.history.End
		return ends(s)
	})
}

// observe records the traffic between a client and a node.
func (r *report) observe(t bubble.Traffic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests.Observe(r.tick(), history.Traffic{Node: int(t.Node), Connection: t.Connection, Client: t.Client,
		Request: t.Request, Response: t.Response, NATS: t.NATS, Lost: t.Lost, Closed: t.Closed})
}

// snapshot returns the history so far. It does not read the clock, so it works outside the bubble.
func (r *report) snapshot() *history.History {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.history
	h.Spans = slices.Clone(h.Spans)
	for _, i := range r.open {
		h.Spans[i].To = h.End
	}
	h.Lines = slices.Clone(h.Lines)
	h.SetRequests(&r.requests)
	return &h
}

// logger returns a logger for the log lines of nodes and clients.
func (r *report) logger() *slog.Logger { return slog.New(&logHandler{report: r}) }

// logHandler adds log lines to the report.
type logHandler struct {
	report *report
	// row is the node or client that logs; empty if it is not known.
	row   string
	attrs string
}

// Enabled implements slog.Handler.
func (*logHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

// Handle implements slog.Handler.
func (l *logHandler) Handle(_ context.Context, record slog.Record) error {
	var text strings.Builder
	text.WriteString(record.Level.String() + " " + record.Message + l.attrs)
	record.Attrs(func(a slog.Attr) bool {
		text.WriteString(" " + a.String())
		return true
	})
	l.report.add(history.LogLine, cmp.Or(l.row, "nodes"), text.String())
	return nil
}

// WithAttrs implements slog.Handler.
func (l *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	next := *l
	for _, a := range attrs {
		switch {
		case a.Key == "node" && next.row == "":
			next.row = "node " + a.Value.String()
		case a.Key == "client" && next.row == "":
			next.row = a.Value.String()
		default:
			next.attrs += " " + a.String()
		}
	}
	return &next
}

// WithGroup implements slog.Handler.
func (l *logHandler) WithGroup(string) slog.Handler { return l }
