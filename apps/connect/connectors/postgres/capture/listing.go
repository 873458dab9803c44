package capture

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// membership is the OID of a table's entry in a publication, so it changes if the table has left it
// for a while. It is negative if updates are not published, and 0 if there is no such entry.
type membership int64

// listed is a table in the catalog.
type listed struct {
	oid          uint32
	schema, name string
	// names has those of the tables above it, and its own, as SCHEMA.TABLE.
	names []string
	// root is the top of the partitioned table that it is, or is a part of; otherwise 0.
	root          uint32
	isPartitioned bool
	// hasIdentity is set if its updates and deletes can be published.
	hasIdentity, hasKey bool
	// fullKey has the primary key under REPLICA IDENTITY FULL, and isDeferred is set if it is
	// deferrable.
	fullKey    []string
	isDeferred bool
	// parts are its partitions, and files has theirs, in order. A truncate replaces a file.
	parts []part
	files []uint32
	// links is a hash of the transactions that have attached its partitions, or 0 without any.
	links uint32
	// file is its own, or 0 if it is partitioned.
	file uint32
	// keyIndex is zero if it has no key.
	keyIndex keyIndex
	// attributes has one for each column that it has ever had.
	attributes []attribute
	// obstacle is why it cannot be captured, or empty.
	obstacle string
	// unsentKey is why its changes can lack their old key, or empty.
	unsentKey string
	// unsentColumns has the wanted generated columns that its changes lack, with the table's name.
	unsentColumns []string
	// isOwned is set if the user can add it to a publication.
	isOwned bool

	membership membership
	// publication is the name of the one that has it.
	publication string
	// isWhole is set if it is known to have had no rows before it got its membership. Only the first
	// listing with that membership shows it.
	isWhole bool
	// isLimited is set if somebody has given it a row filter or a column list in a managed one.
	isLimited bool
	// rowFilter and columns are the limits that a publication sets. They can be empty.
	rowFilter string
	columns   []string
}

func (l *listed) String() string { return l.schema + "." + l.name }

// listing is the state of the database's tables at one time. It does not change once it is shared.
type listing struct {
	// began is a time before the catalog was read.
	began   time.Time
	horizon horizon
	// unmatched has the entries of column.exclude.list that match no column.
	unmatched []string
	// absent has the names in table.include.list and signal.data.collection that no table has.
	absent []string
	// all has every table, and captured those whose changes are wanted and published.
	all, captured map[uint32]*listed
	// uncaptured has the others that are wanted, with their obstacle.
	uncaptured []*listed
	published  published
	// omitted describes the wanted operations that are not published. It can be empty.
	omitted string
}

// readTables takes missing rights as no obstacle for the tables whose capture has begun. The stream
// needs none, and would lose their changes for good.
func (d *database) readTables(ctx context.Context, begun []uint32) (all map[uint32]*listed, err error) {
	all = map[uint32]*listed{}
	var l listed
	var link string
	var p part
	parts, links := map[uint32][]part{}, map[uint32]uint32{}
	err = d.each(ctx, `SELECT c.oid, nspname, relname, relkind = 'p',
			CASE WHEN relispartition OR relkind = 'p' THEN coalesce(pg_partition_root(c.oid)::oid, 0) ELSE 0 END,
			relreplident = 'f' AND (relkind = 'r' OR p.indrelid IS NOT NULL) AND (current_setting('server_version_num')::int < 180000
				OR NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> '')) OR i.indrelid IS NOT NULL,
			coalesce(p.indrelid, i.indrelid) IS NOT NULL, pg_has_role(relowner, 'USAGE'),
			CASE WHEN relpersistence <> 'p' THEN 'it is unlogged'
				WHEN EXISTS (SELECT FROM pg_attribute, coalesce(i.indkey::int2[], p.indkey::int2[]) key WHERE attrelid = c.oid
					AND attgenerated <> '' AND attnum = ANY (key[:coalesce(i.indnkeyatts, p.indnkeyatts) - 1]))
				THEN 'its key has a generated column, which events lack'
				WHEN $1 AND c.oid <> ALL (coalesce($2::oid[], '{}'))
					AND NOT (has_any_column_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE'))
				THEN 'the user lacks SELECT on it, or USAGE on its schema' ELSE '' END,
			CASE WHEN relreplident = 'f' THEN (SELECT array_agg(attname::text ORDER BY array_position(p.indkey::int2[], attnum))
				FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY ((p.indkey::int2[])[:p.indnkeyatts - 1])) END,
			coalesce(NOT p.indimmediate, false), relfilenode,
			coalesce((SELECT h.xmin::text FROM pg_inherits h WHERE relispartition AND inhrelid = c.oid), ''),
			coalesce((SELECT min(oid) FROM pg_constraint WHERE conrelid = c.oid AND conindid = k.oid AND contype IN ('p', 'u')), k.oid, 0),
			coalesce(k.file, 0), `+attributesSQL+`, relpersistence = 'u', `+isAttachedSQL+`, `+ancestorsSQL+`
		FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
			LEFT JOIN pg_index p ON p.indrelid = c.oid AND p.indisprimary
			LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisvalid AND i.indimmediate
				AND (relreplident = 'd' AND i.indisprimary OR relreplident = 'i' AND i.indisreplident)
			LEFT JOIN (SELECT oid, relfilenode AS file FROM pg_class) k ON k.oid = coalesce(i.indexrelid, p.indexrelid)
		WHERE relkind IN ('r', 'p') AND c.oid >= 16384 AND relpersistence <> 't' AND nspname <> 'information_schema'
			AND relname <> 'spatial_ref_sys'`, []any{d.ReadsRows(), begun},
		[]any{&l.oid, &l.schema, &l.name, &l.isPartitioned, &l.root, &l.hasIdentity, &l.hasKey, &l.isOwned, &l.obstacle, &l.fullKey,
			&l.isDeferred, &l.file, &link, &l.keyIndex.OID, &l.keyIndex.File, &l.attributes, &p.isUnlogged, &p.isAttached, &l.names}, func() {
			l.names = append(l.names, l.String())
			all[l.oid] = new(l)
			l.names = nil
			l.fullKey = nil
			l.attributes = nil
			if l.root != 0 && l.file != 0 {
				p.oid = l.oid
				p.file = l.file
				parts[l.root] = append(parts[l.root], p)
				links[l.root] += checksum(link)
			}
		})
	for _, t := range all {
		t.parts = parts[t.oid]
		t.links = links[t.oid]
		for _, p := range t.parts {
			t.files = append(t.files, p.file)
		}
		slices.Sort(t.files)
		if root := all[t.root]; root != nil && !t.isPartitioned && !t.hasIdentity {
			root.hasIdentity = false
		}
	}
	return all, err
}

// choose returns the tables that the settings name. A partitioned table stands for its partitions
// if publish.via.partition.root is set, or if only its own name matches.
func (o *options) choose(all map[uint32]*listed) (chosen []*listed) {
	hasChosenPart := map[uint32]bool{}
	isViaRoot := o.Bool("publish.via.partition.root")
	for _, l := range sorted(all) {
		if l.isPartitioned || !o.captures(l.schema, l.name) {
			continue
		}
		root := all[l.root]
		if root == nil || (!slices.ContainsFunc(l.names, o.Tables.Exclude.Match) &&
			!(isViaRoot && o.captures(root.schema, root.name))) {
			chosen = append(chosen, l)
			hasChosenPart[l.root] = true
		}
	}
	for _, l := range sorted(all) {
		if l.root == l.oid && !hasChosenPart[l.oid] && o.captures(l.schema, l.name) && (isViaRoot ||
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
		if a.schema != b.schema {
			return strings.Compare(a.schema, b.schema)
		}
		return strings.Compare(a.name, b.name)
	})
	return all
}

// facts returns what an operator should know about the tables, by the names in the status.
func (l *listing) facts() map[string]string {
	var keyless, unsent, limited, uncaptured, generated []string
	for _, t := range sorted(l.captured) {
		switch {
		case t.hasIdentity:
		case t.isDeferred:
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
		generated = append(generated, t.unsentColumns...)
		if t.isLimited {
			limited = append(limited, t.String())
		}
	}
	for _, t := range l.uncaptured {
		uncaptured = append(uncaptured, fmt.Sprintf("%s (%s)", t, t.obstacle))
	}
	return map[string]string{
		"tables":            fmt.Sprint(len(l.captured)),
		"inserts only":      core.Abridge(keyless, ": updates and deletes are not captured without a primary key or REPLICA IDENTITY FULL"),
		"key not sent":      core.Abridge(unsent, ""),
		"generated columns": core.Abridge(generated, ": changes lack them, so compute them in copies or use table.sync"),
		"not captured":      core.Abridge(uncaptured, ""),
		"excludes nothing":  core.Abridge(l.unmatched, ": no column matches this in column.exclude.list or a mask, as SCHEMA.TABLE.COLUMN"),
		"waits for tables":  core.Abridge(l.absent, ": no table has this name yet, as SCHEMA.TABLE"),
		"not published":     text.Escape(l.omitted),
		"published in part": core.Abridge(limited, ": the connector's publication has got a row filter or a column list, so drop the table from it"),
	}
}
