package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/history"
)

// linesMax is how many lines of each kind a history keeps.
const linesMax = 20_000

// recorder records the history of a run. Any goroutine may call its methods.
type recorder struct {
	began time.Time
	// echo gets every line.
	echo func(history.Line)

	mu       sync.Mutex
	history  history.History
	requests history.RequestLog
	counts   map[history.LineKind]int
}

func newRecorder(echo func(history.Line)) *recorder {
	return &recorder{began: time.Now(), echo: echo, history: history.History{Nodes: nodeCount},
		counts: map[history.LineKind]int{}}
}

func (r *recorder) now() time.Duration { return time.Since(r.began) }

func (r *recorder) observe(t history.Traffic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests.Observe(r.now(), t)
}

func (r *recorder) add(l history.Line) {
	l.Text = history.Clip(l.Text, history.TextMax)
	r.echo(l)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts[l.Kind] == linesMax {
		r.history.Omitted++
		return
	}
	r.counts[l.Kind]++
	r.history.Lines = append(r.history.Lines, l)
}

// note records an event that is no fault.
func (r *recorder) note(row, format string, args ...any) {
	r.add(history.Line{At: r.now(), Kind: history.NoteLine, Row: row, Text: fmt.Sprintf(format, args...)})
}

// fault records a fault.
func (r *recorder) fault(s history.Span) {
	s.To = max(s.To, s.From)
	r.add(history.Line{At: s.From, Kind: history.FaultLine, Row: s.Row, Text: s.Text})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history.Spans = append(r.history.Spans, s)
}

// failure returns the history up to the time end. The requests with the word wrong are marked.
func (r *recorder) failure(end time.Duration, text, wrong string) *history.History {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.history
	h.Failure = text
	h.Wrong = wrong
	h.Failed = end
	h.End = r.now()
	slices.SortStableFunc(h.Lines, func(a, b history.Line) int { return cmp.Compare(a.At, b.At) })
	slices.SortStableFunc(h.Spans, func(a, b history.Span) int { return cmp.Compare(a.From, b.From) })
	h.SetRequests(&r.requests)
	// The end of the run cuts requests short.
	h.Requests = slices.DeleteFunc(h.Requests, func(q history.Request) bool { return q.At+q.Took > end })
	return &h
}
