// Package cdc reads and marks the records of change data capture (CDC), in Debezium's format.
// [Parse] returns the [Change] of a record, and a source adds [Marks] to its events. Only this
// package knows the headers and placeholders for what an event's fields cannot hold. It imports no
// driver, so every pipeline and sink can use it.
//
// # Headers
//
// Headers carry the values and facts that a field cannot hold:
//
//   - __troupe.value.COLUMN: PostgreSQL's text for a value that is null or approximate in "after":
//     a decimal NaN or infinity, an infinite date, an array with several dimensions or other
//     bounds, or a "varbit". Also for a real value that equals a placeholder.
//   - __troupe.before.COLUMN: The same for "before".
//   - __troupe.unchanged.COLUMN: Marks an unchanged TOAST value that is not a plain string or
//     bytes. With a custom placeholder, and in a create without __debezium.oldkey, it marks all
//     types.
//   - __troupe.mode.SETTING: time.precision.mode, binary.handling.mode or money.fraction.digits, if
//     it is not the default.
//   - __troupe.unit.COLUMN: With schemas.enable=false, the logical type of a numeric time, or
//     scale=N for a decimal. "[]" follows for an array.
//   - __troupe.superseded: In a compacted topic, an update keeps its placeholders because a later
//     event has the row. It gets its unchanged values from the table only if the row still has the
//     update's other values.
//   - __troupe.gone: An update keeps its placeholders because the row or the column is gone.
//   - __troupe.source.db, .schema and .table: The table of a tombstone in a compacted topic.
//
// No header has the value of a column that is masked, changed by a transform, or excluded and not
// in the key.
//
// Debezium's forms lose the months of an "interval", the zone of a "timetz", and the trailing zeros
// of a "numeric" without a scale. Set exact.value.headers=true if a copy needs them. Intervals,
// times and rounded doubles in a key always get the header, since "1 month" and "30.4375 days"
// would otherwise be one key. Compaction still treats them as equal unless
// interval.handling.mode=string, and a change to such a key has no old-key and new-key headers.
package cdc
