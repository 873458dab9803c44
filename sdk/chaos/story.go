package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// A story has at most so many lines of each sort.
const (
	storyFaults   = 16
	storyNotes    = 10
	storyErrors   = 8
	storyRequests = 10
)

// story returns what a failed test prints: the faults that are needed, and the run in a few lines.
func (e *explanation) story() string {
	var b strings.Builder
	write := func(l line) { fmt.Fprintf(&b, "%9.3f s  %s\n", l.At.Seconds(), printable(l.Text)) }
	b.WriteString(e.Verdict)
	needed := e.neededLines()
	if len(needed) > 0 {
		b.WriteString(":")
	}
	b.WriteString("\n")
	for _, l := range needed[:min(len(needed), storyFaults)] {
		write(l)
	}
	if len(needed) > storyFaults {
		fmt.Fprintf(&b, "  and %d more\n", len(needed)-storyFaults)
	}
	fmt.Fprintf(&b, "run it again with %s\n", e.Replay)
	for _, l := range e.mainLines() {
		write(l)
	}
	if e.Omitted > 0 {
		fmt.Fprintf(&b, "the run was too long to keep whole: %d events are left out\n", e.Omitted)
	}
	return b.String()
}

// neededLines has a line for each fault that is needed.
func (e *explanation) neededLines() (lines []line) {
	for _, s := range e.Spans {
		if s.Text == "" || !slices.Contains(e.Needed, s.Number) {
			continue
		}
		text := fmt.Sprintf("fault %d: %s", s.Number, s.Text)
		if s.To > s.From {
			text += fmt.Sprintf(", for %v", (s.To - s.From).Round(time.Millisecond))
		}
		lines = append(lines, line{At: s.From, Text: text})
	}
	return lines
}

// mainLines returns the faults, notes and errors up to the failure, the requests with the wrong
// value, and the failure.
func (h *history) mainLines() []line {
	var faults, notes, errs, wrong []line
	for _, l := range h.Lines {
		switch {
		case l.At > h.Failed:
		case l.Kind == faultLine:
			faults = append(faults, l)
		case l.Kind == noteLine:
			notes = append(notes, l)
		}
	}
	// Without a fault, the last notes and errors are the likeliest to explain the failure.
	cause := h.Failed
	if len(h.Spans) > 0 {
		cause = min(cause, h.Spans[0].From)
	}
	seen := map[[2]string]bool{}
	for i := range h.Requests {
		q := &h.Requests[i]
		sort := [2]string{q.API, q.Error}
		switch end := q.At + q.Took; {
		case end > h.Failed:
		case q.HasWrong || q.CommitsWrong:
			wrong = append(wrong, line{At: end, Text: q.String()})
		case (q.Error != "" || q.Notable) && !seen[sort] && (end >= cause || cause == h.Failed) && !q.endsLongPoll():
			seen[sort] = true
			errs = append(errs, line{At: end, Text: q.String()})
		}
	}
	lines := slices.Concat(around(faults, cause, storyFaults), around(wrong, cause, storyRequests), around(errs, cause, storyErrors),
		around(notes, cause, storyNotes))
	slices.SortStableFunc(lines, func(a, b line) int { return cmp.Compare(a.At, b.At) })
	failure := "the test fails"
	if h.Failure != "" {
		failure += ": " + firstLine(h.Failure)
	}
	if len(lines) < len(faults)+len(notes)+len(errs)+len(wrong) {
		lines = append(lines, line{At: h.Failed, Text: "(the timeline has more)"})
	}
	return append(lines, line{At: h.Failed, Text: failure})
}

// endsLongPoll reports whether a request is a Fetch that was waiting when its connection ended.
// Every fault of a node has those.
func (q *request) endsLongPoll() bool { return q.API == "Fetch" && q.Error == connectionLost }

// around returns up to count lines from the time at on, and earlier ones if there is room.
func around(lines []line, at time.Duration, count int) []line {
	first := slices.IndexFunc(lines, func(l line) bool { return l.At >= at })
	if first < 0 {
		first = len(lines)
	}
	end := min(first+count, len(lines))
	return lines[max(0, end-count):end]
}

// String returns the request as a line of a story.
func (q *request) String() string {
	text := fmt.Sprintf("%s: %s to node %d", q.Client, q.API, q.Node)
	if about := cmp.Or(q.Detail, q.Topic); about != "" {
		text += " (" + clip(about, 2*valueMax) + ")"
	}
	if q.HasWrong {
		text += " with " + q.Values
	}
	if q.Error != "" {
		text += ": " + q.Error
	}
	return text
}

// printable escapes control characters, so that a text stays one line and cannot steer a terminal.
func printable(text string) string {
	if !strings.ContainsFunc(text, unicode.IsControl) {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if unicode.IsControl(r) {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
