package cdc

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Image is one of the two rows of an event: [After] or [Before].
type Image string

// The name of a column follows each of these prefixes.
const (
	// After and Before have the database's text of a value in that row that its field cannot hold,
	// such as a decimal NaN or an array of two dimensions. The field is null or an approximation.
	After, Before = "__troupe.value.", "__troupe.before."
	// unchangedHeader names a column whose field in "after" is not its value, which is unchanged.
	unchangedHeader = "__troupe.unchanged."
	// unitHeader has the unit of a time, or the scale of a decimal, that has lost its schema.
	unitHeader = "__troupe.unit."
)

// The source's settings that a value without its schema does not show. Each follows modeHeader, in
// a record whose source has another value than the default.
const (
	modeHeader = "__troupe.mode."

	TimeMode    = "time.precision.mode"
	BinaryMode  = "binary.handling.mode"
	MoneyDigits = "money.fraction.digits"
)

const (
	// These have the other key, as JSON without a schema, if an update has changed the key.
	newKeyHeader = "__debezium.newkey" // of the delete and its tombstone
	oldKeyHeader = "__debezium.oldkey" // of the create

	// These mark an update in a compacted topic whose unchanged long values could not be read again.
	goneHeader       = "__troupe.gone"
	supersededHeader = "__troupe.superseded"

	// These give a tombstone in a compacted topic the source of its delete event.
	dbHeader, schemaHeader, tableHeader = "__troupe.source.db", "__troupe.source.schema", "__troupe.source.table"

	contextHeader = "__debezium.context."
	nameHeader    = contextHeader + "connectorLogicalName"
	// runHeader has a UUID for each start of a source. That of Troupe's source has the version 8,
	// which RFC 9562 leaves to vendors.
	runHeader = contextHeader + "runId"
)

// IsCaptured reports whether a record has a header of Debezium's or Troupe's source.
func IsCaptured(headers []connect.Header) bool { return hasPrefix(headers, "__debezium.") }

func hasPrefix(headers []connect.Header, prefix string) bool {
	return slices.ContainsFunc(headers, func(h connect.Header) bool { return strings.HasPrefix(h.Key, prefix) })
}

// each visits the headers with a prefix, and passes the rest of their keys.
func (c *Change) each(prefix string, visit func(name string, value []byte)) {
	for _, h := range c.headers {
		if name, ok := strings.CutPrefix(h.Key, prefix); ok {
			visit(name, h.Value)
		}
	}
}

// index returns the position of the first header whose key is a prefix and a name, or -1.
func (c *Change) index(prefix, name string) int {
	return slices.IndexFunc(c.headers, func(h connect.Header) bool { return strings.HasPrefix(h.Key, prefix) && h.Key[len(prefix):] == name })
}

func (c *Change) has(prefix, name string) bool { return c.index(prefix, name) >= 0 }

func (c *Change) header(prefix, name string) []byte {
	if i := c.index(prefix, name); i >= 0 {
		return c.headers[i].Value
	}
	return nil
}

// EachExact visits the database's own texts of a row's values, which a sink prefers to the fields.
func (c *Change) EachExact(of Image, visit func(column string, text []byte)) {
	c.each(string(of), visit)
}

// EachUnit visits the units of columns, for [WithUnit].
func (c *Change) EachUnit(visit func(column string, unit []byte)) { c.each(unitHeader, visit) }

// Unit returns that of a column, or "".
func (c *Change) Unit(column string) string { return string(c.header(unitHeader, column)) }

// Mode returns a setting of the source such as [TimeMode], or usual if the record does not name it.
func (c *Change) Mode(setting, usual string) string {
	c.each(modeHeader, func(name string, value []byte) {
		if name == setting {
			usual = string(value)
		}
	})
	return usual
}

// NewKey returns JSON in the delete of a key change, and nil in other records.
func (c *Change) NewKey() []byte { return c.header(newKeyHeader, "") }

// OldKey returns JSON in the create of a key change, and nil in other records.
func (c *Change) OldKey() []byte { return c.header(oldKeyHeader, "") }

// IsSuperseded reports whether a later update or create of the key brings the unchanged values.
func (c *Change) IsSuperseded() bool { return c.has(supersededHeader, "") }

// IsOwn reports whether the record is from Troupe's source.
func (c *Change) IsOwn() bool {
	const version = len("xxxxxxxx-xxxx-")
	id := c.header(runHeader, "")
	return len(id) > version && id[version] == '8'
}

// Marks are the headers that a source gives an event. Each key occurs once.
type Marks []connect.Header

// NewRun returns the marks of all events from one start of a source for a kind of database.
func NewRun(database, name string, settings connect.Config) (m Marks) {
	for _, mode := range [][2]string{{TimeMode, "adaptive"}, {BinaryMode, "bytes"}, {MoneyDigits, "2"}} {
		if value := settings.Text(mode[0]); value != "" && value != mode[1] {
			m.add(modeHeader+mode[0], value)
		}
	}
	var id [16]byte
	rand.Read(id[:])
	m.add(nameHeader, name)
	m.add(contextHeader+"taskId", "0")
	m.add(contextHeader+"connectorName", database)
	m.add(runHeader, fmt.Sprintf("%x-%x-8%03x-8%03x-%x", id[:4], id[4:6], id[6], id[8], id[10:]))
	return slices.Clip(m)
}

func (m *Marks) add(key, value string) {
	if !slices.ContainsFunc(*m, func(h connect.Header) bool { return h.Key == key }) {
		*m = append(*m, connect.Header{Key: key, Value: []byte(value)})
	}
}

// Exact adds the database's text of a value that its field cannot hold, or that is a placeholder.
func (m *Marks) Exact(of Image, column, text string) { m.add(string(of)+column, text) }

// Unchanged marks a column whose value the event lacks.
func (m *Marks) Unchanged(column string) { m.add(unchangedHeader+column, Unavailable) }

// NewKey marks the delete of a key change.
func (m *Marks) NewKey(json string) { m.add(newKeyHeader, json) }

// OldKey marks the create of a key change.
func (m *Marks) OldKey(json string) { m.add(oldKeyHeader, json) }

// Gone marks an update whose row or column was gone, or had another type, when it was read again.
func (m *Marks) Gone() { m.add(goneHeader, "true") }

// Superseded marks an update whose row had changed once more when it was read again.
func (m *Marks) Superseded() { m.add(supersededHeader, "true") }

// WithTable returns a copy of a tombstone's headers that also names its table.
func WithTable(headers []connect.Header, db, schema, table string) []connect.Header {
	return slices.Concat(headers, []connect.Header{
		{Key: dbHeader, Value: []byte(db)}, {Key: schemaHeader, Value: []byte(schema)}, {Key: tableHeader, Value: []byte(table)}})
}
