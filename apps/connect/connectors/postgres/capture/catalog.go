package capture

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// catalogTable is a table or partition as one statement has seen it. It never changes. Ordinary
// capture derives a [listed] from it, and a sync its [syncFacts].
type catalogTable struct {
	syncPart
	Schema, Name string
	// Kind and Identity are relkind and relreplident.
	Kind, Identity string
	// Primary is the primary key, and IdentityIndex the index that serves as the replica identity.
	// Either can be nil.
	Primary, IdentityIndex *tableIndex
	// Identifiers has the indexes that could serve so.
	Identifiers []identifier
	// Parent is the table of which it is a partition, or 0.
	Parent uint32
	// Root is the top of the partitioned table that it is, or is a part of; otherwise 0.
	Root uint32
	// IsAttached is set for a partition that was created as a table of its own.
	IsAttached bool
	// Above names the tables that it inherits from.
	Above   []string
	Columns []catalogColumn
	// Defaulted has the numbers of the columns with a default.
	Defaulted []int
	// Filled numbers the columns for which ADD COLUMN has given the rows a value without a rewrite.
	Filled []int
	// Inputs numbers the inputs of each generated column, by its number. A sync does not read it.
	Inputs map[int][]int
	// Key is read only for a sync.
	Key syncKey

	IsLogged, IsOwned, IsReadable, HidesRows bool
	// IsPartlyReadable is set if the user can read at least one column.
	IsPartlyReadable bool
	// IsLimited is set if the publication has a row filter or a column list for it.
	IsLimited bool
	// HasColumnList is set if its identity is FULL, and any publication has a column list for it.
	HasColumnList bool
	// HasHeirs is set if tables other than partitions inherit from it.
	HasHeirs bool

	// text has all of the above, for comparisons.
	text string
	// source is the publication that Member and IsLimited refer to.
	source     string
	partitions []*catalogTable
}

// tableIndex is a unique index.
type tableIndex struct {
	keyIndex
	// Columns has the numbers of its key columns in their order, and Covered also those of INCLUDE.
	Columns, Covered []int
	IsDeferred       bool
}

// has reports whether a column is among the key columns. The index can be nil.
func (i *tableIndex) has(number int) bool { return i != nil && slices.Contains(i.Columns, number) }

// identifier is a unique index without nulls that is checked at once.
type identifier struct {
	OID       uint32
	Name      string
	IsPrimary bool
}

// syncPart has the facts of a table or partition that change if rows may have come or gone unseen.
type syncPart struct {
	OID  uint32 `json:"oid"`
	File uint32 `json:"file,omitempty"`
	// Link is the transaction that has attached it.
	Link string `json:"link,omitempty"`
	// Member is the OID of its entry in the publication, or 0.
	Member uint32 `json:"member,omitempty"`
}

// syncKey is the primary key, or else the oldest unique index without nulls. If the replica
// identity is another index, a key within its columns comes first, since deletes have only those.
type syncKey struct {
	keyIndex
	// Columns has their numbers, and is nil without a key.
	Columns    []int `json:"columns,omitempty"`
	IsPrimary  bool  `json:"primary,omitempty"`
	IsDeferred bool  `json:"deferred,omitempty"`
}

// catalogColumn is a row of pg_attribute. Dropped columns keep their places. Only a sync reads
// Cast, Missing, Labels and Fields, which cost the server more than all the rest.
type catalogColumn struct {
	Name     string `json:"name,omitempty"`
	Type     uint32 `json:"type,omitempty"`
	Modifier int32  `json:"modifier"`
	// Length is attlen, which only a rewrite changes.
	Length int `json:"length"`
	// Cast names its type without any domain.
	Cast string `json:"cast,omitempty"`
	// Version is the transaction that has altered it last.
	Version   string `json:"version"`
	Generated string `json:"generated,omitempty"`
	IsDropped bool   `json:"dropped,omitempty"`
	// Missing is an array with the value of the rows that are older than the column, or empty.
	Missing string `json:"missing,omitempty"`
	// Labels has the version of each enum label within its type, oldest first.
	Labels string `json:"labels,omitempty"`
	// Fields is a hash of the composite types within its type.
	Fields string `json:"fields,omitempty"`

	// Altered is a place in the log after its latest change within a generation, or 0.
	Altered pglogrepl.LSN `json:"altered,omitempty"`
	// Added is a place in the log after its creation within a generation, or 0.
	Added pglogrepl.LSN `json:"added,omitempty"`
}

// innerTypesSQL describes the types within the type of the column a. A multirange depends on its
// range, as an array does on its item, a domain on its base and a range on its subtype.
const innerTypesSQL = `WITH RECURSIVE within(kind) AS (SELECT a.atttypid WHERE $2 AND a.atttypid >= 16384
		UNION SELECT part FROM within, LATERAL (
			SELECT refobjid FROM pg_depend WHERE classid = 'pg_type'::regclass AND objid = kind AND refclassid = classid
			UNION ALL SELECT f.atttypid FROM pg_type t JOIN pg_attribute f ON f.attrelid = typrelid WHERE t.oid = kind
		) parts(part) WHERE part >= 16384)
	SELECT (SELECT string_agg(e.xmin || ',', '' ORDER BY e.oid) FROM within JOIN pg_enum e ON enumtypid = kind) AS labels,
		(SELECT md5(string_agg((SELECT string_agg(f.xmin::text, ',' ORDER BY f.attnum) FROM pg_attribute f
			WHERE f.attrelid = (SELECT typrelid FROM pg_type WHERE oid = kind)), ';' ORDER BY kind)) FROM within) AS fields`

// baseTypeSQL names the type of the column a without its domains. A stored value can violate a
// domain's constraint that is NOT VALID, and a domain over an enum has no operators.
const baseTypeSQL = `WITH RECURSIVE bases(kind, modifier, depth) AS (SELECT a.atttypid, a.atttypmod, 0 UNION ALL
		SELECT typbasetype, typtypmod, depth + 1 FROM bases JOIN pg_type t ON t.oid = kind WHERE typtype = 'd')
	SELECT format_type(kind, modifier) FROM bases ORDER BY depth DESC LIMIT 1`

// identityIndexSQL finds the index that serves as the replica identity of the table c.
const identityIndexSQL = `FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indimmediate
	AND CASE c.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END`

// uniqueIndexSQL finds the unique indexes without nulls of the table c, with their column numbers.
const uniqueIndexSQL = `FROM pg_index, LATERAL (SELECT (indkey::int2[])[:indnkeyatts - 1] AS numbers) k
	WHERE indrelid = c.oid AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL
		AND NOT EXISTS (SELECT FROM pg_attribute
			WHERE attrelid = c.oid AND attnum = ANY (numbers) AND NOT ` + postgres.NeverNullSQL + `)`

// identifiersSQL returns the identifiers of the table c.
const identifiersSQL = `SELECT json_agg(json_build_object('oid', indexrelid::int8, 'isPrimary', indisprimary,
		'name', (SELECT relname FROM pg_class WHERE oid = indexrelid)) ORDER BY indexrelid)
	` + uniqueIndexSQL + ` AND indimmediate`

// keyIndexSQL has the members of a [keyIndex] for a row of pg_index.
const keyIndexSQL = `'file', (SELECT relfilenode::int8 FROM pg_class WHERE oid = indexrelid),
	'oid', coalesce((SELECT min(oid) FROM pg_constraint
		WHERE conrelid = c.oid AND conindid = indexrelid AND contype IN ('p', 'u')), indexrelid)::int8`

// tableIndexSQL selects a [tableIndex] from pg_index.
const tableIndexSQL = `SELECT json_build_object('columns', (indkey::int2[])[:indnkeyatts - 1],
	'covered', indkey::int2[], 'isDeferred', NOT indimmediate, ` + keyIndexSQL + `) `

// syncKeySQL returns the key of the table c. Chunks need operators that agree with ORDER BY.
const syncKeySQL = `SELECT json_build_object('columns', numbers, 'primary', indisprimary, 'deferred', NOT indimmediate,
		` + keyIndexSQL + `)
	` + uniqueIndexSQL + ` AND indnkeyatts = (SELECT count(*) FROM pg_attribute
			WHERE attrelid = c.oid AND attnum = ANY (numbers) AND attgenerated = '')
		AND (SELECT bool_and(opcdefault AND has_schema_privilege(opcnamespace, 'USAGE')) FROM pg_opclass
			WHERE oid = ANY (indclass::oid[]))
	ORDER BY numbers <@ (SELECT (indkey::int2[])[:indnkeyatts - 1] ` + identityIndexSQL + ` AND c.relkind = 'r') DESC,
		indisprimary DESC, indexrelid LIMIT 1`

// columnListSQL finds the column lists for the table c, or for a table above it.
const columnListSQL = `SELECT FROM pg_publication_rel r WHERE to_jsonb(r) ->> 'prattrs' IS NOT NULL
	AND r.prrelid = ANY (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_ancestors(c.oid)))`

// catalogSQL takes no lock on any table. $1 is the publication, and $2 is true for a sync.
const catalogSQL = `SELECT json_strip_nulls(json_build_object('oid', c.oid::int8, 'file', relfilenode::int8,
		'link', h.xmin::text, 'member', m.oid::int8, 'schema', nspname, 'name', relname, 'kind', relkind,
		'identity', relreplident, 'parent', h.inhparent::int8, 'above', ` + ancestorsSQL + `,
		'root', CASE WHEN relispartition OR relkind = 'p' THEN pg_partition_root(c.oid)::oid::int8 END,
		'isAttached', ` + isAttachedSQL + `, 'identifiers', (` + identifiersSQL + `),
		'primary', (` + tableIndexSQL + `FROM pg_index WHERE indrelid = c.oid AND indisprimary),
		'identityIndex', (` + tableIndexSQL + identityIndexSQL + `),
		'defaulted', ARRAY(SELECT attnum FROM pg_attribute WHERE attrelid = c.oid AND atthasdef ORDER BY 1),
		'filled', ARRAY(SELECT attnum FROM pg_attribute WHERE attrelid = c.oid AND atthasmissing ORDER BY 1),
		'inputs', CASE WHEN NOT $2 THEN (SELECT json_object_agg(attnum, ` + inputNumbersSQL + ` ORDER BY attnum)
			` + expressionsSQL + ` AND attrelid = c.oid) END,
		'isPartlyReadable', has_any_column_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE'),
		'isLogged', relpersistence = 'p', 'isOwned', pg_has_role(relowner, 'USAGE'),
		'isReadable', has_table_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE'),
		'hidesRows', row_security_active(c.oid), 'isLimited', jsonb_strip_nulls(to_jsonb(m)) ?| '{prqual,prattrs}',
		'hasColumnList', relreplident = 'f' AND EXISTS (` + columnListSQL + `),
		'hasHeirs', relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid),
		'key', CASE WHEN $2 THEN (` + syncKeySQL + `) END,
		'columns', (SELECT json_agg(json_build_object('name', CASE WHEN NOT attisdropped THEN attname END,
				'type', atttypid::int8, 'modifier', atttypmod, 'length', attlen,
				'cast', CASE WHEN $2 THEN (` + baseTypeSQL + `) END,
				'version', a.xmin::text, 'generated', attgenerated, 'dropped', attisdropped,
				'missing', CASE WHEN $2 AND atthasmissing AND NOT attisdropped THEN attmissingval::text END,
				'labels', labels, 'fields', fields) ORDER BY attnum)
			FROM pg_attribute a, LATERAL (` + innerTypesSQL + `) types WHERE attrelid = c.oid AND attnum > 0)))::text
	FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		LEFT JOIN pg_inherits h ON relispartition AND h.inhrelid = c.oid
		LEFT JOIN pg_publication_rel m ON prrelid = c.oid AND prpubid = (SELECT oid FROM pg_publication WHERE pubname = $1)
	WHERE (relkind IN ('r', 'p') OR relkind = 'f' AND relispartition) AND c.oid >= 16384 AND relpersistence <> 't'
		AND nspname <> 'information_schema' AND relname <> 'spatial_ref_sys'`

// readCatalog returns all tables in the order of their OIDs, with their entries in a publication.
func (d *database) readCatalog(ctx context.Context, publication string) ([]*catalogTable, error) {
	return d.queryCatalog(ctx, catalogSQL+" ORDER BY c.oid", publication)
}

// isUnchanged reports whether the catalog still has a table and its partitions as they were.
func (d *database) isUnchanged(ctx context.Context, t *catalogTable) (bool, error) {
	all, err := d.queryCatalog(ctx, catalogSQL+` AND c.oid = ANY (ARRAY(WITH RECURSIVE down(below) AS (SELECT $3::oid
		UNION SELECT inhrelid FROM down JOIN pg_inherits ON inhparent = below) TABLE down)) ORDER BY c.oid`,
		t.source, t.OID)
	return slices.ContainsFunc(all, t.equals), err
}

func (d *database) queryCatalog(ctx context.Context, query, publication string, args ...any) (
	all []*catalogTable, err error) {
	var text string
	err = d.each(ctx, query, append([]any{publication, tablesync.IsOn(d.Config)}, args...), []any{&text},
		func() { all = append(all, &catalogTable{text: text, source: publication}) })
	if err != nil {
		return nil, fmt.Errorf("the tables cannot be listed: %w", err)
	}
	return parseCatalog(all)
}

// parseCatalog fills tables from their texts, and gives them their partitions.
func parseCatalog(all []*catalogTable) ([]*catalogTable, error) {
	byOID := map[uint32]*catalogTable{}
	for _, t := range all {
		if err := json.Unmarshal([]byte(t.text), t); err != nil {
			return nil, err
		}
		byOID[t.OID] = t
	}
	for _, t := range all {
		if parent := byOID[t.Parent]; parent != nil {
			parent.partitions = append(parent.partitions, t)
		}
	}
	return all, nil
}

// readLogEnd returns a place after all commits that are visible, also the asynchronous commits.
func (d *database) readLogEnd(ctx context.Context) (pglogrepl.LSN, error) {
	var end int64
	err := d.scan(ctx, "SELECT (pg_current_wal_insert_lsn() - '0/0')::int8", nil, &end)
	return pglogrepl.LSN(end), err
}

func (t *catalogTable) String() string { return t.Schema + "." + t.Name }

func (t *catalogTable) quoted() string { return quote(t.Schema, t.Name) }

func (t *catalogTable) from() string {
	if t.storesRows() {
		return "ONLY " + t.quoted()
	}
	return t.quoted()
}

func (t *catalogTable) storesRows() bool { return t.Kind != "p" }

func (t *catalogTable) equals(other *catalogTable) bool {
	return other != nil && t.text == other.text &&
		slices.EqualFunc(t.partitions, other.partitions, (*catalogTable).equals)
}

// tree returns the table, and its partitions of all levels.
func (t *catalogTable) tree() []*catalogTable {
	all := []*catalogTable{t}
	for _, p := range t.partitions {
		all = append(all, p.tree()...)
	}
	return all
}

// hasIdentity reports whether the table has the replica identity that a published update needs.
func (t *catalogTable) hasIdentity() bool { return t.IdentityIndex != nil || t.Identity == "f" }

func (t *catalogTable) hasVirtualColumn() bool {
	return slices.ContainsFunc(t.Columns, func(c catalogColumn) bool { return c.Generated == "v" && !c.IsDropped })
}

func columnNamed(columns []catalogColumn, name string) int {
	return slices.IndexFunc(columns, func(c catalogColumn) bool { return c.Name == name })
}
