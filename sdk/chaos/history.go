package chaos

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// history is what has happened in a run. The story and the timeline show it. Its fields are
// exported for the encoders.
type history struct {
	// Failure is the text of the first failed check; empty if it is not known.
	Failure string
	// Position is the file and line of that check; empty if it is not known.
	Position string
	// Failed is when the failure was noticed, and End when the last thing happened.
	Failed, End time.Duration
	// Wrong is the first value that a ready check has named; empty if there is none.
	Wrong string
	Nodes int
	Spans []span
	Lines []line
	// Requests are ordered by the time at which they were sent.
	Requests []request `json:"-"`
	// Omitted counts the spans, lines and requests that were dropped to bound memory.
	Omitted int
}

// span is a fault from its begin to its end.
type span struct {
	// Row names what has the fault, such as "node 2".
	Row  string
	Kind Fault
	Text string
	// From and To are equal for a fault without a duration.
	From, To time.Duration
	// Number is the fault's place among those that the seed draws; 0 if the test has caused it.
	Number int
}

// line is a sentence about one moment.
type line struct {
	At   time.Duration
	Kind lineKind
	Row  string
	Text string
}

type lineKind string

const (
	faultLine lineKind = "fault"
	// noteLine is a note of the test, or an event such as the start of a service.
	noteLine lineKind = "note"
	logLine  lineKind = "log"
)

// request is a client's request with its outcome.
type request struct {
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

// drawnFaults returns the numbers of the drawn faults that have begun before the failure.
func (h *history) drawnFaults() (numbers []int) {
	seen := map[int]bool{0: true}
	for _, s := range h.Spans {
		if !seen[s.Number] && s.From <= h.Failed {
			seen[s.Number] = true
			numbers = append(numbers, s.Number)
		}
	}
	return numbers
}

// traceWrong decodes the values of the requests, and marks those that concern the wrong value.
func (h *history) traceWrong() {
	byEnd := make([]*request, len(h.Requests))
	for i := range byEnd {
		byEnd[i] = &h.Requests[i]
		byEnd[i].decodeValues(h.Wrong)
	}
	slices.SortStableFunc(byEnd, func(a, b *request) int { return cmp.Compare(a.At+a.Took, b.At+b.Took) })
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

// textMax is the length of the longest text in a history.
const textMax = 500

// clip shortens a text to about size bytes. The result shares no memory with a longer text.
func clip(text string, size int) string {
	if len(text) <= size {
		return text
	}
	return strings.ToValidUTF8(text[:size], "") + "..."
}
