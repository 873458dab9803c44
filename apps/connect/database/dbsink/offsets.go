package dbsink

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// offsets are the task's rows in the table of offsets. A transaction commits only if each that it
// advances still has this task as its owner, and the offset that this task has stored last.
//
// The State of a checkpoint is "FIRST OWNER", and then its [predecessor]. No record of the lineage
// before FIRST has changed a table, so reading begins there if the database has lost the row.
type offsets struct {
	db   Database
	task *connect.SinkTask
	// table is nil if Kafka alone has the offsets.
	table OffsetTable
	// owner is new each time that a task is opened.
	owner  string
	stored map[connect.Partition]int64
	// verifyAt is when all rows are checked again. With many of them that would slow each transaction.
	verifyAt time.Time
	// hasWritten has the partitions whose records have changed a table in this lineage.
	hasWritten   map[connect.Partition]bool
	predecessors map[connect.Partition]predecessor
	trails       map[connect.Partition]trail
	// others has the rows of other connectors that were ahead when the task was opened.
	others map[connect.Partition][]NamedRow
}

// mark is the offset after a record, with that record's checksum.
type mark struct {
	next     int64
	checksum uint32
}

func markAfter(r *connect.Record) mark { return mark{r.Offset + 1, r.Checksum} }

// OffsetRow is the row of a partition in the table of offsets.
type OffsetRow struct {
	Topic   string `json:"t"`
	Number  int32  `json:"p"`
	Lineage string `json:"l"`
	Stored  int64  `json:"stored"`
	Next    int64  `json:"next"`
	// Last is the value of last_record, if Next is higher than Stored.
	Last string `json:"last,omitempty"`
}

// lastRecord is the form of that column: next_offset, and the checksum of the record before it.
// A worker that does not know the column leaves a value whose offset differs.
// A [trail] can follow.
const lastRecord = "%d:%x"

func (r OffsetRow) partition() connect.Partition {
	return connect.Partition{Topic: r.Topic, Number: r.Number}
}

// Owner has the values of a task's columns worker_group, connector and owner.
type Owner struct {
	Group, Connector string
	// ID is new each time that a task is opened. It has only letters and digits.
	ID string
}

// OffsetTable is the table of offsets, as one [Owner] uses it.
type OffsetTable interface {
	// Lock ends the open transactions of the rows' earlier owners, and begins one. It moves the rows
	// with the same lineages to the owner's group: they have another after the brokers were restored
	// to a new cluster. It locks and returns those that exist.
	Lock(ctx context.Context, rows []OffsetRow) ([]OffsetRow, error)
	// Own gives the rows to the owner, and returns them. It sets the offset of one that is missing or
	// has another lineage.
	Own(ctx context.Context, rows []OffsetRow) ([]OffsetRow, error)
	// Count returns the number of rows that have the owner and their Stored offset.
	Count(ctx context.Context, rows []OffsetRow) (int, error)
	// Update stores Next and Last in such rows, and returns their number.
	Update(ctx context.Context, rows []OffsetRow) (int, error)

	// Others returns the rows of the other connectors in the owner's group.
	Others(ctx context.Context) ([]NamedRow, error)
	// ReplaceInOthers replaces a text in their last_record, outside any transaction.
	ReplaceInOthers(ctx context.Context, old, replacement string) error
	// IsEmpty is false if the user may not read the table. It runs outside any transaction.
	IsEmpty(ctx context.Context, t *Table) (bool, error)
	// Identify returns zero if the identity is unknown, as for a view.
	Identify(ctx context.Context, t *Table) (Identity, error)
}

// claimOffsets fences earlier tasks, and lowers the task's checkpoints to what the database has.
func claimOffsets(ctx context.Context, db Database, t *connect.SinkTask, settings *Options) (_ *offsets, err error) {
	o := &offsets{db: db, task: t, owner: rand.Text(), stored: map[connect.Partition]int64{},
		hasWritten: map[connect.Partition]bool{}, predecessors: map[connect.Partition]predecessor{},
		trails: map[connect.Partition]trail{}}
	if isLacking, err := o.startWithoutTable(ctx, settings); isLacking || err != nil {
		return o, err
	}
	o.table, err = db.OpenOffsets(ctx, Owner{GroupOf(&t.Task), t.Name, o.owner})
	if err != nil {
		return nil, fmt.Errorf("the table of offsets %s: %w", settings.OffsetsTable, err)
	}
	claims := connect.Checkpoints{}
	for p, c := range t.Checkpoints {
		first, _, isOurs := strings.Cut(c.State, " ")
		offset, err := strconv.ParseInt(first, 10, 64)
		if err != nil || !isOurs {
			offset = c.Next
		}
		o.stored[p] = min(offset, c.Next) // a failover can have lowered Next
		claims[p] = c
	}
	firsts := maps.Clone(o.stored)
	own, err := o.claim(ctx, claims)
	if err != nil {
		return nil, err
	}
	if err := o.rewind(ctx, own); err != nil {
		return nil, err
	}
	for p, c := range claims {
		if o.stored[p] < c.Next {
			t.Log.Warn("the database lacks committed records: reading them again", "topic", p.Topic, "partition", p.Number, "from", o.stored[p])
			c.Next = o.stored[p]
		}
		t.Checkpoints[p] = c
		o.hasWritten[p] = o.stored[p] > firsts[p]
	}
	o.reportReplaced()
	return o, o.loadOthers(ctx)
}

func (o *offsets) state(p connect.Partition, first int64) string {
	return fmt.Sprintf("%d %s%s", first, o.owner, o.predecessors[p])
}

// claim ends the open transactions of earlier owners, and becomes the owner. The commit to Kafka
// happens while the rows are locked. It fails for a task that is fenced itself, which therefore
// never takes the rows from its successor. It returns the offsets that the rows have.
func (o *offsets) claim(ctx context.Context, claims connect.Checkpoints) (connect.Checkpoints, error) {
	rows, err := o.table.Lock(ctx, o.rows())
	if err != nil {
		return nil, err
	}
	if err := o.checkPredecessors(rows); err != nil {
		return nil, err
	}
	for p, c := range claims {
		c.State = o.state(p, o.stored[p])
		claims[p] = c
	}
	rows, err = o.table.Own(ctx, o.rows())
	if err != nil {
		return nil, err
	}
	own := connect.Checkpoints{}
	for _, row := range rows {
		o.stored[row.partition()] = row.Stored
		var c connect.Checkpoint
		if _, err := fmt.Sscanf(row.Last, lastRecord, &c.Next, &c.Checksum); err != nil || c.Next != row.Stored {
			c = connect.Checkpoint{Next: row.Stored}
		}
		own[row.partition()] = c
		o.trails[row.partition()] = trailIn(row.Last)
	}
	if err := o.task.Commit(ctx, claims); err != nil {
		return nil, err
	}
	return own, o.db.Commit(ctx)
}

// GroupOf returns a task's worker_group. Sinks of several clusters can have one name and database.
func GroupOf(t *connect.Task) string { return t.Group + "@" + t.Cluster }

// rows returns those of all partitions.
func (o *offsets) rows() []OffsetRow {
	rows := make([]OffsetRow, 0, len(o.stored))
	for p := range o.stored {
		rows = append(rows, o.rowOf(p))
	}
	return rows
}

// update returns ErrFenced unless the rows were as this task has left them.
func (o *offsets) update(ctx context.Context, rows []OffsetRow) error {
	if len(rows) == 0 {
		return nil
	}
	count, err := o.table.Update(ctx, rows)
	if err == nil && count != len(rows) {
		return ErrFenced
	}
	return err
}

func (o *offsets) rowOf(p connect.Partition) OffsetRow {
	return OffsetRow{Topic: p.Topic, Number: p.Number, Lineage: o.task.Checkpoints[p].Lineage, Stored: o.stored[p]}
}

// verify returns ErrFenced unless the rows are as this task has left them.
func (o *offsets) verify(ctx context.Context) error {
	const verifiedAlwaysMax, pauseForEachRow = 100, time.Millisecond
	if o.table == nil || (len(o.stored) > verifiedAlwaysMax && time.Now().Before(o.verifyAt)) {
		return nil
	}
	count, err := o.table.Count(ctx, o.rows())
	o.verifyAt = time.Now().Add(time.Duration(len(o.stored)) * pauseForEachRow)
	if err == nil && count != len(o.stored) {
		return ErrFenced
	}
	return err
}

// begin begins a transaction that a later owner can find and end.
func (o *offsets) begin(ctx context.Context) error {
	if err := o.db.Begin(ctx, o.owner); err != nil {
		return err
	}
	return o.verify(ctx)
}

// commit stores the offsets that are higher than before, and commits the transaction.
func (o *offsets) commit(ctx context.Context, next map[connect.Partition]mark) error {
	if o.table == nil {
		return o.commitWithoutTable(ctx, next)
	}
	advanced := []OffsetRow{}
	for p, at := range next {
		if stored, isOwn := o.stored[p]; isOwn && at.next > stored {
			row := o.rowOf(p)
			row.Next = at.next
			row.Last = fmt.Sprintf(lastRecord, at.next, at.checksum) + o.trailText(p)
			advanced = append(advanced, row)
		}
	}
	if err := o.update(ctx, advanced); err != nil {
		return err
	}
	if err := o.db.Commit(ctx); err != nil {
		return err
	}
	for _, row := range advanced {
		o.stored[row.partition()] = row.Next
	}
	return nil
}
