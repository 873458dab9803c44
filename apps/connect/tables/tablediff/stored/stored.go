// Package stored describes tables as a comparison reads them. It has no stable API.
package stored

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// Kind is the meaning of a type's values.
type Kind uint8

// The kinds. A cell has the text that SQL prints, unless a comment names another form.
const (
	Text   Kind = iota
	Padded      // a text whose trailing blanks mean nothing
	UUID
	Address // IPv6
	Boolean
	Integer
	Decimal
	Float32
	Float64
	Bytes     // the bytes; within an array or JSON, \x and hexadecimal digits
	Bits      // zeros and ones
	VarBits   // zeros and ones, whose number matters
	Timestamp // also a date; UTC if it has no zone
	Duration  // a time of day, or an interval in ISO 8601
	ZonedTime
	JSON
	Array    // PostgreSQL's literal, or JSON
	Geometry // extended well-known binary in hexadecimal digits, or (x,y)
)

// Type is the type of a column, or of an array's items.
type Type struct {
	Kind Kind
	// Item is set for an Array.
	Item *Type
	// Delimiter separates the items in PostgreSQL's literal.
	Delimiter byte
}

// Column is a column of a table.
type Column struct {
	Name string
	Type
	// Declared is the system's own name for the type.
	Declared string
	// IsSearchable is set if a [Search] finds every row whose cell has one of its values.
	IsSearchable bool
	// IsUnsent is set for a generated column that the system leaves out of its changes.
	IsUnsent bool
	// IsInvisible is set if SELECT * leaves it out, such as the key that MySQL can generate.
	IsInvisible bool
}

// Name names a table. An empty schema is the connection's.
type Name struct{ Schema, Table string }

func (n Name) String() string {
	if n.Schema == "" {
		return n.Table
	}
	return n.Schema + "." + n.Table
}

// Table is the definition of a table.
type Table struct {
	Name    Name
	Columns []Column
	// Key has the places of the columns that identify a row.
	Key []int
}

// Search names the rows that a scan needs. A reader may return more.
type Search struct {
	Column int
	// Values are valid for the column's kind, and are printable ASCII without quotes or backslashes.
	Values []string
}

// Scan is a request for rows.
type Scan struct {
	Table *Table
	// Columns has the places of the columns to read.
	Columns []int
	// Search is nil for all rows.
	Search *Search
	// Visit gets the cells of a row, with nil for NULL. The next row overwrites the cells.
	Visit func(cells [][]byte) error
}

// ErrMigrated ends a scan whose table has changed its definition or its storage.
var ErrMigrated = errors.New("it was migrated while it was read")

// Reader reads the tables of a system, and connects again after a failure. One goroutine uses it.
type Reader interface {
	// Describe returns nil for a table that does not exist.
	Describe(ctx context.Context, name Name) (*Table, error)
	// Scan visits each row once that exists for the whole time of the scan.
	Scan(ctx context.Context, s Scan) error
	Close()
}

// Database is a reader that can be a source.
type Database interface {
	Reader
	List(ctx context.Context) (Listing, error)
}

// Listing has what readers of a source see, apart from views.
type Listing struct {
	// Tables has a partitioned table in the place of its partitions.
	Tables          []Entry
	HasLargeObjects bool
}

// Entry is a table of a source.
type Entry struct {
	tablesync.Name
	Columns []string
	// LeftOutAs is set for a table that gets no copy. It names its kind in the plural.
	LeftOutAs      string
	HasRowSecurity bool
}
