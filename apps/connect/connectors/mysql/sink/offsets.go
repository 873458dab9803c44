package sink

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	offsetColumns = "worker_group varchar(340) COLLATE utf8mb4_bin, connector varchar(340) COLLATE utf8mb4_bin, " +
		"topic varchar(255) COLLATE ascii_bin, `partition` int, lineage varchar(1024) COLLATE utf8mb4_bin NOT NULL, " +
		"next_offset bigint NOT NULL, owner varchar(64) NOT NULL, last_record varchar(64), " +
		"PRIMARY KEY (worker_group, connector, topic, `partition`)"
	foundColumns = "topic, `partition`, lineage, next_offset, last_record"
	offsetRights = "SELECT, INSERT, UPDATE, DELETE"
	// offsetsMax is the number of partitions in a statement.
	offsetsMax = 200
)

// offsetTable is the table of offsets. Its texts are SQL.
type offsetTable struct {
	db                      *database
	table                   string
	group, connector, owner string
}

func (db *database) OffsetsSQL() string {
	name := db.options.OffsetsTable
	return db.createSQL(name, offsetColumns) + "; " + db.grant(offsetRights, db.quote(name))
}

func (db *database) OpenOffsets(ctx context.Context, owner dbsink.Owner) (dbsink.OffsetTable, error) {
	name := db.options.OffsetsTable
	t, err := db.describe(ctx, name)
	switch {
	case err != nil:
	case t == nil:
		err = db.createTable(ctx, name, db.createSQL(name, offsetColumns))
	case t.lacksRollback:
		err = t.explainEngine()
	}
	return &offsetTable{db, db.quote(name), literal(owner.Group), literal(owner.Connector), literal(owner.ID)}, err
}

func (db *database) RemoveOffsets(ctx context.Context, task *connect.Task) error {
	t, err := db.describe(ctx, db.options.OffsetsTable)
	if err != nil || t == nil {
		return err
	}
	return db.run(ctx, fmt.Sprintf("DELETE FROM %s WHERE worker_group = %s AND connector = %s",
		t.SQL, literal(dbsink.GroupOf(task)), literal(task.Name)))
}

func samePartition(r dbsink.OffsetRow) string {
	return fmt.Sprintf("topic = %s AND `partition` = %d", literal(r.Topic), r.Number)
}

// unchanged is the condition for a row that is as the owner has left it.
func (o *offsetTable) unchanged(r dbsink.OffsetRow) string {
	return fmt.Sprintf("%s AND next_offset = %d AND owner = %s", samePartition(r), r.Stored, o.owner)
}

// where returns the clause for the rows of a group that meet their conditions.
func (o *offsetTable) where(group string, condition func(dbsink.OffsetRow) string, rows ...dbsink.OffsetRow) string {
	conditions := make([]string, len(rows))
	for i, r := range rows {
		conditions[i] = condition(r)
	}
	return fmt.Sprintf(" WHERE worker_group = %s AND connector = %s AND (%s)",
		group, o.connector, strings.Join(conditions, " OR "))
}

func (o *offsetTable) Lock(ctx context.Context, rows []dbsink.OffsetRow) ([]dbsink.OffsetRow, error) {
	present, err := o.db.query(ctx, "SELECT topic, `partition`, lineage, worker_group, owner FROM "+o.table+
		" WHERE connector = "+o.connector)
	if err != nil {
		return nil, err
	}
	lineages := map[dbsink.OffsetRow]string{}
	for _, r := range rows {
		lineages[dbsink.OffsetRow{Topic: r.Topic, Number: r.Number}] = r.Lineage
	}
	owners, statements := map[string]bool{}, []string{"BEGIN"}
	for _, row := range present {
		r, group := dbsink.OffsetRow{Topic: row.Text(0), Number: int32(row.Int(1))}, literal(row.Text(3))
		if lineage, isOwn := lineages[r]; !isOwn || (group != o.group && lineage != row.Text(2)) {
			continue
		}
		owners[row.Text(4)] = true
		if group != o.group {
			statements = append(statements, "DELETE FROM "+o.table+o.where(o.group, samePartition, r),
				"UPDATE "+o.table+" SET worker_group = "+o.group+o.where(group, samePartition, r))
		}
	}
	for owner := range owners {
		o.endSession(ctx, owner)
	}
	if err := o.db.run(ctx, statements...); err != nil {
		return nil, err
	}
	return o.read(ctx, rows, samePartition, " FOR UPDATE")
}

// endSession ends that of an owner if it is in a transaction. That only frees its locks sooner, so
// it may fail: the session can have ended, or be another user's.
func (o *offsetTable) endSession(ctx context.Context, owner string) {
	if row, _ := o.db.queryRow(ctx, "SELECT IS_USED_LOCK("+literal(lockPrefix+owner)+")"); row.Int(0) != 0 {
		_ = o.db.run(ctx, fmt.Sprint("KILL ", row.Int(0))) // see above
	}
}

func (o *offsetTable) Own(ctx context.Context, rows []dbsink.OffsetRow) ([]dbsink.OffsetRow, error) {
	values := make([][]byte, len(rows))
	for i, r := range rows {
		values[i] = fmt.Appendf(nil, "(%s, %s, %s, %d, %s, %d, %s)",
			o.group, o.connector, literal(r.Topic), r.Number, literal(r.Lineage), r.Stored, o.owner)
	}
	slices.SortFunc(values, bytes.Compare)
	// An assignment sees the results of earlier ones, so the lineage is set last.
	err := o.db.runJoined(ctx,
		"INSERT INTO "+o.table+" (worker_group, connector, topic, `partition`, lineage, next_offset, owner) VALUES ",
		values, ", ", ` ON DUPLICATE KEY UPDATE owner = VALUES(owner),
		next_offset = IF(lineage = VALUES(lineage), next_offset, VALUES(next_offset)),
		last_record = IF(lineage = VALUES(lineage), last_record, NULL), lineage = VALUES(lineage)`)
	if err != nil {
		return nil, err
	}
	return o.read(ctx, rows, samePartition, "")
}

func (o *offsetTable) Count(ctx context.Context, rows []dbsink.OffsetRow) (int, error) {
	found, err := o.read(ctx, rows, o.unchanged, "")
	return len(found), err
}

func (o *offsetTable) Update(ctx context.Context, rows []dbsink.OffsetRow) (count int, err error) {
	for some := range slices.Chunk(rows, offsetsMax) {
		var next, last []byte
		for _, r := range some {
			next = fmt.Appendf(next, " WHEN %s THEN %d", samePartition(r), r.Next)
			last = fmt.Appendf(last, " WHEN %s THEN %s", samePartition(r), literal(r.Last))
		}
		changed, err := o.db.exec(ctx, fmt.Sprintf("UPDATE %s SET next_offset = CASE%s END, last_record = CASE%s END%s",
			o.table, next, last, o.where(o.group, o.unchanged, some...)))
		if err != nil {
			return 0, err
		}
		count += changed
	}
	return count, nil
}

func (o *offsetTable) read(ctx context.Context, rows []dbsink.OffsetRow, condition func(dbsink.OffsetRow) string,
	end string) (all []dbsink.OffsetRow, err error) {
	for some := range slices.Chunk(rows, offsetsMax) {
		found, err := o.db.query(ctx, "SELECT "+foundColumns+" FROM "+o.table+
			" FORCE INDEX (PRIMARY)"+o.where(o.group, condition, some...)+end)
		if err != nil {
			return nil, err
		}
		for _, row := range found {
			all = append(all, offsetRow(row))
		}
	}
	return all, nil
}

func offsetRow(row mysql.Row) dbsink.OffsetRow {
	return dbsink.OffsetRow{Topic: row.Text(0), Number: int32(row.Int(1)), Lineage: row.Text(2), Stored: row.Int(3),
		Last: row.Text(4)}
}

func (o *offsetTable) ofOthers() string {
	return " WHERE worker_group = " + o.group + " AND connector <> " + o.connector
}

func (o *offsetTable) Others(ctx context.Context) (all []dbsink.NamedRow, err error) {
	rows, err := o.db.query(ctx, "SELECT "+foundColumns+", connector FROM "+o.table+o.ofOthers())
	for _, row := range rows {
		all = append(all, dbsink.NamedRow{Connector: row.Text(5), OffsetRow: offsetRow(row)})
	}
	return all, err
}

func (o *offsetTable) ReplaceInOthers(ctx context.Context, old, replacement string) error {
	const format = "UPDATE %s SET last_record = replace(last_record, %s, %s)%s AND instr(last_record, %[2]s) > 0"
	return o.db.run(ctx, fmt.Sprintf(format, o.table, literal(old), literal(replacement), o.ofOthers()))
}

func (o *offsetTable) IsEmpty(ctx context.Context, t *dbsink.Table) (bool, error) {
	rows, err := o.db.query(ctx, "SELECT 1 FROM "+t.SQL+" LIMIT 1")
	if mysql.IsDenied(err) {
		return false, nil
	}
	return len(rows) == 0, err
}

var autoIncrement = regexp.MustCompile(` AUTO_INCREMENT=\d+`)

// Identify takes the time of creation, since InnoDB's IDs need the PROCESS right. ALTER TABLE can
// change that time too, so the definition belongs to the basis, and the time is read twice.
func (o *offsetTable) Identify(ctx context.Context, t *dbsink.Table) (dbsink.Identity, error) {
	created := func(name dbsink.TableName) string {
		return "(SELECT create_time FROM information_schema.tables WHERE table_type <> 'VIEW' AND " +
			isTable(name) + ")"
	}
	var found []mysql.Row
	for _, sql := range []string{"SELECT " + created(t.Name), "SHOW CREATE TABLE " + t.SQL,
		"SELECT " + created(t.Name) + ", " + created(o.db.qualify(o.db.options.OffsetsTable))} {
		row, err := o.db.queryRow(ctx, sql)
		if err != nil && !mysql.IsDenied(err) {
			return dbsink.Identity{}, err
		}
		if row.Text(0) == "" {
			return dbsink.Identity{}, nil
		}
		found = append(found, row)
	}
	before, definition, after := found[0], autoIncrement.ReplaceAllString(found[1].Text(1), ""), found[2]
	if before.Text(0) != after.Text(0) {
		return dbsink.Identity{}, nil
	}
	return dbsink.Identity{Instance: after.Text(0), Basis: after.Text(1) + definition}, nil
}
