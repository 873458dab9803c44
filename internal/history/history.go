// Package history records a chaos test: its faults, and the requests of its clients. It shows them
// as a story of a few lines, and as a timeline in a browser. sdk/chaos and "troupe chaos" share it.
package history

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// History is what has happened in a run. The story and the timeline show it.
type History struct {
	// Failure is the text of the first failed check; empty if it is not known.
	Failure string
	// Position is the file and line of that check; empty if it is not known.
	Position string
	// Failed is when the failure was noticed, and End when the last thing happened.
	Failed, End time.Duration
	// Wrong is the first value that a ready check has named; empty if there is none.
	Wrong string
	Nodes int
	Spans []Span
	Lines []Line
	// Requests are ordered by the time at which they were sent.
	Requests []Request `json:"-"`
	// Omitted counts the spans, lines and requests that were dropped to bound memory.
	Omitted int
}

// Span is a fault from its begin to its end.
type Span struct {
	// Row names what has the fault, such as "node 2".
	Row  string
	Kind string
	Text string
	// From and To are equal for a fault without a duration.
	From, To time.Duration
	// Number is the fault's place among those that the seed draws; 0 if the test has caused it.
	Number int
}

// Line is a sentence about one moment.
type Line struct {
	At   time.Duration
	Kind LineKind
	Row  string
	Text string
}

// LineKind is the source of a line.
type LineKind string

const (
	// FaultLine is the begin or the end of a fault.
	FaultLine LineKind = "fault"
	// NoteLine is a note of the test, or an event such as the start of a service.
	NoteLine LineKind = "note"
	// LogLine is from the log of a node, a client or a service.
	LogLine LineKind = "log"
)

// Request is a client's request with its outcome.
type Request struct {
	At, Took time.Duration
	Client   string
	Node     int
	API      string
	// Topic has the names of the topics or subjects, separated by spaces.
	Topic string
	// Detail has partitions, offsets and groups.
	Detail string
	// Error is the name of the first error code, or the reason why no response has arrived.
	Error string
	// Notable is set for a request that often explains a failure although it succeeds: an abort, a
	// write without acks=all, or a read of transactions without read_committed.
	Notable bool
	// Records is the number of records that were written or read.
	Records int
	// Values has the beginnings of their values.
	Values string
	// HasWrong is set if one of the values contains history.Wrong.
	HasWrong bool
	// CommitsWrong is set for the client's next commit after a request with HasWrong.
	CommitsWrong bool

	// payloads are decoded to Values only if the run fails.
	payloads []payload
	// readsUncommitted is set for a Fetch with that isolation level.
	readsUncommitted bool
}

// DrawnFaults returns the numbers of the drawn faults that have begun before the failure.
func (h *History) DrawnFaults() (numbers []int) {
	seen := map[int]bool{0: true}
	for _, s := range h.Spans {
		if !seen[s.Number] && s.From <= h.Failed {
			seen[s.Number] = true
			numbers = append(numbers, s.Number)
		}
	}
	return numbers
}

// SetRequests adds the requests of a log. End, Failed and Wrong must be set.
func (h *History) SetRequests(l *RequestLog) {
	h.Requests = l.All(h.End)
	for i := range h.Requests { // the end of the test cuts requests short
		if q := &h.Requests[i]; q.Error == noResponse && q.At+q.Took >= h.Failed && q.Took <= usualWait {
			q.Error = ""
		}
	}
	h.traceWrong()
	h.Omitted += l.omitted
}

// traceWrong decodes the values of the requests, and marks those that concern the wrong value.
func (h *History) traceWrong() {
	byEnd := make([]*Request, len(h.Requests))
	for i := range byEnd {
		byEnd[i] = &h.Requests[i]
		byEnd[i].decodeValues(h.Wrong)
	}
	slices.SortStableFunc(byEnd, func(a, b *Request) int { return cmp.Compare(a.At+a.Took, b.At+b.Took) })
	// awaited has the commits that each client may send for the value.
	awaited := map[string][]string{}
	for _, q := range byEnd {
		switch {
		case q.HasWrong && q.API == "Fetch":
			awaited[q.Client] = []string{"OffsetCommit", "EndTxn"}
		case q.HasWrong && awaited[q.Client] == nil:
			awaited[q.Client] = []string{"EndTxn"}
		case slices.Contains(awaited[q.Client], q.API):
			q.CommitsWrong = true
			delete(awaited, q.Client)
		}
	}
}

// TextMax is the length of the longest text in a history.
const TextMax = 500

// Clip shortens a text to about size bytes. The result shares no memory with a longer text.
func Clip(text string, size int) string {
	if len(text) <= size {
		return text
	}
	return strings.ToValidUTF8(text[:size], "") + "..."
}
