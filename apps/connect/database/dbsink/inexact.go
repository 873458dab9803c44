package dbsink

import (
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A [Writer] notes losses in the fields of a row. The sink checks them before it keeps the line.

// These losses lack their table and column.
var (
	lossRounded = &connect.Loss{Cause: "its column rounds it", Remedy: "widen the column",
		Consent: "round.values=true"}
	lossTrusted = &connect.Loss{Cause: "the database may change it", Consent: "trust.values=true"}
	// LossRespelled is for a source's text in a column of another type.
	LossRespelled = &connect.Loss{Cause: "its column would give the text back in another spelling",
		Remedy: "use a column of text, or set decimal.handling.mode=string if the source has that"}
	lossBinary = &connect.Loss{Cause: "only one of the value and its column is binary",
		Remedy: "give the column the source's type"}

	lossRepeatedHour = &connect.Loss{
		Cause:  "rows with different keys could replace each other, since its time occurs twice in db.timezone",
		Remedy: "copy the table again with db.timezone=UTC"}
	lossShiftedDate = &connect.Loss{
		Cause:  "the table can have this key as the day before, as Java's sink stores it in db.timezone",
		Remedy: "set date.timezone to DB_TIMEZONE if it has such rows, and otherwise to UTC"}
)

// Lose notes a loss in the field that is being written. A loss without consent of its own stays.
func (e *Encoding) Lose(l *connect.Loss) {
	if f := e.Field; f != nil && (f.loss == nil || f.loss.Consent != "") {
		f.loss = l
	}
}

// Coerce is [Encoding.Lose] for a change that trust.values leaves to the database. A string is
// no loss if the URL asks the database to read it.
func (e *Encoding) Coerce(l *connect.Loss) {
	switch {
	case e.Field == nil || !e.Defers(e.Field.Schema):
		e.Lose(l)
	case e.IsLenient:
		e.Lose(lossTrusted)
	}
}

// loseKey notes a loss that counts only if rows are found by the field.
func (e *Encoding) loseKey(l *connect.Loss) {
	if e.Field != nil {
		e.Field.keyLoss = l
	}
}

// wall returns the wall-clock time of an instant, and notes if it reads as another instant.
func (e *Encoding) wall(c jdbc.Calendar, instant time.Time) time.Time {
	wall := c.Wall(instant)
	if c.IsJulian(wall) {
		e.Lose(&jdbc.JulianLoss)
	}
	if c.Zone != nil && !c.Instant(wall).Equal(instant) {
		e.loseKey(lossRepeatedHour)
	}
	return wall
}

// forgetLosses prepares a row for another attempt, after its table has changed.
func (r *Row) forgetLosses() {
	for i := range r.Fields {
		r.Fields[i].loss = nil
		r.Fields[i].keyLoss = nil
	}
}

// checkLosses asks about those of an encoded row. An insert replaces no row, whatever its key.
func (s *Sink) checkLosses(record *connect.Record, r *Row) error {
	for i := range r.Fields {
		f, isKey := &r.Fields[i], i < r.Keys && r.Op != OpInsert
		var err error
		if isKey && f.keyLoss != nil {
			err = s.checkLoss(record, f.Name, *f.keyLoss)
		}
		if err == nil && isKey && f.IsApproximate {
			err = cdc.CheckKeyField(&s.task.Task, record, f.Name, f.Data, f.Exact)
		}
		if err == nil && f.IsApproximate {
			err = cdc.CheckField(&s.task.Task, record, f.Name, f.Data, f.Exact)
		}
		if err == nil && f.loss != nil {
			err = s.checkLoss(record, f.Name, *f.loss)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkLoss asks about a loss in a column of a record's topic, or with "" in its rows.
func (s *Sink) checkLoss(record *connect.Record, column string, l connect.Loss) error {
	l.Table = record.From.Topic
	l.Column = column
	return s.task.Losses.Check(l)
}
