package capture

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
)

// border divides a table into the rows that have been read and the others. It is replaced, never
// changed. The JSON is a stored format.
type border struct {
	// Key has the columns in whose order the rows are read, and Last the values of the latest row.
	Key  []keyColumn `json:"key,omitempty"`
	Last []string    `json:"last,omitempty"`
	// Rows and Sum are the number and the checksum of the rows that were read without an order.
	Rows int64  `json:"rows,omitempty"`
	Sum  uint64 `json:"sum,omitempty,string"`
	// Repeats is set if the topic can have rows after the border too. It then gets all changes.
	Repeats bool `json:"repeats,omitempty"`
}

// keyColumn has all that determines the order of a column's values.
type keyColumn struct {
	Name      string `json:"name"`
	Type      string `json:"type"`
	Collation string `json:"collation,omitempty"`
}

// orderType stays the same when a column only becomes wider.
func orderType(c *schema.Column) string {
	switch {
	case c.Labels != nil:
		return fmt.Sprintf("enum %x", crc32.ChecksumIEEE([]byte(strings.Join(c.Labels, "\x00"))))
	case strings.HasSuffix(c.Type, "int"):
		return "int"
	case c.Charset != "":
		return c.Charset
	}
	return fmt.Sprintf("%s(%d,%d)", c.Type, c.Length, c.Scale)
}

// uniqueKey returns the columns of the primary key, or of a unique index without nulls, or nil.
func uniqueKey(t *schema.Table) []int {
	candidates := [][]string{t.PrimaryKey()}
	for _, index := range t.Indexes {
		if index.IsUnique {
			candidates = append(candidates, index.Columns)
		}
	}
	for _, names := range candidates {
		var key []int
		for _, name := range names {
			if i := t.Position(name); i >= 0 && !t.Columns[i].IsNullable && values.IsOrdered(&t.Columns[i]) {
				key = append(key, i)
			}
		}
		if key != nil && len(key) == len(names) {
			return key
		}
	}
	return nil
}

// order sorts the rows of a table by some columns, and writes the SQL for that.
type order struct {
	definition *schema.Table
	columns    []int
	key        []keyColumn
}

// readOrder takes the collations from the catalog.
func readOrder(ctx context.Context, db *mysql.Conn, t *schema.Table, columns []int) (*order, error) {
	o := &order{definition: t, columns: columns}
	for _, i := range columns {
		c := &t.Columns[i]
		k := keyColumn{Name: c.Name, Type: orderType(c)}
		if c.Charset != "" {
			row, err := db.QueryRow(ctx, "SELECT COLLATION_NAME FROM information_schema.COLUMNS "+
				"WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND COLUMN_NAME = ?", t.Name.Database, t.Name.Table, c.Name)
			if err != nil {
				return nil, err
			}
			k.Collation = row.Text(0)
		}
		o.key = append(o.key, k)
	}
	return o, nil
}

// orderIn returns nil if a definition lacks the border's key.
func (b *border) orderIn(t *schema.Table) *order {
	o := &order{definition: t, key: b.Key}
	for _, k := range b.Key {
		i := t.Position(k.Name)
		if i < 0 || orderType(&t.Columns[i]) != k.Type || t.Columns[i].IsNullable || len(b.Last) != len(b.Key) {
			return nil
		}
		o.columns = append(o.columns, i)
	}
	return o
}

// continues reports whether a border is a place in the order.
func (o *order) continues(b *border) bool {
	return b != nil && slices.Equal(b.Key, o.key) && len(b.Last) == len(o.key)
}

// list joins the quoted names, each followed by a text.
func (o *order) list(suffix, separator string) string {
	names := make([]string, len(o.key))
	for n, k := range o.key {
		names[n] = mysql.Quote(k.Name) + suffix
	}
	return strings.Join(names, separator)
}

func (o *order) placeholder(n int) string {
	return values.Placeholder(&o.definition.Columns[o.columns[n]], o.key[n].Collation)
}

// condition compares the rows with a key by > or <=. It is true without a key. The servers use no
// index for a comparison of tuples, so it is spelled out.
func (o *order) condition(operator string, key []string) (sql string, args []any) {
	if len(key) == 0 {
		return "TRUE", nil
	}
	for n, value := range key {
		name := mysql.Quote(o.key[n].Name)
		if n == len(key)-1 {
			sql += fmt.Sprintf("%s %s %s%s", name, operator, o.placeholder(n), strings.Repeat(")", n))
			args = append(args, value)
		} else {
			sql += fmt.Sprintf("(%[1]s %[2]s %[3]s OR %[1]s = %[3]s AND ", name, operator[:1], o.placeholder(n))
			args = append(args, value, value)
		}
	}
	return sql, args
}

// compare asks the server unless whole numbers decide.
func (o *order) compare(ctx context.Context, db *mysql.Conn, a, b []string) (int, error) {
	for n, i := range o.columns {
		if a[n] == b[n] {
			continue
		}
		switch c := &o.definition.Columns[i]; {
		case values.IsWhole(c):
			return compareWhole(a[n], b[n]), nil
		case strings.HasPrefix(c.Type, "date"), c.Type == "timestamp", strings.HasSuffix(c.Type, "binary"):
			return strings.Compare(a[n], b[n]), nil
		}
		query := fmt.Sprintf("SELECT (%[1]s > %[1]s) - (%[1]s < %[1]s)", o.placeholder(n))
		row, err := db.QueryRow(ctx, query, a[n], b[n], a[n], b[n])
		if err != nil || row.Int(0) != 0 {
			return int(row.Int(0)), err
		}
	}
	return 0, nil
}

func compareWhole(a, b string) int {
	bySize := cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	switch isNegative := strings.HasPrefix(a, "-"); {
	case isNegative != strings.HasPrefix(b, "-"):
		return cmp.Compare(a, b) // the sign sorts before the digits
	case isNegative:
		return -bySize
	}
	return bySize
}
