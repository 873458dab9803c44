package mysql

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"time"

	protocol "github.com/go-mysql-org/go-mysql/mysql"
)

// Column describes a column of a result, and reads its cells.
type Column struct {
	Name string
	// Type and Flags have the protocol's constants, such as MYSQL_TYPE_LONG and NOT_NULL_FLAG.
	Type     uint8
	Flags    uint16
	Length   int
	Decimals int
	// IsBinary is set unless the values have a character set.
	IsBinary   bool
	IsUnsigned bool

	isPrepared bool
	// width is the size of each cell, or 0 if it varies.
	width int
}

func columnOf(f *protocol.Field, isPrepared bool) Column {
	const binaryCollation = 63
	c := Column{Name: string(f.Name), Type: f.Type, Flags: f.Flag, Length: int(f.ColumnLength),
		Decimals: int(f.Decimal), IsBinary: f.Charset == binaryCollation,
		IsUnsigned: f.Flag&protocol.UNSIGNED_FLAG != 0, isPrepared: isPrepared}
	if !isPrepared {
		return c
	}
	switch f.Type {
	case protocol.MYSQL_TYPE_TINY:
		c.width = 1
	case protocol.MYSQL_TYPE_SHORT, protocol.MYSQL_TYPE_YEAR:
		c.width = 2
	case protocol.MYSQL_TYPE_INT24, protocol.MYSQL_TYPE_LONG, protocol.MYSQL_TYPE_FLOAT:
		c.width = 4
	case protocol.MYSQL_TYPE_LONGLONG, protocol.MYSQL_TYPE_DOUBLE:
		c.width = 8
	}
	return c
}

// Form is the encoding of a cell.
type Form uint8

// The forms of cells. Each comment has the function that reads it.
const (
	FormBytes    Form = iota // the cell itself, also for the digits of a DECIMAL
	FormInt                  // Int
	FormFloat                // Float
	FormDateTime             // DateTimeOf
	FormDuration             // Duration
)

// Form returns the encoding of the column's cells.
func (c *Column) Form() Form {
	if !c.isPrepared {
		return FormBytes
	}
	switch c.Type {
	case protocol.MYSQL_TYPE_FLOAT, protocol.MYSQL_TYPE_DOUBLE:
		return FormFloat
	case protocol.MYSQL_TYPE_DATE, protocol.MYSQL_TYPE_DATETIME, protocol.MYSQL_TYPE_TIMESTAMP:
		return FormDateTime
	case protocol.MYSQL_TYPE_TIME:
		return FormDuration
	}
	if c.width > 0 {
		return FormInt
	}
	return FormBytes
}

// Int reads a cell of FormInt.
func (c *Column) Int(cell []byte) int64 { return Int(cell, c.IsUnsigned) }

// Text returns a cell as SQL writes it, without quotes. NULL is "".
func (c *Column) Text(cell []byte) string {
	if cell == nil {
		return ""
	}
	switch c.Form() {
	case FormInt:
		if c.IsUnsigned {
			return strconv.FormatUint(uint64(c.Int(cell)), 10)
		}
		return strconv.FormatInt(c.Int(cell), 10)
	case FormFloat:
		return strconv.FormatFloat(Float(cell), 'g', -1, 8*len(cell))
	case FormDateTime:
		t := DateTimeOf(cell)
		date := fmt.Sprintf("%04d-%02d-%02d", t.Year, t.Month, t.Day)
		if c.Type == protocol.MYSQL_TYPE_DATE {
			return date
		}
		return date + " " + clockText(t.Clock)
	case FormDuration:
		return clockText(Duration(cell))
	}
	return string(cell)
}

func clockText(d time.Duration) string {
	if d < 0 {
		return "-" + clockText(-d)
	}
	text := fmt.Sprintf("%02d:%02d:%02d", d/time.Hour, d/time.Minute%60, d/time.Second%60)
	if d%time.Second != 0 {
		text += fmt.Sprintf(".%06d", (d % time.Second).Microseconds())
	}
	return text
}

// Int reads a cell of FormInt. A BIGINT UNSIGNED keeps its bits.
func Int(cell []byte, isUnsigned bool) int64 {
	var all [8]byte
	unused := 64 - 8*copy(all[:], cell)
	n := int64(binary.LittleEndian.Uint64(all[:]))
	if isUnsigned {
		return n
	}
	return n << unused >> unused
}

// Float reads a cell of FormFloat.
func Float(cell []byte) float64 {
	if len(cell) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(cell)))
	}
	return math.Float64frombits(uint64(Int(cell, true)))
}

// DateTime is a value of DATE, DATETIME or TIMESTAMP. Its month and its day can be 0.
type DateTime struct {
	Year, Month, Day int
	// Clock is the time since midnight.
	Clock time.Duration
}

// DateTimeOf reads a cell of FormDateTime.
func DateTimeOf(cell []byte) DateTime {
	var all [11]byte // the server leaves out the zeros at the end
	copy(all[:], cell)
	return DateTime{int(binary.LittleEndian.Uint16(all[:])), int(all[2]), int(all[3]), clockOf(all[4:])}
}

// Time returns the value in UTC. ok is false for a day that no calendar has, such as 0000-00-00.
func (d DateTime) Time() (t time.Time, ok bool) {
	t = time.Date(d.Year, time.Month(d.Month), d.Day, 0, 0, 0, 0, time.UTC)
	return t.Add(d.Clock), d.Month >= 1 && d.Month <= 12 && t.Day() == d.Day
}

// Duration reads a cell of FormDuration.
func Duration(cell []byte) time.Duration {
	var all [12]byte
	copy(all[:], cell)
	d := time.Duration(binary.LittleEndian.Uint16(all[1:]))*24*time.Hour + clockOf(all[5:])
	if all[0] != 0 {
		return -d
	}
	return d
}

func clockOf(b []byte) time.Duration {
	seconds := (time.Duration(b[0])*60+time.Duration(b[1]))*60 + time.Duration(b[2])
	return seconds*time.Second + time.Duration(binary.LittleEndian.Uint32(b[3:]))*time.Microsecond
}
