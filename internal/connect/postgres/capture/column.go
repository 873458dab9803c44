package capture

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// column is a column of a table.
type column struct {
	name string
	// number is its attnum, or 0 if the catalog lacks its name.
	number   int
	typeOID  uint32
	modifier int32
	// isIdentity is set if PostgreSQL sends the column's old value with a delete.
	isIdentity bool
	// primary and identity are its places in the primary key and in the index of the replica
	// identity. They count from 1, and are 0 outside.
	primary, identity int
	isRequired        bool
	// defaultSQL is the expression of its default, or empty.
	defaultSQL string
	// cast gives a parameter the column's type and collation.
	cast string
	// isCollatedLoosely is set if its collation takes different texts for equal.
	isCollatedLoosely bool

	dataType *dataType
	codec    codec
}

// readColumns returns those that pgoutput sends, as the catalog has them now. A default names no
// column, so pg_get_expr needs no table, for whose lock it would wait.
func (d *database) readColumns(ctx context.Context, table uint32) (all []column, err error) {
	var c column
	err = d.each(ctx, `SELECT attname, atttypid, atttypmod, attnotnull, coalesce(pg_get_expr(adbin, 0), ''), relreplident = 'f',
			coalesce(array_position((p.indkey::int2[])[:p.indnkeyatts - 1], attnum), 0),
			coalesce(array_position((i.indkey::int2[])[:i.indnkeyatts - 1], attnum), 0),
			'::' || format_type(atttypid, atttypmod) || coalesce(' COLLATE ' || nullif(attcollation, 0)::regcollation, ''), attnum,
			EXISTS (SELECT FROM pg_collation WHERE oid = attcollation AND NOT collisdeterministic)
		FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
			LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
			LEFT JOIN pg_index p ON p.indrelid = attrelid AND p.indisprimary
			LEFT JOIN pg_index i ON i.indrelid = attrelid AND i.indimmediate
				AND (relreplident = 'd' AND i.indisprimary OR relreplident = 'i' AND i.indisreplident)
		WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum`, []any{table},
		[]any{&c.name, &c.typeOID, &c.modifier, &c.isRequired, &c.defaultSQL, &c.isIdentity, &c.primary, &c.identity, &c.cast,
			&c.number, &c.isCollatedLoosely}, func() {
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
	if isKey && !d.hasExactHeaders && !losesOnlyZeros {
		coder = new(*d)
		coder.options = new(*d.options)
		coder.hasExactHeaders = true
	}
	c.codec = coder.codec(c.dataType, c.modifier)
	c.codec.Optional = !c.isRequired && !c.dataType.isRequired
	c.codec.Default = c.defaultValue()
	if d.typedColumns.match(table+"."+c.name) || d.typedTypes.match(table+"."+c.dataType.name) {
		c.propagateType()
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

// defaultForm matches a constant in quotes, one without, or a call.
var defaultForm = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:'((?:[^']|'')*)'|\(?(-?[0-9.]+|true|false)\)?)(?:::[^']+)?$|^[\w.]+\(.*\)$|^(?:CURRENT_|LOCAL)[A-Z]+$`)
})

// defaultValue returns the default of the column's schema. As in Debezium, that of a function is
// the zero of the type.
func (c *column) defaultValue() any {
	match := defaultForm().FindStringSubmatch(c.defaultSQL)
	if match == nil || c.codec.zero == nil || c.codec.Type == connect.TypeStruct {
		return nil
	}
	text := strings.ReplaceAll(match[1], "''", "'") + match[2]
	if text == "" && c.defaultSQL[0] != '\'' {
		text = *c.codec.zero
	}
	value, _ := c.codec.decode(text)
	return value
}

// propagateType adds the column's type to its schema, with the length and scale of JDBC.
func (c *column) propagateType() {
	const prefix = "__debezium.source.column."
	name, base := c.dataType.name, cmp.Or(c.dataType.item, c.dataType)
	if serial := map[string]string{"int2": "smallserial", "int4": "serial", "int8": "bigserial"}[name]; serial != "" &&
		strings.HasPrefix(c.defaultSQL, "nextval(") {
		name = serial
	}
	modifier := max(c.modifier, c.dataType.modifier)
	length := cmp.Or(map[string]int{"bool": 1, "int2": 5, "int4": 10, "int8": 19, "oid": 10, "float4": 8, "float8": 17, "date": 13,
		"time": 8, "timetz": 14, "timestamp": 22, "timestamptz": 28, "interval": 49}[base.name], math.MaxInt32)
	scale := map[string]int{"float4": 8, "float8": 17, "interval": 6}[base.name]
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
	c.codec = c.codec.with(prefix+"type", strings.ToUpper(name)).with(prefix+"length", strconv.Itoa(length)).with(prefix+"name", c.name)
	if length > 0 {
		c.codec = c.codec.with(prefix+"scale", strconv.Itoa(scale))
	}
}

// placeholder returns the field for an unchanged long value, and whether it needs no header. Arrays
// and maps have Debezium's form, as far as it has one.
func (c *column) placeholder(text string) (value any, isPlain bool) {
	s := &c.codec.Schema
	switch {
	case c.dataType.name == "bytea":
		value, _ = c.codec.decode(hex.EncodeToString([]byte(text)))
		return value, s.Type == connect.TypeBytes
	case s.Type == connect.TypeString:
		return text, true
	case s.Name == postgres.BitsName:
		return []byte(text), true
	case s.Type == connect.TypeMap:
		return connect.Map{{Key: text, Value: text}}, false
	case s.Type != connect.TypeArray:
		return nil, false
	case s.Items.Name == postgres.UUIDName:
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
