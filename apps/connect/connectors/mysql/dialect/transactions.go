package dialect

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
)

// otherStatement matches a statement that gives no row a timestamp or an ID.
var otherStatement = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?is)^(\s|\(|/\*[^!].*?\*/)*` +
		`(SELECT|SHOW|EXPLAIN|SET|START|BEGIN|COMMIT|ROLLBACK|ALTER|CREATE|DROP|ANALYZE|OPTIMIZE|CHECK|CHECKSUM)\b`)
})

// writer matches a transaction with changes in InnoDB's status: its ID, seconds and thread.
var writer = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)^---TRANSACTION (\d+), ACTIVE (?:\(PREPARED\) )?(\d+) sec.*\n` +
		`(?:mysql tables in use.*\n)?.*undo log entries.*\n(?:\w+ thread id (\d+))?`)
})

// Transactions never includes those that have only read, since NOW() is the start of a statement.
// It lists the running statements first: they can wait for a lock before their transactions begin.
func (db *database) Transactions(ctx context.Context, _ bool) ([]polling.Transaction, error) {
	readOnly, err := db.conn.QueryRow(ctx, "SELECT @@global.read_only NOT IN ('0', 'OFF') OR @@innodb_read_only")
	if err != nil {
		return nil, err
	}
	threads, err := db.conn.Query(ctx, "SHOW PROCESSLIST")
	if err != nil {
		return nil, err
	}
	all, isReplica := findStatements(threads)
	if isReplica || readOnly.Int(0) != 0 {
		return nil, &polling.HiddenError{Cause: "a replica does not show the open transactions of its primary",
			Remedy: "poll the primary"}
	}
	// The view innodb_trx is a cache, which is not refreshed while it has frequent readers.
	status, err := db.conn.QueryRow(ctx, "SHOW ENGINE INNODB STATUS")
	switch {
	case mysql.IsDenied(err):
		return nil, &polling.HiddenError{Cause: "the user cannot see the open transactions",
			Remedy: "GRANT PROCESS ON *.* TO " + db.account}
	case err != nil:
		return nil, err
	}
	writers, isWhole := findWriters(status.Text(2))
	if !isWhole {
		return nil, &polling.HiddenError{Cause: "InnoDB's status lists only some of the open transactions",
			Remedy: "turn innodb_status_output_locks off"}
	}
	return append(all, writers...), nil
}

// findStatements returns the statements of SHOW PROCESSLIST that may write.
func findStatements(threads []mysql.Row) (all []polling.Transaction, isReplica bool) {
	const id, user, command, seconds, statement = 0, 1, 4, 5, 7
	for _, t := range threads {
		isReplica = isReplica || (t.Text(user) == "system user" && t.Text(command) != "Daemon")
		if sql := t.Text(statement); sql != "" && !otherStatement().MatchString(sql) {
			all = append(all, polling.Transaction{Session: "the connection " + t.Text(id),
				Age: ageOf(t.Int(seconds)), HasAge: true})
		}
	}
	return all, isReplica
}

func findWriters(status string) (all []polling.Transaction, isWhole bool) {
	_, list, hasList := strings.Cut(status, "\nLIST OF TRANSACTIONS FOR EACH SESSION:")
	for _, match := range writer().FindAllStringSubmatch(list, -1) {
		seconds, _ := strconv.ParseInt(match[2], 10, 64)
		t := polling.Transaction{ID: match[1], Session: "the connection " + match[3], Age: ageOf(seconds),
			HasAge: true, CanContinue: true}
		if match[3] == "" {
			t.Session = "the prepared transaction " + t.ID
		}
		all = append(all, t)
	}
	return all, hasList && !strings.Contains(status, "\n... truncated...\n")
}

// ageOf rounds up, since the server counts whole seconds.
func ageOf(seconds int64) time.Duration { return time.Duration(max(seconds, 0)+1) * time.Second }
