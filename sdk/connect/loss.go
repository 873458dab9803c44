package connect

import (
	"cmp"
	"fmt"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// AcceptLossSetting lists the tables and columns in which the user accepts a [Loss].
const AcceptLossSetting = "accept.loss"

// reportedLossesMax bounds the columns that a task remembers.
const reportedLossesMax = 10_000

// Loss is a value, a row or a change that a connector cannot carry exactly.
type Loss struct {
	// Table is a source's SCHEMA.TABLE, or else the topic.
	Table string
	// Column is empty if the loss concerns whole rows.
	Column string
	// Cause completes the sentence "TABLE.COLUMN: ...". It quotes no value.
	Cause string
	// Remedy, unless it is empty, explains how to avoid the loss: "set delete.enabled=true".
	Remedy string
	// Consent is a setting of the connector that accepts this kind of loss, as NAME=VALUE. Without
	// one, the error names accept.loss.
	Consent string
}

// Name returns TABLE.COLUMN, or the table alone.
func (l Loss) Name() string {
	if l.Column == "" {
		return l.Table
	}
	return l.Table + "." + l.Column
}

// LossError stops a task before a loss that the user has not accepted.
type LossError struct{ Loss }

func (e *LossError) Error() string {
	name := text.Escape(text.Clip(e.Name(), 300))
	consent := cmp.Or(e.Consent, AcceptLossSetting+"="+quotePattern.Replace(name))
	if e.Remedy == "" {
		return fmt.Sprintf("%s: %s; to accept that, set %s", name, e.Cause, consent)
	}
	return fmt.Sprintf("%s: %s; %s, or accept the loss with %s", name, e.Cause, e.Remedy, consent)
}

// quotePattern makes a pattern of a name. A dot stays, since it also matches itself.
var quotePattern = strings.NewReplacer(`\`, `\\`, `+`, `\+`, `*`, `\*`, `?`, `\?`, `(`, `\(`, `)`, `\)`, `|`, `\|`,
	`[`, `\[`, `]`, `\]`, `{`, `\x7b`, `}`, `\x7d`, `^`, `\^`, `$`, `\$`, `,`, `\,`)

// Losses decides whether a connector may lose something. Only a setting that the user has written
// is consent, never a default. Any goroutine can use it. A nil Losses accepts nothing.
type Losses struct {
	// Report, unless it is nil, gets each accepted loss once. It is set before the first Check.
	Report func(Loss)

	config   Config
	accepted pattern.List

	mu       sync.Mutex
	reported map[Loss]bool
	// matched maps a table and a column to whether accept.loss has a pattern for them.
	matched map[[2]string]bool
}

// NewLosses reads the consent in a connector's settings. Its error is one of [Invalid].
func NewLosses(c Config) (*Losses, error) {
	accepted, err := pattern.Compile(c.Text(AcceptLossSetting))
	if err != nil {
		return nil, Invalid(AcceptLossSetting, "%v", err)
	}
	return &Losses{config: c, accepted: accepted, reported: map[Loss]bool{}, matched: map[[2]string]bool{}}, nil
}

// Check returns nil if the user has accepted a loss, which is then reported. Otherwise it returns a
// *LossError, and the caller must neither write the value nor move its offset past it.
func (all *Losses) Check(l Loss) error {
	if !all.Accepts(l) {
		return &LossError{l}
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if !all.reported[l] && len(all.reported) < reportedLossesMax && all.Report != nil {
		all.reported[l] = true
		all.Report(l)
	}
	return nil
}

// Accepts is [Losses.Check] without the report, for a loss that is only possible so far.
func (all *Losses) Accepts(l Loss) bool {
	if all == nil {
		return false
	}
	name, value, _ := strings.Cut(l.Consent, "=")
	if c := all.config; c.Has(name) && c.Text(name) == value {
		return true
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	matches, isKnown := all.matched[[2]string{l.Table, l.Column}]
	if isKnown {
		return matches
	}
	matches = all.accepted.Match(l.Table) || all.accepted.Match(l.Name())
	if len(all.matched) < reportedLossesMax {
		all.matched[[2]string{l.Table, strings.Clone(l.Column)}] = matches // it can pin a record
	}
	return matches
}

// CheckIgnored is [Losses.Check] for a tombstone that a sink would leave out. That is a loss if the
// sink has not got the delete event either.
func (all *Losses) CheckIgnored(r *Record) error {
	if !r.ReplacesDelete {
		return nil
	}
	return all.Check(Loss{Table: r.From.Topic, Remedy: "let the sink apply tombstones",
		Cause: "compaction has removed a delete event, and the sink leaves out its tombstone"})
}
