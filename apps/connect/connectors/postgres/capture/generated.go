package capture

import (
	"context"
	"slices"
)

// PostgreSQL publishes stored generated columns from version 18 on, and virtual ones never. Changes
// get the others from [generatedValues].

const generatedSetting = "snapshot.generated.columns"

// streamsGenerated reports whether a table's changes have or need a generated column.
func (o *options) streamsGenerated(l *listed, p *publication) bool {
	return slices.ContainsFunc(l.Columns, func(c catalogColumn) bool {
		isListed := p.version >= generatedVersion && slices.Contains(l.columns, c.Name)
		isPublished := c.Generated == "s" && (p.hasGenerated || isListed)
		return isPublished || (c.Generated != "" && o.Bool(generatedSetting) && o.AllowsColumn(l.names, c.Name) &&
			!l.hasColumnList)
	})
}

// withGenerated inserts the generated columns of the catalog that a description lacks, so that a
// change has the schema of a snapshot. It also returns their places.
func withGenerated(described, current []column) (all []column, unsent []int) {
	for _, c := range current {
		if !c.isGenerated || findColumn(described, c.Name) >= 0 || findColumn(all, c.Name) >= 0 {
			continue
		}
		for len(described) > 0 && described[0].number < c.number {
			all, described = append(all, described[0]), described[1:]
		}
		all, unsent = append(all, c), append(unsent, len(all))
	}
	return append(all, described...), unsent
}

// widen gives a change new rows with a null for each unsent column.
func (t *table) widen(c *change) {
	if t.unsent == nil {
		return
	}
	for _, row := range []*[]cell{&c.before, &c.after} {
		if *row != nil {
			*row = append(make([]cell, 0, len(t.columns)), *row...)
			for _, i := range t.unsent {
				*row = slices.Insert(*row, i, nullCell)
			}
		}
	}
}

// expressionsSQL finds the trees of generated columns, which needs no lock on their tables.
const expressionsSQL = `FROM pg_attribute JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
	WHERE attgenerated <> ''`

// inputNumbersSQL numbers the columns in such a tree.
const inputNumbersSQL = `ARRAY(SELECT m[1]::int FROM regexp_matches(adbin::text, ':varattno (-?\d+)', 'g') m)`

// inputsSQL describes the expressions of a table. Its owner must not get code run with the
// connector's rights, so only compiled functions are computable.
const inputsSQL = `SELECT attname, ARRAY(SELECT i.attname::text FROM pg_attribute i
			WHERE i.attrelid = adrelid AND i.attnum = ANY (` + inputNumbersSQL + `)),
		adbin::text NOT LIKE '%COERCETODOMAIN%' AND NOT EXISTS (
			SELECT FROM regexp_matches(adbin::text, ':(?:op)?funcid (\d+)', 'g') m
				JOIN pg_proc f ON f.oid = m[1]::oid JOIN pg_language l ON l.oid = prolang
			WHERE f.oid >= 16384 AND lanname NOT IN ('c', 'internal'))
	` + expressionsSQL + ` AND attrelid = $1`

// readInputs notes what the generated columns of a table are computed from.
func (d *database) readInputs(ctx context.Context, t *table) error {
	if d.Protected == nil && !slices.ContainsFunc(t.columns, func(c column) bool { return c.isGenerated }) {
		return nil
	}
	var name string
	var inputs []string
	var isComputable bool
	return d.each(ctx, inputsSQL, []any{t.oid}, []any{&name, &inputs, &isComputable}, func() {
		if at := findColumn(t.columns, name); at >= 0 {
			t.columns[at].Inputs = slices.Clone(inputs)
			t.columns[at].isComputable = isComputable
		}
	})
}

// inputsOf returns the places of the columns from which some others can be computed. ok is false if
// one has an expression that must not run, or an input that the stream lacks.
func (t *table) inputsOf(generated []int) (inputs []int, ok bool) {
	for _, i := range generated {
		if !t.columns[i].isComputable {
			return nil, false
		}
		for _, name := range t.columns[i].Inputs {
			at := findColumn(t.columns, name)
			if at < 0 || t.columns[at].cast == "" {
				return nil, false
			}
			inputs = append(inputs, at)
		}
	}
	slices.Sort(inputs)
	return slices.Compact(inputs), true
}
