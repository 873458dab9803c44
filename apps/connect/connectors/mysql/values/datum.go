package values

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
)

var errMalformed = errors.New("the value is malformed")

// kind groups the types whose values are read alike. Each comment has the fields of a datum.
type kind uint8

const (
	kindUnknown   kind = iota
	kindInteger        // number, with the bits of a BIGINT UNSIGNED
	kindYear           // number
	kindBit            // number
	kindFloat          // number, with the bits of a float64
	kindDecimal        // text, such as -0.50
	kindTime           // number, in microseconds
	kindDate           // date
	kindDateTime       // date, and number with the microseconds since midnight
	kindTimestamp      // the same, in UTC
	kindText           // text, in the column's character set
	kindEnum           // number, from 1
	kindSet            // number, with a bit for each label
	kindBinary         // text
	kindJSON           // text
	kindAddress        // text of MariaDB's UUID, INET4 and INET6
	kindGeometry       // text, with the SRID and the well-known binary
	kindVector         // text, with four bytes for each number
)

func kindOf(c *schema.Column) kind {
	switch c.Type {
	case "tinyint", "smallint", "mediumint", "int", "bigint":
		return kindInteger
	case "float", "double":
		return kindFloat
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext":
		return kindText
	case "binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob":
		return kindBinary
	case "uuid", "inet4", "inet6":
		return kindAddress
	case "geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon",
		"geometrycollection":
		return kindGeometry
	}
	return map[string]kind{"year": kindYear, "bit": kindBit, "decimal": kindDecimal, "time": kindTime,
		"date": kindDate, "datetime": kindDateTime, "timestamp": kindTimestamp, "enum": kindEnum, "set": kindSet,
		"json": kindJSON, "vector": kindVector}[c.Type]
}

// datum is a value that is not NULL. It is the same whether it comes from a query or from the log,
// so snapshots and changes agree.
type datum struct {
	text   string
	number int64
	date   date
}

// date can be one that no calendar has, such as 0000-00-00.
type date struct {
	year       uint16
	month, day uint8
}

// reader reads a cell.
type reader func(cell string) (datum, error)

func floatDatum(f float64) datum { return datum{number: int64(math.Float64bits(f))} }

func (d datum) float() float64 { return math.Float64frombits(uint64(d.number)) }

func timeDatum(t time.Time) datum {
	year, month, day := t.Date()
	hour, minute, second := t.Clock()
	clock := microseconds(int64(hour), int64(minute), int64(second)) + int64(t.Nanosecond()/1000)
	return datum{date: date{uint16(year), uint8(month), uint8(day)}, number: clock}
}

func (d datum) time() (t time.Time, ok bool) {
	return mysql.DateTime{Year: int(d.date.year), Month: int(d.date.month), Day: int(d.date.day),
		Clock: time.Duration(d.number) * time.Microsecond}.Time()
}

func (d datum) dateText() string {
	return fmt.Sprintf("%04d-%02d-%02d", d.date.year, d.date.month, d.date.day)
}

func microseconds(hours, minutes, seconds int64) int64 {
	return ((hours*60+minutes)*60 + seconds) * 1e6
}

func clockText(micros int64) string {
	if micros < 0 {
		return "-" + clockText(-micros)
	}
	return fmt.Sprintf("%02d:%02d:%02d.%06d", micros/3600e6, micros/60e6%60, micros/1e6%60, micros%1e6)
}

func littleEndian(cell string) (n uint64) {
	for i := len(cell) - 1; i >= 0; i-- {
		n = n<<8 | uint64(cell[i])
	}
	return n
}

func signed(cell string) int64 {
	unused := 64 - 8*min(len(cell), 8)
	return int64(littleEndian(cell)) << unused >> unused
}

func bigEndian(cell string) (n int64) {
	for i := range len(cell) {
		n = n<<8 | int64(cell[i])
	}
	return n
}

// padded adds the zeros that the log leaves out at the end of a BINARY.
func padded(cell string, size int) string {
	return cell + strings.Repeat("\x00", max(size-len(cell), 0))
}

func readRaw(cell string) (datum, error)      { return datum{text: cell}, nil }
func readSigned(cell string) (datum, error)   { return datum{number: signed(cell)}, nil }
func readUnsigned(cell string) (datum, error) { return datum{number: int64(littleEndian(cell))}, nil }
func readBits(cell string) (datum, error)     { return datum{number: bigEndian(cell)}, nil }
func readFloat(cell string) (datum, error)    { return floatDatum(mysql.Float([]byte(cell))), nil }
