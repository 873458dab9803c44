package cdc

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// The operations of change events.
const Read, Create, Update, Delete, Truncate, Message = "r", "c", "u", "d", "t", "m"

// Change is a record as a change of a row. Only its shape shows that a value is a change event: the
// row of an audit table can have the same names of fields.
type Change struct {
	// Op is the text of the field "op". It can be that of a row's own column.
	Op            string
	Key           connect.Data
	Before, After connect.Data
	// Row is the latest row of an envelope. Any other value is its own row.
	Row connect.Data
	// IsEnvelope is set if a transform may take the event apart. It has an Op, a source, and rows that
	// are objects or null. A truncate or message needs no rows.
	IsEnvelope bool
	// IsEvent is set if a sink may apply Op to a table. Op must be known, and plain JSON must have no
	// fields of its own. The rows can have any type, or be missing if the source names its connector.
	IsEvent bool
	// LacksSource is set for an event from which a transform has taken its source.
	LacksSource bool

	value, source connect.Data
	headers       []connect.Header
	// isWhole is set for a value with "op", a source, and no row of another type than an object.
	// hasRows also needs the field of a row, in which headers then find their columns.
	isWhole, hasRows, hasAfter bool
}

// Parse reads any record, and allocates nothing. The result does not follow later edits.
func Parse(r *connect.Record) Change {
	c := Change{Key: r.Key, Row: r.Value, value: r.Value, headers: r.Headers}
	op, hasOp := r.Value.Field("op")
	if !hasOp {
		return c
	}
	var hasBefore bool
	c.Op, _ = op.Value.(string)
	c.Before, hasBefore = r.Value.Field("before")
	c.After, c.hasAfter = r.Value.Field("after")
	c.source, _ = r.Value.Field("source")
	isRow := func(d connect.Data) bool { return d.Value == nil || convert.IsObject(d) }
	c.isWhole = convert.IsObject(c.source) && isRow(c.Before) && isRow(c.After)
	c.hasRows = c.isWhole && (hasBefore || c.hasAfter)
	c.IsEnvelope = c.hasRows && c.Op != "" || c.isWhole && (c.Op == Truncate || c.Op == Message)
	if c.hasRows && c.After.Value != nil {
		c.Row = c.After
	} else if c.hasRows {
		c.Row = c.Before
	}

	isPlain := c.IsPlainJSON()
	c.IsEvent = slices.Contains([]string{Read, Create, Update, Delete, Truncate, Message}, c.Op) && convert.IsObject(c.source) &&
		(hasBefore || c.hasAfter || convert.TextField(c.source, "connector") != "") && !(isPlain && hasOwnFields(r.Value))
	c.LacksSource = !c.IsEvent && len(c.Op) == 1 && !isPlain && (convert.IsObject(c.Before) || convert.IsObject(c.After)) &&
		(!hasOwnFields(r.Value) || c.hasSchemaSuffix(".Envelope"))
	return c
}

func parseValue(value connect.Data) Change { return Parse(&connect.Record{Value: value}) }

// hasOwnFields reports whether an object has a field that no envelope has, and that would be lost.
func hasOwnFields(value connect.Data) (has bool) {
	for name := range convert.Fields(value) {
		has = has || !slices.Contains([]string{"before", "after", "source", "op", "ts_ms", "ts_us", "ts_ns", "transaction", "message"}, name)
	}
	return has
}

func (c *Change) hasSchemaSuffix(suffix string) bool {
	return c.value.Schema != nil && strings.HasSuffix(c.value.Schema.Name, suffix)
}

// IsPlainJSON reports whether only its shape can make the record a change event. Any sender of a
// webhook chooses that.
func (c *Change) IsPlainJSON() bool { return c.value.Schema == nil && !IsCaptured(c.headers) }

// DeletedField is "true" in the flattened event of a delete.
const DeletedField = "__deleted"

// IsFlattened reports whether the record shows that it was made from a change event.
func (c *Change) IsFlattened() bool {
	_, hasOp := c.value.Field("__op")
	_, hasDeleted := c.value.Field(DeletedField)
	return hasOp || hasDeleted || c.hasSchemaSuffix(".Value") || IsCaptured(c.headers)
}

// HasNoNewRow reports whether the record is a delete or truncate, also one that is flattened or has
// lost its source.
func (c *Change) HasNoNewRow() bool {
	return (c.IsEnvelope || c.hasAfter) && (c.Op == Delete || c.Op == Truncate) || convert.TextField(c.value, DeletedField) == "true"
}

// MayBeNew reports whether a copy can lack the row: it is created, or the source has lost it too.
func (c *Change) MayBeNew() bool {
	return c.IsEvent && c.Op == Create || convert.TextField(c.value, "__op") == Create || c.OldKey() != nil || c.has(goneHeader, "")
}

// Source names the table of a change. Name is the source's topic.prefix.
type Source struct{ Name, DB, Schema, Table string }

// Source returns that of an event. A tombstone has a table only in a compacted topic.
func (c *Change) Source() Source {
	if c.value.Value != nil {
		return Source{convert.TextField(c.source, "name"), convert.TextField(c.source, "db"), convert.TextField(c.source, "schema"), convert.TextField(c.source, "table")}
	}
	text := func(key string) string { return string(c.header(key, "")) }
	return Source{text(nameHeader), text(dbHeader), text(schemaHeader), text(tableHeader)}
}
