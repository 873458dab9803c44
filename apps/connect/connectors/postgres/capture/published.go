package capture

import (
	"context"
	"maps"
	"slices"
)

// PostgreSQL publishes a change by the catalog of its time. A publication that is altered and
// altered back thus leaves a gap, which only the versions of the catalog's rows show.

// revision is the state of a publication's own row.
type revision struct {
	// Version has its OID, and the transaction that has altered it last.
	Version string `json:"version"`
	Owner   uint32 `json:"owner"`
	// Omitted has the letters of the operations that it does not publish, as in skipped.operations.
	Omitted string `json:"omitted,omitempty"`
}

// published is how the tables were published when they were read. Its maps are never changed.
type published struct {
	// Revisions has those of the publications, by name.
	Revisions map[string]revision `json:"revisions"`
	// Routes has, for each table of a publication that the user manages, a hash for each way in
	// which it is a member: by itself, by a partitioned table above it, or by a schema.
	Routes map[uint32][]uint32 `json:"routes,omitempty"`
}

// routesSQL follows each table up its partitioned tables. A route has the versions of all rows that
// it rests on. The row in pg_depend changes when a table moves to another schema.
const routesSQL = `WITH RECURSIVE up(member, above, path) AS (
		SELECT oid, oid, '' FROM pg_class WHERE oid = ANY ($2)
		UNION ALL
		SELECT member, inhparent, path || i.xmin::text || ' ' FROM up JOIN pg_inherits i ON inhrelid = above
			JOIN pg_class c ON c.oid = above WHERE relispartition)
	SELECT member, path || r.oid FROM up JOIN pg_publication_rel r ON prrelid = above
		JOIN pg_publication p ON p.oid = prpubid WHERE pubname = ANY ($1)`

// schemasVersion is the first that can publish a schema.
const schemasVersion = 150000

const schemaRoutesSQL = ` UNION ALL SELECT member, path || n.oid || ' ' || d.xmin::text FROM up
	JOIN pg_depend d ON classid = 'pg_class'::regclass AND objid = above AND refclassid = 'pg_namespace'::regclass
	JOIN pg_publication_namespace n ON pnnspid = refobjid JOIN pg_publication p ON p.oid = pnpubid WHERE pubname = ANY ($1)`

func (d *database) readPublished(ctx context.Context, p *publication, captured map[uint32]*listed) (published, error) {
	found := published{Revisions: map[string]revision{}, Routes: map[uint32][]uint32{}}
	var name, route string
	var r revision
	err := d.each(ctx, `SELECT pubname, oid || '/' || xmin::text, pubowner, concat(CASE WHEN NOT pubinsert THEN 'c' END,
			CASE WHEN NOT pubupdate THEN 'u' END, CASE WHEN NOT pubdelete THEN 'd' END, CASE WHEN NOT pubtruncate THEN 't' END)
		FROM pg_publication WHERE pubname = ANY ($1)`, []any{p.names()}, []any{&name, &r.Version, &r.Owner, &r.Omitted},
		func() { found.Revisions[name] = r })
	if err != nil || d.manages(p) || p.isAllTables {
		return found, err
	}
	query := routesSQL
	if d.version >= schemasVersion {
		query += schemaRoutesSQL
	}
	var oid uint32
	err = d.each(ctx, query, []any{p.names(), slices.Collect(maps.Keys(captured))}, []any{&oid, &route},
		func() { found.Routes[oid] = append(found.Routes[oid], checksum(route)) })
	return found, err
}

// isRevised reports whether a publication has been altered or replaced since.
func (p published) isRevised(name string, now published) bool {
	old, isKnown := p.Revisions[name]
	return isKnown && old.Version != now.Revisions[name].Version
}

// isInterrupted reports whether changes of a table may have gone unpublished since it was read.
func (s *tableState) isInterrupted(t *listed, l *listing) bool {
	then := s.at.Published
	if then.isRevised(t.publication, l.published) {
		return true
	}
	old, now := then.Routes[t.OID], l.published.Routes[t.OID]
	return len(old) > 0 && len(now) > 0 && !slices.ContainsFunc(old, func(route uint32) bool { return slices.Contains(now, route) })
}

// followPublished takes over the changes in a listing that leave no gap: further routes, and a new
// owner. An owner explains a new version only if this task has seen the old one, a moment before.
func (s *tableState) followPublished(l *listing) {
	before := s.followed
	if before == l {
		return
	}
	s.followed = l
	next := published{Revisions: maps.Clone(s.at.Published.Revisions), Routes: map[uint32][]uint32{}}
	for name, old := range next.Revisions {
		now := l.published.Revisions[name]
		if before != nil && before.published.Revisions[name] == old && now.Owner != old.Owner && now.Omitted == old.Omitted {
			next.Revisions[name] = now
		}
	}
	s.at.Published.Revisions = next.Revisions
	maps.Copy(next.Routes, s.at.Published.Routes)
	for oid, routes := range l.published.Routes {
		if !s.isInterrupted(l.captured[oid], l) {
			next.Routes[oid] = routes
		}
	}
	s.at.Published = next
}

// omissions returns the operations that are wanted, and that a publication does not publish.
func (o *options) omissions(r revision) (names []string) {
	for _, letter := range r.Omitted {
		if !o.Skips(string(letter)) {
			names = append(names, map[rune]string{'c': "inserts", 'u': "updates", 'd': "deletes", 't': "truncates"}[letter])
		}
	}
	return names
}
