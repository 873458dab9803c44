package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// widerTypes returns the types that keep each value of a column, narrowest first. A decimal can
// trade whole digits for a larger scale, since a strict ALTER fails if a row needs them. A float
// can be too small for a decimal, which [column.roundedSQL] finds.
func (c *column) widerTypes(f *dbsink.Field) (all []*column) {
	add := func(typeSQL string, size, scale int) {
		kind, _, _ := strings.Cut(typeSQL, "(")
		all = append(all, &column{typeSQL: typeSQL, kind: kind, family: familyOf(kind), collation: c.collation,
			length: size, precision: size, scale: scale, fillsNull: c.fillsNull})
	}
	switch bits := c.integerBits(); {
	case c.family == floatFamily && f.Schema != nil:
		if f.Schema.Type == connect.TypeFloat64 {
			add("double", 0, -1)
		} else if f.Schema.Type != connect.TypeString && f.Schema.Type != connect.TypeFloat32 {
			add(anyNumber, precisionMax, scaleMax)
		}
	case c.family == bitFamily:
		add("bit(64)", bitsMax, 0)
	case bits == 64 && c.isUnsigned: // the type decides what a negative number of an event means
	case bits > 0, c.kind == "decimal":
		if 0 < bits && bits < 32 {
			add("int", 0, 0)
		}
		if 0 < bits && bits < 64 {
			add("bigint", 0, 0)
		}
		scale := c.scale
		if f.Schema != nil {
			scale = max(scale, min(parameter(f.Schema, "scale"), scaleMax))
		}
		for _, scale := range []int{scale, max(scale, scaleMax)} {
			add(fmt.Sprintf("decimal(%d,%d)", precisionMax, scale), precisionMax, scale)
		}
	case c.kind == "date":
		if dbsink.LogicalType(dbsink.LogicalName(f.Schema)) == "timestamp" {
			add("datetime(6)", 0, 6)
		}
	case c.family == timeFamily:
		add(c.kind+"(6)", 0, 6)
	case c.kind == "char":
		add("char(255)", 255, 0)
	case c.kind == "varchar", c.kind == "varbinary":
		for _, length := range []int{255, 768} { // these lengths keep an index and a default
			if length > c.length {
				add(fmt.Sprintf("%s(%d)", c.kind, length), length, 0)
			}
		}
		fallthrough
	case strings.HasSuffix(c.kind, "text"), strings.HasSuffix(c.kind, "blob"):
		add(map[family]string{textFamily: "longtext", bytesFamily: "longblob"}[c.family], math.MaxInt32, 0)
	}
	return all
}

// misfit describes a field that its column refuses.
func (e *encoder) misfit(t *table, c *column, f *dbsink.Field, reason error) error {
	m := &dbsink.Misfit{Column: c.name, Type: c.typeSQL, Reason: reason, Field: f}
	trial := *e
	for _, wider := range c.widerTypes(f) {
		if _, err := trial.appendField(nil, wider, f); err == nil {
			m.Wider = wider.typeSQL
			m.IsScaled = wider.kind == "decimal" || wider.family == timeFamily
			break
		}
	}
	m.Remedy = e.retypeRemedy(t, c, m)
	if c.family == floatFamily && !e.MayWidenFloat(e.isKey) {
		m.Wider = ""
	}
	return m
}

// Widen repeats the column's definition, since MODIFY drops what it does not name. A lock keeps
// other tasks from changing that definition meanwhile.
func (db *database) Widen(ctx context.Context, t *dbsink.Table, m *dbsink.Misfit) (isWidened bool, err error) {
	lock := literal(fmt.Sprintf("%stypes %x", lockPrefix, crc32.ChecksumIEEE([]byte(t.SQL))))
	row, err := db.queryRow(ctx, "SELECT GET_LOCK("+lock+", @@lock_wait_timeout)")
	if err != nil || row.Int(0) != 1 {
		return false, cmp.Or(markRefusal(err), errors.New("another task is still altering the table"))
	}
	defer func() { err = cmp.Or(markRefusal(err), db.run(ctx, "DO RELEASE_LOCK("+lock+")")) }()
	if query := t.Columns.(*table).column(m.Column).roundedSQL(t.SQL, m.Wider); query != "" {
		if rows, err := db.query(ctx, query); err != nil || len(rows) > 0 {
			return false, cmp.Or[error](err, dbsink.RefusedType{Reason: errors.New("a row would be rounded")})
		}
	}
	row, err = db.queryRow(ctx, "SHOW CREATE TABLE "+t.SQL)
	for line := range strings.Lines(row.Text(1)) {
		name := mysql.Quote(m.Column) + " "
		rest, isFound := strings.CutPrefix(strings.TrimRight(line, ",\n")+" ", "  "+name+m.Type+" ")
		if isFound {
			err = db.runDDL(ctx, "ALTER TABLE "+t.SQL+" MODIFY "+name+m.Wider+" "+rest)
			return err == nil, db.explainDenied(err, "ALTER", t.SQL)
		}
	}
	return false, err
}

// markRefusal marks an error that is about rights, the definition or the rows.
func markRefusal(err error) error {
	switch mysql.Code(err) {
	case 1067, 1101, 1294, // the default
		1071, 1074, 1118, 1170, 1709, // the length of an index or a row
		1025, 1832, 1833, 3780, // a foreign key
		1063, 1235, 1491, 1502, 1659, 3106, 4119, // AUTO_INCREMENT, partitions, and missing features
		codeOutOfRange, 1292:
	default:
		if !mysql.IsDenied(err) {
			return err
		}
	}
	return dbsink.RefusedType{Reason: err}
}
