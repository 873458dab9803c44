package dbsink

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Dialect is a kind of database.
type Dialect struct {
	// Name is that of the product, and Classes are our own names for its sink.
	Name    string
	Classes []string
	// Schemes are those of its URLs, without "jdbc:".
	Schemes []string
	// DriverSettings are the properties of its driver that Confluent's class passes on.
	DriverSettings []connect.Setting
	// HasSchemas is not set if the first of a name's two parts is a database.
	HasSchemas bool
	// FoldsNames is set if the database turns names without quotes into lower case.
	FoldsNames bool
	// CommitsBatches is set if a refusal can undo the whole transaction. Each batch is then
	// committed with its offsets before the next one runs.
	CommitsBatches bool
	// RefusesNUL is set if its text cannot hold that character.
	RefusesNUL bool
	// CutNameBytes is the length at which Confluent's and Aiven's classes cut a table's name, or 0.
	CutNameBytes int
	ColumnsMax   int
	CheckName    func(name string) error
	// SystemColumns are hidden in every table.
	SystemColumns  []string
	IsSystemSchema func(name string) bool
	// Locate reads the settings of the connection.
	Locate func(t *connect.Task) (*Server, error)
}

// CheckColumn returns an error for a name that no column of a copy can have.
func (d *Dialect) CheckColumn(name string) error {
	if slices.Contains(d.SystemColumns, name) {
		return fmt.Errorf("%s has its own column %s in every table", d.Name, name)
	}
	return d.CheckName(name)
}

// Server is the way to a database.
type Server struct {
	// Database is the one that the URL names.
	Database string
	// ReadsStrings is set if the URL asks the database to parse strings for columns of any type.
	ReadsStrings bool
	Dial         func(ctx context.Context, o *Options) (Database, error)
}

// Database is a connection on which every wait has a timeout. One goroutine uses it at a time.
type Database interface {
	Catalog
	// Copies prepares the session for table.sync.
	Copies() Copies
	// Begin begins a transaction that a later owner of the offsets can find and end.
	Begin(ctx context.Context, owner string) error
	Commit(ctx context.Context) error
	Rollback(ctx context.Context) error
	// Apply runs all statements or none. The transaction goes on after ErrConflict, and after an
	// error for which IsRefusal holds.
	Apply(ctx context.Context, statements []Statement) error
	// IsBadRow reports whether the database refuses a row for its data.
	IsBadRow(err error) bool
	// IsRefusal reports whether fewer changes at once may succeed. It holds for a bad row.
	IsRefusal(err error) bool

	// OpenOffsets returns the table of offsets, and creates it if it is missing.
	OpenOffsets(ctx context.Context, owner Owner) (OffsetTable, error)
	// OffsetsSQL returns the statements by which an administrator gives the user that table.
	OffsetsSQL() string
	// RemoveOffsets deletes the rows of a connector.
	RemoveOffsets(ctx context.Context, t *connect.Task) error
	Close()
}

// Catalog reads, changes and checks the definitions of tables.
type Catalog interface {
	// Describe returns nil if there is no such table.
	Describe(ctx context.Context, name TableName) (*Table, error)
	// Forget frees what the session holds for a definition that is no longer used.
	Forget(ctx context.Context, t *Table) error
	// Extend creates a table or adds columns, in a transaction without other changes. It can return
	// a BadRecord, unwrapped. Another task may be doing the same.
	Extend(ctx context.Context, e Extension) error
	// Widen gives a column the type m.Wider and keeps all else about it, outside any transaction.
	// It does nothing if the value is invalid, or if the column no longer has m.Type: another task
	// may have chosen a still wider type. It can return a [RefusedType].
	Widen(ctx context.Context, t *Table, m *Misfit) (isWidened bool, err error)
	// AddKey makes a row's key the primary key unless it has a unique index, in a transaction
	// without other changes. It clears MayLackKey if it finds one.
	AddKey(ctx context.Context, t *Table, r *Row) (isAdded bool, err error)

	// CheckServer returns an error of [connect.Invalid] if the server takes no writes.
	CheckServer(ctx context.Context) error
	// FindMissingRights returns a remedy if the user lacks a right on a table, or cannot create it
	// although the sink would.
	FindMissingRights(ctx context.Context, name TableName, creates bool, rights ...string) (remedy string, err error)
	// CheckKey returns an error unless a table takes upserts by some columns, or with nil by any.
	CheckKey(ctx context.Context, t *Table, key []string) error
}

// Extension has the columns that a row needs.
type Extension struct {
	Name TableName
	// Table is nil if it must be created.
	Table  *Table
	Fields []Field
	Row    *Row
}

// Table is the part of a definition that all databases have.
type Table struct {
	// Name has the schema, and SQL is that name with quotes.
	Name TableName
	SQL  string
	// Effects describes what the database does beside the sink's statements.
	Effects string
	// Refusal is set if such an effect could lose any row, and CaptureRefusal if it would make a
	// copy differ from its source. Neither counts with [Options.TrustsTables].
	Refusal        error
	CaptureRefusal error
	// MayLackKey is set for a table that could get a primary key.
	MayLackKey bool
	// Definition has the catalog's rows, to notice a change.
	Definition [][]string
	Columns    Columns

	// checkedIn is the transaction in which the definition was last read.
	checkedIn int64
	shapes    map[string]*Shape
	// identity was read at identified.
	identity   Identity
	identified time.Time
	// isCompared is set once the offsets of other connectors can no longer stop an insert.
	isCompared bool
	// refusedTypes has the refusal for a column and a wider type. Each attempt locks the table.
	refusedTypes map[[2]string]error
	// keptFloats has the fields whose float columns could not be widened.
	keptFloats map[string]bool
}

// Columns is the database's own part of a [Table]. It does not use the connection.
type Columns interface {
	Len() int
	Has(name string) bool
	// HasPrimaryKey reports whether a row's key is the primary key.
	HasPrimaryKey(r *Row) bool
	// CheckKeyColumns refuses a row whose key needs a new column beside the primary key. That column
	// would be null in all rows, so updates and deletes would miss them.
	CheckKeyColumns(r *Row) error
	// NewShape can return a BadRecord, unwrapped.
	NewShape(r *Row) (*Shape, error)
}

// Shape is an operation on some columns of a table. Changes of one shape can share a statement.
type Shape struct {
	Table *Table
	Op    Operation
	// Names are those of the columns, and Keys is the number of the key's, which come first.
	Names []string
	Keys  int
	// IsOrdered is set if changes of different keys must keep their order, or the keys may be equal.
	IsOrdered bool
	// KeepsAll is set if a change is applied even if a later one replaces it.
	KeepsAll bool
	// TakesRepeats is set if one statement can change a key several times, in order.
	TakesRepeats bool
	Writer       Writer
}

// Writer is the database's own part of a [Shape]. It does not use the connection.
type Writer interface {
	// AppendLine appends a row's values, of which the first keyBytes are those of the key.
	// A value that does not fit gives a [Misfit].
	AppendLine(dst []byte, e Encoding, r *Row) (_ []byte, keyBytes int, err error)
	// StandIn returns the text that an insert writes for a field's unknown value, or nil for NULL.
	StandIn(field int) []byte
	// Incomplete returns the same shape with OpIncomplete.
	Incomplete() *Shape
	// ExplainOrder returns an error with a remedy if a constraint between rows or a missing partition
	// has refused a change, and otherwise nil. The source has accepted that change, so it is not bad.
	ExplainOrder(err error) error
}
