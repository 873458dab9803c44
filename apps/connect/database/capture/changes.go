package capture

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// AddChange appends the events of an insert, update or delete with whole rows, unless the settings
// skip it. Either row can be nil.
func (e *Events) AddChange(ctx context.Context, task *connect.SourceTask, t *Table, before, after []Cell,
	source *connect.Struct) error {
	switch o := e.options; {
	case before == nil:
		if after != nil && !o.Skips(cdc.Create) {
			e.Add(t, cdc.Create, nil, after, source)
		}
	case after == nil:
		if !o.Skips(cdc.Delete) {
			return e.AddDelete(ctx, task, t, before, source)
		}
	case o.Skips(cdc.Update):
	case Differ(t.Key, before, after):
		return e.AddKeyChange(ctx, task, t, before, after, source)
	case !o.SkipsUnchanged || Differ(t.Fields, before, after):
		e.Add(t, cdc.Update, before, after, source)
	}
	return nil
}

// AddDelete appends a delete and its tombstone. Compaction keeps only the latter, which then needs
// the name of its table.
func (e *Events) AddDelete(ctx context.Context, task *connect.SourceTask, t *Table, before []Cell,
	source *connect.Struct) error {
	isInBlock := e.Add(t, cdc.Delete, before, nil, source) == nil
	if isInBlock || !e.options.hasTombstones {
		return nil
	}
	tombstone := e.Records[len(e.Records)-1]
	tombstone.Value = connect.Data{}
	isCompacted, err := task.IsCompacted(ctx, t.Topic)
	if isCompacted {
		tombstone.Headers = cdc.WithTable(tombstone.Headers, textOf(source, "db"), textOf(source, "schema"), t.Name)
	}
	e.Records = append(e.Records, tombstone)
	return err
}

// AddTruncate appends a truncate. A compacted topic takes no record without a key, so that is a
// loss.
func (e *Events) AddTruncate(ctx context.Context, task *connect.SourceTask, t *Table, source *connect.Struct) error {
	isCompacted, err := task.IsCompacted(ctx, t.Topic)
	switch {
	case err != nil:
		return err
	case isCompacted:
		return e.options.Losses.Check(connect.Loss{Table: t.String(), Consent: skipTruncates,
			Cause: "its rows were removed, and its compacted topic cannot take a truncate, so copies would keep them"})
	}
	e.Add(t, cdc.Truncate, nil, nil, source)
	return nil
}

// textOf returns "" unless a struct has a string in a field.
func textOf(s *connect.Struct, name string) (text string) {
	if at := slices.IndexFunc(s.Schema.Fields, func(f connect.Field) bool { return f.Name == name }); at >= 0 {
		text, _ = s.Values[at].(string)
	}
	return text
}

// AddKeyChange appends a delete and a create, each with the other's key in a header.
func (e *Events) AddKeyChange(ctx context.Context, task *connect.SourceTask, t *Table, before, after []Cell,
	source *connect.Struct) (err error) {
	if t.hasExactKey(after) {
		e.Marks.NewKey(t.keyJSON(after))
		err = e.AddDelete(ctx, task, t, before, source)
		e.Marks.OldKey(t.keyJSON(before))
	} else { // the header would name another key
		err = e.AddDelete(ctx, task, t, before, source)
		e.MarkUnchanged(t, after)
	}
	e.Add(t, cdc.Create, nil, after, source)
	return err
}

// keyJSON returns the key of a row for a header.
func (t *Table) keyJSON(row []Cell) string {
	key := make(connect.Map, len(t.Key))
	for field, i := range t.Key {
		key[field].Key = t.Columns[i].fieldName
		if row[i].Kind == TextCell {
			key[field].Value, _ = t.Columns[i].Codec.Decode(row[i].Text)
		}
		if v, isInexact := key[field].Value.(Inexact); isInexact {
			key[field].Value = v.Value
		}
	}
	// Only a decoder's error is none of Connect's types, and its event fails the task.
	text, _ := convert.AppendJSON(nil, connect.Data{Value: key})
	return string(text)
}

// MarkUnchanged names each placeholder in a header. A create without an old key needs that, since
// consumers expect none there.
func (e *Events) MarkUnchanged(t *Table, row []Cell) {
	for _, i := range t.Fields {
		if row[i].Kind == UnchangedCell {
			e.Marks.Unchanged(t.Columns[i].fieldName)
		}
	}
}
