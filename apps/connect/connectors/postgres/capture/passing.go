package capture

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// A migration can give a table or a column a name or a type that no listing ever shows. Only the
// stream has it, with the changes of that time.

// horizon has the transactions that had ended when a listing began.
type horizon struct {
	// oldest is the first that had not, and next the first that had not begun.
	oldest, next uint32
	running      []uint32
}

func (d *database) readHorizon(ctx context.Context) (h horizon, err error) {
	err = d.scan(ctx, `SELECT txid_snapshot_xmin(s) % 4294967296, txid_snapshot_xmax(s) % 4294967296,
			ARRAY(SELECT txid_snapshot_xip(s) % 4294967296)
		FROM txid_current_snapshot() s`, nil, &h.oldest, &h.next, &h.running)
	return h, err
}

func (h horizon) has(transaction uint32) bool {
	return int32(transaction-h.next) < 0 && !slices.Contains(h.running, transaction)
}

// describe returns a table for the changes that follow its description, or nil. If that differs
// from what the position knows, it first waits for a listing that shows the outcome.
func (r *stream) describe(ctx context.Context, described pglogrepl.RelationMessage) (*table, error) {
	oid := described.RelationID
	r.tables.remember()
	if hasTopic, err := r.followName(ctx, &described); !hasTopic {
		return nil, err
	}
	t, err := r.db.describe(ctx, &described, r.tables.remembered.captured[oid], r.at.Known[oid],
		r.at.Layouts[oid].Excluded)
	if err != nil || r.tables.unknownColumn(t) == "" {
		return t, err
	}
	if err := r.awaitListing(ctx); err != nil {
		return nil, err
	}
	now := r.tables.remembered.captured[oid]
	t, err = r.db.describe(ctx, &described, r.tables.remembered.captured[oid], r.at.Known[oid],
		r.at.Layouts[oid].Excluded)
	if err != nil || now == nil {
		return t, err
	}
	if name := r.tables.unknownColumn(t); name != "" {
		r.tables.judge(now, core.ValuesChanged.Because(name+" was altered right after it was written"))
	}
	return t, nil
}

// unknownColumn names a field that the table's layout lacks, unless it is to be read again anyway.
func (s *tableState) unknownColumn(t *table) string {
	l, isKnown := s.at.Layouts[t.oid]
	now := s.compared.captured[t.oid]
	if !isKnown || l.IsAltered || now == nil {
		return ""
	}
	known := slices.Collect(slices.Chunk(l.Columns, columnBytes))
	for _, i := range t.allowed {
		sent := attribute{Name: t.columns[i].Name, Type: t.columns[i].typeOID}.hashes()
		isGenerated := slices.ContainsFunc(now.attributes, func(a attribute) bool {
			return a.Generated == t.columns[i].Name
		})
		if !isGenerated && !slices.ContainsFunc(known, func(hashes []byte) bool { return bytes.Equal(hashes, sent) }) {
			return t.columns[i].Name
		}
	}
	return ""
}

// awaitListing brings the position up to a listing that has the present transaction. The wait is
// bounded, since a commit can itself wait for this connector as a synchronous standby.
func (r *stream) awaitListing(ctx context.Context) error {
	const patience = 30 * time.Second
	for began := time.Now(); time.Since(began) < patience; {
		if l := r.tables.listing.Load(); l.horizon.has(r.transaction.id) || l.began.Sub(began) > 2*time.Second {
			break
		}
		if !delay.For(ctx, linger) {
			return context.Cause(ctx)
		}
	}
	r.tables.remember()
	return nil
}
