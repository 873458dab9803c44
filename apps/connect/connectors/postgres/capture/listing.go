package capture

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// membership is the OID of a table's entry in a publication, so it changes if the table has left it
// for a while. It is negative if updates are not published, and 0 if there is no such entry.
type membership int64

// listed is a table of the catalog, with the conclusions of ordinary capture.
type listed struct {
	*catalogTable
	// names has the tables above it, and itself, as SCHEMA.TABLE.
	names []string
	// isIdentified is set if its updates and deletes can be published.
	isIdentified bool
	// isInsertsOnly is set if the settings want none of them.
	isInsertsOnly bool
	// needsIdentity is set if it is a loss that it is not identified.
	needsIdentity bool
	// awaitsFull is set while the connector has yet to give it or a partition REPLICA IDENTITY
	// FULL.
	awaitsFull bool
	// isWithheld is set if it was excluded under an earlier name.
	isWithheld bool
	// hasGenerated is set if its changes get its generated columns.
	hasGenerated bool
	// parts are the partitions that store its rows. It is nil below the top of a partitioned table.
	parts []*catalogTable
	// files has their files, in order. A truncate replaces a file.
	files []uint32
	// links is a hash of the transactions that have attached its partitions, or 0 without any.
	links uint32
	// attributes has one for each column that it has ever had.
	attributes []attribute
	// obstacle is why it cannot be captured, or empty.
	obstacle string
	// unsentKey is why its changes can lack their old key, or empty.
	unsentKey string

	membership membership
	// publication is the name of the one that has it.
	publication string
	// isWhole is set if it is known to have had no rows before it got its membership. Only the
	// first listing with that membership shows it.
	isWhole bool
	// isLimited is set if somebody has given it a row filter or a column list in a managed one.
	isLimited bool
	// rowFilter and columns are the limits that a publication sets. They can be empty.
	rowFilter string
	columns   []string
	// hasColumnList is set if columns leaves out a column that is not generated.
	hasColumnList bool
}

func (l *listed) hasKey() bool { return l.key() != nil }

// key returns the index of the replica identity, or else the primary key, or nil.
func (l *listed) key() *tableIndex { return cmp.Or(l.IdentityIndex, l.Primary) }

// keyIndex is zero for a table without a key.
func (l *listed) keyIndex() keyIndex { return cmp.Or(l.key(), &tableIndex{}).keyIndex }

func (l *listed) isDeferred() bool { return l.Primary != nil && l.Primary.IsDeferred }

// fullKey returns the primary key under REPLICA IDENTITY FULL, where the stream lacks it.
func (l *listed) fullKey() (names []string) {
	if l.Identity == "f" && l.Primary != nil {
		for _, number := range l.Primary.Columns {
			names = append(names, l.Columns[number-1].Name)
		}
	}
	return names
}

// listing is the state of the database's tables at one time. It does not change once it is shared.
type listing struct {
	// began is a time before the catalog was read.
	began   time.Time
	horizon horizon
	// unmatched has the entries of column.exclude.list that match no column.
	unmatched []string
	// absent has the names in table.include.list and signal.data.collection that no table has.
	absent  []string
	catalog []*catalogTable
	// all has every table, and captured those whose changes are wanted and published.
	all, captured map[uint32]*listed
	// uncaptured has the others that are wanted, with their obstacle.
	uncaptured []*listed
	published  published
	// omitted describes the wanted operations that are not published. It can be empty.
	omitted string
	// unprotected names the tables that a migration can make refuse writes. It can be empty.
	unprotected string
	// recall is for the next listing.
	recall recall
}

// recall has what a listing needs to know of earlier ones. It is replaced, never changed.
type recall struct {
	// begun has the tables whose capture has begun. hasBegunAll stands for all that exist.
	begun       []uint32
	hasBegunAll bool
	// names has those under which tables have been captured.
	names    map[string]bool
	excluded excludedTables
	// attached has the files of attached partitions, and whether each was empty when it was first
	// seen.
	attached map[uint32]bool
	// writers maps the file of each partition to the transaction of an old row in it, or to 0.
	writers map[uint32]uint32
}

// recall returns what the position knows for the first listing of a task.
func (s *tableState) recall() recall {
	r := recall{begun: slices.Collect(maps.Keys(s.read)), names: map[string]bool{}, excluded: s.at.Excluded}
	if s.at.ReadUpTo != nil {
		r.begun = append(r.begun, s.at.ReadUpTo.Table)
	}
	r.writers = map[uint32]uint32{}
	for _, k := range s.at.Known {
		r.names[k.Name] = true
		for _, file := range k.Files {
			r.writers[file] = 0
		}
	}
	for _, f := range s.at.Former {
		r.names[f.Name] = true
	}
	return r
}

// withCaptured returns a copy in which just the capture of some tables has begun.
func (r recall) withCaptured(captured map[uint32]*listed) recall {
	names := map[string]bool{}
	maps.Copy(names, r.names)
	for _, t := range captured {
		names[t.String()] = true
	}
	r.begun = slices.Collect(maps.Keys(captured))
	r.names = names
	return r
}

// Obstacles that need more than a report.
const (
	unloggedObstacle    = "it is unlogged"
	lockedObstacle      = "it is locked, and will be tried again"
	unpublishedObstacle = "it is not in the publication "
)

// listTables derives the tables from a catalog. It takes missing rights as no obstacle for the
// tables whose capture has begun. The stream needs none, and would lose their changes for good.
func (o *options) listTables(catalog []*catalogTable, p *publication, r recall) map[uint32]*listed {
	all := map[uint32]*listed{}
	streams := o.Text("snapshot.mode") != "initial_only"
	for _, t := range catalog {
		if t.Kind == "f" {
			continue
		}
		l := &listed{catalogTable: t, names: append(slices.Clone(t.Above), t.String())}
		l.attributes = l.describeAttributes()
		isGenerated := func(number int) bool { return t.Columns[number-1].Generated != "" }
		sendsWholeRows := t.Identity == "f" && (t.storesRows() || t.Primary != nil) && p.coversFull(t)
		l.isIdentified = sendsWholeRows || t.IdentityIndex != nil
		l.isInsertsOnly = o.wantsOnlyInserts(t.String())
		l.needsIdentity = streams && !l.isInsertsOnly && !o.IsSignalTable(t.Schema, t.Name) &&
			o.identityRuleOf(t) == nil
		l.isWithheld = r.excluded.withholds(t) && !o.IsSignalTable(t.Schema, t.Name)
		switch {
		case !t.IsLogged:
			l.obstacle = unloggedObstacle
		case l.hasKey() && slices.ContainsFunc(l.key().Columns, isGenerated):
			l.obstacle = "its key has a generated column, which events lack"
		case !t.IsPartlyReadable && o.ReadsRows() && !r.hasBegunAll && !slices.Contains(r.begun, t.OID):
			l.obstacle = "the user lacks SELECT on it, or USAGE on its schema"
		}
		all[t.OID] = l
	}
	for _, t := range catalog {
		if root := all[t.Root]; root != nil && t.Kind == "r" {
			root.parts = append(root.parts, t)
			root.files = append(root.files, t.File)
			root.links += checksum(t.Link)
			root.isIdentified = root.isIdentified && all[t.OID].isIdentified
		}
	}
	for _, t := range all {
		slices.Sort(t.files)
	}
	return all
}

func (o *options) wants(l *listed) bool { return o.captures(l.Schema, l.Name) && !l.isWithheld }

// choose returns the tables that the settings name. A partitioned table stands for its partitions
// if publish.via.partition.root is set, or if only its own name matches.
func (o *options) choose(all map[uint32]*listed) (chosen []*listed) {
	hasChosenPart := map[uint32]bool{}
	isViaRoot := o.Bool("publish.via.partition.root")
	for _, l := range sorted(all) {
		if !l.storesRows() || !o.wants(l) {
			continue
		}
		root := all[l.Root]
		if root == nil || (!slices.ContainsFunc(l.names, o.Tables.Exclude.Match) &&
			!(isViaRoot && o.wants(root))) {
			chosen = append(chosen, l)
			hasChosenPart[l.Root] = true
		}
	}
	for _, l := range sorted(all) {
		if l.Root == l.OID && !hasChosenPart[l.OID] && o.wants(l) && (isViaRoot ||
			o.Tables.Include != nil) {
			chosen = append(chosen, l)
		}
	}
	return chosen
}

// absentTables returns the names in the settings that no table has.
func (o *options) absentTables(all map[uint32]*listed) []string {
	names, present := slices.Clone(o.SignalTables), map[string]bool{"": true}
	for _, p := range o.Tables.Include {
		names = append(names, strings.Trim(p.Name, "^$"))
	}
	for _, t := range all {
		present[strings.ToLower(t.String())] = true
	}
	return slices.DeleteFunc(names, func(name string) bool { return present[strings.ToLower(name)] })
}

func sorted(tables map[uint32]*listed) []*listed {
	all := make([]*listed, 0, len(tables))
	for _, l := range tables {
		all = append(all, l)
	}
	slices.SortFunc(all, func(a, b *listed) int {
		if a.Schema != b.Schema {
			return strings.Compare(a.Schema, b.Schema)
		}
		return strings.Compare(a.Name, b.Name)
	})
	return all
}

// facts returns what an operator should know about the tables, by the names in the status.
func (l *listing) facts() map[string]string {
	var keyless, unsent, limited, uncaptured []string
	for _, t := range sorted(l.captured) {
		switch {
		case t.isIdentified, t.isInsertsOnly:
		case t.isDeferred():
			keyless = append(keyless, t.String()+" (a deferrable key does not count)")
		default:
			keyless = append(keyless, t.String())
		}
		for _, oid := range t.unloggedParts() {
			uncaptured = append(uncaptured, l.all[oid].String()+" (it is unlogged)")
		}
		if t.unsentKey != "" {
			unsent = append(unsent, t.unsentKey)
		}
		if t.isLimited {
			limited = append(limited, t.String())
		}
	}
	for _, t := range l.uncaptured {
		uncaptured = append(uncaptured, fmt.Sprintf("%s (%s)", t, t.obstacle))
	}
	return map[string]string{
		"tables":                          fmt.Sprint(len(l.captured)),
		"inserts only":                    core.Abridge(keyless, ": updates and deletes are not captured without a primary key or REPLICA IDENTITY FULL"),
		"key not sent":                    core.Abridge(unsent, ""),
		tablestatus.UnprotectedMigrations: l.unprotected,
		withheldDetail:                    l.recall.excluded.describe(l.catalog),
		"not captured":                    core.Abridge(uncaptured, ""),
		"excludes nothing":                core.Abridge(l.unmatched, ": no column matches this in column.exclude.list or a mask, as SCHEMA.TABLE.COLUMN"),
		"waits for tables":                core.Abridge(l.absent, ": no table has this name yet, as SCHEMA.TABLE"),
		"not published":                   text.Escape(l.omitted),
		"published in part":               core.Abridge(limited, ": the connector's publication has got a row filter or a column list, so drop the table from it"),
	}
}
