package capture

import (
	"slices"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// PostgreSQL sends the old values of the replica identity of the table that stores a row. A
// partition does not inherit that from its table, and message.key.columns does not change it.

// unsentCause is the entry in "missing deletes", which outlasts the remedy.
const unsentCause = "a replica identity has lacked a part of the key"

// keyNames returns the columns in the keys of a table's events.
func (o *options) keyNames(l *listed) (names []string) {
	var columns []column
	for i, a := range l.attributes {
		c := column{Column: core.Column{Name: a.Name}, isIdentity: a.IsIdentity}
		if a.IsPrimary {
			c.primary = i + 1
		}
		if a.IsIdentity && a.Key != "" {
			c.identity = i + 1
		}
		if a.Name != "" {
			columns = append(columns, c)
		}
	}
	for _, i := range o.keyOf(bareTable(l.Schema, l.Name, columns)) {
		names = append(names, columns[i].Name)
	}
	return names
}

// unsentKey returns why a table's deletes and changed keys can lack the old key, with the remedy.
// It is empty if they have it, or are not captured.
func (o *options) unsentKey(t *listed, all map[uint32]*listed) string {
	if !t.isIdentified || t.isInsertsOnly || (t.parts == nil && o.Keys == nil && !o.prefersPrimaryKey()) {
		return ""
	}
	key, senders := o.keyNames(t), map[uint32]*listed{t.OID: t}
	for _, p := range t.parts {
		senders[p.OID] = all[p.OID]
	}
	for _, s := range sorted(senders) {
		if slices.ContainsFunc(s.attributes, func(a attribute) bool { return !a.IsIdentity && slices.Contains(key, a.Name) }) {
			return "the replica identity of " + s.String() + " lacks a part of the key " + strings.Join(key, ", ") +
				": run ALTER TABLE " + s.quoted() + " REPLICA IDENTITY FULL"
		}
	}
	return ""
}
