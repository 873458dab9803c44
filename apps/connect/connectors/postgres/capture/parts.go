package capture

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

const partGoneCause = "a partition was detached, dropped, truncated or rewritten"

// isAttachedSQL is true if no column of the partition c is as CREATE TABLE has left it. ATTACH
// PARTITION updates all of them but the system's.
const isAttachedSQL = `relispartition AND NOT EXISTS (SELECT FROM pg_attribute own JOIN pg_attribute first USING (attrelid)
	WHERE attrelid = c.oid AND own.attnum > 0 AND first.attnum = -1 AND own.xmin = first.xmin AND own.cmin = first.cmin)`

// unloggedParts returns the OIDs of the partitions that have no events.
func (l *listed) unloggedParts() (oids []uint32) {
	for _, p := range l.parts {
		if !p.IsLogged {
			oids = append(oids, p.OID)
		}
	}
	slices.Sort(oids)
	return oids
}

// hasLogged reports whether one of these partitions is logged.
func (l *listed) hasLogged(oids []uint32) bool {
	return slices.ContainsFunc(l.parts, func(p *catalogTable) bool {
		return p.IsLogged && slices.Contains(oids, p.OID)
	})
}

// measureAttached returns [recall.attached] for some tables. It counts a locked partition as
// filled.
func (d *database) measureAttached(ctx context.Context, tables map[uint32]*listed, old map[uint32]bool) (
	map[uint32]bool, error) {
	next := map[uint32]bool{}
	for _, t := range tables {
		for _, p := range t.parts {
			isEmpty, isKnown := old[p.File]
			if p.IsAttached && !isKnown {
				err := d.scan(ctx, `SELECT CASE WHEN EXISTS (SELECT FROM pg_locks
						WHERE relation = $1 AND mode = 'AccessExclusiveLock')
					THEN false ELSE coalesce(pg_relation_size($1::oid) = 0, false) END`, []any{p.OID}, &isEmpty)
				if err != nil {
					return nil, err
				}
			}
			if p.IsAttached {
				next[p.File] = isEmpty
			}
		}
	}
	return next, nil
}

// readWriters returns [recall.writers] for some tables. It reads only the files that have replaced
// others. A partition that cannot be read has no old row.
func (d *database) readWriters(ctx context.Context, tables map[uint32]*listed, r recall) (map[uint32]uint32, error) {
	next := map[uint32]uint32{}
	for _, t := range tables {
		for _, p := range t.parts {
			writer, isKnown := r.writers[p.File]
			if !isKnown && p.File != p.OID && slices.Contains(r.begun, t.OID) {
				err := d.exec(ctx, "BEGIN; SET LOCAL lock_timeout = '2s'")
				if err == nil {
					err = d.each(ctx, "SELECT w::text::int8 FROM (SELECT xmin AS w FROM "+p.from()+
						" LIMIT 10000) sample ORDER BY age(w) DESC LIMIT 1", nil, []any{&writer}, func() {})
				}
				if err == nil || postgres.SQLState(err) != "" {
					err = d.exec(ctx, "ROLLBACK")
				}
				if err != nil {
					return nil, err
				}
			}
			next[p.File] = writer
		}
	}
	return next, nil
}

// keepsRows reports whether a table has the same partitions, and each new file has a row from the
// time of the old one. VACUUM FULL and CLUSTER keep the transactions of rows. TRUNCATE, SET LOGGED
// and other rewrites leave none that is older than themselves.
func (k known) keepsRows(t *listed, writers map[uint32]uint32) bool {
	isRefilled := func(file uint32) bool {
		_, isKnown := slices.BinarySearch(k.Files, file)
		return !isKnown && (k.Since == 0 || writers[file] == 0 || int32(writers[file]-k.Since) >= 0)
	}
	return k.Links == t.links && len(k.Files) == len(t.files) && !slices.ContainsFunc(t.files, isRefilled)
}

// compareParts judges the rows that partitions have taken away or brought without events.
//
// A table's first file has its OID. So a partition with another one was rewritten, as by SET LOGGED
// or TRUNCATE, which the catalog does not tell apart.
func (s *tableState) compareParts(old known, t *listed, r recall) {
	if old.keepsRows(t, r.writers) {
		return
	}
	var changes []core.Change
	isGone := slices.ContainsFunc(old.Files, func(file uint32) bool {
		_, exists := slices.BinarySearch(t.files, file)
		return !exists
	})
	for _, p := range t.parts {
		switch _, isKnown := slices.BinarySearch(old.Files, p.File); {
		case isKnown, r.attached[p.File]:
		case p.IsAttached && old.Links != t.links:
			changes = append(changes, core.RowsAdded.Because("a table was attached as a partition"))
		case p.File != p.OID:
			isGone = true
			changes = append(changes, core.RowsAdded.Because("a rewritten partition may have been unlogged"))
		}
	}
	if isGone {
		changes = append(changes, core.RowsRemoved.Because(partGoneCause))
	}
	if old.Links != 0 && old.Links != t.links && slices.Equal(old.Files, t.files) {
		changes = append(changes, core.RowsRemoved.Because(
			"a partition was detached and attached again, and its changes meanwhile have no events"))
	}
	s.judge(t, changes...)
}

// followPart judges a partition that has changes and is gone before a listing shows it. Before its
// first change, pgoutput describes its table and then itself.
func (r *stream) followPart(ctx context.Context, t *table, described uint32) error {
	isListed := func() bool {
		p := r.tables.remembered.all[described]
		table := r.tables.remembered.all[t.oid]
		return table == nil || p != nil && slices.Contains(p.names, table.String())
	}
	if described == 0 || described == t.oid || isListed() {
		return nil
	}
	err := r.awaitListing(ctx)
	if now := r.tables.remembered.captured[t.oid]; err == nil && now != nil && !isListed() {
		r.tables.judge(now, core.RowsRemoved.Because(partGoneCause))
	}
	return err
}
