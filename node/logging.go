package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/audit"
)

// Logger returns a logger with the configured format and level. It logs a repeated cause at most
// once a second.
func (c *Config) Logger(to io.Writer) *slog.Logger { return c.loggerAt(c.logLevel, to) }

func (c *Config) loggerAt(level slog.Leveler, to io.Writer) *slog.Logger {
	h := c.logHandler(level, to)
	held := &repeats{plain: h, open: map[string]*repeat{}, sums: map[string]*slog.Record{}}
	return slog.New(&repeatLimiter{next: h, repeats: held})
}

// logHandler returns a handler with the configured format.
func (c *Config) logHandler(level slog.Leveler, to io.Writer) slog.Handler {
	o := &slog.HandlerOptions{Level: level}
	if c.Layers().Text("log.format") == "json" {
		return slog.NewJSONHandler(to, o)
	}
	return slog.NewTextHandler(to, o)
}

// openLog creates the log and the audit log. Neither waits for the writer.
func (n *Node) openLog(to io.Writer) {
	n.output, n.sharesOutput = to.(*LogOutput)
	if !n.sharesOutput {
		n.output = NewLogOutput(to)
	}
	n.output.useFormat(n.config)
	level := auditLevel{configured: logLevelOf(n.config.Layers()), inForce: n.config.logLevel}
	n.config.logLevel.Set(level.configured)
	n.log = n.config.Logger(logWriter{n.output, generalLog})
	logger := func(kind logKind) *slog.Logger { return n.config.loggerAt(level, logWriter{n.output, kind}) }
	n.audit = audit.NewSplit(logger(accessLog), logger(changeLog), audit.NewRoster(n.currentImage))
}

// awaitLastLines flushes the output, unless the program that shares it does so.
func (n *Node) awaitLastLines() {
	if !n.sharesOutput {
		n.output.Flush(StopLogTimeout)
	}
}

// loggedSettings returns the settings that differ from their defaults, for the log line of the
// start. Secrets are hidden.
func (c *Config) loggedSettings() string {
	var all []string
	for _, name := range c.Values.Names() {
		value, _ := c.Values.Get(name)
		s, known := setting.Lookup(setting.OfBroker, name)
		if !known || value == s.Default || name == "log.dirs" || name == "node.id" {
			continue
		}
		all = append(all, name+"="+setting.Shown(name, cmp.Or(c.asWritten[name], value)))
	}
	return strings.Join(all, " ")
}

const (
	// repeatInterval is the time between two log lines with the same cause.
	repeatInterval = time.Second
	// causesMax bounds the causes that are remembered at a time, because their texts may come from
	// clients.
	causesMax = 1024
)

// repeatLimiter is a slog.Handler that logs a repeated cause at most once a second.
//
// The first line is written at once. Those of the next second become one line: the last of them,
// with their number as "repeated".
//
// A cause is a message together with the innermost error in it, for one peer. Lines below the level
// of a warning pass if they have no error. Lines with a "count" stand for one of many events: those
// of a second are logged as their sum. Lines of the audit log always pass.
type repeatLimiter struct {
	next slog.Handler
	*repeats
}

// repeats are the causes of the last second. All handlers that are derived from the same one share
// them.
type repeats struct {
	// plain is the handler without any attributes.
	plain slog.Handler

	// mu guards the fields below.
	mu sync.Mutex
	// open are by cause.
	open map[string]*repeat
	// sums are by message.
	sums map[string]*slog.Record
}

// repeat is what was held back of one cause.
type repeat struct {
	count int
	last  slog.Record
	// next is the handler of the last line.
	next slog.Handler
}

// Enabled implements slog.Handler.
func (t *repeatLimiter) Enabled(ctx context.Context, l slog.Level) bool {
	return t.next.Enabled(ctx, l)
}

// WithAttrs implements slog.Handler.
func (t *repeatLimiter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &repeatLimiter{next: t.next.WithAttrs(attrs), repeats: t.repeats}
}

// WithGroup implements slog.Handler.
func (t *repeatLimiter) WithGroup(name string) slog.Handler {
	return &repeatLimiter{next: t.next.WithGroup(name), repeats: t.repeats}
}

// Handle implements slog.Handler.
func (t *repeatLimiter) Handle(ctx context.Context, r slog.Record) error {
	if audit.Writes(r.Message) {
		return t.next.Handle(ctx, r)
	}
	if countOf(r) > 0 {
		t.sum(r)
		return nil
	}
	if cause, ok := causeOf(r); ok && t.holdBack(cause, r) {
		return nil
	}
	return t.next.Handle(ctx, r)
}

// holdBack keeps a line whose cause was logged within the last second, and reports whether it did.
func (t *repeatLimiter) holdBack(cause string, r slog.Record) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.open) >= causesMax && t.open[cause] == nil {
		cause = r.Message
	}
	one := t.open[cause]
	if one == nil {
		t.open[cause] = &repeat{}
		time.AfterFunc(repeatInterval, func() { t.flush(cause) })
		return false
	}
	one.count++
	one.last = r.Clone()
	one.next = t.next
	return true
}

// flush logs what was held back of a cause. If there was something, the cause is remembered for
// another second.
func (r *repeats) flush(cause string) {
	r.mu.Lock()
	one := r.open[cause]
	if one == nil || one.count == 0 {
		delete(r.open, cause)
		r.mu.Unlock()
		return
	}
	r.open[cause] = &repeat{}
	time.AfterFunc(repeatInterval, func() { r.flush(cause) })
	r.mu.Unlock()
	one.write()
}

// flushAll logs everything that was held back, before the process ends.
func (r *repeats) flushAll() {
	r.mu.Lock()
	held, sums := r.open, r.sums
	r.open = map[string]*repeat{}
	r.sums = map[string]*slog.Record{}
	r.mu.Unlock()
	for _, one := range held {
		one.write()
	}
	for _, one := range sums {
		_ = r.plain.Handle(context.Background(), *one)
	}
}

// countOf returns the "count" with which a line begins; 0 if there is none.
func countOf(r slog.Record) (count int64) {
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "count" && a.Value.Kind() == slog.KindInt64 {
			count = a.Value.Int64()
		}
		return false
	})
	return count
}

// sum adds a line to the others with its message, and writes their sum a second after the first.
func (r *repeats) sum(one slog.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if before := r.sums[one.Message]; before != nil {
		*before = mergeRecords(*before, one)
		return
	}
	one = one.Clone()
	r.sums[one.Message] = &one
	time.AfterFunc(repeatInterval, func() {
		r.mu.Lock()
		all := r.sums[one.Message]
		delete(r.sums, one.Message)
		r.mu.Unlock()
		if all != nil {
			_ = r.plain.Handle(context.Background(), *all)
		}
	})
}

// mergeRecords returns a line with the sums of two lines' numbers and the longer of their
// durations.
func mergeRecords(a, b slog.Record) slog.Record {
	values := map[string]slog.Value{}
	a.Attrs(func(one slog.Attr) bool {
		values[one.Key] = one.Value
		return true
	})
	sum := slog.NewRecord(b.Time, b.Level, b.Message, b.PC)
	b.Attrs(func(one slog.Attr) bool {
		switch before := values[one.Key]; {
		case before.Kind() != one.Value.Kind():
		case before.Kind() == slog.KindInt64:
			one.Value = slog.Int64Value(before.Int64() + one.Value.Int64())
		case before.Kind() == slog.KindDuration:
			one.Value = slog.DurationValue(max(before.Duration(), one.Value.Duration()))
		}
		sum.AddAttrs(one)
		return true
	})
	return sum
}

func (r *repeat) write() {
	if r.count == 0 {
		return
	}
	r.last.AddAttrs(slog.Int("repeated", r.count))
	_ = r.next.Handle(context.Background(), r.last) // a logger that fails cannot log that
}

var digits = regexp.MustCompile(`[0-9]+`)

// causeOf returns the cause of a line, and whether it may be held back. Numbers do not distinguish
// causes.
func causeOf(r slog.Record) (cause string, reports bool) {
	var err error
	cause = r.Message
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "peer" || a.Key == "node" {
			cause += " " + a.Value.String()
		}
		if e, ok := a.Value.Any().(error); ok && err == nil {
			err = e
		}
		return true
	})
	if err == nil {
		return cause, r.Level >= slog.LevelWarn
	}
	return cause + ": " + digits.ReplaceAllString(innermost(err).Error(), "0"), true
}

// innermost returns the error that the others wrap.
func innermost(err error) error {
	for {
		next := errors.Unwrap(err)
		if all, ok := err.(interface{ Unwrap() []error }); ok {
			if i := slices.IndexFunc(all.Unwrap(), func(e error) bool { return e != nil }); i >= 0 {
				next = all.Unwrap()[i]
			}
		}
		if next == nil {
			return err
		}
		err = next
	}
}

// flushLog writes the log lines that are still held back.
func (n *Node) flushLog() {
	n.audit.Flush()
	if t, ok := n.log.Handler().(*repeatLimiter); ok {
		t.flushAll()
	}
}

// logStart logs which broker starts, in one line.
func (n *Node) logStart(cluster string) {
	n.log.Info("the broker starts", "version", Version(), "node", n.config.ID, "cluster", cluster, "data", n.config.Data, "settings", n.config.loggedSettings())
}

// stopReason returns why the node stops.
func (n *Node) stopReason() string {
	switch err := context.Cause(n.ctx); {
	case n.hasLostDirectory():
		return "the data directory is gone"
	case n.hasFailed():
		return "the disk actor has failed"
	case err != nil:
		return fmt.Sprint(err)
	}
	return "it is closed"
}
