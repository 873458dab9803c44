package values

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
)

// Session sets up a session whose prepared queries return values as the log has them: text in the
// column's character set and without padding, and timestamps in UTC.
const Session = `SET character_set_results = NULL, time_zone = '+00:00', sql_mode = CONCAT('ALLOW_INVALID_DATES',
	IF(@@sql_mode LIKE '%ANSI_QUOTES%', ',ANSI_QUOTES', ''), IF(@@sql_mode LIKE '%PIPES%', ',PIPES_AS_CONCAT', ''))`

// Select returns the expression by which a snapshot reads a column of a table.
func Select(c *schema.Column) string {
	switch kindOf(c) {
	case kindEnum, kindSet, kindBit:
		return "CAST(" + mysql.Quote(c.Name) + " AS UNSIGNED)"
	}
	return mysql.Quote(c.Name)
}

// SelectFromQuery is [Select] for the result of a user's query, which can have another type.
func SelectFromQuery(c *schema.Column, result *mysql.Column) (string, error) {
	const enumOrSet = 256 | 2048
	k := kindOf(c)
	if k != kindEnum && k != kindSet {
		return cast(c, mysql.Quote(c.Name)), nil
	}
	if result.Flags&enumOrSet == 0 && result.Length > 0 {
		return "", fmt.Errorf("the %s %s must be selected as it is, or left out", c.Type, mysql.Quote(c.Name))
	}
	return Select(c), nil
}

// cast converts an expression to the type of a column.
func cast(c *schema.Column, expression string) string {
	var target string
	switch k := kindOf(c); k {
	case kindInteger, kindYear, kindBit, kindEnum, kindSet:
		target = "UNSIGNED"
		if k == kindInteger && !c.IsUnsigned {
			target = "SIGNED"
		}
	case kindFloat:
		return "(" + expression + " + 0e0)"
	case kindDecimal:
		target = fmt.Sprintf("DECIMAL(%d,%d)", c.Length, c.Scale)
	case kindTime:
		target = "TIME(6)"
	case kindDate, kindDateTime, kindTimestamp:
		target = "DATETIME(6)"
	case kindText:
		return "CONVERT(" + expression + " USING " + mysql.Quote(c.Charset) + ")"
	case kindJSON, kindAddress:
		target = c.Type
	default:
		return expression
	}
	return "CAST(" + expression + " AS " + target + ")"
}

// queryReader returns the reader for the result of [Select].
func queryReader(c *schema.Column) reader {
	switch k := kindOf(c); {
	case k == kindInteger && !c.IsUnsigned:
		return readSigned
	case k == kindInteger, k == kindYear, k == kindBit, k == kindEnum, k == kindSet:
		return readUnsigned
	case k == kindFloat:
		return readFloat
	case k == kindDecimal:
		return readDigits
	case k == kindJSON:
		return readTextJSON
	case c.Type == "inet6": // MariaDB does not abbreviate as RFC 5952 does
		return func(cell string) (datum, error) {
			address, err := netip.ParseAddr(cell)
			return datum{text: address.String()}, err
		}
	case k == kindTime:
		return func(cell string) (datum, error) {
			return datum{number: mysql.Duration([]byte(cell)).Microseconds()}, nil
		}
	case k == kindDate, k == kindDateTime, k == kindTimestamp:
		return func(cell string) (datum, error) {
			t := mysql.DateTimeOf([]byte(cell))
			return datum{date: date{uint16(t.Year), uint8(t.Month), uint8(t.Day)}, number: t.Clock.Microseconds()}, nil
		}
	}
	return readRaw
}

// readDigits removes the zeros of ZEROFILL.
func readDigits(cell string) (datum, error) {
	for len(cell) > 1 && cell[0] == '0' && cell[1] != '.' {
		cell = cell[1:]
	}
	return datum{text: cell}, nil
}

// IsOrdered reports whether a snapshot can continue after a value of a column.
func IsOrdered(c *schema.Column) bool {
	switch kindOf(c) {
	case kindUnknown, kindJSON, kindGeometry, kindVector, kindFloat, kindSet:
		return false
	}
	return !strings.HasSuffix(c.Type, "text") && !strings.HasSuffix(c.Type, "blob")
}

// IsWhole reports whether the keys of a column are whole numbers.
func IsWhole(c *schema.Column) bool {
	k := kindOf(c)
	return k == kindInteger || k == kindYear || k == kindBit || k == kindEnum
}

// Placeholder returns an expression that turns a parameter with a key into a value of a column.
func Placeholder(c *schema.Column, collation string) string {
	switch kindOf(c) {
	case kindText:
		return cast(c, "UNHEX(?)") + " COLLATE " + mysql.Quote(collation)
	case kindBinary:
		return "UNHEX(?)"
	}
	return cast(c, "CAST(? AS CHAR)")
}

// keyText returns a value in ASCII, whatever the settings are. It is a stored format.
func keyText(c *schema.Column, d datum) string {
	switch k := kindOf(c); {
	case k == kindInteger && !c.IsUnsigned:
		return strconv.FormatInt(d.number, 10)
	case IsWhole(c), k == kindSet, k == kindFloat: // a float is given by its bits
		return strconv.FormatUint(uint64(d.number), 10)
	case k == kindTime:
		return clockText(d.number)
	case k == kindDate, k == kindDateTime, k == kindTimestamp:
		return d.dateText() + " " + clockText(d.number)
	case k == kindDecimal, k == kindAddress:
		return strings.Clone(d.text)
	}
	return hex.EncodeToString([]byte(d.text))
}
