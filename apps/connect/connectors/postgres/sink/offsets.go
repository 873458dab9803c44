package sink

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sessionPrefix and an owner are the application_name of a transaction.
const sessionPrefix = "troupe connect sink "

const (
	offsetRows    = "json_to_recordset($3) AS r(t text, p integer, l text, stored bigint, next bigint, last text)"
	sameRow       = "(worker_group, connector, topic, partition) = ($1, $2, t, p)"
	ownedRow      = sameRow + " AND owner = $4 AND next_offset = stored"
	offsetColumns = "worker_group text, connector text, topic text, partition integer, lineage text NOT NULL, " +
		"next_offset bigint NOT NULL, owner text NOT NULL, last_record text, PRIMARY KEY (worker_group, connector, topic, partition)"
	foundColumns = "topic, partition, lineage, next_offset, last_record"
)

// offsetTable is the table of offsets.
type offsetTable struct {
	db    *database
	owner dbsink.Owner
	table string
	// hasLast is set if it has the column last_record, which older ones lack.
	hasLast bool
}

func (db *database) OpenOffsets(ctx context.Context, owner dbsink.Owner) (dbsink.OffsetTable, error) {
	o := &offsetTable{db: db, owner: owner}
	t, err := db.describe(ctx, db.options.OffsetsTable)
	if t == nil && err == nil {
		t, err = o.createTable(ctx, db.options.OffsetsTable)
	}
	if err != nil {
		return nil, err
	}
	o.table = t.SQL
	o.hasLast = t.Has("last_record")
	return o, nil
}

func (db *database) OffsetsSQL() string {
	name := db.options.OffsetsTable
	name.Schema = cmp.Or(name.Schema, db.schema)
	return fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s); GRANT SELECT, INSERT, UPDATE, DELETE ON %[1]s TO %[3]s",
		name, offsetColumns, quote(db.user))
}

func (db *database) RemoveOffsets(ctx context.Context, t *connect.Task) error {
	found, err := db.describe(ctx, db.options.OffsetsTable)
	if err != nil || found == nil {
		return err
	}
	_, err = db.query(ctx, "DELETE FROM "+found.SQL+" WHERE worker_group IN ($1, $2) AND connector = $3",
		dbsink.GroupOf(t), t.Group, t.Name)
	return err
}

func (o *offsetTable) createTable(ctx context.Context, name dbsink.TableName) (*table, error) {
	if _, err := o.db.exec(ctx, "BEGIN; "+lockDefinitions); err != nil {
		return nil, err
	}
	err := o.db.createTable(ctx, name, offsetColumns)
	if err != nil {
		return nil, err
	}
	if _, err := o.db.exec(ctx, "COMMIT"); err != nil {
		return nil, err
	}
	return o.db.describeExisting(ctx, name)
}

func (o *offsetTable) Lock(ctx context.Context, rows []dbsink.OffsetRow) ([]dbsink.OffsetRow, error) {
	_, err := o.run(ctx, rows, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = session_user AND application_name IN "+
		"(SELECT '"+sessionPrefix+"' || owner FROM "+o.table+", "+offsetRows+" WHERE (connector, topic, partition) = ($2, t, p) "+
		"AND (worker_group = $1 OR lineage = l) AND owner <> $4)")
	if err != nil {
		return nil, err
	}
	if !o.hasLast {
		statement := "ALTER TABLE " + o.table + " ADD IF NOT EXISTS last_record text"
		if _, err := o.db.exec(ctx, statement); err != nil {
			return nil, fmt.Errorf("the table of offsets needs a column, so let its owner run %s: %w", statement, err)
		}
	}
	if _, err := o.db.exec(ctx, "BEGIN"); err != nil {
		return nil, err
	}
	if err := o.adopt(ctx, rows); err != nil {
		return nil, err
	}
	return o.read(ctx, rows, "SELECT "+foundColumns+", $4::text FROM "+o.table+" o, "+offsetRows+
		" WHERE "+sameRow+" ORDER BY t, p FOR UPDATE OF o")
}

func (o *offsetTable) Own(ctx context.Context, rows []dbsink.OffsetRow) ([]dbsink.OffsetRow, error) {
	return o.read(ctx, rows, "INSERT INTO "+o.table+" AS o (worker_group, connector, topic, partition, lineage, next_offset, owner) "+
		"SELECT $1, $2, t, p, l, stored, $4 FROM "+offsetRows+" ORDER BY t, p ON CONFLICT (worker_group, connector, topic, partition) "+
		"DO UPDATE SET owner = excluded.owner, lineage = excluded.lineage, "+
		"next_offset = CASE WHEN o.lineage = excluded.lineage THEN o.next_offset ELSE excluded.next_offset END, "+
		"last_record = CASE WHEN o.lineage = excluded.lineage THEN o.last_record END "+
		"RETURNING "+foundColumns)
}

// adopt moves the rows with the task's lineages to its group. They have another after the brokers
// were restored to a new cluster.
func (o *offsetTable) adopt(ctx context.Context, rows []dbsink.OffsetRow) error {
	_, err := o.run(ctx, rows, "WITH moved AS (DELETE FROM "+o.table+" o USING "+offsetRows+
		" WHERE (connector, topic, partition, lineage) = ($2, t, p, l) AND worker_group <> $1 RETURNING o.*) "+
		"INSERT INTO "+o.table+" (worker_group, connector, topic, partition, lineage, next_offset, owner, last_record) "+
		"SELECT $1, connector, topic, partition, lineage, next_offset, $4, last_record FROM moved "+
		"ON CONFLICT (worker_group, connector, topic, partition) DO UPDATE "+
		"SET (lineage, next_offset, last_record) = (excluded.lineage, excluded.next_offset, excluded.last_record)")
	return err
}

// ownedRows joins the [offsetRows] with the places of the rows that are as this task has left them.
// Each is looked up by its key. The planner expects one row of a new owner, and would compare all
// pairs.
func (o *offsetTable) ownedRows() string {
	return offsetRows + ", LATERAL (SELECT ctid AS place FROM " + o.table + " WHERE " + ownedRow + " OFFSET 0) found"
}

func (o *offsetTable) Count(ctx context.Context, rows []dbsink.OffsetRow) (int, error) {
	found, err := o.run(ctx, rows, "SELECT 1 FROM "+o.ownedRows())
	return len(found), err
}

// Update checks the owner again after a wait for a lock, in a form that does not mislead the
// planner.
func (o *offsetTable) Update(ctx context.Context, rows []dbsink.OffsetRow) (int, error) {
	found, err := o.run(ctx, rows, "UPDATE "+o.table+" own SET next_offset = next, last_record = last FROM "+o.ownedRows()+
		" WHERE own.ctid = place AND CASE WHEN "+ownedRow+" THEN true END RETURNING 1")
	return len(found), err
}

// read runs a statement that returns the foundColumns.
func (o *offsetTable) read(ctx context.Context, rows []dbsink.OffsetRow, sql string) ([]dbsink.OffsetRow, error) {
	var found []dbsink.OffsetRow
	texts, err := o.run(ctx, rows, sql)
	for _, row := range texts {
		found = append(found, offsetRow(row))
	}
	return found, err
}

func offsetRow(row []string) dbsink.OffsetRow {
	number, _ := strconv.ParseInt(row[1], 10, 32)
	stored, _ := strconv.ParseInt(row[3], 10, 64)
	return dbsink.OffsetRow{Topic: row[0], Number: int32(number), Lineage: row[2], Stored: stored, Last: row[4]}
}

// run runs a statement with the group, the connector, the [offsetRows] and the owner.
func (o *offsetTable) run(ctx context.Context, rows []dbsink.OffsetRow, sql string) ([][]string, error) {
	encoded, err := json.Marshal(rows)
	if err != nil {
		return nil, err
	}
	return o.db.query(ctx, sql, o.owner.Group, o.owner.Connector, string(encoded), o.owner.ID)
}

const ofOthers = " WHERE worker_group = $1 AND connector <> $2"

func (o *offsetTable) Others(ctx context.Context) (all []dbsink.NamedRow, err error) {
	rows, err := o.db.query(ctx, "SELECT "+foundColumns+", connector FROM "+o.table+ofOthers,
		o.owner.Group, o.owner.Connector)
	for _, row := range rows {
		all = append(all, dbsink.NamedRow{Connector: row[5], OffsetRow: offsetRow(row)})
	}
	return all, err
}

func (o *offsetTable) ReplaceInOthers(ctx context.Context, old, replacement string) error {
	_, err := o.db.query(ctx, "UPDATE "+o.table+" SET last_record = replace(last_record, $3, $4)"+ofOthers+
		" AND strpos(last_record, $3) > 0", o.owner.Group, o.owner.Connector, old, replacement)
	return err
}

func (o *offsetTable) IsEmpty(ctx context.Context, t *dbsink.Table) (bool, error) {
	const insufficientPrivilege = "42501"
	rows, err := o.db.query(ctx, "SELECT 1 FROM "+t.SQL+" LIMIT 1")
	if postgres.SQLState(err) == insufficientPrivilege {
		return false, nil
	}
	return len(rows) == 0, err
}

// Identify takes the OID, which outlasts any change of a table.
func (o *offsetTable) Identify(ctx context.Context, t *dbsink.Table) (dbsink.Identity, error) {
	rows, err := o.db.query(ctx, "SELECT oid, to_regclass($2)::oid FROM pg_class "+
		"WHERE oid = to_regclass($1) AND relkind IN ('r', 'p')", t.SQL, o.table)
	if len(rows) == 0 {
		return dbsink.Identity{}, err
	}
	return dbsink.Identity{Instance: rows[0][0], Basis: rows[0][1]}, err
}
