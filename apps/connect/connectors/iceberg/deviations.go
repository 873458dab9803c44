package iceberg

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// deviations has the ways in which a task's tables differ from their records.
type deviations struct {
	// changed counts the inexact values of the first columns, and total counts all.
	changed map[changedColumn]*int64
	total   int64
	// missing has the columns that the latest captured row lacks, by table.
	missing map[string][]string
}

type changedColumn struct {
	table string
	rows.Change
}

// noteDeviations follows the row that was built last.
func (t *target) noteDeviations(c *change) {
	d, sh := &t.session.status.deviations, &t.shape
	if d.changed == nil {
		*d = deviations{changed: map[changedColumn]*int64{}, missing: map[string][]string{}}
	}
	for _, change := range sh.builder.Changes() {
		if change.Cause == rows.CauseBase64 && !c.isCaptured {
			continue
		}
		d.total++
		change.Column = text.Clip(change.Column, 100)
		if count := d.changed[changedColumn{t.name, change}]; count != nil {
			*count++
		} else if len(d.changed) < shownMax {
			change.Column = strings.Clone(change.Column)
			d.changed[changedColumn{t.name, change}] = new(int64(1))
			t.session.task.Log.Warn("a column is written without its exact value", "topic", c.record.From.Topic,
				"column", change.Column, "cause", change.Cause, "partition", c.record.From.Number,
				"offset", c.record.Offset)
		}
	}
	if c.isCaptured && c.row.Schema != nil && c.row.Schema != sh.latest {
		sh.latest = c.row.Schema
		delete(d.missing, t.name)
		if names := sh.builder.Missing(); names != nil && len(d.missing) < shownMax {
			d.missing[t.name] = names[:min(len(names), shownMax)]
		}
	}
}

// findField returns the field of the latest row for a column of the source, or nil.
func (s *shape) findField(c *change, column string) *rows.Field {
	name := c.newName(c.row, column)
	if i := slices.IndexFunc(s.fields, func(f rows.Field) bool { return f.Name == name }); i >= 0 {
		return &s.fields[i]
	}
	return nil
}

// noteInexactValues reports the values of the latest row that only the record's headers have.
func (t *target) noteInexactValues(c *change) {
	sh := &t.shape
	t.session.status.inexact.NoteExcept(&t.session.task.Task, c.record, func(column string) bool {
		f := sh.findField(c, column)
		if f == nil {
			return false
		}
		concernsOldRow := f.Exact == nil && c.event.IsEvent && sh.keys != nil
		return concernsOldRow || f.IsUnchanged || sh.builder.TakesExact(f)
	})
}

// noteInexactKey reports a change that could have replaced or deleted the row of another key.
func (t *target) noteInexactKey(c *change) {
	sh, inexact, task := &t.shape, &t.session.status.inexact, &t.session.task.Task
	builder, image := sh.builder, cdc.Image(cdc.After)
	if !c.writesRow() {
		builder = sh.keyBuilder
		image = cdc.Before
	}
	for _, change := range builder.Changes() {
		if change.CanMerge {
			inexact.NoteKey(task, c.record, change.Column, change.Cause)
		}
	}
	c.event.EachExact(image, func(column string, exact []byte) {
		name := c.newName(c.row, column)
		if !slices.ContainsFunc(sh.keys, func(key string) bool { return sh.rules.IsSameName(name, key) }) {
			return
		}
		field, has := c.row.Field(column)
		if !has {
			field, _ = c.record.Key.Field(column)
		}
		inexact.NoteKeyField(task, c.record, name, field, exact)
	})
}

func (d *deviations) show(task *connect.SinkTask) {
	var changed, missing []string
	for c, count := range d.changed {
		changed = append(changed, fmt.Sprintf("%s %s (%d: %s)", c.table, c.Column, *count, c.Cause))
	}
	for table, names := range d.missing {
		missing = append(missing, table+" ("+strings.Join(names, ", ")+")")
	}
	slices.Sort(changed)
	slices.Sort(missing)
	if d.total > 0 {
		task.Report("changed values", fmt.Sprint(d.total, ": ", text.Escape(strings.Join(changed, ", "))))
	}
	task.Report("columns without a field", text.Escape(strings.Join(missing, ", ")))
}
