package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// lockPrefix and an owner name the lock that a session holds during a transaction.
const lockPrefix = "troupe connect sink "

type database struct {
	conn    *mysql.Conn
	options *dbsink.Options
	// name is that of the URL's database, or empty.
	name string
	// account is the user, as GRANT names it.
	account string
	// packetMax is max_allowed_packet.
	packetMax int
	// lock is the literal of the name that the transaction has locked, or empty.
	lock    string
	effects map[dbsink.TableName]effects
	// changesDoubles is set if the server can change the last bits of a double in JSON.
	changesDoubles bool
	// buffer is reused for each statement with rows.
	buffer []byte
}

func dial(ctx context.Context, server *mysql.Server, o *dbsink.Options) (dbsink.Database, error) {
	conn, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	db := &database{conn: conn, options: o, name: server.Database.Text, effects: map[dbsink.TableName]effects{}}
	if err := db.prepareSession(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return db, nil
}

func (db *database) prepareSession(ctx context.Context) error {
	row, err := db.queryRow(ctx, "SELECT CURRENT_USER(), @@max_allowed_packet, @@sql_mode, @@binlog_format")
	if err != nil {
		return err
	}
	at := strings.LastIndexByte(row.Text(0), '@')
	db.account = literal(row.Text(0)[:max(at, 0)]) + "@" + literal(row.Text(0)[at+1:])
	db.packetMax = int(row.Int(1))
	if !db.conn.Version.IsMariaDB { // its JSON is text
		const double = "[0.9999999999999999]"
		parsed, err := db.queryRow(ctx, "SELECT CAST(CAST('"+double+"' AS JSON) AS CHAR)")
		if err != nil {
			return err
		}
		db.changesDoubles = parsed.Text(0) != double
	}
	o := db.options
	set := fmt.Sprintf("SET sql_mode = '%s', innodb_lock_wait_timeout = %d, lock_wait_timeout = %[2]d, autocommit = 1, "+
		"completion_type = 0, sql_safe_updates = 0, unique_checks = 1",
		sqlMode(row.Text(2), o.TrustsTables), max(o.Timeout.Milliseconds()/4000, 1))
	if !o.TrustsTables {
		set += ", time_zone = '+00:00'"
	}
	if o.IsReplica {
		set += ", foreign_key_checks = 0"
	}
	// Literals rely on the character set and on sql_mode, which a URL's parameters may have set.
	statements := []string{"SET NAMES utf8mb4", set}
	if row.Text(3) != "STATEMENT" { // that format needs the locks of gaps, which cause deadlocks
		statements = append(statements, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
	}
	return db.run(ctx, statements...)
}

// sqlMode returns that of a session. It is strict, as with a JDBC driver, and has the usual syntax.
// With keepsValueRules, the server's rules for zeros and fractions stay.
func sqlMode(server string, keepsValueRules bool) string {
	mode := "STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION"
	if !keepsValueRules {
		return mode + ",NO_AUTO_VALUE_ON_ZERO"
	}
	for name := range strings.SplitSeq(server, ",") {
		switch name {
		case "NO_ZERO_DATE", "NO_ZERO_IN_DATE", "ALLOW_INVALID_DATES", "NO_AUTO_VALUE_ON_ZERO",
			"ERROR_FOR_DIVISION_BY_ZERO", "TIME_TRUNCATE_FRACTIONAL", "TIME_ROUND_FRACTIONAL":
			mode += "," + name
		}
	}
	return mode
}

// Begin goes on without the lock on a server that has none, such as Galera. A later owner then
// waits for the transaction instead of ending it.
func (db *database) Begin(ctx context.Context, owner string) error {
	lock := literal(lockPrefix + owner)
	if db.run(ctx, "DO GET_LOCK("+lock+", 0)") == nil {
		db.lock = lock
	}
	return db.run(ctx, "BEGIN")
}

func (db *database) Commit(ctx context.Context) error { return db.endTransaction(ctx, "COMMIT") }

func (db *database) Rollback(ctx context.Context) error { return db.endTransaction(ctx, "ROLLBACK") }

func (db *database) endTransaction(ctx context.Context, verb string) error {
	if err := db.run(ctx, verb); err != nil || db.lock == "" {
		return err
	}
	lock := db.lock
	db.lock = ""
	return db.run(ctx, "DO RELEASE_LOCK("+lock+")")
}

func (db *database) Close() { db.conn.Close() }

// run runs statements until one fails.
func (db *database) run(ctx context.Context, statements ...string) error {
	for _, sql := range statements {
		if _, err := db.exec(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

// exec returns the number of rows that a statement has changed.
func (db *database) exec(ctx context.Context, sql string) (int, error) {
	const headerBytes = 16
	if len(sql)+headerBytes > db.packetMax { // the server would end the session
		return 0, fmt.Errorf("%w: run SET GLOBAL max_allowed_packet = %d", errTooLarge, (len(sql)>>20+2)<<20)
	}
	ctx, cancel := context.WithTimeout(ctx, db.options.Timeout)
	defer cancel()
	result, err := db.conn.Exec(ctx, sql)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("a statement took longer than statement.timeout.ms: %w", err)
	}
	return int(result.AffectedRows), err
}

func (db *database) query(ctx context.Context, sql string) ([]mysql.Row, error) {
	ctx, cancel := context.WithTimeout(ctx, db.options.Timeout)
	defer cancel()
	return db.conn.Query(ctx, sql)
}

// queryRow returns the first row, or nil.
func (db *database) queryRow(ctx context.Context, sql string) (mysql.Row, error) {
	rows, err := db.query(ctx, sql)
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0], err
}

// qualify gives a name its database.
func (db *database) qualify(name dbsink.TableName) dbsink.TableName {
	name.Schema = cmp.Or(name.Schema, db.name)
	return name
}

func (db *database) quote(name dbsink.TableName) string {
	return mysql.Quote(db.qualify(name).Schema, name.Table)
}
