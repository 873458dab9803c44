package capture

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// markPrefix begins the comment on a publication that a connector has made.
const markPrefix = "troupe connect: slot "

// publication is the one that a connector reads. If the connector makes it, it has a twin that
// publishes no updates and deletes. A table goes there if none are wanted, or if it cannot get a
// replica identity, because PostgreSQL would otherwise refuse to update it.
type publication struct {
	name string
	// isOurs is set if the connector has made it, or is to make it.
	isOurs bool
	// isMissing is set if it or its twin does not exist.
	isMissing   bool
	isAllTables bool
	// hasAllInserts is set if the stream also reads [publication.allInserts].
	hasAllInserts bool
	// version is the server's.
	version int
	// hasGenerated is set if it publishes stored generated columns, or is to be created so.
	hasGenerated bool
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

// coversFull reports whether a table with REPLICA IDENTITY FULL stays writable in the publication.
func (p *publication) coversFull(t *catalogTable) bool {
	return p.version < generatedVersion || !slices.ContainsFunc(t.Columns, func(c catalogColumn) bool {
		return c.Generated == "v" || (c.Generated != "" && !p.hasGenerated)
	})
}

// generatedOption begins the options of each of our publications. pgoutput fails if they disagree.
// One that exists keeps its own, since a change of it is a gap.
func (p *publication) generatedOption() string {
	if p.hasGenerated {
		return "publish_generated_columns = stored, "
	}
	return ""
}

func (o *options) slotMark() string { return markPrefix + o.slot + " of " }

func (o *options) mark() string { return o.slotMark() + o.owner }

// findPublication looks up the one of publication.name. If another slot's connector has made that,
// ours has a suffix.
func (d *database) findPublication(ctx context.Context) (*publication, error) {
	p := &publication{name: d.Text("publication.name"), marks: map[string]string{}, version: d.version}
	var name, mark string
	var isAllTables, isOwned, hasGenerated bool
	allTables, generated := map[string]bool{}, map[string]bool{}
	err := d.each(ctx, `SELECT pubname, coalesce(obj_description(oid, 'pg_publication'), ''), puballtables,
			pg_has_role(pubowner, 'USAGE'), to_jsonb(p) @> '{"pubgencols": "s"}' FROM pg_publication p`, nil,
		[]any{&name, &mark, &isAllTables, &isOwned, &hasGenerated}, func() {
			generated[name] = hasGenerated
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
	p.hasGenerated = d.version >= generatedVersion && d.Bool(generatedSetting)
	for _, name := range []string{p.allInserts(), p.twin(), p.name} {
		if isOfSlot(name) || (exists && name == p.name) {
			p.hasGenerated = generated[name]
		}
	}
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
			statements += fmt.Sprintf("CREATE PUBLICATION %s WITH (%spublish_via_partition_root, publish = '%s');", quote(name),
				p.generatedOption(), []string{"insert, update, delete, truncate", "insert, truncate"}[i])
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
			l.hasColumnList = m.columns != nil && slices.ContainsFunc(l.attributes, func(a attribute) bool {
				return a.Name != "" && !slices.Contains(m.columns, a.Name)
			})
			members[oid] = l
		}
		m.columns = nil
	})
	return members, err
}

func (l *listed) publishesUpdates() bool { return l.isIdentified && !l.isInsertsOnly }

// mayAdd reports whether a table can go into a publication that the connector manages or extends.
func (p *publication) mayAdd(t *listed, members map[uint32]*listed) bool {
	return p.isOurs || ((t.isIdentified || t.awaitsFull) && t.storesRows() && members[t.Root] == nil)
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
		wanted[t.OID] = t.obstacle == "" && p.mayAdd(t, members)
	}
	for _, t := range members {
		if p.isOurs && (!wanted[t.OID] || (!t.awaitsFull && t.publishesUpdates() != (t.membership > 0))) {
			alter(t, "DROP", t.membership > 0)
		}
	}
	for _, t := range chosen {
		switch {
		case !wanted[t.OID] || !t.IsOwned || (members[t.OID] != nil && changes[t] == ""):
		case t.awaitsFull:
			t.obstacle = lockedObstacle
		default:
			alter(t, "ADD", t.publishesUpdates() || !p.isOurs)
		}
	}
	if len(changes) == 0 {
		return members, nil
	}
	for t, statements := range changes {
		switch err := d.exec(ctx, "SET LOCAL lock_timeout = '2s';"+statements); {
		case err == nil:
			t.isWhole = d.isUnused(ctx, t.OID)
		case postgres.SQLState(err) != lockTimeout && postgres.SQLState(err) != undefinedTable:
			return nil, fmt.Errorf("the publication of %s cannot be changed: %w", t, err)
		case members[t.OID] == nil:
			t.obstacle = lockedObstacle
		}
	}
	return d.readMembers(ctx, p, all)
}
