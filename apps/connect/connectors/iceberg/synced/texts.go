package synced

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// formatValue writes a value in the syntax of its database, which the exact texts in the same
// column have too. Different values get different texts.
func (c *column) formatValue(s *connect.Schema, value any) (string, error) {
	data := connect.Data{Schema: s, Value: value}
	if unscaled, scale, isDecimal := convert.Decimal(data); isDecimal {
		return convert.DecimalText(unscaled, scale), nil
	}
	if kind := logicalKinds[s.Name]; kind != spec.Unknown && kind != spec.String {
		return c.formatTime(s, value), nil
	}
	switch v := value.(type) {
	case string:
		if s.Name == cdc.ZonedTimeName {
			return strings.Replace(v, "Z", "+00", 1), nil
		}
		return v, nil
	case bool:
		return c.formatBoolean(v), nil
	case int64:
		if s.Name == cdc.MicroTimeName {
			return formatClock(v), nil
		}
	case float32, float64:
		return strings.TrimPrefix(strings.Replace(fmt.Sprint(v), "Inf", "Infinity", 1), "+"), nil
	case []byte:
		if s.Name == cdc.BitsName {
			return formatBits(s, v)
		}
		return `\x` + hex.EncodeToString(v), nil
	case []any:
		return c.formatArray(s.Items, v)
	case *connect.Struct:
		if s.Name == cdc.PointName && c.product == tablesync.Postgres && len(v.Values) >= 2 {
			return fmt.Sprintf("(%v,%v)", v.Values[0], v.Values[1]), nil
		}
	}
	encoded, err := convert.AppendReadableJSON(nil, data)
	return string(encoded), err
}

func (c *column) formatBoolean(value bool) string {
	switch {
	case c.product == tablesync.Postgres && !strings.Contains(c.Type, "bit"):
		return strconv.FormatBool(value)[:1]
	case value:
		return "1"
	}
	return "0"
}

func (c *column) formatTime(s *connect.Schema, value any) string {
	at, isFinite := timeOf(s, value)
	switch text, isText := value.(string); {
	case isFinite:
	case isText:
		return text
	case at.Unix() < 0:
		return "-infinity"
	default:
		return "infinity"
	}
	year, rest := at.Year(), at.Format("-01-02 15:04:05.999999999")
	if s.Name == cdc.DateName {
		rest = at.Format("-01-02")
	}
	if c.product == tablesync.Postgres && s.Name == cdc.ZonedTimestampName {
		rest += "+00"
	}
	if c.product == tablesync.Postgres && year < 1 {
		year = 1 - year
		rest += " BC"
	}
	return fmt.Sprintf("%04d%s", year, rest)
}

func formatClock(micros int64) string {
	sign, n := "", uint64(micros)
	if micros < 0 {
		sign = "-"
		n = -n
	}
	return fmt.Sprintf("%s%02d:%02d:%02d.%06d", sign, n/3600e6, n/60e6%60, n/1e6%60, n%1e6)
}

// formatBits writes bits of the schema's length. Bits of any other length come with their text.
func formatBits(s *connect.Schema, littleEndian []byte) (string, error) {
	const lengthMax = 80 << 20 // as in PostgreSQL
	bigEndian := slices.Clone(littleEndian)
	slices.Reverse(bigEndian)
	digits := new(big.Int).SetBytes(bigEndian).Text(2)
	length, _ := strconv.Atoi(s.Parameters["length"])
	if length < len(digits) || length > lengthMax {
		return "", errors.New("the number of its bits is unknown")
	}
	return strings.Repeat("0", length-len(digits)) + digits, nil
}

var itemEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func (c *column) formatArray(s *connect.Schema, items []any) (string, error) {
	texts := slices.Repeat([]string{"NULL"}, len(items))
	for i, item := range items {
		if item == nil {
			continue
		}
		text, err := c.formatValue(s, item)
		if err != nil {
			return "", err
		}
		if text == "" || strings.EqualFold(text, "NULL") || strings.ContainsAny(text, "{},\"\\ \t\n\r\v\f") {
			text = `"` + itemEscapes.Replace(text) + `"`
		}
		texts[i] = text
	}
	return "{" + strings.Join(texts, ",") + "}", nil
}
