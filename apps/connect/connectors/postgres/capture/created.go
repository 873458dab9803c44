package capture

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
)

// A publication for all tables has every change of a table from its creation on. With
// stream.new.tables, such a table counts as read while it is empty, so its inserts are events. OIDs
// show which tables are new. [tableState.admit] decides on the others.

func (s *tableState) streamsNewTables() bool {
	p := s.publication
	return s.options.wantsFirstChanges() && (p.isAllTables || p.hasAllInserts || !s.options.manages(p))
}

func (o *options) wantsAllInserts(p *publication) bool {
	isImplied := o.behavior.publishesAllInserts && o.Text("publication.autocreate.mode") == "all_tables"
	isAsked := isImplied || o.isOnForOutbox("publication.all.inserts")
	return isAsked && o.manages(p) && o.wantsFirstChanges() && o.Text("snapshot.mode") != "initial_only"
}

// createAllInserts creates that publication if the user may. It does so only before the others,
// because pgoutput fails at a change that is older than one of its publications.
func (d *database) createAllInserts(ctx context.Context, p *publication) error {
	name := p.allInserts()
	mark, exists := p.marks[name]
	if p.hasAllInserts && mark != d.mark() {
		return d.exec(ctx, markSQL(name, d.mark()))
	}
	if exists || !p.isMissing || !d.wantsAllInserts(p) {
		return nil
	}
	err := d.exec(ctx, "CREATE PUBLICATION "+quote(name)+" FOR ALL TABLES WITH ("+p.generatedOption()+
		"publish = 'insert');"+markSQL(name, d.mark()))
	p.hasAllInserts = err == nil
	if postgres.SQLState(err) == noPrivilege {
		return nil
	}
	return err
}

// mayCreateAllInserts tries it, since providers give that right to other roles than superusers.
func (d *database) mayCreateAllInserts(ctx context.Context) (bool, error) {
	err := d.exec(ctx, "BEGIN; CREATE PUBLICATION "+quote(d.ledgerName()+"_trial")+
		" FOR ALL TABLES WITH (publish = '')")
	if err != nil && postgres.SQLState(err) == "" {
		return false, err
	}
	return err == nil, d.exec(ctx, "ROLLBACK")
}

// isUnused reports whether a table is known never to have had a row: its first file is empty, and
// no VACUUM has shortened it.
func (d *database) isUnused(ctx context.Context, oid uint32) (is bool) {
	err := d.scan(ctx, `SELECT relfilenode = oid AND reltuples < 0 AND pg_relation_size(oid) = 0
		FROM pg_class WHERE oid = $1`, []any{oid}, &is)
	return err == nil && is
}

// findBornPublished sets isWhole for the tables that were created below a published table, or in a
// published schema. It passes over those whose capture has begun.
func (d *database) findBornPublished(ctx context.Context, p *publication, captured map[uint32]*listed,
	begun []uint32) error {
	joined := maps.Clone(captured)
	for _, oid := range begun {
		delete(joined, oid)
	}
	if len(joined) == 0 {
		return nil
	}
	condition := `relispartition AND NOT (` + isAttachedSQL + `) AND EXISTS (SELECT FROM pg_publication_rel r
		JOIN pg_inherits ON inhparent = prrelid WHERE prpubid = p.oid AND inhrelid = c.oid AND r.oid < c.oid)`
	if d.version >= schemasVersion {
		condition += ` OR EXISTS (SELECT FROM pg_publication_namespace n
			JOIN pg_depend d ON classid = 'pg_class'::regclass AND objid = c.oid AND refobjid = pnnspid
			JOIN pg_attribute a ON attrelid = c.oid AND attnum = -1 AND a.xmin = d.xmin AND a.cmin = d.cmin
			WHERE pnpubid = p.oid AND n.oid < c.oid)`
	}
	var oid uint32
	return d.each(ctx, `SELECT c.oid FROM pg_class c, pg_publication p
		WHERE pubname = $1 AND c.oid = ANY ($2) AND relfilenode IN (0, c.oid) AND (`+condition+")",
		[]any{p.name, slices.Collect(maps.Keys(joined))}, []any{&oid}, func() { joined[oid].isWhole = true })
}

// noteNewest records that tables up to an OID may have changes before the position.
func (s *tableState) noteNewest(oid uint32) {
	if s.streamsNewTables() {
		s.at.Newest = max(s.at.Newest, oid, 1)
	} else {
		s.at.Newest = 0
	}
}

func (s *tableState) isNewTable(oid uint32) bool {
	return s.at.Newest != 0 && oid > s.at.Newest
}

func (l *listing) newest() (newest uint32) {
	for oid := range l.all {
		newest = max(newest, oid)
	}
	return newest
}

// awaitNewTable decides on a table that is new, or may have joined the capture, before its first
// change is passed over.
func (r *stream) awaitNewTable(ctx context.Context, found *relation) error {
	d := found.described
	mayHaveJoined := !r.tables.hasRows(d.RelationID) && r.options.captures(d.Namespace, d.RelationName) &&
		r.options.readsOnce(d.Namespace+"."+d.RelationName)
	if !mayHaveJoined && !r.tables.isNewTable(d.RelationID) {
		return nil
	}
	if err := r.awaitListing(ctx); err != nil {
		return err
	}
	r.tables.admit(r.tables.remembered)
	r.tables.noteNewest(d.RelationID)
	return nil
}

// followRoot gives the inserts of a partition to its table, if that is captured in its place. They
// come under the partition's name until the table is in our publication.
func (r *stream) followRoot(described *pglogrepl.RelationMessage) {
	if !r.tables.publication.hasAllInserts || r.tables.hasRows(described.RelationID) {
		return
	}
	r.tables.remember()
	if part := r.tables.remembered.all[described.RelationID]; part != nil {
		if root := r.tables.remembered.captured[part.Root]; root != nil {
			described.RelationID = root.OID
			described.Namespace = root.Schema
			described.RelationName = root.Name
		}
	}
}

// isGoneUnseen reports whether the changes of an unread table are wanted because no snapshot will
// read it: it has been dropped, or has got a name that the lists leave out.
func (r *stream) isGoneUnseen(d *pglogrepl.RelationMessage) bool {
	l := r.tables.listing.Load()
	t := l.all[d.RelationID]
	isGone := t == nil
	if _, wasExcluded := l.recall.excluded[d.RelationID]; wasExcluded && (isGone || t.isWithheld) {
		return false
	}
	if !isGone && (t.Name != d.RelationName || t.Schema != d.Namespace) &&
		r.options.readsOnce(d.Namespace+"."+d.RelationName) {
		isGone = l.captured[t.OID] == nil
	}
	return isGone && l.horizon.has(r.transaction.id) && r.options.wantsFirstChanges()
}
