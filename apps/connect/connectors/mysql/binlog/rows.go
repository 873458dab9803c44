package binlog

import (
	"errors"
	"fmt"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/apps/connect/database/capture"
)

var errPartialRows = errors.New("the rows lack columns: binlog_row_image must be FULL in every session")

// Layout has the size of each column's values. A negative one is the size of a length before them.
type Layout []int

// NewLayout returns that of a table map's rows.
func NewLayout(m *replication.TableMapEvent) (Layout, error) {
	l := make(Layout, len(m.ColumnType))
	for i, code := range m.ColumnType {
		l[i] = valueSize(code, int(m.ColumnMeta[i]))
		if l[i] == 0 || l[i] < -4 {
			return nil, fmt.Errorf("column %d has the unknown type %d", i+1, code)
		}
	}
	return l, nil
}

// valueSize returns an entry of a Layout, or 0.
func valueSize(code byte, meta int) int {
	high, low := meta>>8, meta&0xff
	switch code {
	case mysql.MYSQL_TYPE_TINY, mysql.MYSQL_TYPE_YEAR:
		return 1
	case mysql.MYSQL_TYPE_SHORT:
		return 2
	case mysql.MYSQL_TYPE_INT24, mysql.MYSQL_TYPE_DATE, mysql.MYSQL_TYPE_TIME:
		return 3
	case mysql.MYSQL_TYPE_LONG, mysql.MYSQL_TYPE_FLOAT, mysql.MYSQL_TYPE_TIMESTAMP:
		return 4
	case mysql.MYSQL_TYPE_LONGLONG, mysql.MYSQL_TYPE_DOUBLE, mysql.MYSQL_TYPE_DATETIME:
		return 8
	case mysql.MYSQL_TYPE_TIME2:
		return 3 + (meta+1)/2
	case mysql.MYSQL_TYPE_TIMESTAMP2:
		return 4 + (meta+1)/2
	case mysql.MYSQL_TYPE_DATETIME2:
		return 5 + (meta+1)/2
	case mysql.MYSQL_TYPE_BIT:
		return high + (low+7)/8
	case mysql.MYSQL_TYPE_NEWDECIMAL:
		return digitBytes(max(high-low, 0)) + digitBytes(low)
	case mysql.MYSQL_TYPE_BLOB, mysql.MYSQL_TYPE_GEOMETRY, mysql.MYSQL_TYPE_JSON, mysql.MYSQL_TYPE_VECTOR:
		return -meta
	case mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_VAR_STRING:
		return -1 - min(high, 1)
	case mysql.MYSQL_TYPE_STRING:
		switch byte(high) {
		case mysql.MYSQL_TYPE_ENUM, mysql.MYSQL_TYPE_SET:
			return low
		case mysql.MYSQL_TYPE_STRING:
			return -1
		}
		return -2 // two bits of the type extend a length above 255
	}
	return 0
}

// digitBytes returns the size of a decimal's digits on one side of the point.
func digitBytes(digits int) int { return digits/9*4 + (digits%9+1)/2 }

// Images returns the rows of an insert or delete, or the old and new rows of an update in turn.
func (l Layout) Images(e *Event) ([]byte, error) {
	c, columns := cursor{rest: e.Body}, uint64(len(l))
	c.bytes(tableIDBytes + flagsBytes)
	if e.EventType >= replication.WRITE_ROWS_EVENTv2 && e.EventType <= replication.DELETE_ROWS_EVENTv2 {
		c.bytes(c.number(2) - 2)
	}
	count := c.length()
	first := c.bytes((columns + 7) / 8)
	second := first
	if e.Kind() == Update {
		second = c.bytes((columns + 7) / 8)
	}
	if c.isShort || count != columns || count == 0 {
		return nil, errMalformed
	}
	for i := range l {
		if first[i/8]&second[i/8]&(1<<(i%8)) == 0 {
			return nil, errPartialRows
		}
	}
	if e.EventType >= replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1 {
		return mysql.DecompressMariadbData(c.rest)
	}
	return c.rest, nil
}

// Split puts the first of some images into a row, and returns the others. The row can be shorter
// than the layout. Its cells have no lengths before them.
func (l Layout) Split(images string, row []capture.Cell) (rest string, err error) {
	at := (len(l) + 7) / 8
	if at > len(images) {
		return "", errMalformed
	}
	for i, size := range l {
		cell := capture.Cell{Kind: capture.NullCell}
		if images[i/8]&(1<<(i%8)) == 0 {
			if size < 0 && at-size <= len(images) {
				length := images[at : at-size]
				at += len(length)
				size = int(mysql.FixedLengthInt([]byte(length)))
			}
			if size < 0 || size > len(images)-at {
				return "", errMalformed
			}
			cell = capture.Cell{Kind: capture.TextCell, Text: images[at : at+size]}
			at += size
		}
		if i < len(row) {
			row[i] = cell
		}
	}
	return images[at:], nil
}
