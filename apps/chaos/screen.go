package chaos

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/history"
)

// logInterval is the time between two lines of progress if they do not go to a terminal.
const logInterval = 15 * time.Second

// screen prints verdicts to the standard output, and progress to the standard error.
type screen struct {
	out, problems   io.Writer
	isJSON, verbose bool
	// terminal is the standard error if it is one, and otherwise nil.
	terminal *os.File
	began    time.Time

	mu sync.Mutex
	// shown is the progress on the terminal's last line; empty if there is none.
	shown  string
	logged time.Time
}

func newScreen(out, problems io.Writer, o *options) *screen {
	s := &screen{out: out, problems: problems, isJSON: o.json, verbose: o.verbose, began: time.Now()}
	if file, isFile := problems.(*os.File); isFile && term.IsTerminal(int(file.Fd())) {
		s.terminal = file
	}
	return s
}

func (s *screen) progress(title, state string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line := text.Escape(fmt.Sprintf("[%v] %s: %s", time.Since(s.began).Truncate(time.Second), title, state))
	switch {
	case s.terminal != nil && line != s.shown:
		s.shown = line
		if width, _, err := term.GetSize(int(s.terminal.Fd())); err == nil && width > 2 {
			line = text.Clip(line, width-2) // a wrapped line could not be erased
		}
		fmt.Fprint(s.problems, "\r\x1b[K"+line)
	case s.terminal == nil && time.Since(s.logged) >= logInterval:
		s.logged = time.Now()
		fmt.Fprintln(s.problems, line)
	}
}

// print erases the progress, and prints lines. They must be escaped.
func (s *screen) print(to io.Writer, lines ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shown != "" {
		s.shown = ""
		fmt.Fprint(s.problems, "\r\x1b[K")
	}
	for _, line := range lines {
		fmt.Fprintln(to, line)
	}
}

// line prints an event or a line of the service, for --verbose.
func (s *screen) line(l history.Line) {
	if !s.verbose {
		return
	}
	if l.Kind == history.LogLine {
		l.Text = l.Row + ": " + l.Text
	}
	l.Text = text.Escape(l.Text)
	s.print(s.problems, l.String())
}

// row prints lines beside a name, and details below them.
func (s *screen) row(name string, summary, details []string) {
	if s.isJSON {
		return
	}
	var lines []string
	for _, line := range summary {
		lines = append(lines, fmt.Sprintf("%-20s%s", name, line))
		name = ""
	}
	for _, line := range details {
		lines = append(lines, "    "+line)
	}
	s.print(s.out, lines...)
}

func (s *screen) baseline(r *report) {
	s.row("without faults", []string{text.Plural(r.Results, "result") + ", equal in both runs"}, nil)
}

func (s *screen) verdict(v *verdict) { s.row(string(v.Fault), v.summary(), v.details()) }

// end prints the whole report for --json, and otherwise its totals.
func (s *screen) end(r *report) error {
	s.print(s.out)
	if s.isJSON {
		encoder := json.NewEncoder(s.out)
		encoder.SetEscapeHTML(false)
		encoder.SetIndent("", "  ")
		return encoder.Encode(r)
	}
	if r.Error != "" {
		return nil
	}
	_, err := fmt.Fprintf(s.out, "\n%d failed, %d ok, %d not reached, in %v\n", r.findings(),
		len(r.Faults)-r.findings()-r.unreached(), r.unreached(), time.Since(s.began).Round(time.Second))
	return err
}
