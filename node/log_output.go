package node

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// logKind selects a buffer of a LogOutput. A flood of lines displaces only lines of its own kind.
type logKind int

const (
	generalLog logKind = iota
	accessLog          // logins and refusals, which strangers can cause
	changeLog          // administrative changes
	logKinds
)

var logKindNames = [logKinds]string{"general", "access", "administration"}

const (
	// logBufferBytes bounds the waiting lines of each kind. The newest line may be larger.
	logBufferBytes = 4 << 20
	// StartLogTimeout is how long a start waits for blocked output.
	StartLogTimeout = time.Second
	// StopLogTimeout is how long a stop or a failed start waits for blocked output.
	StopLogTimeout = 3 * time.Second
)

// LogOutput is a writer that never blocks. A goroutine passes its lines on in order, and ends when
// no line waits.
//
// A full buffer drops its oldest lines, so the last lines before an exit survive. Lines that the
// destination refuses count as dropped too.
type LogOutput struct {
	to io.Writer

	// mu guards the fields below. It is never held while the destination is written.
	mu      sync.Mutex
	buffers [logKinds]logBuffer
	// sequence is the number of the newest line.
	sequence uint64
	// drained is closed when the goroutine ends; nil while none runs.
	drained chan struct{}
	// notices writes the line about dropped lines directly to the destination.
	notices slog.Handler
}

type logBuffer struct {
	lines []logLine
	bytes int
	// dropped counts all dropped lines.
	dropped int64
	// reported is the part of dropped that notices have covered.
	reported int64
}

type logLine struct {
	kind     logKind
	sequence uint64
	text     []byte
}

func (b *logBuffer) removeOldest() logLine {
	line := b.lines[0]
	b.lines[0] = logLine{}
	b.lines = b.lines[1:]
	b.bytes -= len(line.text)
	return line
}

// NewLogOutput returns an output for a program that logs beside its node. The program passes it to
// Start, and calls Flush before it exits. A node wraps any other writer itself.
func NewLogOutput(to io.Writer) *LogOutput {
	return &LogOutput{to: to, notices: slog.NewTextHandler(to, nil)}
}

// useFormat gives notices the configured format.
func (o *LogOutput) useFormat(c *Config) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.notices = c.logHandler(slog.LevelError, o.to)
}

// Write queues a line that is not part of the audit log. It never fails.
func (o *LogOutput) Write(text []byte) (int, error) { return logWriter{o, generalLog}.Write(text) }

// logWriter queues lines of a single kind.
type logWriter struct {
	output *LogOutput
	kind   logKind
}

func (w logWriter) Write(text []byte) (int, error) {
	o, b := w.output, &w.output.buffers[w.kind]
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(b.lines) > 0 && b.bytes+len(text) > logBufferBytes {
		b.removeOldest()
		b.dropped++
	}
	o.sequence++
	b.lines = append(b.lines, logLine{w.kind, o.sequence, slices.Clone(text)})
	b.bytes += len(text)
	if o.drained == nil {
		o.drained = make(chan struct{})
		go o.writeLines()
	}
	return len(text), nil
}

func (o *LogOutput) writeLines() {
	var noticeAt time.Time
	for {
		line, isLast, ok := o.nextLine()
		if !ok {
			return
		}
		if (isLast || time.Since(noticeAt) >= repeatInterval) && o.reportDropped() {
			noticeAt = time.Now()
		}
		if _, err := o.to.Write(line.text); err != nil {
			o.mu.Lock()
			o.buffers[line.kind].dropped++
			o.mu.Unlock()
		}
	}
}

// nextLine removes the oldest line. If no line waits, the goroutine must end.
func (o *LogOutput) nextLine() (line logLine, isLast, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var oldest *logBuffer
	for kind := range logKinds {
		b := &o.buffers[kind]
		if len(b.lines) > 0 && (oldest == nil || b.lines[0].sequence < oldest.lines[0].sequence) {
			oldest = b
		}
	}
	if oldest == nil {
		close(o.drained)
		o.drained = nil
		return logLine{}, false, false
	}
	line = oldest.removeOldest()
	return line, line.sequence == o.sequence, true
}

// reportDropped logs the drops since the last notice, and reports whether it has written a notice.
func (o *LogOutput) reportDropped() bool {
	o.mu.Lock()
	notices, buffers := o.notices, o.buffers
	o.mu.Unlock()
	if !slices.ContainsFunc(buffers[:], func(b logBuffer) bool { return b.dropped > b.reported }) {
		return false
	}
	notice := slog.NewRecord(time.Now(), slog.LevelError, "log lines were dropped: check the log collector", 0)
	for kind, b := range buffers {
		notice.AddAttrs(slog.Int64(logKindNames[kind], b.dropped-b.reported))
	}
	if notices.Handle(context.Background(), notice) != nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for kind, b := range buffers {
		o.buffers[kind].reported = b.dropped
	}
	return true
}

// Flush returns when all lines are written, or after the timeout.
func (o *LogOutput) Flush(timeout time.Duration) {
	o.mu.Lock()
	drained := o.drained
	o.mu.Unlock()
	if drained == nil {
		return
	}
	select {
	case <-drained:
	case <-time.After(timeout):
	}
}

var droppedLinesDesc = prometheus.NewDesc("troupe_logging_dropped_lines_total",
	"Lines lost because standard error was blocked or failed. The kinds access and administration are the audit log.",
	[]string{"kind"}, nil)

// logCollector collects the numbers of dropped lines.
type logCollector struct{ output *LogOutput }

// Describe implements prometheus.Collector.
func (c logCollector) Describe(to chan<- *prometheus.Desc) { to <- droppedLinesDesc }

// Collect implements prometheus.Collector.
func (c logCollector) Collect(to chan<- prometheus.Metric) {
	c.output.mu.Lock()
	buffers := c.output.buffers
	c.output.mu.Unlock()
	for kind, name := range logKindNames {
		dropped := float64(buffers[kind].dropped)
		to <- prometheus.MustNewConstMetric(droppedLinesDesc, prometheus.CounterValue, dropped, name)
	}
}
