package capture

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// MariaDB reports the place in the log that a transaction sees. MySQL does not, so the transaction
// begins between two places, and is exact for each table that the log has no change of between
// them. Only a table that is written all the time needs a lock, for as long as a transaction takes
// to begin.

const beginView = "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"

// errStale ends a view in which a table cannot be read any more. A new one continues.
var errStale = errors.New("the table has changed since the snapshot began")

// view is a transaction that sees tables as they are at the source's position.
type view struct {
	*mysql.Conn
	// only is zero, or the one table that it is valid for.
	only schema.Name
	// changed has tables that it is not valid for.
	changed map[schema.Name]bool
	// scanned is the place up to which the log has been searched for later DDL.
	scanned binlog.Place
	// isLocked is set if a lock stands in for the transaction.
	isLocked bool
}

func (v *view) shows(name schema.Name) bool {
	return v != nil && !v.changed[name] && (v.only == schema.Name{} || v.only == name)
}

func (v *view) noteChange(name schema.Name) {
	if v != nil {
		v.changed[name] = true
	}
}

func quoteTable(name schema.Name) string { return mysql.Quote(name.Database, name.Table) }

// connectReader returns a session for the rows of snapshots. It waits a second for a lock.
func (o *options) connectReader(ctx context.Context) (*mysql.Conn, error) {
	conn, err := o.connect(ctx)
	if err != nil {
		return nil, err
	}
	limit := "max_execution_time"
	if conn.Version.IsMariaDB {
		limit = "max_statement_time"
	}
	err = conn.ExecAll(ctx, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", values.Session+
		", lock_wait_timeout = 1, net_write_timeout = 86400, wait_timeout = 86400, sql_big_selects = 1, "+limit+" = 0")
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// connectView replaces the view by a session without a transaction.
func (s *snapshots) connectView(ctx context.Context) error {
	s.closeView()
	conn, err := s.options.connectReader(ctx)
	if err != nil {
		return err
	}
	s.view = &view{Conn: conn, changed: map[schema.Name]bool{}}
	return nil
}

// openView sets s.view to one for a table, and streams up to it.
func (s *snapshots) openView(ctx context.Context, name schema.Name) error {
	if err := s.connectView(ctx); err != nil {
		return err
	}
	hasVersions, err := s.hasVersions(ctx, name)
	var place binlog.Place
	switch {
	case err != nil:
	case !hasVersions:
		place, err = s.holdLock(ctx, name)
	case s.db.Version.IsMariaDB:
		place, err = beginAfter(ctx, s.view.Conn, s.at.Place)
	default:
		if isOpen, err := s.beginBetweenChanges(ctx, name); isOpen || err != nil {
			return err
		}
		place, err = s.beginUnderLock(ctx, name)
	}
	if err == nil {
		err = s.catchUp(ctx, place)
	}
	clear(s.view.changed)
	return err
}

func (s *snapshots) closeView() {
	if s.view != nil {
		s.view.Close()
		s.view = nil
	}
}

// hasVersions reports whether a table's engine has consistent reads, unlike MyISAM, Aria and
// MEMORY.
func (s *snapshots) hasVersions(ctx context.Context, name schema.Name) (bool, error) {
	row, err := s.db.QueryRow(ctx,
		"SELECT ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?",
		name.Database, name.Table)
	return slices.Contains([]string{"", "innodb", "rocksdb"}, strings.ToLower(row.Text(0))), err
}

// beginAfter begins a transaction of MariaDB that sees at least up to a place, and returns its own.
func beginAfter(ctx context.Context, conn *mysql.Conn, earliest binlog.Place) (place binlog.Place, err error) {
	for {
		if err := conn.ExecAll(ctx, beginView); err != nil {
			return place, err
		}
		rows, err := conn.Query(ctx, "SHOW SESSION STATUS LIKE 'binlog_snapshot_%'")
		for _, row := range rows {
			switch strings.ToLower(row.Text(0)) {
			case "binlog_snapshot_file":
				place.File = row.Text(1)
			case "binlog_snapshot_position":
				place.Pos = row.Int(1)
			}
		}
		if err == nil && place.File == "" {
			err = errors.New("the server does not report binlog_snapshot_file")
		}
		if err != nil || !place.Before(earliest) {
			return place, err
		}
		delay.For(ctx, 10*time.Millisecond)
	}
}

// beginBetweenChanges tries to open the view at a moment in which a table does not change.
func (s *snapshots) beginBetweenChanges(ctx context.Context, name schema.Name) (isOpen bool, err error) {
	const attempts = 5
	for range attempts {
		from, isVisible, err := s.beginAtEnd(ctx, 200*time.Millisecond)
		if !isVisible || err != nil {
			return false, err
		}
		to, err := readEnd(ctx, s.db)
		if err == nil {
			err = s.catchUp(ctx, from)
		}
		clear(s.view.changed)
		if err == nil {
			err = s.catchUp(ctx, to)
		}
		if err != nil || s.view.shows(name) {
			return true, err
		}
	}
	return false, nil
}

// beginAtEnd returns the end of the log, and then begins the view. isVisible reports whether the
// view is sure to have all commits before that place. It can have later ones too.
func (s *snapshots) beginAtEnd(ctx context.Context, patience time.Duration,
) (end binlog.Place, isVisible bool, err error) {
	end, err = readEnd(ctx, s.db)
	if err == nil && !s.db.Version.IsMariaDB {
		isVisible, err = awaitCommits(ctx, s.db, patience)
	}
	if err == nil {
		err = s.view.ExecAll(ctx, beginView)
	}
	return end, isVisible, err
}

// awaitCommits waits until queries see all that is in MySQL's log. A transaction is logged before
// it becomes visible, and owns its GTID, or the anonymous one, in between.
func awaitCommits(ctx context.Context, db *mysql.Conn, patience time.Duration) (areVisible bool, err error) {
	var waiting []string
	for began := time.Now(); ; delay.For(ctx, time.Millisecond) {
		gtids, err := db.QueryRow(ctx, "SELECT @@global.gtid_owned")
		if err != nil {
			return false, err
		}
		anonymous, err := db.QueryRow(ctx, "SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'")
		if err != nil {
			return false, err
		}
		owners := strings.FieldsFunc(gtids.Text(0), func(r rune) bool { return r == ':' || r == ',' })
		owners = slices.DeleteFunc(owners, func(part string) bool { return !strings.Contains(part, "#") })
		if anonymous.Text(1) != "0" {
			owners = append(owners, "anonymous")
		}
		if waiting != nil {
			owners = slices.DeleteFunc(owners, func(owner string) bool { return !slices.Contains(waiting, owner) })
		}
		waiting = owners
		if len(waiting) == 0 || time.Since(began) > patience {
			return len(waiting) == 0, nil
		}
	}
}

// beginUnderLock begins the view while another session keeps writers from a table.
func (s *snapshots) beginUnderLock(ctx context.Context, name schema.Name) (binlog.Place, error) {
	locker, err := s.options.connectReader(ctx)
	if err != nil {
		return binlog.Place{}, err
	}
	defer locker.Close()
	isLocked, err := s.lock(ctx, locker, name, true)
	if err != nil {
		return binlog.Place{}, err
	}
	if !isLocked {
		return s.beginWithOverlap(ctx, name)
	}
	s.view.only = name
	if err := s.view.ExecAll(ctx, beginView); err != nil {
		return binlog.Place{}, err
	}
	return readEnd(ctx, locker)
}

// holdLock locks a table without consistent reads in the view's session, as a query of it would.
func (s *snapshots) holdLock(ctx context.Context, name schema.Name) (end binlog.Place, err error) {
	s.view.only = name
	if err := s.catchUpToEnd(ctx); err != nil { // little is then left to stream under the lock
		return end, err
	}
	s.view.isLocked, err = s.lock(ctx, s.view.Conn, name, false)
	if err != nil {
		return end, err
	}
	if !s.view.isLocked {
		return s.beginWithOverlap(ctx, name)
	}
	return readEnd(ctx, s.db)
}

func (s *snapshots) catchUpToEnd(ctx context.Context) error {
	end, err := readEnd(ctx, s.db)
	if err != nil {
		return err
	}
	return s.catchUp(ctx, end)
}

// beginWithOverlap is the way without a lock. The stream repeats changes that the view already has.
func (s *snapshots) beginWithOverlap(ctx context.Context, name schema.Name) (binlog.Place, error) {
	const patience = 12 * time.Second // longer than a commit waits for a semisynchronous replica
	s.warnRepeated(name, "it may not be locked")
	end, _, err := s.beginAtEnd(ctx, patience)
	return end, err
}

// lock keeps writers from a table, and returns false if the settings or the grants forbid that.
// A waiting READ lock holds up nobody, but overlapping writers can starve it. A waiting WRITE lock
// holds up the table for a second. The global lock is for a user who has only RELOAD.
func (s *snapshots) lock(ctx context.Context, conn *mysql.Conn, name schema.Name, isBrief bool) (bool, error) {
	const codeReadOnly = 1290
	if !s.options.mayLock() {
		return false, nil
	}
	statements := []string{"LOCK TABLES " + quoteTable(name) + " READ", "LOCK TABLES " + quoteTable(name) + " WRITE"}
	for attempt := 0; ; attempt++ {
		err := conn.ExecAll(ctx, statements[attempt%len(statements)])
		switch code := mysql.Code(err); {
		case mysql.IsDenied(err) && isBrief && attempt == 0 && s.options.mayLockGlobally():
			statements = []string{"FLUSH TABLES WITH READ LOCK"}
		case mysql.IsDenied(err):
			return false, nil
		case code == codeReadOnly:
			statements = statements[:1]
		case code == mysql.CodeUnknownTable, code == mysql.CodeUnknownDatabase:
			return false, errStale
		case code != mysql.CodeLockTimeout && code != mysql.CodeDeadlock:
			return err == nil, err
		default:
			s.task.Report("snapshot", "waits for open transactions on "+text.Escape(name.String()))
			delay.For(ctx, time.Duration(min(attempt, 10))*2*time.Second)
		}
	}
}

func (o *options) mayLock() bool {
	mode := o.Text("snapshot.locking.mode")
	return mode != "none" && mode != "minimal_percona_no_table_locks"
}

func (o *options) mayLockGlobally() bool { return o.Text("snapshot.locking.mode") != "minimal_percona" }
