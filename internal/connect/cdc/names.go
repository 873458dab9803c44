// Package cdc has the headers and placeholders for what a change event's fields cannot hold. It
// imports no driver, so every pipeline and sink can use it.
package cdc

// Unavailable stands for a long value that an update has left unchanged, which PostgreSQL does not
// send. A string has this text, and bytes other than a decimal have its bytes. A column of any
// other type is named by an [UnchangedHeader].
const Unavailable = "__debezium_unavailable_value"

// Prefixes of headers. The name of a column follows each.
const (
	// ValueHeader has PostgreSQL's text of a value in "after" that its field cannot hold, such as a
	// decimal NaN or an array of two dimensions. The field is null or an approximation.
	ValueHeader = "__troupe.value."
	// BeforeHeader is the same for a value in "before".
	BeforeHeader = "__troupe.before."
	// UnchangedHeader names a column whose field in "after" is not its value, which is unchanged.
	UnchangedHeader = "__troupe.unchanged."
	// UnitHeader has the unit of a time, or the scale of a decimal, that has lost its schema.
	UnitHeader = "__troupe.unit."
)

// ModeHeader begins the headers with the source's settings that a value without its schema does not
// show. A record has one only if the setting is not the default.
const ModeHeader = "__troupe.mode."

// The settings that follow [ModeHeader].
const (
	TimeMode    = "time.precision.mode"
	BinaryMode  = "binary.handling.mode"
	MoneyDigits = "money.fraction.digits"
)

// Headers with the other key, as JSON without a schema, if an update has changed the key.
const (
	NewKeyHeader = "__debezium.newkey" // of the delete and its tombstone
	OldKeyHeader = "__debezium.oldkey" // of the create
)

// Headers of an update in a compacted topic whose unchanged long values could not be read again.
const (
	// GoneHeader: the row or the column was gone by then, or had another type.
	GoneHeader = "__troupe.gone"
	// SupersededHeader: the row had changed again, so a later update or create of the key follows.
	SupersededHeader = "__troupe.superseded"
)

// SourceHeader begins the headers of a tombstone in a compacted topic. They have db, schema and
// table from the field "source" of its delete event.
const SourceHeader = "__troupe.source."

// PrefixHeader has the source's topic.prefix.
const PrefixHeader = "__debezium.context.connectorLogicalName"

// RunHeader has a UUID for each start of a source. That of Troupe's source has the version 8, which
// RFC 9562 leaves to vendors.
const RunHeader = "__debezium.context.runId"

// IsOwnRun reports whether a [RunHeader] is from Troupe's source.
func IsOwnRun(id []byte) bool {
	const version = len("xxxxxxxx-xxxx-")
	return len(id) > version && id[version] == '8'
}

// UTCParameter marks one of Debezium's timestamps as an instant. Without it they have no zone.
const UTCParameter = "parquet.isAdjustedToUTC"
