package tablecli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/cli"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// passingTime is how long a state that usually passes must last to be printed.
	passingTime = 5 * time.Second
	// progressInterval is the time between two events of progress in JSON.
	progressInterval = 2 * time.Second
)

// event is a line of --json.
type event struct {
	Time    time.Time          `json:"time"`
	Event   string             `json:"event"`
	Message string             `json:"message"`
	Phases  tablestatus.Counts `json:"phases,omitempty"`
	*tablestatus.Row
}

// printer writes the events of a sync to the standard output, and its progress to the standard
// error.
type printer struct {
	out      io.Writer
	progress *cli.Progress
	isJSON   bool

	// tables and errors are as they were last printed.
	tables map[string]tablestatus.Sync
	errors []string
	// passing has the time at which each note and each unconfirmed table has appeared.
	passing map[string]time.Time
	// notes has the names of the printed notes.
	notes map[string]bool
	// hasSettled is set after the first copy, and isAnnounced while the last summary holds.
	hasSettled, isAnnounced bool
	// sizes has the rows of each table that was being read since the last summary.
	sizes      map[string]int64
	progressAt time.Time
}

func newPrinter(out, problems io.Writer, isJSON bool) *printer {
	return &printer{out: out, progress: cli.NewProgress(problems), isJSON: isJSON, notes: map[string]bool{},
		tables: map[string]tablestatus.Sync{}, passing: map[string]time.Time{}, sizes: map[string]int64{}}
}

func (p *printer) say(kind, format string, values ...any) {
	p.emit(event{Event: kind, Message: fmt.Sprintf(format, values...)})
}

// emit ignores errors, since a closed output must not end the sync.
func (p *printer) emit(e event) {
	p.progress.Clear()
	if p.isJSON {
		e.Time = time.Now().UTC().Truncate(time.Millisecond)
		_ = json.NewEncoder(p.out).Encode(e)
		return
	}
	fmt.Fprintln(p.out, time.Now().Format(time.TimeOnly), text.Escape(e.Message))
}

func (p *printer) update(now time.Time, v view) {
	for _, message := range v.errors {
		if !slices.Contains(p.errors, message) {
			p.say("error", "%s (trying again)", message)
			p.isAnnounced = false
		}
	}
	p.errors = v.errors
	p.printNotes(now, v)
	if len(v.errors) > 0 { // the error stands for all tables
		return
	}
	p.printChanges(now, v)
	phases := v.tables.Counts()
	switch {
	case len(phases) == 0, p.isAnnounced:
	case v.isSettled():
		p.announce(phases)
	case !p.isJSON:
		p.progress.Show(now, func(isTerminal bool) string { return p.describeProgress(v, isTerminal) })
	case now.Sub(p.progressAt) >= progressInterval:
		p.progressAt = now
		p.emit(event{Event: "progress", Message: p.describeProgress(v, false), Phases: phases})
	}
}

// hasLasted reports whether a note or an unconfirmed table is older than passingTime.
func (p *printer) hasLasted(now time.Time, name string) bool {
	p.passing[name] = cmp.Or(p.passing[name], now)
	return now.Sub(p.passing[name]) >= passingTime
}

func (p *printer) printNotes(now time.Time, v view) {
	maps.DeleteFunc(p.passing, func(name string, _ time.Time) bool {
		return v.notes[name] == "" && !v.unconfirmed[name]
	})
	maps.DeleteFunc(p.notes, func(name string, _ bool) bool { return v.notes[name] == "" })
	for _, name := range slices.Sorted(maps.Keys(v.notes)) {
		_, detail, _ := strings.Cut(name, ", ")
		if (p.hasLasted(now, name) || tablestatus.SeverityOf(detail) == tablestatus.Risk) && !p.notes[name] {
			p.notes[name] = true
			p.say("note", "%s: %s", name, v.notes[name])
		}
	}
}

// printChanges leaves the usual course of the first copy to the progress bar.
func (p *printer) printChanges(now time.Time, v view) {
	for _, t := range v.tables.Sorted() {
		last := p.tables[t.Name]
		isPrinted := t.Phase == last.Phase && t.Cause == last.Cause
		if isPrinted || (v.unconfirmed[t.Name] && !p.hasLasted(now, t.Name)) {
			continue
		}
		p.tables[t.Name] = t
		p.isAnnounced = false
		isUsual := (t.Cause == "" || t.Phase == tablestatus.Waiting) && !last.Phase.NeedsOperator()
		if p.hasSettled || p.isJSON || !isUsual {
			message := strings.TrimSuffix(fmt.Sprintf("%s is %s: %s", t.Name, t.Phase, t.Cause), ": ")
			p.emit(event{Event: "table", Message: strings.Replace(message, " is reading", " is being read", 1),
				Row: new(t.Row(now))})
		}
	}
}

func (p *printer) announce(phases tablestatus.Counts) {
	p.hasSettled = true
	p.isAnnounced = true
	clear(p.sizes)
	if phases[tablestatus.Stopped]+phases[tablestatus.Blocked] > 0 {
		p.emit(event{Event: "incomplete", Message: "Some tables need you: " + phases.String() + ".", Phases: phases})
		return
	}
	message := "All tables are following (" + text.Count(phases[tablestatus.Following]) + ")."
	p.emit(event{Event: "following", Message: message, Phases: phases})
}

// describeProgress weighs the tables by their rows. A waiting table has no estimate yet, and counts
// as an average table.
func (p *printer) describeProgress(v view, hasBar bool) string {
	const width = 24
	var done, total, waiting float64
	var largest tablestatus.Sync
	for _, t := range v.tables.Sorted() {
		p.sizes[t.Name] = max(p.sizes[t.Name], t.Total, 1)
		switch t.Phase {
		case tablestatus.Waiting:
			waiting++
			continue
		case tablestatus.Reading:
			done += float64(t.Rows)
		default:
			done += float64(p.sizes[t.Name])
		}
		total += float64(p.sizes[t.Name])
		if t.Rows > largest.Rows {
			largest = t
		}
	}
	line := "Tables: " + v.tables.Counts().String()
	if largest.Name != "" {
		line += "; " + largest.Name + ": " + largest.Progress()
	}
	if !hasBar {
		return line
	}
	share := min(done/max(total, 1)*(1-waiting/float64(len(v.tables.Tables))), 0.99)
	return fmt.Sprintf("[%-*s] %2d%% %s", width, strings.Repeat("=", int(share*width)), int(share*100), line)
}
