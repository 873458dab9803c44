package dbsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Misfit is the error of a value that its column would change, or cannot hold.
type Misfit struct {
	Column, Type string
	Reason       error
	// Remedy is empty unless the dialect knows a statement.
	Remedy string
	// Field is nil if the server has refused the value.
	Field *Field
	// Wider is the narrowest type that keeps the column's rows and takes the value, or empty.
	Wider string
	// IsScaled is set if Wider is a decimal or a time.
	IsScaled bool
	// Text is the value as a column of the type Wider would get it.
	Text []byte
}

func (m *Misfit) Error() string {
	return fmt.Sprintf("the column %q of type %.100s: %v; %s", m.Column, m.Type, m.Reason,
		cmp.Or(m.Remedy, "change the column's type, or convert the field with a transform"))
}

func (m *Misfit) Unwrap() error { return m.Reason }

// IsTooNarrow reports whether a wider type of the same kind may take a refused value.
func IsTooNarrow(reason error) bool {
	return errors.Is(reason, ErrRange) || errors.Is(reason, ErrRounded) || errors.Is(reason, ErrCut)
}

// Tolerate returns nil for the reason against a value if the settings leave it to the database, and
// notes the loss. round.values alone rounds no key, since two could become one.
func (e *Encoding) Tolerate(s *connect.Schema, reason error, isKey, isTime bool) error {
	isRounded := errors.Is(reason, ErrRounded) || (isTime && errors.Is(reason, ErrCut))
	mayRound := e.Rounds && !isKey && s != nil
	switch {
	case reason == nil, !e.Defers(s) && (!isRounded || !mayRound):
		return reason
	case e.Defers(s) && !e.IsLenient: // the URL asks the database to read the string
	case isRounded && !isKey:
		e.Lose(lossRounded)
	case !errors.Is(reason, ErrRange): // the server refuses such a value
		e.Lose(lossTrusted)
	}
	return nil
}

// mayWiden reports whether the sink changes a column's type for a value. In a change event without
// a schema, the column's scale decides what a decimal or a time means, so it must stay.
func (o *Options) mayWiden(m *Misfit, isCaptured bool) bool {
	return o.widens && m.Wider != "" && IsTooNarrow(m.Reason) &&
		(!m.IsScaled || !isCaptured || m.Field.Schema != nil)
}

// makeFit returns nil if a refused value is worth another attempt.
func (s *Sink) makeFit(ctx context.Context, d *destination, reason error, isCaptured bool) error {
	err := s.widenOrRefuse(ctx, d, reason, isCaptured)
	m, isMisfit := errors.AsType[*Misfit](reason)
	if _, isBad := err.(BadRecord); isBad && isMisfit && errors.Is(reason, errNearest) {
		d.table.keptFloats[m.Field.Name] = true
		return nil
	}
	return err
}

// widenOrRefuse widens the column that has refused a value, or returns a BadRecord. Like
// extendTable, it commits first.
func (s *Sink) widenOrRefuse(ctx context.Context, d *destination, reason error, isCaptured bool) error {
	t := d.table
	reason = fmt.Errorf("the table %s: %w", t.SQL, reason)
	m, isMisfit := errors.AsType[*Misfit](reason)
	if !isMisfit || !s.options.mayWiden(m, isCaptured) {
		if isMisfit && errors.Is(reason, ErrRounded) && m.Field != nil && m.Field.Schema != nil {
			reason = fmt.Errorf("%w; to accept that, set round.values=true, and trust.values=true too for an integer "+
				"or a key", reason)
		}
		return BadRecord{reason}
	}
	attempt := [2]string{m.Column, m.Wider}
	if t.refusedTypes[attempt] == nil {
		err := s.widen(ctx, d, m)
		refusal, isRefused := errors.AsType[RefusedType](err)
		switch {
		case isRefused:
			t.refusedTypes[attempt] = refusal
		case err != nil:
			return fmt.Errorf("%w; widening it to %s failed: %w", reason, m.Wider, err)
		case d.table == t:
			return BadRecord{reason}
		default:
			return nil
		}
	}
	return BadRecord{fmt.Errorf("%w; auto.evolve cannot widen it: %w", reason, t.refusedTypes[attempt])}
}

// RefusedType is the error of a change of type that the database would refuse again.
type RefusedType struct{ Reason error }

func (r RefusedType) Error() string { return r.Reason.Error() }

func (s *Sink) widen(ctx context.Context, d *destination, m *Misfit) error {
	if err := s.commit(ctx); err != nil {
		return err
	}
	isWidened, err := s.db.Widen(ctx, d.table, m)
	if err != nil {
		return err
	}
	if isWidened {
		s.Counts["widened"]++
		s.task.Log.Info("widened a column", "table", d.table.SQL, "column", m.Column, "from", m.Type, "to", m.Wider)
	}
	return s.commitDefinition(ctx, d)
}
