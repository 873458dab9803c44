package dbsink

import (
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func (e *Encoding) markAmbiguous(cause string) {
	if e.Field != nil {
		e.Field.ambiguity = cause
	}
}

// wall returns the wall-clock time of an instant, and notes if it reads as another instant.
func (e *Encoding) wall(c jdbc.Calendar, instant time.Time) time.Time {
	wall := c.Wall(instant)
	if c.Zone != nil && !c.Instant(wall).Equal(instant) {
		e.markAmbiguous("its time occurs twice in db.timezone")
	}
	return wall
}

// reportInexact reports the losses of a written row. An insert replaces no row, whatever its key.
func (s *Sink) reportInexact(record *connect.Record, r *Row) {
	for i := range r.Fields {
		f := &r.Fields[i]
		if f.IsApproximate {
			s.inexact.NoteField(&s.task.Task, record, f.Name, f.Data, f.Exact)
		}
		switch {
		case i >= r.Keys, r.Op == OpInsert:
		case f.ambiguity != "":
			s.inexact.NoteKey(&s.task.Task, record, f.Name, f.ambiguity)
		case f.IsApproximate:
			s.inexact.NoteKeyField(&s.task.Task, record, f.Name, f.Data, f.Exact)
		}
	}
}
