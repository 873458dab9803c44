package capture

import (
	"context"
	"slices"
)

// label is a row of pg_enum. ALTER TYPE ... RENAME VALUE changes its name in all rows of all
// tables, without events.
type label struct {
	oid  uint32
	name string
}

// enumLayout is what the offset keeps of an enum.
type enumLayout struct {
	// Last is the highest OID of a label, and Hash that of all labels.
	Last uint32 `json:"last"`
	Hash uint32 `json:"hash"`
}

// readLabels gives their labels to the columns of enums, and of all types that contain them.
func (d *database) readLabels(ctx context.Context, tables map[uint32]*listed) error {
	byType := map[uint32][]label{}
	var kind uint32
	var l label
	err := d.each(ctx, `WITH RECURSIVE parts(whole, part) AS (
			SELECT oid, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END FROM pg_type
			UNION ALL SELECT rngtypid, rngsubtype FROM pg_range
			UNION ALL SELECT (to_jsonb(r) ->> 'rngmultitypid')::oid, rngsubtype FROM pg_range r -- from PostgreSQL 14 on
			UNION ALL SELECT reltype, atttypid FROM pg_class c JOIN pg_attribute ON attrelid = c.oid WHERE relkind = 'c'),
		based(kind, enum) AS (SELECT DISTINCT enumtypid, enumtypid FROM pg_enum
			UNION SELECT whole, enum FROM based JOIN parts ON kind = part)
		SELECT kind, e.oid, enumlabel FROM based JOIN pg_enum e ON enumtypid = enum ORDER BY e.oid`, nil,
		[]any{&kind, &l.oid, &l.name}, func() { byType[kind] = append(byType[kind], l) })
	for _, t := range tables {
		for i, a := range t.attributes {
			t.attributes[i].labels = byType[a.Type]
		}
	}
	return err
}

func enumLayouts(attributes []attribute) map[uint32]enumLayout {
	all := map[uint32]enumLayout{}
	for _, a := range attributes {
		if len(a.labels) > 0 {
			all[a.Type] = enumLayout{a.labels[len(a.labels)-1].oid, checksum(a.labels)}
		}
	}
	return all
}

// isRenamed reports whether one of the layout's labels has another name. New labels do not count.
func (e enumLayout) isRenamed(labels []label) bool {
	last := slices.IndexFunc(labels, func(l label) bool { return l.oid == e.Last })
	return last >= 0 && checksum(labels[:last+1]) != e.Hash
}
