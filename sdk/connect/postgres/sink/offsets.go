package sink

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// sessionPrefix and an owner are the application_name of a transaction.
const sessionPrefix = "troupe connect sink "

var errFenced = errors.New("another task has taken over the offsets in the database, or they were changed there")

// offsets are the task's rows in the table of offsets. A transaction commits only if each still has
// this task as its owner, and the offset that this task has stored last.
//
// The State of a checkpoint is "FIRST OWNER". FIRST is the offset at which the lineage began, and
// so the place to read from if the database has lost the whole row.
type offsets struct {
	db    *database
	task  *connect.SinkTask
	table string
	// owner is new each time that a task is opened.
	owner  string
	stored map[connect.Partition]int64
}

// offsetRow is a row of [offsetRows].
type offsetRow struct {
	Topic   string `json:"t"`
	Number  int32  `json:"p"`
	Lineage string `json:"l"`
	Stored  int64  `json:"stored"`
	Next    int64  `json:"next"`
}

const (
	offsetRows = "json_to_recordset($3) AS r(t text, p integer, l text, stored bigint, next bigint)"
	sameRow    = "(worker_group, connector, topic, partition) = ($1, $2, t, p)"
	ownedRow   = sameRow + " AND owner = $4 AND next_offset = stored"
)

// claimOffsets fences earlier tasks, and lowers the task's checkpoints to what the database has.
func claimOffsets(ctx context.Context, db *database, t *connect.SinkTask, name tableName) (*offsets, error) {
	o := &offsets{db: db, task: t, owner: rand.Text(), stored: map[connect.Partition]int64{}}
	if err := o.findTable(ctx, name); err != nil {
		return nil, fmt.Errorf("the table of offsets %s: %w", name, err)
	}
	claims := connect.Checkpoints{}
	for p, c := range t.Checkpoints {
		first, _, isOurs := strings.Cut(c.State, " ")
		offset, err := strconv.ParseInt(first, 10, 64)
		if err != nil || !isOurs {
			offset = c.Next
		}
		o.stored[p] = offset
		c.State = fmt.Sprintf("%d %s", offset, o.owner)
		claims[p] = c
	}
	if err := o.claim(ctx, claims); err != nil {
		return nil, err
	}
	for p, c := range claims {
		if o.stored[p] < c.Next {
			t.Log.Warn("the database lacks committed records: reading them again", "topic", p.Topic, "partition", p.Number, "from", o.stored[p])
			c.Next = o.stored[p]
		}
		t.Checkpoints[p] = c
	}
	return o, nil
}

func (o *offsets) findTable(ctx context.Context, name tableName) error {
	t, err := o.db.describe(ctx, name)
	if t == nil && err == nil {
		t, err = o.createTable(ctx, name)
	}
	if err == nil {
		o.table = t.sql
	}
	return err
}

func (o *offsets) createTable(ctx context.Context, name tableName) (*table, error) {
	if _, err := o.db.exec(ctx, "BEGIN; "+lockDefinitions); err != nil {
		return nil, err
	}
	err := o.db.createTable(ctx, name, "worker_group text, connector text, topic text, partition integer, lineage text NOT NULL, "+
		"next_offset bigint NOT NULL, owner text NOT NULL, PRIMARY KEY (worker_group, connector, topic, partition)")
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
// never takes the rows from its successor.
func (o *offsets) claim(ctx context.Context, claims connect.Checkpoints) error {
	_, err := o.run(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = session_user AND application_name IN "+
		"(SELECT '"+sessionPrefix+"' || owner FROM "+o.table+", "+offsetRows+" WHERE "+sameRow+" AND owner <> $4)", nil)
	if err != nil {
		return err
	}
	if _, err := o.db.exec(ctx, "BEGIN"); err != nil {
		return err
	}
	rows, err := o.run(ctx, "INSERT INTO "+o.table+" AS o (worker_group, connector, topic, partition, lineage, next_offset, owner) "+
		"SELECT $1, $2, t, p, l, stored, $4 FROM "+offsetRows+" ORDER BY t, p ON CONFLICT (worker_group, connector, topic, partition) "+
		"DO UPDATE SET owner = excluded.owner, lineage = excluded.lineage, "+
		"next_offset = CASE WHEN o.lineage = excluded.lineage THEN o.next_offset ELSE excluded.next_offset END "+
		"RETURNING topic, partition, next_offset", nil)
	if err != nil {
		return err
	}
	for _, row := range rows {
		number, _ := strconv.ParseInt(row[1], 10, 32)
		o.stored[connect.Partition{Topic: row[0], Number: int32(number)}], _ = strconv.ParseInt(row[2], 10, 64)
	}
	if err := o.task.Commit(ctx, claims); err != nil {
		return err
	}
	_, err = o.db.exec(ctx, "COMMIT")
	return err
}

// run runs a statement with the group, the connector, the [offsetRows] and the owner.
func (o *offsets) run(ctx context.Context, sql string, next map[connect.Partition]int64) ([][]string, error) {
	rows := make([]offsetRow, 0, len(o.stored))
	for p, stored := range o.stored {
		rows = append(rows, offsetRow{p.Topic, p.Number, o.task.Checkpoints[p].Lineage, stored, max(stored, next[p])})
	}
	encoded, err := json.Marshal(rows)
	if err != nil {
		return nil, err
	}
	return o.db.query(ctx, sql, o.task.Group, o.task.Name, string(encoded), o.owner)
}

// verify returns errFenced unless the rows are as this task has left them.
func (o *offsets) verify(ctx context.Context) error {
	rows, err := o.run(ctx, "SELECT 1 FROM "+o.table+", "+offsetRows+" WHERE "+ownedRow, nil)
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

// commit stores the offsets that are higher than before, and commits the transaction.
func (o *offsets) commit(ctx context.Context, next map[connect.Partition]int64) error {
	rows, err := o.run(ctx, "UPDATE "+o.table+" SET next_offset = next FROM "+offsetRows+" WHERE "+ownedRow+" RETURNING 1", next)
	if err != nil {
		return err
	}
	if len(rows) != len(o.stored) {
		return errFenced
	}
	if _, err := o.db.exec(ctx, "COMMIT"); err != nil {
		return err
	}
	for p, stored := range o.stored {
		o.stored[p] = max(stored, next[p])
	}
	return nil
}
