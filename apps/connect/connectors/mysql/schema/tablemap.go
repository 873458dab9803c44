package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// loggedColumn is a column of a table map. The fields after isNullable are zero unless
// binlog_row_metadata includes them.
type loggedColumn struct {
	code byte
	// size is the bytes of a string or of a large object's length, the bits of a bit, the fractional
	// digits of a time, or a decimal's precision and scale in two bytes. It is 0 for other types.
	size       int
	isNullable bool

	hasSign, isUnsigned bool
	name, charset       string
	labels              []string
	geometry            uint64
}

func (s *Server) readTableMap(e *replication.TableMapEvent) ([]loggedColumn, error) {
	n := len(e.ColumnType)
	if n > itemsMax || uint64(n) != e.ColumnCount || len(e.ColumnMeta) != n || 8*len(e.NullBitmap) < n || n == 0 {
		return nil, errors.New("its table map is malformed")
	}
	columns := make([]loggedColumn, n)
	signs := e.UnsignedMap()
	names, geometries := e.ColumnName, e.GeometryType
	labels := map[byte]*[][][]byte{wire.MYSQL_TYPE_ENUM: new(e.EnumStrValue), wire.MYSQL_TYPE_SET: new(e.SetStrValue)}
	ofTexts := collations(n, e.DefaultCharset, e.ColumnCharset)
	ofLabels := collations(n, e.EnumSetDefaultCharset, e.EnumSetColumnCharset)
	for i := range columns {
		c := &columns[i]
		c.code, c.size = loggedType(e.ColumnType[i], int(e.ColumnMeta[i]))
		if c.family() == nil {
			return nil, fmt.Errorf("its column %d has the type %d in the binlog, which is not supported", i+1, c.code)
		}
		_, c.isNullable = e.Nullable(i)
		c.name = string(shift(&names))
		switch c.code {
		case wire.MYSQL_TYPE_STRING, wire.MYSQL_TYPE_VARCHAR, wire.MYSQL_TYPE_BLOB, wire.MYSQL_TYPE_VECTOR:
			c.charset = s.charsets[shift(&ofTexts)]
		case wire.MYSQL_TYPE_GEOMETRY:
			c.geometry = shift(&geometries)
			if s.IsMariaDB {
				shift(&ofTexts)
			}
		case wire.MYSQL_TYPE_ENUM, wire.MYSQL_TYPE_SET:
			c.charset = s.charsets[shift(&ofLabels)]
			c.labels = decodeLabels(c.charset, shift(labels[c.code]))
		case wire.MYSQL_TYPE_YEAR:
		default:
			c.isUnsigned, c.hasSign = signs[i]
		}
	}
	return columns, nil
}

// decodeLabels returns nil if it cannot read them all. Those of the definition then stay.
func decodeLabels(charset string, raw [][]byte) (labels []string) {
	for _, bytes := range raw {
		label, err := decode(charset, bytes)
		if err != nil {
			return nil
		}
		labels = append(labels, label)
	}
	return labels
}

// shift takes the first item of a list, or zero.
func shift[T any](list *[]T) (first T) {
	if len(*list) > 0 {
		first = (*list)[0]
		*list = (*list)[1:]
	}
	return first
}

// collations lists them for up to n columns. A map has either each, or a default with exceptions.
func collations(n int, withDefault, each []uint64) []uint64 {
	if len(withDefault) == 0 {
		return each
	}
	each = slices.Repeat(withDefault[:1], n)
	for pair := range slices.Chunk(withDefault[1:], 2) {
		if len(pair) == 2 && pair[0] < uint64(n) {
			each[pair[0]] = pair[1]
		}
	}
	return each
}

func loggedType(code byte, meta int) (_ byte, size int) {
	switch code {
	case wire.MYSQL_TYPE_STRING: // the first byte has the real type, and two inverted bits of the size
		if actual := byte(meta>>8) | 0x30; actual != code {
			return actual, 0
		}
		return code, meta&0xFF | (^meta&0x3000)>>4
	case wire.MYSQL_TYPE_BIT:
		return code, meta>>8*8 + meta&0xFF
	case wire.MYSQL_TYPE_VARCHAR, wire.MYSQL_TYPE_BLOB, wire.MYSQL_TYPE_NEWDECIMAL, wire.MYSQL_TYPE_TIME2,
		wire.MYSQL_TYPE_DATETIME2, wire.MYSQL_TYPE_TIMESTAMP2:
		return code, meta
	case wire.MYSQL_TYPE_TIME: // these three are the formats before MySQL 5.6
		return wire.MYSQL_TYPE_TIME2, 0
	case wire.MYSQL_TYPE_DATETIME:
		return wire.MYSQL_TYPE_DATETIME2, 0
	case wire.MYSQL_TYPE_TIMESTAMP:
		return wire.MYSQL_TYPE_TIMESTAMP2, 0
	}
	return code, 0
}

func (l *loggedColumn) family() []string {
	if i := slices.IndexFunc(families, func(f family) bool { return f.code == l.code }); i >= 0 {
		return families[i].names
	}
	return nil
}

// column returns the definition that full metadata gives.
func (l *loggedColumn) column() Column {
	types := l.family()
	c := Column{Name: l.name, Type: types[0], IsUnsigned: l.isUnsigned, Labels: l.labels}
	switch l.code {
	case wire.MYSQL_TYPE_BLOB:
		c.Type = types[(l.size-1)&3]
	case wire.MYSQL_TYPE_GEOMETRY:
		c.Type = types[l.geometry&7]
	case wire.MYSQL_TYPE_NEWDECIMAL:
		c.Length = l.size >> 8
		c.Scale = l.size & 0xFF
		c.Declared.Scale = new(c.Scale)
	default:
		c.Length = l.size / charBytes(l.charset)
	}
	c.setCharset(l.charset)
	c.Declared.Name = strings.ToUpper(c.Type)
	if c.IsUnsigned {
		c.Declared.Name += " UNSIGNED"
	}
	if c.Length > 0 {
		c.Declared.Length = new(c.Length)
	}
	return c
}
