package dbsink

import (
	"errors"
	"fmt"
)

// BadRecord is the error of a record that can never be written.
type BadRecord struct{ Reason error }

func (b BadRecord) Error() string { return b.Reason.Error() }

// ErrNoFields is the reason for a row without any column.
var ErrNoFields = errors.New("the record has no field to write")

// ErrNoRow is the error of an OpPatch whose row is missing.
var ErrNoRow = errors.New("an update lacks unchanged long values, and the table lacks the row: " +
	"have the source read its table again, and skip such records until those rows arrive; REPLICA IDENTITY FULL there prevents this")

// ErrConflict is a wrong guess that upserts have only new keys. The next attempt does not guess.
var ErrConflict = errors.New("a key exists")

// ErrFenced ends a task whose rows of offsets are no longer as it has left them.
var ErrFenced = errors.New("another task has taken over the offsets in the database, or they were changed there")

// The reasons for which a value does not fit its column.
var (
	ErrRounded = errors.New("the value would be rounded")
	ErrCut     = errors.New("a part of the value would be lost")
	ErrChanged = errors.New("the column's type would change the value")
	ErrRange   = errors.New("the value is out of the column's range")
)

// ErrNoUnit is the reason for which a bare number is no time.
var ErrNoUnit = errors.New("the unit of the number is unknown: send text, or make it with TimestampConverter and target.type=string; " +
	"for flattened change events, set time.precision.mode as in the source")

// ExplainNewKey adds the remedy to the error of a statement that adds a primary key.
func ExplainNewKey(alter string, err error) error {
	return fmt.Errorf("the records have a key that the table lacks: delete the rows whose key is null or repeated, "+
		"or all if the source sends them again, and run %s: %w", alter, err)
}

// ErrTimeForm is the reason against a text that the database would have to guess at.
var ErrTimeForm = errors.New("the text is no day or time in a known form: write it as in 2024-01-31 10:30:00")

// ErrEncoded is the reason against a captured text for a binary column.
var ErrEncoded = errors.New("the source sends a text, which may be encoded: set binary.handling.mode as in the source, or use a column of text")

// ErrNoIndex is the reason for which a table takes no upserts.
var ErrNoIndex = errors.New("the table needs a primary key or unique index on the key's columns")
