package sink

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// database is a connection on which every wait has a timeout. One goroutine uses it at a time.
type database struct {
	conn   *pgconn.PgConn
	server *postgres.Server
	// timeout is a little longer than the server's, whose error is clearer.
	timeout time.Duration
	options *dbsink.Options
	// stages counts the names of temporary tables.
	stages int
	// user and schema are the session's current ones.
	user, schema string
	// lacksTemporary is set if the user may not create temporary tables.
	lacksTemporary bool
	// prepared has the names of prepared statements by their SQL.
	prepared map[string]string
}

func dial(ctx context.Context, server *postgres.Server, o *dbsink.Options) (dbsink.Database, error) {
	session := *server
	if o.IsLenient || o.ReadsStrings { // the server's order of day and month stays
		session.Parameters = map[string]string{"DateStyle": "ISO"}
		maps.Copy(session.Parameters, server.Parameters)
	}
	conn, err := session.Connect(ctx)
	if err != nil {
		return nil, err
	}
	db := &database{conn: conn.PgConn(), server: server, options: o, timeout: o.Timeout + 5*time.Second,
		prepared: map[string]string{}}
	millis := o.Timeout.Milliseconds()
	// The cost makes joins with a batch use the index. A scan of the table for each batch is slower.
	_, err = db.exec(ctx, fmt.Sprintf("SET statement_timeout = %d; SET lock_timeout = %d; SET idle_in_transaction_session_timeout = %d; "+
		"SET client_min_messages = error; SET lc_monetary = 'C'; SET jit = off; SET random_page_cost = 1; "+
		"SET default_transaction_isolation = 'read committed'; SET row_security = %t",
		millis, millis/4, max(millis, time.Minute.Milliseconds()), o.TrustsTables))
	if err == nil {
		err = db.readSession(ctx)
	}
	if err == nil && o.IsSync { // or the server would plan the catalog's queries again for each table
		_, err = db.exec(ctx, "SET plan_cache_mode = force_generic_plan")
	}
	if err == nil && o.IsReplica {
		_, err = db.exec(ctx, "SET session_replication_role = replica")
		if err != nil {
			err = connect.Invalid("session.replication.role", "the user needs GRANT SET ON PARAMETER session_replication_role, "+
				"or before PostgreSQL 15 to be a superuser: %v", err)
		}
	}
	if err != nil {
		postgres.Close(db.conn)
		return nil, err
	}
	return db, nil
}

func (db *database) readSession(ctx context.Context) error {
	rows, err := db.query(ctx, "SELECT current_user, current_schema(), has_database_privilege(current_database(), 'TEMPORARY')")
	if err != nil {
		return err
	}
	db.user = rows[0][0]
	db.schema = rows[0][1]
	db.lacksTemporary = rows[0][2] != "t"
	return nil
}

func (db *database) Begin(ctx context.Context, owner string) error {
	_, err := db.exec(ctx, "BEGIN; SET LOCAL application_name = '"+sessionPrefix+owner+"'")
	return err
}

func (db *database) Commit(ctx context.Context) error {
	_, err := db.exec(ctx, "COMMIT")
	return err
}

func (db *database) Rollback(ctx context.Context) error {
	_, err := db.exec(ctx, "ROLLBACK")
	return err
}

func (db *database) Close() { postgres.Close(db.conn) }

// exec runs statements, and returns the number of rows that the last one has changed.
func (db *database) exec(ctx context.Context, sql string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, db.timeout)
	defer cancel()
	results, err := db.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return 0, err
	}
	return results[len(results)-1].CommandTag.RowsAffected(), nil
}

// execStaged is exec for one statement, in which $1 may be the number of staged lines. $2 has them
// as JSON if there is no temporary table.
func (db *database) execStaged(ctx context.Context, sql string, st *dbsink.Statement) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, db.timeout)
	defer cancel()
	values := [][]byte{[]byte(strconv.Itoa(st.Count)), nil}
	if db.lacksTemporary {
		values[1] = linesAsJSON(st.Lines)
	}
	tag, err := db.conn.ExecParams(ctx, sql, values, []uint32{pgtype.Int8OID, pgtype.JSONOID}, nil, nil).Close()
	return tag.RowsAffected(), err
}

// query runs a statement with arguments. NULL returns as an empty text.
func (db *database) query(ctx context.Context, sql string, args ...string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, db.timeout)
	defer cancel()
	values := make([][]byte, len(args))
	for i, arg := range args {
		values[i] = []byte(arg)
	}
	result := db.execPrepared(ctx, sql, values)
	rows := make([][]string, len(result.Rows))
	for i, row := range result.Rows {
		for _, value := range row {
			rows[i] = append(rows[i], string(value))
		}
	}
	return rows, result.Err
}

// execPrepared keeps the plans of a sync's statements with arguments. The catalog's queries take
// far longer to plan than to run.
func (db *database) execPrepared(ctx context.Context, sql string, values [][]byte) *pgconn.Result {
	const preparedMax = 50
	name := db.prepared[sql]
	if name == "" && (!db.options.IsSync || len(values) == 0 || len(db.prepared) >= preparedMax) {
		return db.conn.ExecParams(ctx, sql, values, nil, nil, nil).Read()
	}
	if name == "" {
		name = "troupe_" + rand.Text()
		if _, err := db.conn.Prepare(ctx, name, sql, nil); err != nil {
			return &pgconn.Result{Err: err}
		}
		db.prepared[sql] = name
	}
	return db.conn.ExecPrepared(ctx, name, values, nil, nil).Read()
}

// copyFrom runs statements of which the last is COPY FROM STDIN.
func (db *database) copyFrom(ctx context.Context, sql string, lines io.Reader) error {
	ctx, cancel := context.WithTimeout(ctx, db.timeout)
	defer cancel()
	_, err := db.conn.CopyFrom(ctx, lines, sql)
	return err
}
