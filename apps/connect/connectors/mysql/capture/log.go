package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// serverLog finds places in a server's binlog.
type serverLog struct {
	binlog.Server
	db       *mysql.Conn
	serverID int64
	// identity is the server's UUID, or MariaDB's server ID.
	identity string
	// origins has the servers whose GTIDs count at a failover.
	origins core.Filter
	// hasIgnoredGTIDs is set if a failover has needed that filter.
	hasIgnoredGTIDs bool
}

func (o *options) openLog(ctx context.Context, db *mysql.Conn) (l *serverLog, err error) {
	l = &serverLog{db: db, origins: o.origins}
	l.Server = binlog.Server{IsMariaDB: db.Version.IsMariaDB, SilenceMax: o.silenceMax(),
		Dial: func(ctx context.Context) (raw *client.Conn, err error) {
			conn, err := o.connect(ctx)
			if err != nil {
				return nil, err
			}
			err = conn.Do(ctx, func(c *client.Conn) error {
				raw = c
				return nil
			})
			return raw, err
		}}
	l.identity, l.serverID, err = readIdentity(ctx, db)
	return l, err
}

func readIdentity(ctx context.Context, db *mysql.Conn) (identity string, id int64, err error) {
	query := "SELECT @@server_uuid, @@server_id"
	if db.Version.IsMariaDB {
		query = "SELECT @@global.server_id, @@global.server_id"
	}
	row, err := db.QueryRow(ctx, query)
	return row.Text(0), row.Int(1), err
}

// readEnd returns the end of the log. Its GTIDs can lack transactions that are still committing.
func readEnd(ctx context.Context, db *mysql.Conn) (binlog.Place, error) {
	gtidQuery, endQuery := "SELECT IF(@@gtid_mode = 'ON', @@global.gtid_executed, '')", "SHOW MASTER STATUS"
	if db.Version.IsMariaDB {
		gtidQuery = "SELECT @@gtid_binlog_pos"
	} else if db.Version.AtLeast(8, 2, 0) {
		endQuery = "SHOW BINARY LOG STATUS"
	}
	gtids, err := db.QueryRow(ctx, gtidQuery)
	if err != nil {
		return binlog.Place{}, err
	}
	end, err := db.QueryRow(ctx, endQuery)
	if err == nil && end == nil {
		err = errors.New("the server has no binlog: start it with --log-bin")
	}
	return binlog.Place{File: end.Text(0), Pos: end.Int(1), GTIDs: strings.ReplaceAll(gtids.Text(0), "\n", "")}, err
}

// logFiles has the end of each file of the log, the oldest first. It is never empty.
type logFiles []binlog.Place

func readFiles(ctx context.Context, db *mysql.Conn) (files logFiles, err error) {
	rows, err := db.Query(ctx, "SHOW BINARY LOGS")
	for _, row := range rows {
		files = append(files, binlog.Place{File: row.Text(0), Pos: row.Int(1)})
	}
	if err == nil && files == nil {
		err = errors.New("the server lists no binlog files")
	}
	return files, err
}

func (f logFiles) has(p binlog.Place) bool {
	return slices.ContainsFunc(f, func(end binlog.Place) bool { return end.File == p.File && p.Pos <= end.Pos })
}

func (f logFiles) bytesAfter(p binlog.Place) (total int64) {
	for _, end := range f {
		if end.File == p.File {
			total += max(end.Pos-p.Pos, 0)
		} else if p.Before(end) {
			total += end.Pos
		}
	}
	return total
}

func fileStart(p binlog.Place) binlog.Place { return binlog.Place{File: p.File, Pos: binlog.FirstPos} }

// gap is the cause for which the log does not continue an offset.
type gap string

func (g gap) Error() string { return string(g) }

// gapOf returns the cause in an error of the server or in a gap, or "".
func gapOf(err error) gap {
	if refusal, is := errors.AsType[*binlog.Refusal](err); is {
		return gap(refusal.Message)
	}
	cause, _ := errors.AsType[gap](err)
	return cause
}

// moveTo sets a position's place and its proof.
func (l *serverLog) moveTo(ctx context.Context, p *position, to binlog.Place) (err error) {
	p.Place = to
	p.Server = l.identity
	p.Mark, err = l.MarkAt(ctx, fileStart(to))
	return err
}

// moveToEnd puts a position at the end of the log, with exactly the GTIDs before it.
func (l *serverLog) moveToEnd(ctx context.Context, p *position) error {
	end, err := readEnd(ctx, l.db)
	switch {
	case err != nil:
		return err
	case end.GTIDs == "":
		return l.moveTo(ctx, p, end)
	}
	p.GTIDs = end.GTIDs
	return l.locate(ctx, p)
}

// resume makes sure that the log continues a position, and moves it after a failover.
func (l *serverLog) resume(ctx context.Context, p *position) error {
	files, err := readFiles(ctx, l.db)
	if err != nil {
		return err
	}
	// The server lists a file that it cannot open with the size 0.
	if p.Server == l.identity && slices.Contains(files, binlog.Place{File: p.File}) {
		return fmt.Errorf("%w: %s cannot be opened", binlog.ErrUnreadable, p.File)
	}
	isFound := files.has(p.Place)
	if isFound && p.Server == "" {
		isFound, err = l.align(ctx, p)
	} else if isFound {
		isFound, err = l.hasMark(ctx, p)
	}
	if isFound || err != nil {
		return err
	}
	if cause := judgeLostPlace(p, l.identity, files); cause != "" {
		return cause
	}
	p.Event = 0 // another server divides rows into other events
	p.Row = 0
	if p.Server != l.identity {
		return l.failOver(ctx, p)
	}
	return l.locate(ctx, p)
}

func (l *serverLog) hasMark(ctx context.Context, p *position) (bool, error) {
	if p.Server != l.identity && p.Mark.Pos == binlog.FirstPos { // files can begin at once
		return false, nil
	}
	mark, err := l.MarkAt(ctx, binlog.Place{File: p.File, Pos: p.Mark.Pos})
	// In the log of another server, the place can be within an event.
	if gapOf(err) != "" || (p.Server != l.identity && p.GTIDs != "" && errors.Is(err, binlog.ErrUnreadable)) {
		return false, nil
	}
	if mark == p.Mark {
		p.Server = l.identity
	}
	return mark == p.Mark, err
}

// judgeLostPlace decides on a position whose place the log lacks. It returns "" if the GTIDs may be
// tried. A server that has gone back gives its old GTIDs to new transactions.
func judgeLostPlace(p *position, server string, files logFiles) gap {
	isPurged, place := p.Before(fileStart(files[0])), p.Place.String()
	switch {
	case p.Server == server && !isPurged:
		return gap("the binlog no longer has the offset's events at " + place + ": the server was restored or reset, " +
			"or is another server with the same ID")
	case p.GTIDs != "":
		return ""
	case p.Server != server && p.Server != "":
		return gap("the offset " + place + " is from another server, and a failover needs gtid_mode=ON")
	case isPurged:
		return gap("the binlog " + p.File + " has been purged: raise binlog_expire_logs_seconds")
	}
	return gap("the offset " + place + " fits no event of this binlog, so it may be from another server")
}

// align moves an offset of Debezium or of an operator to the start of its transaction, and gives it
// a proof. It returns false if the log contradicts the offset.
func (l *serverLog) align(ctx context.Context, p *position) (fits bool, err error) {
	claimed, err := binlog.ParseGTIDs(p.GTIDs, l.IsMariaDB)
	if err != nil {
		return false, nil
	}
	known, _ := binlog.ParseGTIDs("", l.IsMariaDB)
	place := fileStart(p.Place)
	var previous, next binlog.Group
	// older is the last transaction but one. Debezium's GTIDs can lack the last, or have the next.
	var older, last binlog.GTID
	err = l.Scan(ctx, place, p.Place, func(g *binlog.Group) (bool, error) {
		if p.Before(g.End) {
			next = *g
			return false, nil
		}
		previous = *g
		place = g.End
		if g.GTID != (binlog.GTID{}) {
			older, last = last, g.GTID
		}
		return true, known.Add(g)
	})
	fits = place.Pos == p.Pos
	if err == nil && !fits {
		err = l.Visit(ctx, &next, func(e *binlog.Event, _ bool) error {
			fits = fits || e.Pos == p.Pos
			return nil
		})
	}
	place.GTIDs = known.String()
	if err := errors.Join(err, known.Add(&next)); err != nil {
		return false, err
	}
	ids := []int64{0, l.serverID, int64(previous.ServerID), int64(next.ServerID)}
	hasGTIDs := known.Contains(claimed) && (older == binlog.GTID{} || claimed.Has(older))
	if !fits || !slices.Contains(ids, p.ServerID) || (p.GTIDs != "" && !hasGTIDs) {
		return false, nil
	}
	// Debezium also counts between transactions.
	if !l.IsMariaDB && place.Pos == p.Pos && p.Row == 0 {
		p.Event = 0
	}
	return true, l.moveTo(ctx, p, place)
}
