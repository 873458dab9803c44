package chaos

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/history"
)

// story returns what a failed test prints: the faults that are needed, and the run in a few lines.
func (e *explanation) story() string {
	var b strings.Builder
	b.WriteString(e.Verdict)
	needed := e.neededLines()
	if len(needed) > 0 {
		b.WriteString(":")
	}
	b.WriteString("\n")
	for _, l := range needed[:min(len(needed), history.StoryFaults)] {
		fmt.Fprintln(&b, l)
	}
	if len(needed) > history.StoryFaults {
		fmt.Fprintf(&b, "  and %d more\n", len(needed)-history.StoryFaults)
	}
	fmt.Fprintf(&b, "run it again with %s\n", e.Replay)
	for _, l := range e.MainLines() {
		fmt.Fprintln(&b, l)
	}
	if e.Omitted > 0 {
		fmt.Fprintf(&b, "the run was too long to keep whole: %d events are left out\n", e.Omitted)
	}
	return b.String()
}

// neededLines has a line for each fault that is needed.
func (e *explanation) neededLines() (lines []history.Line) {
	for _, s := range e.Spans {
		if s.Text == "" || !slices.Contains(e.Needed, s.Number) {
			continue
		}
		text := fmt.Sprintf("fault %d: %s", s.Number, s.Text)
		if s.To > s.From {
			text += fmt.Sprintf(", for %v", (s.To - s.From).Round(time.Millisecond))
		}
		lines = append(lines, history.Line{At: s.From, Text: text})
	}
	return lines
}

var notInFileNames = regexp.MustCompile(`[^\pL\pN=_-]+`)

// writeTimeline writes the page for the subtest with this name, and returns its path.
func (e *explanation) writeTimeline(name string) (string, error) {
	const nameMax = 200
	if len(name) > nameMax { // its end has the seed
		name = name[len(name)-nameMax:]
	}
	path := filepath.Join(os.TempDir(), "chaos-"+notInFileNames.ReplaceAllString(name, "-")+".html")
	page := history.Timeline{History: e.History, Test: e.Test, Verdict: e.Verdict, Needed: e.Needed,
		Replay: "go test " + e.Replay}
	return path, page.Write(path)
}
