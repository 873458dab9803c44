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

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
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
	// Tables is set only in the summary.
	Tables []tablestatus.Row `json:"synced_tables,omitempty"`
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
		sum.Tables = SyncedTables(s).Rows(time.Now())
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
	synced := SyncedTables(statuses...)
	if err := table.Flush(); err != nil || len(synced.Tables) == 0 {
		return err
	}
	fmt.Fprintln(out)
	return synced.Print(out, time.Now())
}

// SyncedTables returns the tables of connectors with table.sync, each in its gravest phase.
func SyncedTables(statuses ...worker.Status) *tablestatus.Syncs {
	all := &tablestatus.Syncs{}
	for _, s := range statuses {
		for _, t := range s.Tasks {
			all.Add(t.Details)
		}
	}
	return all
}

// The least times between two lines of progress.
const (
	liveInterval  = 250 * time.Millisecond
	firstInterval = 2 * time.Second
	lineInterval  = 10 * time.Second
)

// Progress shows what connectors have copied: in one line that is rewritten on a terminal, and in
// a line now and then elsewhere. The log is written through it, so that the two do not mix.
type Progress struct {
	out        io.Writer
	isTerminal bool

	mu   sync.Mutex
	line string
	due  time.Time
}

// NewProgress returns a Progress that writes to out.
func NewProgress(out io.Writer) *Progress {
	file, isFile := out.(*os.File)
	if isFile && term.IsTerminal(int(file.Fd())) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" {
		return &Progress{out: out, isTerminal: true}
	}
	return &Progress{out: out, due: time.Now().Add(firstInterval)}
}

func (p *Progress) update(now time.Time, statuses []worker.Status) {
	p.Show(now, func(bool) string {
		var parts []string
		for _, s := range statuses {
			parts = append(parts, progressOf(s))
		}
		return strings.Join(parts, " | ")
	})
}

// Show writes the line that describe returns, if a line is due.
func (p *Progress) Show(now time.Time, describe func(isTerminal bool) string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Before(p.due) {
		return
	}
	line := text.Escape(describe(p.isTerminal))
	switch {
	case line == p.line:
		return
	case !p.isTerminal:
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
		if synced := SyncedTables(s); len(synced.Tables) > 0 {
			parts = append(parts, "tables: "+synced.Counts().String())
			if trouble := synced.Trouble(); trouble != "" {
				parts = append(parts, trouble)
			}
		}
		details := new(tablestatus.Syncs).Add(s.Tasks[0].Details)
		for _, name := range slices.Sorted(maps.Keys(details)) {
			parts = append(parts, name+": "+text.Clip(details[name], 80))
		}
	}
	return s.Name + ": " + strings.Join(parts, ", ")
}

// Clear removes the line from a terminal, until the next update.
func (p *Progress) Clear() { _, _ = p.Write(nil) }

// Write writes lines of the log.
func (p *Progress) Write(lines []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isTerminal && p.line != "" {
		fmt.Fprint(p.out, eraseLine)
		p.line = ""
	}
	return p.out.Write(lines)
}
