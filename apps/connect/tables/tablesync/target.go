package tablesync

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Stage is how far a target has got with a generation.
type Stage string

// The stages, in their order. The rows are aside until the last.
const Building, Complete, Published Stage = "building", "complete", "published"

// State is stored in the target, atomically with the rows up to its position.
type State struct {
	Topic string `json:"topic"`
	Position
	// Checksum identifies the record at the position.
	Checksum uint32 `json:"checksum"`
	Stage    Stage  `json:"stage"`
	Shape    *Shape `json:"shape"`
	// ExpectedRows is the source's estimate for [Table.Begin].
	ExpectedRows int64 `json:"-"`
}

// Target is a database or a catalog. One goroutine uses it and its tables.
//
// A [Refusal], [Misfit] or [Mismatch] concerns one table, which is then closed and opened again.
// Any other error but an [Obstacle] restarts the task.
type Target interface {
	// Open returns the copy of a table, which need not exist. It changes no rows. It returns a
	// [Refusal] for a table that no sink has created. The position in the state is zero if the rows
	// that it stood for are gone.
	Open(ctx context.Context, name Name) (Table, State, error)
	Close() error
}

// Table is the copy of a table. Each method that takes a state stores it with its effect, and
// fails if another task has stored a state since. No change is pending at the calls of Begin,
// Reshape and Publish. After a crash they are called again, unless their state was stored.
type Table interface {
	// Begin discards an unpublished generation, and creates an empty table aside.
	Begin(ctx context.Context, s State) error
	// Reshape drops the columns that s.Shape lacks, and adds its new columns with their Fill.
	Reshape(ctx context.Context, s State) error
	// Apply takes a change event with a whole row: an upsert or a delete by the key, or without a key
	// an insert. The row of a delete can be missing. It must not keep the pointer.
	Apply(ctx context.Context, r *connect.Record) error
	// Commit stores the pending changes. Unless it is urgent, it can leave them for a later call.
	Commit(ctx context.Context, s State, isUrgent bool) (isStored bool, err error)
	// Publish replaces the rows and columns that readers see with the generation, atomically.
	Publish(ctx context.Context, s State) error
	// Close discards the pending changes.
	Close()
}

// BlockTable is a [Table] that takes a block faster than its events.
type BlockTable interface {
	ApplyBlock(ctx context.Context, b *Block) error
}

// WatchedTable is a [Table] that can be checked faster than it is opened again.
type WatchedTable interface {
	// IsUnchanged reports whether [Target.Open] is known to find the state that was stored last.
	IsUnchanged(ctx context.Context) (bool, error)
}

// ErrTexts is the error of a target other than PostgreSQL for a block with [Texts].
var ErrTexts = Refuse("its rows are packed for PostgreSQL: give the source %s=%s", FormatSetting, Blocks)

// Refusal stops a table until its next generation.
type Refusal struct{ Reason error }

func (r Refusal) Error() string { return r.Reason.Error() }

// Refuse returns a [Refusal].
func Refuse(format string, args ...any) error { return Refusal{fmt.Errorf(format, args...)} }

// Misfit is a value that its column cannot hold. The table is read again with [Column.AsText], or
// stops if the column has that already.
type Misfit struct {
	Column string
	Reason error
}

func (m Misfit) Error() string { return m.Reason.Error() }

// Mismatch is the cause for which a target cannot continue a generation, so it needs the next.
type Mismatch string

func (m Mismatch) Error() string { return string(m) }

// Obstacle keeps a generation from being published for now. It names the statement that helps.
type Obstacle string

func (o Obstacle) Error() string { return string(o) }
