package dialect

import (
	"context"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/polling"
)

// readOnlySuffix ends the application_name of a session that no poll has to wait for.
const readOnlySuffix = " (read-only)"

// transactionsSQL lists the transactions of this database by their locks, which every user sees.
// The start of another user's is NULL without pg_read_all_stats. Autovacuum has no user. A write
// and nextval hold a lock that is stronger than a reader's.
const transactionsSQL = `SELECT virtualtransaction, 'the process ' || l.pid,
	(extract(epoch FROM clock_timestamp() - xact_start) * 1e6)::int8
FROM (SELECT virtualtransaction, pid FROM pg_locks WHERE pid <> pg_backend_pid() GROUP BY 1, 2
	HAVING bool_or(CASE WHEN $1::bool THEN locktype = 'virtualxid'
		ELSE locktype = 'relation' AND mode NOT IN ('AccessShareLock', 'RowShareLock', 'ShareUpdateExclusiveLock') END)
) l JOIN pg_stat_activity a USING (pid)
WHERE datname = current_database() AND usesysid IS NOT NULL AND application_name <> 'pg_dump'
	AND application_name NOT LIKE '%` + readOnlySuffix + `'`

// preparedSQL runs after transactionsSQL, so that it finds a transaction that has left its session.
const preparedSQL = `SELECT transaction FROM pg_prepared_xacts WHERE database = current_database()`

// Transactions includes those that have only read, since now() is the start of a transaction.
func (db *database) Transactions(ctx context.Context, withReaders bool) (all []polling.Transaction, err error) {
	standby := db.run(ctx, "SELECT pg_is_in_recovery()").Read()
	if standby.Err != nil {
		return nil, standby.Err
	}
	if string(standby.Rows[0][0]) == "t" {
		return nil, &polling.HiddenError{Cause: "a standby does not show the open transactions of its primary",
			Remedy: "poll the primary"}
	}
	open := db.run(ctx, transactionsSQL, strconv.FormatBool(withReaders)).Read()
	if open.Err != nil {
		return nil, open.Err
	}
	for _, row := range open.Rows {
		micros, err := strconv.ParseInt(string(row[2]), 10, 64)
		all = append(all, polling.Transaction{ID: string(row[0]), Session: string(row[1]),
			Age: time.Duration(micros) * time.Microsecond, HasAge: err == nil})
	}
	prepared := db.run(ctx, preparedSQL).Read()
	for _, row := range prepared.Rows {
		id := string(row[0])
		all = append(all, polling.Transaction{ID: id, Session: "the prepared transaction " + id, CanContinue: true})
	}
	return all, prepared.Err
}
