package capture

import (
	"cmp"
	"context"
	"slices"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// table is a table with the columns that it had at one time.
type table struct {
	core.Table
	oid uint32
	// columns has those that Columns points into.
	columns []column
	// allowed has the Fields, and the columns that are left out because they may be excluded ones.
	allowed    []int
	uniqueness uniqueness
	// unsent has the places of the generated columns that pgoutput leaves out, in ascending order.
	unsent []int
	// boxedSchema and boxedName spare an allocation for each event.
	boxedSchema, boxedName any
}

// bareTable returns one without types, fields and a key.
func bareTable(schema, name string, columns []column) *table {
	t := &table{Table: core.Table{Schema: schema, Name: name}, columns: columns, boxedSchema: schema, boxedName: name}
	for i := range columns {
		t.Columns = append(t.Columns, &columns[i].Column)
	}
	return t
}

// describe returns a table as the stream describes it. The catalog adds what the stream lacks, for
// the columns that still have their name and type. The key of a dropped table is the known one.
// l is nil unless the table is captured now.
func (d *database) describe(ctx context.Context, r *pglogrepl.RelationMessage, l *listed, k known,
	excluded exclusions) (*table, error) {
	current, err := d.readColumns(ctx, r.RelationID, l != nil && l.hasGenerated)
	if err != nil {
		return nil, err
	}
	columns := make([]column, len(r.Columns))
	hasIdentity := slices.ContainsFunc(r.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Flags&1 != 0 })
	for i, sent := range r.Columns {
		c := column{Column: core.Column{Name: sent.Name}, typeOID: sent.DataType}
		if at := findColumn(current, c.Name); at >= 0 && current[at].typeOID == c.typeOID {
			c = current[at]
		} else if at >= 0 {
			c.number = current[at].number
		}
		c.modifier = sent.TypeModifier
		c.isIdentity = sent.Flags&1 != 0
		if !c.isIdentity || r.ReplicaIdentity == 'f' {
			c.identity = 0
		} else if c.identity == 0 {
			c.identity = len(columns) + i + 1
		}
		c.isRequired = c.isRequired || c.identity > 0
		if r.ReplicaIdentity == 'd' && hasIdentity {
			c.primary = c.identity
		} else if at := findColumn(current, c.Name); at >= 0 {
			c.primary = current[at].primary
		} else if current == nil && r.ReplicaIdentity == 'f' {
			c.primary = slices.Index(k.Key, c.Name) + 1
			c.isRequired = c.primary > 0
		}
		columns[i] = c
	}
	var unsent []int
	if l != nil && !l.hasColumnList {
		columns, unsent = withGenerated(columns, current)
	}
	t, err := d.newTable(ctx, r.RelationID, r.Namespace, r.RelationName, columns, excluded)
	if err != nil {
		return nil, err
	}
	t.unsent = unsent
	for _, i := range t.Key {
		if slices.Contains(unsent, i) { // every row would have the same key
			return nil, connect.Invalid("message.key.columns", "the key of %s has the generated column %s, which "+
				"changes lack: choose other columns", t, columns[i].Name)
		}
	}
	if current == nil && k.IsDeferred && slices.Equal(t.Key, t.ownKey()) && t.Key != nil {
		t.uniqueness = uniqueAtCommit
	}
	return t, nil
}

func findColumn(columns []column, name string) int {
	return slices.IndexFunc(columns, func(c column) bool { return c.Name == name })
}

func (d *database) newTable(ctx context.Context, oid uint32, schema, name string, columns []column, excluded exclusions) (*table, error) {
	t := bareTable(schema, name, columns)
	t.oid = oid
	t.Source = sourceSchema()
	t.Key = d.keyOf(t)
	isNullable := func(i int) bool { return !columns[i].isRequired }
	t.HasNullableKey = d.CustomKey(&t.Table) == nil && slices.ContainsFunc(t.Key, isNullable)
	for i := range columns {
		c := &columns[i]
		if err := d.resolve(ctx, t.String(), c, slices.Contains(t.Key, i)); err != nil {
			return nil, err
		}
		// Events without a key keep their order only in one partition.
		needsOrder := (slices.Contains(t.Key, i) && d.hasSpellings(c)) || (t.Key == nil && c.isIdentity)
		if needsOrder && d.Text("key.partitioning") != "bytes" {
			t.Partition = new(int32)
		}
	}
	err := d.readInputs(ctx, t)
	if err == nil {
		err = d.chooseFields(ctx, t, excluded)
	}
	if err != nil {
		return nil, err
	}
	t.uniqueness, err = d.readUniqueness(ctx, t)
	if t.uniqueness == uniqueNever {
		t.Findings = append(t.Findings, core.Finding{Detail: core.KeyNotUnique, Subject: t.String()})
	}
	return t, cmp.Or(err, d.Seal(&t.Table))
}

// keyOf returns the columns of message.key.columns, or else those of message.key.source.
func (o *options) keyOf(t *table) (key []int) {
	key = o.CustomKey(&t.Table)
	if key == nil && o.prefersPrimaryKey() {
		key = t.ordered(func(c *column) int { return c.primary })
		if key == nil && t.ownKey() == nil {
			key = t.ordered(func(c *column) int { return c.unique })
		}
	}
	if key == nil {
		return t.ownKey()
	}
	return key
}

func (o *options) prefersPrimaryKey() bool { return o.Text("message.key.source") == "primary_key" }

// ownKey returns the primary key, unless only the columns of another index come with a delete.
func (t *table) ownKey() []int {
	primary, identity := t.ordered(func(c *column) int { return c.primary }), t.ordered(func(c *column) int { return c.identity })
	if identity != nil && (primary == nil || !t.identifies(primary)) {
		return identity
	}
	return primary
}

// ordered returns the columns that have a place above 0, in its order.
func (t *table) ordered(place func(*column) int) (all []int) {
	for i := range t.columns {
		if place(&t.columns[i]) > 0 {
			all = append(all, i)
		}
	}
	slices.SortFunc(all, func(a, b int) int { return place(&t.columns[a]) - place(&t.columns[b]) })
	return all
}

// identifies reports whether the old values of some columns come with a delete.
func (t *table) identifies(columns []int) bool {
	return !slices.ContainsFunc(columns, func(i int) bool { return !t.columns[i].isIdentity })
}

func sourceSchema() *connect.Schema {
	const text, number = connect.TypeString, connect.TypeInt64
	return core.SourceSchema("io.debezium.connector.postgresql.Source", core.Required("schema", text),
		core.Required("table", text), core.Optional("txId", number), core.Optional("lsn", number),
		core.Optional("xmin", number), core.Optional("origin", text), core.Optional("origin_lsn", number))
}
