package capture

import (
	"context"
	"slices"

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
	return slices.ContainsFunc(l.parts, func(p *catalogTable) bool { return p.IsLogged && slices.Contains(oids, p.OID) })
}

// arrivalSince looks at the partitions that have new files. cause is set if one was attached.
//
// A table's first file has its OID. So a partition with another one was rewritten, as by SET LOGGED
// or TRUNCATE, which the catalog does not tell apart.
func (l *listed) arrivalSince(old known) (cause string, isRewritten bool) {
	for _, p := range l.parts {
		if _, isKnown := slices.BinarySearch(old.Files, p.File); isKnown {
			continue
		}
		if p.IsAttached && old.Links != l.links {
			cause = "a table was attached as a partition"
		}
		isRewritten = isRewritten || p.File != p.OID
	}
	return cause, isRewritten
}

// compareParts reports the rows that partitions have taken away or brought without events.
func (s *tableState) compareParts(old known, t *listed) {
	isGone := func(file uint32) bool {
		_, exists := slices.BinarySearch(t.files, file)
		return !exists
	}
	cause, isRewritten := t.arrivalSince(old)
	if isRewritten || slices.ContainsFunc(old.Files, isGone) {
		s.judge(t, core.RowsRemoved.Because(partGoneCause))
	}
	if old.Links != 0 && old.Links != t.links && slices.Equal(old.Files, t.files) {
		s.judge(t, core.RowsRemoved.Because(
			"a partition was detached and attached again, and its changes meanwhile have no events"))
	}
	if cause == "" && isRewritten && !s.at.Layouts[t.OID].IsAltered {
		cause = "only if a rewritten partition was unlogged"
	}
	if cause != "" {
		s.judge(t, core.PartitionAttached.Because(cause))
	}
}

// followPart reports a partition that has changes and is gone before a listing shows it. Before its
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
	if err == nil && !isListed() {
		r.tables.warnStale(t.String(), partGoneCause)
	}
	return err
}
