package sink

import (
	"bytes"
	"regexp"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// This file checks values that have parts: array literals, ranges, intervals and points.

var (
	arrayItem   = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|[^{},"]+`) })
	escapedRune = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)\\(.)|"`) })
	// intervalPart finds a clock, a number with its unit, or the T of ISO 8601.
	intervalPart = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(\d+):(\d+)(:[\d.]+)?|([\d.]+) *(mo|mi[cl]|ms|[ymwdhsu])?|t`)
	})
)

// checkLiteral checks the items in the text of an array.
func (e encoder) checkLiteral(c *column, s *connect.Schema, literal []byte) error {
	if c.isRelative(literal) {
		return e.Tolerate(s, errRelative, e.isKey, false)
	}
	_, items, _ := bytes.Cut(literal, []byte("{")) // bounds can come first
	for _, item := range arrayItem().FindAll(items, -1) {
		item = bytes.TrimSpace(item)
		if len(item) == 0 || bytes.EqualFold(item, []byte("NULL")) {
			continue
		}
		if err := e.checkValue(c, s, escapedRune().ReplaceAll(item, []byte("$1"))); err != nil {
			return err
		}
	}
	return nil
}

// checkBounds checks the bounds in the text of a range of times.
func checkBounds(kind string, text []byte) error {
	item := column{kind: kind, modifier: -1}
	for bound := range bytes.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(`{[(,")]}`, r) }) {
		if err := item.checkTime(bound); dbsink.IsTooNarrow(err) {
			return err
		}
	}
	return nil
}

// checkIntervalFields refuses a part that a type such as "interval day" would drop. PostgreSQL does
// not carry hours into days, so 72:00:00 would become 0 there.
func (c *column) checkIntervalFields(text []byte) error {
	const year, month, day, hour, minute, second = 1, 2, 3, 4, 5, 6
	if c.modifier < 0 {
		return nil
	}
	finest := 0
	for i, bit := range [...]int{2, 1, 3, 10, 11, 12} { // the fields' bits in the modifier
		if c.modifier>>(16+bit)&1 != 0 {
			finest = year + i
		}
	}
	lower := strings.ToLower(string(text))
	fields := map[string]int{"y": year, "mo": month, "w": day, "d": day, "h": hour, "m": minute, "s": second,
		"ms": second, "mil": second, "mic": second, "u": second}
	if strings.HasPrefix(lower, "p") {
		fields["m"] = month
	}
	isLost := func(number string, field int) bool { return field > finest && strings.ContainsAny(number, "123456789") }
	for _, part := range intervalPart().FindAllStringSubmatch(lower, -1) {
		if part[0] == "t" {
			fields["m"] = minute
		}
		_, fraction, _ := strings.Cut(part[4], ".")
		if isLost(part[1], hour) || isLost(part[2], minute) || isLost(part[3], second) ||
			isLost(part[4], fields[part[5]]) || isLost(fraction, second) {
			return dbsink.ErrCut
		}
	}
	return nil
}

var lossSRID = &connect.Loss{Cause: "a column of the type point has no SRID",
	Remedy: "give the column the type jsonb or geometry"}

// checkPoint refuses an object with further fields. A geometry's SRID makes no record bad, since
// the coordinates stay.
func (e encoder) checkPoint(d connect.Data) error {
	for name, field := range convert.Fields(d) {
		switch srid, _ := convert.Int64(field.Value); {
		case name == "srid" && srid != 0:
			e.Coerce(lossSRID)
		case name != "x" && name != "y" && name != "wkb" && name != "srid" && field.Value != nil:
			return e.Tolerate(d.Schema, dbsink.ErrCut, e.isKey, false)
		}
	}
	return nil
}
