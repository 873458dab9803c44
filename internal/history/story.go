package history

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
	StoryFaults   = 16
	storyNotes    = 10
	storyErrors   = 8
	storyRequests = 10
)

// MainLines returns the faults, notes and errors up to the failure, the requests with the wrong
// value, and the failure.
func (h *History) MainLines() []Line {
	var faults, notes, errs, wrong []Line
	for _, l := range h.Lines {
		switch {
		case l.At > h.Failed:
		case l.Kind == FaultLine:
			faults = append(faults, l)
		case l.Kind == NoteLine:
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
			wrong = append(wrong, Line{At: end, Text: q.String()})
		case (q.Error != "" || q.Notable) && !seen[sort] && (end >= cause || cause == h.Failed) && !q.endsLongPoll():
			seen[sort] = true
			errs = append(errs, Line{At: end, Text: q.String()})
		}
	}
	lines := slices.Concat(around(faults, cause, StoryFaults), around(wrong, cause, storyRequests),
		around(errs, cause, storyErrors), around(notes, cause, storyNotes))
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.At, b.At) })
	failure := "the test fails"
	if h.Failure != "" {
		failure += ": " + FirstLine(h.Failure)
	}
	if len(lines) < len(faults)+len(notes)+len(errs)+len(wrong) {
		lines = append(lines, Line{At: h.Failed, Text: "(the timeline has more)"})
	}
	return append(lines, Line{At: h.Failed, Text: failure})
}

// endsLongPoll reports whether a request is a Fetch that was waiting when its connection ended.
// Every fault of a node has those.
func (q *Request) endsLongPoll() bool { return q.API == "Fetch" && q.Error == connectionLost }

// around returns up to count lines from the time at on, and earlier ones if there is room.
func around(lines []Line, at time.Duration, count int) []Line {
	first := slices.IndexFunc(lines, func(l Line) bool { return l.At >= at })
	if first < 0 {
		first = len(lines)
	}
	end := min(first+count, len(lines))
	return lines[max(0, end-count):end]
}

// String returns the request as a line of a story.
func (q *Request) String() string {
	text := fmt.Sprintf("%s: %s to node %d", q.Client, q.API, q.Node)
	if about := cmp.Or(q.Detail, q.Topic); about != "" {
		text += " (" + Clip(about, 2*valueMax) + ")"
	}
	if q.HasWrong {
		text += " with " + q.Values
	}
	if q.Error != "" {
		text += ": " + q.Error
	}
	return text
}

// String returns the line as a story shows it, with its time.
func (l Line) String() string { return fmt.Sprintf("%9.3f s  %s", l.At.Seconds(), printable(l.Text)) }

// FirstLine returns a text up to its first line break.
func FirstLine(text string) string {
	first, _, _ := strings.Cut(text, "\n")
	return first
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
