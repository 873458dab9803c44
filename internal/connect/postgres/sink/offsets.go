package sink

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// sessionPrefix and an owner are the application_name of a transaction.
const sessionPrefix = "troupe connect sink "

var errFenced = errors.New("another task has taken over the offsets in the database, or they were changed there")

// offsets are the task's rows in the table of offsets. A transaction commits only if each that it
// advances still has this task as its owner, and the offset that this task has stored last.
//
// The State of a checkpoint is "FIRST OWNER", and then its [predecessor]. No record of the lineage
// before FIRST has changed a table, so reading begins there if the database has lost the row.
type offsets struct {
	db    *database
	task  *connect.SinkTask
	table string
	// owner is new each time that a task is opened.
	owner  string
	stored map[connect.Partition]int64
	// verifyAt is when all rows are checked again. With many of them that would slow each transaction.
	verifyAt time.Time
	// hasWritten has the partitions whose records have changed a table in this lineage.
	hasWritten   map[connect.Partition]bool
	predecessors map[connect.Partition]predecessor
}

// mark is the offset after a record, with that record's checksum.
type mark struct {
	next     int64
	checksum uint32
}

func markAfter(r *connect.Record) mark { return mark{r.Offset + 1, r.Checksum} }

// offsetRow is a row of [offsetRows].
type offsetRow struct {
	Topic   string `json:"t"`
	Number  int32  `json:"p"`
	Lineage string `json:"l"`
	Stored  int64  `json:"stored"`
	Next    int64  `json:"next"`
	// Last is the value of last_record, if Next is higher than Stored.
	Last string `json:"last,omitempty"`
}

const (
	offsetRows = "json_to_recordset($3) AS r(t text, p integer, l text, stored bigint, next bigint, last text)"
	sameRow    = "(worker_group, connector, topic, partition) = ($1, $2, t, p)"
	ownedRow   = sameRow + " AND owner = $4 AND next_offset = stored"
	// lastRecord is the form of that column: next_offset, and the checksum of the record before it.
	// A worker that does not know the column leaves a value whose offset differs.
	lastRecord = "%d:%x"
)

// claimOffsets fences earlier tasks, and lowers the task's checkpoints to what the database has.
func claimOffsets(ctx context.Context, db *database, t *connect.SinkTask, name tableName) (*offsets, error) {
	o := &offsets{db: db, task: t, owner: rand.Text(), stored: map[connect.Partition]int64{},
		hasWritten: map[connect.Partition]bool{}, predecessors: map[connect.Partition]predecessor{}}
	hasLast, err := o.findTable(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("the table of offsets %s: %w", name, err)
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
	own, err := o.claim(ctx, claims, hasLast)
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
	return o, nil
}

func (o *offsets) state(p connect.Partition, first int64) string {
	return fmt.Sprintf("%d %s%s", first, o.owner, o.predecessors[p])
}

// findTable reports whether the table has the column last_record, which older ones lack.
func (o *offsets) findTable(ctx context.Context, name tableName) (hasLast bool, err error) {
	t, err := o.db.describe(ctx, name)
	if t == nil && err == nil {
		t, err = o.createTable(ctx, name)
	}
	if err != nil {
		return false, err
	}
	o.table = t.sql
	return t.byName["last_record"] != nil, nil
}

func (o *offsets) createTable(ctx context.Context, name tableName) (*table, error) {
	if _, err := o.db.exec(ctx, "BEGIN; "+lockDefinitions); err != nil {
		return nil, err
	}
	err := o.db.createTable(ctx, name, "worker_group text, connector text, topic text, partition integer, lineage text NOT NULL, "+
		"next_offset bigint NOT NULL, owner text NOT NULL, last_record text, PRIMARY KEY (worker_group, connector, topic, partition)")
	if err != nil {
		return nil, err
	}
	if _, err := o.db.exec(ctx, "COMMIT"); err != nil {
		return nil, err
	}
	return o.db.describeExisting(ctx, name)
}

// claim ends the open transactions of earlier owners, and becomes the owner. The commit to Kafka
// happens while the rows are locked. It fails for a task that is fenced itself, which therefore
// never takes the rows from its successor. It returns the offsets that the rows have.
func (o *offsets) claim(ctx context.Context, claims connect.Checkpoints, hasLast bool) (connect.Checkpoints, error) {
	_, err := o.run(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = session_user AND application_name IN "+
		"(SELECT '"+sessionPrefix+"' || owner FROM "+o.table+", "+offsetRows+" WHERE (connector, topic, partition) = ($2, t, p) "+
		"AND (worker_group = $1 OR lineage = l) AND owner <> $4)")
	if err != nil {
		return nil, err
	}
	if !hasLast {
		statement := "ALTER TABLE " + o.table + " ADD IF NOT EXISTS last_record text"
		if _, err := o.db.exec(ctx, statement); err != nil {
			return nil, fmt.Errorf("the table of offsets needs a column, so let its owner run %s: %w", statement, err)
		}
	}
	if _, err := o.db.exec(ctx, "BEGIN"); err != nil {
		return nil, err
	}
	if err := o.adopt(ctx); err != nil {
		return nil, err
	}
	if err := o.checkPredecessors(ctx); err != nil {
		return nil, err
	}
	for p, c := range claims {
		c.State = o.state(p, o.stored[p])
		claims[p] = c
	}
	rows, err := o.run(ctx, "INSERT INTO "+o.table+" AS o (worker_group, connector, topic, partition, lineage, next_offset, owner) "+
		"SELECT $1, $2, t, p, l, stored, $4 FROM "+offsetRows+" ORDER BY t, p ON CONFLICT (worker_group, connector, topic, partition) "+
		"DO UPDATE SET owner = excluded.owner, lineage = excluded.lineage, "+
		"next_offset = CASE WHEN o.lineage = excluded.lineage THEN o.next_offset ELSE excluded.next_offset END, "+
		"last_record = CASE WHEN o.lineage = excluded.lineage THEN o.last_record END "+
		"RETURNING topic, partition, next_offset, last_record")
	if err != nil {
		return nil, err
	}
	own := connect.Checkpoints{}
	for _, row := range rows {
		number, _ := strconv.ParseInt(row[1], 10, 32)
		p := connect.Partition{Topic: row[0], Number: int32(number)}
		o.stored[p], _ = strconv.ParseInt(row[2], 10, 64)
		var c connect.Checkpoint
		if _, err := fmt.Sscanf(row[3], lastRecord, &c.Next, &c.Checksum); err != nil || c.Next != o.stored[p] {
			c = connect.Checkpoint{Next: o.stored[p]}
		}
		own[p] = c
	}
	if err := o.task.Commit(ctx, claims); err != nil {
		return nil, err
	}
	_, err = o.db.exec(ctx, "COMMIT")
	return own, err
}

// adopt moves the rows with the task's lineages to its group. They have another after the brokers
// were restored to a new cluster.
func (o *offsets) adopt(ctx context.Context) error {
	_, err := o.run(ctx, "WITH moved AS (DELETE FROM "+o.table+" o USING "+offsetRows+
		" WHERE (connector, topic, partition, lineage) = ($2, t, p, l) AND worker_group <> $1 RETURNING o.*) "+
		"INSERT INTO "+o.table+" (worker_group, connector, topic, partition, lineage, next_offset, owner, last_record) "+
		"SELECT $1, connector, topic, partition, lineage, next_offset, $4, last_record FROM moved "+
		"ON CONFLICT (worker_group, connector, topic, partition) DO UPDATE "+
		"SET (lineage, next_offset, last_record) = (excluded.lineage, excluded.next_offset, excluded.last_record)")
	return err
}

// groupOf returns a task's worker_group. Sinks of several clusters can have one name and database.
func groupOf(t *connect.Task) string { return t.Group + "@" + t.Cluster }

// run runs a statement for all partitions.
func (o *offsets) run(ctx context.Context, sql string) ([][]string, error) {
	rows := make([]offsetRow, 0, len(o.stored))
	for p := range o.stored {
		rows = append(rows, o.rowOf(p))
	}
	return o.runWith(ctx, sql, rows)
}

func (o *offsets) rowOf(p connect.Partition) offsetRow {
	return offsetRow{Topic: p.Topic, Number: p.Number, Lineage: o.task.Checkpoints[p].Lineage, Stored: o.stored[p]}
}

// runWith runs a statement with the group, the connector, the [offsetRows] and the owner.
func (o *offsets) runWith(ctx context.Context, sql string, rows []offsetRow) ([][]string, error) {
	encoded, err := json.Marshal(rows)
	if err != nil {
		return nil, err
	}
	return o.db.query(ctx, sql, groupOf(&o.task.Task), o.task.Name, string(encoded), o.owner)
}

// ownedRows joins the [offsetRows] with the places of the rows that are as this task has left them.
// Each is looked up by its key. The planner expects one row of a new owner, and would compare all
// pairs.
func (o *offsets) ownedRows() string {
	return offsetRows + ", LATERAL (SELECT ctid AS place FROM " + o.table + " WHERE " + ownedRow + " OFFSET 0) found"
}

// verify returns errFenced unless the rows are as this task has left them.
func (o *offsets) verify(ctx context.Context) error {
	const verifiedAlwaysMax, pauseForEachRow = 100, time.Millisecond
	if len(o.stored) > verifiedAlwaysMax && time.Now().Before(o.verifyAt) {
		return nil
	}
	rows, err := o.run(ctx, "SELECT 1 FROM "+o.ownedRows())
	o.verifyAt = time.Now().Add(time.Duration(len(o.stored)) * pauseForEachRow)
	if err == nil && len(rows) != len(o.stored) {
		return errFenced
	}
	return err
}

// begin begins a transaction that a later owner can find and end.
func (o *offsets) begin(ctx context.Context) error {
	if _, err := o.db.exec(ctx, "BEGIN; SET LOCAL application_name = '"+sessionPrefix+o.owner+"'"); err != nil {
		return err
	}
	return o.verify(ctx)
}

// commit stores the offsets that are higher than before, and commits the transaction. The owner is
// checked again after a wait for a lock, in a form that does not mislead the planner.
func (o *offsets) commit(ctx context.Context, next map[connect.Partition]mark) error {
	advanced := []offsetRow{}
	for p, at := range next {
		if stored, isOwn := o.stored[p]; isOwn && at.next > stored {
			row := o.rowOf(p)
			row.Next = at.next
			row.Last = fmt.Sprintf(lastRecord, at.next, at.checksum)
			advanced = append(advanced, row)
		}
	}
	rows, err := o.runWith(ctx, "UPDATE "+o.table+" own SET next_offset = next, last_record = last FROM "+o.ownedRows()+
		" WHERE own.ctid = place AND CASE WHEN "+ownedRow+" THEN true END RETURNING 1", advanced)
	if err != nil {
		return err
	}
	if len(rows) != len(advanced) {
		return errFenced
	}
	if _, err := o.db.exec(ctx, "COMMIT"); err != nil {
		return err
	}
	for _, row := range advanced {
		o.stored[connect.Partition{Topic: row.Topic, Number: row.Number}] = row.Next
	}
	return nil
}
