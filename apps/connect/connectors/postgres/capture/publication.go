package capture

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// markPrefix begins the comment on a publication that a connector has made.
const markPrefix = "troupe connect: slot "

// publication is the one that a connector reads. If the connector makes it, it has a twin that
// publishes no updates and deletes. Tables without a replica identity go there, because PostgreSQL
// would otherwise refuse to update them.
type publication struct {
	name string
	// isOurs is set if the connector has made it, or is to make it.
	isOurs bool
	// isMissing is set if it or its twin does not exist.
	isMissing   bool
	isAllTables bool
	// hasAllInserts is set if the stream also reads [publication.allInserts].
	hasAllInserts bool
	// isOwned is set if the user can alter it.
	isOwned bool
	// marks has the comments of all publications of the database.
	marks map[string]string
	// slotOwner is another connector that has marked a publication with our slot, or empty.
	slotOwner string
}

func (p *publication) twin() string { return fmt.Sprintf("%.55s_inserts", p.name) }

// allInserts names a third publication, which has the inserts of all tables from their creation on.
// With updates or deletes, it would make PostgreSQL refuse those for tables without a key.
func (p *publication) allInserts() string { return fmt.Sprintf("%.55s_all", p.name) }

func (p *publication) names() []string {
	if p.isOurs {
		return []string{p.name, p.twin()}
	}
	return []string{p.name}
}

func (o *options) slotMark() string { return markPrefix + o.slot + " of " }

func (o *options) mark() string { return o.slotMark() + o.owner }

// findPublication looks up the one of publication.name. If another slot's connector has made that,
// ours has a suffix.
func (d *database) findPublication(ctx context.Context) (*publication, error) {
	p := &publication{name: d.Text("publication.name"), marks: map[string]string{}}
	var name, mark string
	var isAllTables, isOwned bool
	allTables := map[string]bool{}
	err := d.each(ctx, `SELECT pubname, coalesce(obj_description(oid, 'pg_publication'), ''), puballtables, pg_has_role(pubowner, 'USAGE')
		FROM pg_publication`, nil,
		[]any{&name, &mark, &isAllTables, &isOwned}, func() {
			p.marks[name] = mark
			p.isOwned = p.isOwned || isOwned && name == p.name
			allTables[name] = isAllTables
			if owner, isOfSlot := strings.CutPrefix(mark, d.slotMark()); isOfSlot && owner != d.owner {
				p.slotOwner = owner
			}
		})
	suffixed := fmt.Sprintf("%.40s_%08x", p.name, crc32.ChecksumIEEE([]byte(d.slot)))
	isOfSlot := func(name string) bool { return strings.HasPrefix(p.marks[name], d.slotMark()) }
	if isOfSlot(suffixed) || strings.HasPrefix(p.marks[p.name], markPrefix) && !isOfSlot(p.name) {
		p.name = suffixed
	}
	_, exists := p.marks[p.name]
	_, hasTwin := p.marks[p.twin()]
	p.isOurs = !exists || isOfSlot(p.name)
	p.isMissing = !exists || p.isOurs && !hasTwin
	p.isAllTables = allTables[p.name]
	p.hasAllInserts = d.wantsAllInserts(p) && isOfSlot(p.allInserts())
	switch {
	case err != nil:
	case p.isMissing && d.Text("publication.autocreate.mode") == "disabled":
		err = connect.Invalid("publication.name", "there is no publication %s: create it, or remove publication.autocreate.mode", p.name)
	case p.isOurs && hasTwin && !isOfSlot(p.twin()):
		err = connect.Invalid("publication.name", "the name %s is needed too, and is taken: choose another", p.twin())
	}
	return p, err
}

// createPublication creates what is missing of our publication, and marks it.
func (d *database) createPublication(ctx context.Context, p *publication) error {
	if err := d.createAllInserts(ctx, p); err != nil {
		return fmt.Errorf("the publication %s cannot be created: %w", p.allInserts(), err)
	}
	var statements string
	for i, name := range p.names() {
		mark, exists := p.marks[name]
		if !exists {
			statements += fmt.Sprintf("CREATE PUBLICATION %s WITH (publish_via_partition_root, publish = '%s');", quote(name),
				[]string{"insert, update, delete, truncate", "insert, truncate"}[i])
		}
		if mark != d.mark() {
			statements += markSQL(name, d.mark())
		}
	}
	if !p.isOurs || statements == "" {
		return nil
	}
	if err := d.exec(ctx, statements); err != nil {
		return fmt.Errorf("the publication %s cannot be created: %w", p.name, err)
	}
	return nil
}

func markSQL(publication, mark string) string {
	return fmt.Sprintf("COMMENT ON PUBLICATION %s IS '%s';", quote(publication), strings.ReplaceAll(mark, "'", "''"))
}

// manages reports whether the connector chooses the tables of a publication.
func (o *options) manages(p *publication) bool {
	mode := o.Text("publication.autocreate.mode")
	return p.isOurs && (mode == "filtered" || mode == "all_tables")
}

// extends reports whether the connector adds missing tables to a publication that it has not made,
// as Debezium does. It removes none, since the publication can have other readers.
func (o *options) extends(p *publication) bool {
	isFiltered := o.Text("publication.autocreate.mode") == "filtered"
	return o.behavior.extendsPublication && isFiltered && !p.isOurs && p.isOwned && !p.isAllTables
}

// readMembers returns the published tables, and notes in each how it is published.
func (d *database) readMembers(ctx context.Context, p *publication, all map[uint32]*listed) (map[uint32]*listed, error) {
	query := `SELECT c.oid, coalesce(r.oid::int8, 0), pubname, pubupdate, coalesce(to_jsonb(t) ->> 'rowfilter', ''),
			to_jsonb(t) -> 'attnames', false
		FROM pg_publication_tables t JOIN pg_publication p USING (pubname) JOIN pg_namespace n ON nspname = schemaname
			JOIN pg_class c ON relname = tablename AND relnamespace = n.oid
			LEFT JOIN pg_publication_rel r ON prpubid = p.oid AND prrelid = c.oid WHERE pubname = ANY ($1)`
	if d.manages(p) {
		query = `SELECT prrelid, r.oid::int8, pubname, pubupdate, '', NULL::jsonb, jsonb_strip_nulls(to_jsonb(r)) ?| '{prqual,prattrs}'
			FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid WHERE pubname = ANY ($1)`
	}
	members := map[uint32]*listed{}
	var m listed
	var oid uint32
	var hasUpdates bool
	into := []any{&oid, &m.membership, &m.publication, &hasUpdates, &m.rowFilter, &m.columns, &m.isLimited}
	err := d.each(ctx, query, []any{p.names()}, into, func() {
		if l := all[oid]; l != nil {
			l.membership = m.membership
			if p.isOurs && m.publication == p.twin() || !p.isOurs && !hasUpdates {
				l.membership = -m.membership
			}
			l.publication = m.publication
			l.isLimited = m.isLimited
			l.rowFilter = m.rowFilter
			l.columns = m.columns
			members[oid] = l
		}
		m.columns = nil
	})
	return members, err
}

// list returns the tables. With mayAlter it first brings a managed publication up to date, and
// without it the tables that would be added count as captured.
func (d *database) list(ctx context.Context, p *publication, mayAlter bool, begun ...uint32) (*listing, error) {
	began := time.Now()
	seen, err := d.readHorizon(ctx)
	if err != nil {
		return nil, err
	}
	catalog, err := d.readCatalog(ctx, p.name)
	if err != nil {
		return nil, err
	}
	all := d.listTables(catalog, d.version, begun)
	if err := d.readLabels(ctx, all); err != nil {
		return nil, err
	}
	members, err := d.readMembers(ctx, p, all)
	if err != nil {
		return nil, err
	}
	chosen := d.choose(all)
	var names [][2]string
	for _, t := range chosen {
		names = append(names, [2]string{t.Schema, t.Name})
	}
	if err := d.checkTopics(names); err != nil {
		return nil, err
	}
	if (d.manages(p) || d.extends(p)) && mayAlter {
		members, err = d.alterPublication(ctx, p, all, members, chosen)
		if err != nil {
			return nil, err
		}
	}
	l := &listing{began: began, horizon: seen, unmatched: d.unmatchedExclusions(all), absent: d.absentTables(all),
		all: all, captured: map[uint32]*listed{}}
	if !d.manages(p) {
		for _, t := range members {
			if t.obstacle == "" && d.captures(t.Schema, t.Name) {
				l.captured[t.OID] = t
			}
		}
	}
	for _, t := range chosen {
		switch {
		case l.captured[t.OID] != nil || l.captured[t.Root] != nil:
		case t.obstacle == "" && d.manages(p) && (members[t.OID] != nil || t.IsOwned && !mayAlter):
			l.captured[t.OID] = t
		case d.manages(p):
			t.obstacle = cmp.Or(t.obstacle, "only its owner can publish it")
			l.uncaptured = append(l.uncaptured, t)
		default:
			t.obstacle = cmp.Or(t.obstacle, "it is not in the publication "+p.name)
			l.uncaptured = append(l.uncaptured, t)
		}
	}
	for _, t := range l.captured {
		t.unsentKey = d.unsentKey(t, all)
		t.unsentColumns = d.unsentColumns(t)
	}
	if d.behavior.reportsGaps && !d.manages(p) && !p.isAllTables {
		if err := d.findBornPublished(ctx, p, l.captured, begun); err != nil {
			return nil, err
		}
	}
	l.published, err = d.readPublished(ctx, p, l.captured)
	if omitted := d.omissions(l.published.Revisions[p.name]); omitted != nil {
		l.omitted = fmt.Sprintf("%s: the publication %s leaves them out, so change its publish, or name them in skipped.operations",
			strings.Join(omitted, ", "), p.name)
	}
	return l, err
}

// alterPublication publishes the chosen tables and no others, and returns the members. A table that
// is locked waits for the next call.
func (d *database) alterPublication(ctx context.Context, p *publication, all, members map[uint32]*listed, chosen []*listed) (
	map[uint32]*listed, error) {
	wanted, changes := map[uint32]bool{}, map[*listed]string{}
	alter := func(t *listed, verb string, hasUpdates bool) {
		name := p.twin()
		if hasUpdates {
			name = p.name
		}
		changes[t] += fmt.Sprintf("ALTER PUBLICATION %s %s TABLE ONLY %s;", quote(name), verb, t.quoted())
	}
	for _, t := range chosen {
		wanted[t.OID] = t.obstacle == "" && (p.isOurs || t.isIdentified && t.storesRows() && members[t.Root] == nil)
	}
	for _, t := range members {
		if p.isOurs && (!wanted[t.OID] || t.isIdentified != (t.membership > 0)) {
			alter(t, "DROP", t.membership > 0)
		}
	}
	for _, t := range chosen {
		if wanted[t.OID] && t.IsOwned && (members[t.OID] == nil || changes[t] != "") {
			alter(t, "ADD", t.isIdentified)
		}
	}
	if len(changes) == 0 {
		return members, nil
	}
	for t, statements := range changes {
		switch err := d.exec(ctx, "SET LOCAL lock_timeout = '2s';"+statements); {
		case err == nil:
			t.isWhole = d.behavior.reportsGaps && d.isUnused(ctx, t.OID)
		case postgres.SQLState(err) != lockTimeout && postgres.SQLState(err) != undefinedTable:
			return nil, fmt.Errorf("the publication of %s cannot be changed: %w", t, err)
		case members[t.OID] == nil:
			t.obstacle = "it is locked, and will be tried again"
		}
	}
	return d.readMembers(ctx, p, all)
}
