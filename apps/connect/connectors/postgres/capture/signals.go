package capture

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// receiveSignal obeys an insert if it is one into the signal table. A wrong signal is only
// reported, since a task that failed at it could never pass it.
func (r *stream) receiveSignal(ctx context.Context, insert *change) error {
	if !r.relations[insert.table].hasSignals {
		return nil
	}
	row := insert.after
	if len(row) < 3 {
		r.tables.rejectSignal("all signals", "the signal table needs the columns id, type and data, in this order")
		return nil
	}
	signal := core.NewSignal(row[0].Text, row[1].Text, row[2].Text)
	if signal.Type == "execute-snapshot" {
		if err := r.awaitListing(ctx); err != nil {
			return err
		}
	}
	dropsChunk, err := r.at.Requests.Obey(signal, r.tables.listing.Load().named(), r.task.Log.With("lsn", r.at.LSN))
	if dropsChunk {
		r.window = window{}
	}
	if err != nil {
		r.tables.rejectSignal(signal.ID, err.Error())
	}
	r.tables.reportIncremental("")
	return nil
}

func (s *tableState) rejectSignal(id, cause string) {
	s.at.Rejected = core.RejectSignal(s.task, s.at.Rejected, id, cause)
}

// named returns the tables that a signal can name.
func (l *listing) named() (all core.Captured[uint32]) {
	for _, t := range sorted(l.captured) {
		all = append(all, core.Named[uint32]{ID: t.OID, Name: t.String()})
	}
	return all
}

// requestFault returns why PostgreSQL refuses a request's query for good, or "". Only the errors of
// a query's own text are quoted, since others can have the value of a masked column.
func requestFault(err error) string {
	refusal, isServers := errors.AsType[*pgconn.PgError](err)
	switch {
	case !isServers || refusal.SeverityUnlocalized != "ERROR" || refusal.Code == lockTimeout || strings.HasPrefix(refusal.Code, "40"):
		return ""
	case strings.HasPrefix(refusal.Code, "42") && (refusal.Position > 0 || refusal.Code == noPrivilege):
		return refusal.Message
	}
	return "the query has failed with SQLSTATE " + refusal.Code + ": see PostgreSQL's log"
}

// readRequested takes the blocking snapshots.
func (s *source) readRequested(ctx context.Context, n *snapshot) error {
	for q := &s.at.Requests; len(q.Blocking) > 0; q.Blocking = q.Blocking[1:] {
		first := q.Blocking[0]
		l := n.listing.captured[first.Table]
		if l == nil {
			s.tables.rejectSignal(first.Signal, "its table is not captured")
			continue
		}
		err := s.readQuery(ctx, n, l, cmp.Or(first.Filter, s.options.Overrides[l.String()]))
		if fault := requestFault(err); fault != "" {
			s.tables.rejectSignal(first.Signal, l.String()+": "+fault)
			err = n.unlock(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
