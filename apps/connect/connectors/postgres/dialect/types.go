package dialect

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-broker/troupe/apps/connect/database/polling"
)

const moneyOID = 790

// columnOf returns a column with its type. For a domain the server reports the base type.
func columnOf(f pgconn.FieldDescription) polling.Column {
	c := polling.Column{Name: f.Name, Kind: kindOf(f.DataTypeOID), HasZone: f.DataTypeOID == pgtype.TimestamptzOID || f.DataTypeOID == pgtype.TimetzOID}
	switch modifier := int(f.TypeModifier); {
	case c.Kind == polling.Numeric && modifier >= 4:
		c.Precision = (modifier - 4) >> 16
		c.Scale = ((modifier-4)&0x7ff ^ 0x400) - 0x400
	case c.Kind == polling.Bits && modifier == 1:
		c.Kind = polling.Boolean
	case c.Kind == polling.Bits:
		c.Precision = modifier
	case (c.Kind == polling.Time || c.Kind == polling.Timestamp) && modifier < 0:
		c.Scale = 6
	case c.Kind == polling.Time, c.Kind == polling.Timestamp:
		c.Scale = modifier
		c.Tick = time.Second / time.Duration(math.Pow10(modifier)) // the column rounds now()
	}
	return c
}

func kindOf(oid uint32) polling.Kind {
	switch oid {
	case pgtype.BoolOID:
		return polling.Boolean
	case pgtype.Int2OID:
		return polling.Int16
	case pgtype.Int4OID:
		return polling.Int32
	case pgtype.Int8OID, pgtype.OIDOID:
		return polling.Int64
	case pgtype.Float4OID:
		return polling.Float32
	case pgtype.Float8OID:
		return polling.Float64
	case moneyOID:
		return polling.Money
	case pgtype.NumericOID:
		return polling.Numeric
	case pgtype.TextOID, pgtype.VarcharOID, pgtype.BPCharOID, pgtype.QCharOID, pgtype.NameOID, pgtype.JSONOID, pgtype.JSONBOID, pgtype.UUIDOID, pgtype.XMLOID:
		return polling.Text
	case pgtype.BitOID:
		return polling.Bits
	case pgtype.ByteaOID:
		return polling.Bytes
	case pgtype.DateOID:
		return polling.Date
	case pgtype.TimeOID, pgtype.TimetzOID:
		return polling.Time
	case pgtype.TimestampOID, pgtype.TimestamptzOID:
		return polling.Timestamp
	}
	return polling.Other
}

func (*database) Decode(c *polling.Column, raw []byte) (any, error) {
	switch c.Kind {
	case polling.Boolean:
		return strconv.ParseBool(string(raw))
	case polling.Int16, polling.Int32, polling.Int64:
		return strconv.ParseInt(string(raw), 10, 64)
	case polling.Float32:
		return strconv.ParseFloat(string(raw), 32)
	case polling.Float64:
		return strconv.ParseFloat(string(raw), 64)
	case polling.Money:
		return moneyNumber(string(raw), c.Scale), nil
	case polling.Bytes:
		return hex.AppendDecode([]byte{}, bytes.TrimPrefix(raw, []byte(`\x`)))
	case polling.Date, polling.Timestamp:
		return parseTimestamp(string(raw))
	case polling.Time:
		return parseTimestamp("1970-01-01 " + string(raw))
	}
	return string(raw), nil
}

// moneyNumber reads only the digits and the sign, since the rest depends on the locale.
func moneyNumber(text string, scale int) string {
	digits := strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r < '0' || r > '9' }), "")
	if strings.ContainsAny(text, "-(") {
		digits = "-" + digits
	}
	return digits + "e-" + strconv.Itoa(scale)
}

// parseTimestamp reads a date in the ISO style, perhaps with a time and an offset.
func parseTimestamp(text string) (time.Time, error) {
	switch text {
	case "infinity":
		return time.UnixMilli(polling.Infinity).UTC(), nil
	case "-infinity":
		return time.UnixMilli(polling.NegativeInfinity).UTC(), nil
	}
	text, isBC := strings.CutSuffix(text, " BC")
	day, clock, _ := strings.Cut(text, " ")
	var zone string
	if i := strings.IndexAny(clock, "+-"); i >= 0 {
		clock, zone = clock[:i], clock[i:]
	}
	clock, fraction, _ := strings.Cut(clock, ".")
	d, isDay := numbers(day, '-')
	c, isClock := numbers(clock, ':')
	z, isZone := numbers(strings.TrimLeft(zone, "+-"), ':')
	nanos, err := strconv.Atoi((fraction + "000000000")[:9])
	if !isDay || !isClock || !isZone || err != nil {
		return time.Time{}, errors.New("the date or time is not in the ISO style")
	}
	if isBC {
		d[0] = 1 - d[0]
	}
	east := z[0]*3600 + z[1]*60 + z[2]
	if strings.HasPrefix(zone, "-") {
		east = -east
	}
	return time.Date(d[0], time.Month(d[1]), d[2], c[0], c[1], c[2]-east, nanos, time.UTC), nil
}

// numbers reads up to three of them. Missing ones are 0.
func numbers(text string, separator byte) (all [3]int, ok bool) {
	i := 0
	for _, b := range []byte(text) {
		switch {
		case b == separator && i < len(all)-1:
			i++
		case '0' <= b && b <= '9':
			all[i] = all[i]*10 + int(b-'0')
		default:
			return all, false
		}
	}
	return all, true
}

// formatTimestamp returns a text for both types of timestamp. One without a zone ignores the +00.
func formatTimestamp(t time.Time) string {
	const firstYear, lastYear = -4713, 294276
	switch year, rest := t.Year(), t.Format("-01-02 15:04:05.999999")+"+00"; {
	case year < firstYear:
		return "-infinity"
	case year > lastYear:
		return "infinity"
	case year <= 0:
		return fmt.Sprintf("%04d%s BC", 1-year, rest)
	default:
		return fmt.Sprintf("%04d%s", year, rest)
	}
}
