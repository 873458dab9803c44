package capture

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"math"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// column is a column of a table.
type column struct {
	core.Column
	// number is its attnum, or 0 if the catalog lacks its name.
	number   int
	typeOID  uint32
	modifier int32
	// isIdentity is set if PostgreSQL sends the column's old value with a delete.
	isIdentity bool
	// primary and identity are its places in the primary key and in the index of the replica
	// identity. They count from 1, and are 0 outside.
	primary, identity int
	// unique is its place in the first unique index, by name.
	unique                  int
	isRequired, isGenerated bool
	// isComputable is set for a generated column whose expression runs no code of a user.
	isComputable bool
	// defaultSQL is the expression of its default or its generated value, or empty.
	defaultSQL string
	// cast gives a parameter the column's base type and collation.
	cast string
	// isCollatedLoosely is set if its collation takes different texts for equal.
	isCollatedLoosely bool

	dataType *dataType
}

// readColumns returns those that pgoutput sends, and on request the generated ones, as the catalog
// has them now. Only for those does pg_get_expr need the table, for whose lock it waits.
func (d *database) readColumns(ctx context.Context, table uint32, hasGenerated bool) (all []column, err error) {
	var c column
	err = d.each(ctx, `SELECT attname, atttypid, atttypmod, `+postgres.NeverNullSQL+`,
			coalesce(pg_get_expr(adbin, CASE WHEN attgenerated = '' THEN 0 ELSE adrelid END), ''), relreplident = 'f',
			coalesce(array_position((p.indkey::int2[])[:p.indnkeyatts - 1], attnum), 0),
			coalesce(array_position((i.indkey::int2[])[:i.indnkeyatts - 1], attnum), 0),
			'::' || (`+baseTypeSQL+`) || coalesce(' COLLATE ' || nullif(attcollation, 0)::regcollation, ''), attnum,
			EXISTS (SELECT FROM pg_collation WHERE oid = attcollation AND NOT collisdeterministic), attgenerated <> '',
			coalesce((SELECT array_position((indkey::int2[])[:indnkeyatts - 1], attnum) FROM pg_index JOIN pg_class u ON u.oid = indexrelid
				WHERE indrelid = attrelid AND indisunique AND indexprs IS NULL ORDER BY indisclustered DESC, u.relname LIMIT 1), 0)
		FROM pg_attribute a JOIN pg_class c ON c.oid = attrelid
			LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
			LEFT JOIN pg_index p ON p.indrelid = attrelid AND p.indisprimary
			LEFT JOIN pg_index i ON i.indrelid = attrelid AND i.indimmediate
				AND (relreplident = 'd' AND i.indisprimary OR relreplident = 'i' AND i.indisreplident)
		WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped AND ($2 OR attgenerated = '') ORDER BY attnum`, []any{table, hasGenerated},
		[]any{&c.Name, &c.typeOID, &c.modifier, &c.isRequired, &c.defaultSQL, &c.isIdentity, &c.primary, &c.identity,
			&c.cast,
			&c.number, &c.isCollatedLoosely, &c.isGenerated, &c.unique}, func() {
			c.isIdentity = c.isIdentity || c.identity > 0
			all = append(all, c)
		})
	return all, err
}

// resolve gives a column its type and its codec. table is SCHEMA.TABLE. A key that is
// rounded could equal another row's, so it always has the header with its exact value.
func (d *database) resolve(ctx context.Context, table string, c *column, isKey bool) (err error) {
	c.dataType, err = d.dataType(ctx, c.typeOID)
	if err != nil {
		return err
	}
	coder := d
	losesOnlyZeros := cmp.Or(c.dataType.item, c.dataType).name == "numeric" && d.Text("decimal.handling.mode") != "double"
	if isKey && !d.HasExactHeaders && !losesOnlyZeros {
		coder = new(*d)
		coder.options = new(*d.options)
		coder.Options = d.WithExactHeaders()
	}
	c.Codec = coder.codec(c.dataType, c.modifier)
	c.Codec.Optional = (!c.isRequired && !c.dataType.isRequired) || (d.IsAllOptional && !isKey)
	c.Codec.Default = c.defaultValue()
	typeName := c.dataType.name
	if d.behavior.guessesDefaults {
		c.Codec.Default = c.debeziumDefault()
	}
	if d.behavior.namesDomains {
		typeName = cmp.Or(c.dataType.domain, typeName)
	}
	c.IsText = c.dataType.isText()
	c.IsBinary = c.dataType.name == "bytea"
	c.Length, _ = c.jdbcSize()
	c.Placeholder = func() (any, bool) {
		value, isPlain := c.placeholder(d.unavailable)
		return value, isPlain && d.unavailable == cdc.Unavailable
	}
	shownType := c.serialOr(typeName)
	if d.behavior.matchesSerials {
		typeName = shownType
	}
	if d.PropagatesType(table, c.Name, typeName) {
		c.Field = c.typedSchema(shownType)
		if !d.behavior.keepsKeySchemas {
			c.Codec.Schema = *c.Field
		}
	}
	if !c.Codec.Optional && !c.isIdentity && !isKey && d.Bool("fill.unsent.columns") {
		c.Filler = c.fallback()
	}
	return nil
}

// hasSpellings reports whether different fields may be equal values of a column, as "A" and "a" or
// 0 and -0. That goes for every type that is not known to have one spelling.
func (o *options) hasSpellings(c *column) bool {
	t, modifier := c.dataType, max(c.modifier, c.dataType.modifier)
	for t.item != nil {
		t = t.item
		modifier = max(modifier, t.modifier)
	}
	if t.name == "numeric" && o.Text("decimal.handling.mode") != "string" {
		return false
	}
	isDropped := t.name == ""
	return c.isCollatedLoosely || !isDropped && t.labels == nil && postgres.HasSpellings(t.name, modifier >= 0)
}

// serialOr returns the name of an integer type with a sequence as JDBC has it, or else name.
func (c *column) serialOr(name string) string {
	if !strings.HasPrefix(c.defaultSQL, "nextval(") {
		return name
	}
	return cmp.Or(map[string]string{"int2": "smallserial", "int4": "serial", "int8": "bigserial"}[name], name)
}

// typedSchema returns the column's schema with its type in the parameters.
func (c *column) typedSchema(name string) *connect.Schema {
	length, scale := c.jdbcSize()
	if length <= 0 {
		scale = core.NoSize
	}
	return c.TypedSchema(name, length, scale)
}

// jdbcSize returns the length and scale that JDBC reports for the column.
func (c *column) jdbcSize() (length, scale int) {
	base, modifier := cmp.Or(c.dataType.item, c.dataType), max(c.modifier, c.dataType.modifier)
	length = cmp.Or(map[string]int{"bool": 1, "int2": 5, "int4": 10, "int8": 19, "oid": 10, "float4": 8, "float8": 17, "date": 13,
		"time": 8, "timetz": 14, "timestamp": 22, "timestamptz": 28, "interval": 49}[base.name], math.MaxInt32)
	scale = map[string]int{"float4": 8, "float8": 17, "interval": 6}[base.name]
	switch {
	case base.name == "numeric" && modifier < 0:
		length = 0
	case base.name == "numeric":
		length, scale = numericModifier(modifier)
	case (base.name == "varchar" || base.name == "bpchar") && modifier >= 0:
		length = int(modifier) - 4
	case (base.name == "bit" || base.name == "varbit") && modifier >= 0:
		length = int(modifier)
	case base.isBuiltin && strings.HasPrefix(base.name, "time"):
		scale = int(min(uint32(modifier), 6))
		length += scale + min(scale, 1)
	}
	return length, scale
}

// placeholder returns the field for an unchanged long value, and whether it needs no header. Arrays
// and maps have Debezium's form, as far as it has one.
func (c *column) placeholder(text string) (value any, isPlain bool) {
	s := &c.Codec.Schema
	switch {
	case c.dataType.name == "bytea":
		value, _ = c.Codec.Decode(hex.EncodeToString([]byte(text)))
		return value, s.Type == connect.TypeBytes
	case s.Type == connect.TypeString:
		return text, true
	case s.Name == cdc.BitsName, s.Type == connect.TypeBytes && s.Name == "":
		return []byte(text), true
	case s.Type == connect.TypeMap:
		return connect.Map{{Key: text, Value: text}}, false
	case s.Type != connect.TypeArray:
		return nil, false
	case s.Items.Name == cdc.UUIDName:
		return []any{placeholderUUID(text)}, false
	case s.Items.Type == connect.TypeString:
		return []any{text}, false
	case s.Items.Type == connect.TypeBytes && s.Items.Name == "":
		return []any{[]byte(text)}, false
	case s.Items.Type == connect.TypeInt32:
		return placeholderNumbers[int32](text), false
	case s.Items.Type == connect.TypeInt64:
		return placeholderNumbers[int64](text), false
	}
	return nil, false
}

func placeholderNumbers[N int32 | int64](text string) (items []any) {
	for _, b := range []byte(text) {
		items = append(items, N(b))
	}
	return items
}

// placeholderUUID returns the UUID of version 3 for a text.
func placeholderUUID(text string) string {
	id := md5.Sum([]byte(text))
	id[6] = id[6]&0x0f | 0x30
	id[8] = id[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}
