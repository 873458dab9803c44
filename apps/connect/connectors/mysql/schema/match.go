package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// Match returns the definition for the rows of a table map, which is t itself if that fits. t can
// be nil or unknown. With binlog_row_metadata=FULL the map's names, labels and types win. Without
// it, only a difference in NOT NULL is taken over, and any other is an error.
func (s *Server) Match(t *Table, e *replication.TableMapEvent) (*Table, error) {
	t = cmp.Or(t, &Table{Name: Name{string(e.Schema), string(e.Table)}, Unknown: "its creation was not seen"})
	if t.IsSequence {
		return t, nil
	}
	logged, err := s.readTableMap(e)
	if err != nil {
		return nil, err
	}
	logged = logged[:len(logged)-s.countHidden(t, logged)]
	err = s.compare(t, logged)
	switch {
	case err == nil:
		return withNullability(t, logged), nil
	case len(e.ColumnName) == 0:
		return nil, err
	}
	rebuilt := s.rebuild(t, logged, e.PrimaryKey)
	if err := rebuilt.check(); err != nil {
		return nil, err
	}
	return rebuilt, nil
}

// countHidden counts the columns that MariaDB adds at the end: a hash for each long unique index,
// after the period of a versioned table.
func (s *Server) countHidden(t *Table, logged []loggedColumn) (n int) {
	for i := len(logged) - 1; s.IsMariaDB && i >= 0; i-- {
		c := logged[i]
		isHash := i >= len(t.Columns) && n < t.countUnique()
		if c.name != "" {
			isHash = strings.HasPrefix(c.name, "DB_ROW_HASH_") && t.Position(c.name) < 0
		}
		if !isHash || c.code != wire.MYSQL_TYPE_LONGLONG {
			break
		}
		n++
	}
	if t.IsVersioned && len(logged)-n == len(t.Columns)+2 {
		n += 2
	}
	return n
}

func (s *Server) compare(t *Table, logged []loggedColumn) error {
	if t.Unknown != "" {
		return errors.New(t.Unknown)
	}
	if len(logged) != len(t.Columns) {
		return fmt.Errorf("its rows in the binlog have %d columns, and its definition has %d",
			len(logged), len(t.Columns))
	}
	for i := range logged {
		if c := &t.Columns[i]; !s.fits(c, &logged[i]) {
			return fmt.Errorf("its column %q has another type in the binlog than the %s of its definition",
				c.Name, c.Declared.Name)
		}
	}
	return nil
}

func (s *Server) fits(c *Column, l *loggedColumn) bool {
	code, size := s.inLog(c)
	return code == l.code && size == l.size && (l.name == "" || l.name == c.Name) &&
		(!l.hasSign || l.isUnsigned == c.IsUnsigned) && (l.labels == nil || slices.Equal(l.labels, c.Labels)) &&
		(l.charset == "" || l.charset == cmp.Or(c.Charset, "binary") || (!c.isText() && !c.isBinary()))
}

// inLog returns what a loggedColumn has for a column.
func (s *Server) inLog(c *Column) (code byte, size int) {
	code, _ = logType(c.Type)
	switch c.Type {
	case "char", "varchar", "binary", "varbinary":
		return code, c.Length * charBytes(c.Charset)
	case "bit", "time", "datetime", "timestamp":
		return code, c.Length
	case "decimal":
		return code, c.Length<<8 | c.Scale
	case "uuid", "inet6":
		return code, 16
	case "inet4":
		return code, 4
	case "vector":
		if s.IsMariaDB {
			return wire.MYSQL_TYPE_VARCHAR, 4 * c.Length
		}
	}
	return code, c.lengthBytes()
}

func withNullability(t *Table, logged []loggedColumn) *Table {
	agree := func(c Column, l loggedColumn) bool { return c.IsNullable == l.isNullable }
	if slices.EqualFunc(t.Columns, logged, agree) {
		return t
	}
	changed := *t
	changed.Columns = slices.Clone(t.Columns)
	for i := range logged {
		changed.Columns[i].IsNullable = logged[i].isNullable
	}
	return &changed
}

// rebuild makes a definition from full metadata. Columns that still fit keep what the map lacks,
// such as their defaults.
func (s *Server) rebuild(old *Table, logged []loggedColumn, key []uint64) *Table {
	t := &Table{Name: old.Name, Charset: old.Charset, Comment: old.Comment, IsVersioned: old.IsVersioned,
		FormerNames: old.FormerNames, UsedNames: old.UsedNames}
	for _, l := range logged {
		c := l.column()
		if at := old.Position(l.name); at >= 0 && s.fits(&old.Columns[at], &l) {
			c = old.Columns[at]
		} else if at >= 0 {
			c.FormerNames = old.Columns[at].FormerNames
		}
		c.IsNullable = l.isNullable
		t.Columns = append(t.Columns, c)
	}
	var names []string
	for _, i := range key {
		if i < uint64(len(logged)) {
			names = append(names, logged[i].name)
		}
	}
	if names != nil {
		t.Indexes = []Index{{primary, names, true}}
	}
	for _, x := range old.Indexes {
		if x.Name != primary {
			_ = t.addIndex(x) // an index ends with its column
		}
	}
	t.Key = chooseKey(t, old.Key)
	return t
}
