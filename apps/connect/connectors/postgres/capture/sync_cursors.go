package capture

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// heldCursor has the rows of a table without a key, which must all come from one snapshot. The
// server copies them at the commit, so the table's lock does not last through the reading.
type heldCursor struct {
	name string
	// own is nil unless the table is large, and its commit runs beside the stream.
	own    *database
	cancel context.CancelFunc
	// copied is closed after that commit, whose result is in err.
	copied chan struct{}
	err    error
}

// openCursor runs within a snapshot. The cursor of a large table takes the session with it.
func (s *syncer) openCursor(ctx context.Context, f *followed, rows int64) error {
	const largeRows, sessionsMax = 20_000, 4
	sessions := 0
	for _, c := range s.cursors {
		if c.own != nil {
			sessions++
		}
	}
	if rows >= largeRows && sessions >= sessionsMax {
		return errBusy
	}
	c := &heldCursor{name: fmt.Sprint("rows_", f.entry.OID)}
	if err := s.db.exec(ctx, "DECLARE "+c.name+" NO SCROLL CURSOR WITH HOLD FOR "+f.query().sql()); err != nil {
		return err
	}
	s.cursors[f] = c
	if rows < largeRows {
		return nil
	}
	next, err := s.options.connectForSync(ctx)
	if err != nil {
		return err
	}
	c.own = s.db
	s.db = next
	c.copied = make(chan struct{})
	ctx, c.cancel = context.WithCancel(ctx)
	go func() {
		defer close(c.copied)
		_, c.err = c.own.conn.Exec(ctx, "COMMIT")
	}()
	return nil
}

// session returns the session that has the rows, or errBusy while the server copies them.
func (c *heldCursor) session(shared *database) (*database, error) {
	if c.own == nil {
		return shared, nil
	}
	select {
	case <-c.copied:
		return c.own, c.err
	default:
		return nil, errBusy
	}
}

func (c *heldCursor) endSession() {
	if c.own != nil {
		c.cancel()
		<-c.copied
		c.own.close()
	}
}

// closeCursors closes the cursors that no reading needs any more.
func (s *syncer) closeCursors(ctx context.Context) error {
	const undefinedCursor = "34000"
	for f, c := range s.cursors {
		if f.Phase == tablestatus.Reading && f.border.End == 0 && s.followed[f.SyncedTable] == f {
			continue
		}
		delete(s.cursors, f)
		if c.own != nil {
			c.endSession()
		} else if err := s.db.exec(ctx, "CLOSE "+c.name); err != nil && postgres.SQLState(err) != undefinedCursor {
			return err
		}
	}
	return nil
}
