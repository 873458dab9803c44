package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"golang.org/x/term"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// States of a connector in a run, besides those of tasks.
const (
	finishedState = "FINISHED"
	startingState = "STARTING"
)

// total is the sum of a connector's tasks.
type total struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	State    string `json:"state"`
	Records  int64  `json:"records"`
	Skipped  int64  `json:"skipped"`
	Failures int64  `json:"failures"`
}

func totalOf(s worker.Status) total {
	sum := total{Name: s.Name, Type: s.Type, State: finishedState}
	for _, t := range s.Tasks {
		sum.Records += t.Records
		sum.Skipped += t.Skipped
		sum.Failures += t.Failures
		if !t.IsFinished {
			sum.State = worker.Running
		}
	}
	if hasState(s, worker.Failed) {
		sum.State = worker.Failed
	} else if hasState(s, worker.Unassigned) {
		sum.State = startingState
	}
	return sum
}

func printSummary(out io.Writer, statuses []worker.Status, isJSON bool) error {
	var all []total
	for _, s := range statuses {
		sum := totalOf(s)
		if sum.State == worker.Running || sum.State == startingState {
			sum.State = worker.Stopped
		}
		all = append(all, sum)
	}
	if isJSON {
		encoder := json.NewEncoder(out)
		encoder.SetIndent("", "  ")
		return encoder.Encode(all)
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "CONNECTOR\tTYPE\tSTATE\tRECORDS\tSKIPPED\tFAILURES")
	for _, t := range all {
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%d\t%d\n", text.Escape(t.Name), t.Type, t.State, t.Records, t.Skipped, t.Failures)
	}
	return table.Flush()
}

// The least times between two lines of progress.
const (
	liveInterval  = 250 * time.Millisecond
	firstInterval = 2 * time.Second
	lineInterval  = 10 * time.Second
)

// progress shows what connectors have copied: in one line that is rewritten on a terminal, and in
// a line now and then elsewhere. The log is written through it, so that the two do not mix.
type progress struct {
	out io.Writer
	// terminal is nil if out is none.
	terminal *os.File

	mu   sync.Mutex
	line string
	due  time.Time
}

func newProgress(out io.Writer) *progress {
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" {
		return &progress{out: out, terminal: file}
	}
	return &progress{out: out, due: time.Now().Add(firstInterval)}
}

func (p *progress) update(now time.Time, statuses []worker.Status) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Before(p.due) {
		return
	}
	var parts []string
	for _, s := range statuses {
		parts = append(parts, progressOf(s))
	}
	line := text.Escape(strings.Join(parts, " | "))
	switch {
	case line == p.line:
		return
	case p.terminal == nil:
		fmt.Fprintln(p.out, line)
		p.due = now.Add(lineInterval)
	default:
		// The terminal cuts the line at its edge while wrapping is off.
		fmt.Fprint(p.out, eraseLine+"\x1b[?7l"+line+"\x1b[?7h")
		p.due = now.Add(liveInterval)
	}
	p.line = line
}

const eraseLine = "\r\x1b[K"

func progressOf(s worker.Status) string {
	sum := totalOf(s)
	parts := []string{text.Plural(sum.Records, "record")}
	if sum.Skipped > 0 {
		parts = append(parts, text.Count(sum.Skipped)+" skipped")
	}
	if s.Lag != nil && *s.Lag > 0 {
		parts = append(parts, "lag "+text.Count(*s.Lag))
	}
	switch sum.State {
	case worker.Failed:
		parts = append(parts, "trying again after "+text.Plural(sum.Failures, "failure"))
	case finishedState, startingState:
		parts = append(parts, strings.ToLower(sum.State))
	default:
		details := s.Tasks[0].Details
		for _, name := range slices.Sorted(maps.Keys(details)) {
			parts = append(parts, name+": "+text.Clip(details[name], 80))
		}
	}
	return s.Name + ": " + strings.Join(parts, ", ")
}

// clear removes the line from a terminal, until the next update.
func (p *progress) clear() { _, _ = p.Write(nil) }

// Write writes lines of the log.
func (p *progress) Write(lines []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.terminal != nil && p.line != "" {
		fmt.Fprint(p.out, eraseLine)
		p.line = ""
	}
	return p.out.Write(lines)
}
