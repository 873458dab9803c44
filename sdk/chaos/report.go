package chaos

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sim/bubble"
	"github.com/troupe-broker/troupe/sim/timeline"
)

// report collects what happens during a run, for the case that the test fails.
type report struct {
	test string
	seed uint64
	// now returns the world's time. It is set before anything happens.
	now func() time.Duration

	// mu guards the fields below.
	mu     sync.Mutex
	events []event
	// clients has the client id of each connection that has sent a request.
	clients map[int]string
}

// event is a line of the timeline.
type event struct {
	at   time.Duration
	text string
	// api is the kind of a request, whose text is its client.
	api int16
	// inStory is set for the few events that explain the others.
	inStory bool
}

const noAPI = -1

func newReport(test string, seed uint64) *report {
	return &report{test: test, seed: seed, now: func() time.Duration { return 0 }, clients: map[int]string{}}
}

func (r *report) add(e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.at = r.now()
	r.events = append(r.events, e)
}

func (r *report) note(text string) { r.add(event{text: text, api: noAPI, inStory: true}) }

func (r *report) fault(format string, args ...any) { r.note("fault: " + fmt.Sprintf(format, args...)) }

// observe records a frame between a client and a node.
func (r *report) observe(t bubble.Traffic) {
	if t.Lost {
		r.add(event{text: fmt.Sprintf("%s: the connection to node %d is lost", r.client(t.Connection), t.Node), api: noAPI})
		return
	}
	// A request begins with its kind, its version, a number, and the client's id.
	if len(t.Request) < 10 {
		return
	}
	if end := 10 + int(int16(binary.BigEndian.Uint16(t.Request[8:]))); end > 10 && end <= len(t.Request) {
		r.clients[t.Connection] = string(t.Request[10:end])
	}
	r.add(event{text: r.client(t.Connection), api: int16(binary.BigEndian.Uint16(t.Request))})
}

// client returns the id of a connection's client.
func (r *report) client(connection int) string {
	if id := r.clients[connection]; id != "" {
		return id
	}
	return "client"
}

func (e *event) String() string {
	if e.api == noAPI {
		return e.text
	}
	return e.text + ": " + kmsg.NameForKey(e.api)
}

// storyMax limits the lines of a story.
const storyMax = 40

// text writes the timeline and returns what a failed test prints.
func (r *report) text() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d fails: run it again with -run '%s' -chaos.seed %d\n", r.seed, strings.Split(r.test, "/seed=")[0], r.seed)
	lines := 0
	for _, e := range r.events {
		if !e.inStory {
			continue
		}
		if lines++; lines > storyMax {
			b.WriteString("  ...\n")
			break
		}
		fmt.Fprintf(&b, "%9.3f s  %s\n", e.at.Seconds(), strings.TrimPrefix(e.String(), "fault: "))
	}
	path, err := r.writeTimeline()
	if err != nil {
		fmt.Fprintf(&b, "the timeline could not be written: %v", err)
	} else {
		fmt.Fprintf(&b, "timeline: %s", path)
	}
	return b.String()
}

var notInFileNames = regexp.MustCompile(`[^A-Za-z0-9=_-]+`)

// writeTimeline writes the page and returns its path.
func (r *report) writeTimeline() (string, error) {
	page := timeline.New(fmt.Sprintf("%s, seed %d", strings.Split(r.test, "/seed=")[0], r.seed))
	page.What = "The test failed."
	for _, e := range r.events {
		page.Line(fmt.Sprintf("%11.6f %s", e.at.Seconds(), e.String()))
	}
	path := filepath.Join(os.TempDir(), "chaos-"+notInFileNames.ReplaceAllString(r.test, "-")+".html")
	f, err := os.Create(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return path, page.Write(f)
}

// logger returns a logger for the nodes' log lines.
func (r *report) logger() *slog.Logger { return slog.New(&logHandler{report: r}) }

// logHandler adds log lines to the report.
type logHandler struct {
	report *report
	attrs  string
}

// Enabled implements slog.Handler.
func (*logHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

// Handle implements slog.Handler.
func (l *logHandler) Handle(_ context.Context, record slog.Record) error {
	text := "log " + record.Level.String() + ": " + record.Message + l.attrs
	record.Attrs(func(a slog.Attr) bool {
		text += " " + a.String()
		return true
	})
	l.report.add(event{text: text, api: noAPI})
	return nil
}

// WithAttrs implements slog.Handler.
func (l *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	next := *l
	for _, a := range attrs {
		next.attrs += " " + a.String()
	}
	return &next
}

// WithGroup implements slog.Handler.
func (l *logHandler) WithGroup(string) slog.Handler { return l }

func (r *report) begin(row string, _ Fault, text string)  { r.event(row, text) }
func (r *report) end(row string, _ Fault, text string)    { r.event(row, text) }
func (r *report) moment(row string, _ Fault, text string) { r.event(row, text) }
func (r *report) endKind(_ Fault, text string)            { r.event("", text) }
func (r *report) endAll(text string)                      { r.event("", text) }
func (r *report) drawn(_ int, inject func())              { inject() }

func (r *report) event(_, text string) {
	if text != "" {
		r.note(text)
	}
}
