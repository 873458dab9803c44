package polling

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// ErrNoTable is wrapped by the error of a table that does not exist.
var ErrNoTable = errors.New("the table does not exist")

// ErrZeroDate is returned by Decode for 0000-00-00. In the order, that date is NegativeInfinity.
var ErrZeroDate = errors.New("the date is zero: add zeroDateTimeBehavior=CONVERT_TO_NULL to connection.url, " +
	"or zeroDateTimeBehavior=ROUND if the field is required")

// Dialect is a kind of database.
type Dialect struct {
	Name string
	// Schemes are those of its URLs, without "jdbc:". The first is the usual one.
	Schemes []string
	// Properties are the parameters of a URL that Confluent's class also takes as connection.NAME.
	// Those that end in Password are secrets.
	Properties []string
	// Dial connects to the database of a task. Its errors are of [connect.Invalid].
	Dial func(context.Context, *connect.Task) (Database, error)
}

// Database is a connection in one SQL dialect. The poller writes no SQL itself.
type Database interface {
	// Tables lists the user's tables whose schemas match a LIKE pattern.
	Tables(ctx context.Context, schemaPattern string) ([]Table, error)
	// CheckUnlisted fails if a name of table.whitelist may be hidden from Tables for lack of a right.
	CheckUnlisted(ctx context.Context, name string) error
	// Transactions lists the open ones of other sessions that have written or are writing. With
	// withReaders it adds those whose later rows would get the time of their start. It runs outside
	// a transaction, and can return a *[HiddenError].
	Transactions(ctx context.Context, withReaders bool) ([]Transaction, error)
	// Begin starts a read-only transaction with one snapshot, and returns the database's time in the
	// zone of the session.
	Begin(ctx context.Context) (time.Time, error)
	// End ends that transaction, also after an error.
	End(ctx context.Context) error
	// Describe returns the columns of a relation. It fails if the user may not read them.
	Describe(ctx context.Context, from Relation) ([]Column, error)
	// Select streams rows of the relation that was described last. They must be read to their end
	// before any call other than Decode, Text and Close.
	Select(ctx context.Context, s Selection) Rows
	// Decode returns a value that is not NULL, in the Go type of its column's Kind.
	Decode(c *Column, raw []byte) (any, error)
	// Text returns a value of a key or a counter in UTF-8, as offsets store it.
	Text(c *Column, raw []byte) string
	Close()
}

// Transaction is an open transaction, or a running statement.
type Transaction struct {
	// ID is empty if a later listing cannot recognize it.
	ID string
	// Session names it for an operator, such as "the process 4711".
	Session string
	// Age is at least the time since its start, if HasAge is set.
	Age    time.Duration
	HasAge bool
	// CanContinue is set if an earlier listing can have shown its work under another ID.
	CanContinue bool
}

// HiddenError is the error of a database that does not show its open transactions.
type HiddenError struct{ Cause, Remedy string }

func (e *HiddenError) Error() string { return e.Cause }

// Rows is the result of a Selection.
type Rows interface {
	// Next returns a row, which is valid until the next call, or io.EOF. NULL is nil.
	Next() ([][]byte, error)
}

// Table names a table. Without a Schema, the session decides. A database of MySQL is a Schema.
type Table struct {
	Database, Schema, Name string
	// Type is JDBC's name, such as TABLE or VIEW.
	Type string
}

// String returns SCHEMA.NAME without quotes.
func (t Table) String() string {
	if t.Schema == "" {
		return t.Name
	}
	return t.Schema + "." + t.Name
}

// Relation is a table, or the user's query if that is not empty.
type Relation struct {
	Table Table
	Query string
}

// String never returns the query, which can be a secret.
func (r Relation) String() string {
	if r.Query != "" {
		return "the query"
	}
	return "the table " + r.Table.String()
}

// Kind is the type of a column as JDBC sees it.
type Kind uint8

// The kinds of columns. Each comment has the Go type of the decoded values.
const (
	Other     Kind = iota // string; Java's connectors leave the column out
	Boolean               // bool
	Int8                  // int64
	Int16                 // int64
	Int32                 // int64
	Int64                 // int64
	Float32               // float64
	Float64               // float64
	Money                 // string of a number
	Numeric               // string
	Decimal               // string; numeric.mapping does not apply
	Text                  // string
	Bits                  // string of 0 and 1
	Bytes                 // []byte
	Date                  // time.Time
	Time                  // time.Time on 1 January 1970
	Timestamp             // time.Time
)

// Infinity and NegativeInfinity are the Unix milliseconds that stand for infinite times in JDBC.
const Infinity, NegativeInfinity = 9223372036825200000, -9223372036832400000

// Column is a column of a relation.
type Column struct {
	Name string
	Kind Kind
	// Index is its place in a row, for the dialect's own use.
	Index int
	// Precision is 0 for a Numeric that has none. For Bits it is their number. The Scale of a Time
	// or Timestamp is the number of digits in the fraction of its second.
	Precision, Scale int
	// HasZone is set if the values are instants. Other times are wall-clock times, held in UTC.
	HasZone bool
	// IsSessionTime is set if the values follow the session's clock, whatever db.timezone is.
	IsSessionTime bool
	// IsShifted is set if that clock is not in db.timezone, so the values give wrong instants.
	IsShifted bool
	// Tick is the step of the clock that writes the column, if it is coarse. The rows of the current
	// step are not read, since more can follow.
	Tick       time.Duration
	ZeroDate   ZeroDate
	IsOptional bool
	// IsSerial is set if the database counts the column up.
	IsSerial bool
	// IsKey is set for the columns of a key that is unique in the whole relation.
	IsKey bool
}

// ZeroDate is what becomes of a value with [ErrZeroDate].
type ZeroDate uint8

// The treatments of zero dates.
const (
	ZeroIsBad ZeroDate = iota
	ZeroIsNull
	ZeroIsYearOne
)

// Order is a total order of rows. Its terms are the fields that are not empty, in this sequence.
type Order struct {
	// Times is one term: the first of these columns that is not NULL.
	Times   []string
	Counter string
	// Key has a term for each column.
	Key []string
	// ByContent adds a last term that differs unless two rows are identical.
	ByContent bool
}

// Selection asks for all columns of some rows. Rows whose first term is NULL are left out.
type Selection struct {
	From  Relation
	Order Order
	// Each of these bounds has values for the first terms of the order, or is empty. A value is a
	// time.Time, an int64, or the Text of a key's column.
	Above, AtLeast, Equal, Below []any
	// IsNull asks for the rows whose first term is NULL instead, in any order.
	IsNull bool
	// IsDescending reverses an order that has one term.
	IsDescending bool
	// Skip and Limit count rows. A Limit of 0 is none.
	Skip, Limit int64
	// Suffix is the user's SQL for the end of the statement.
	Suffix string
}
