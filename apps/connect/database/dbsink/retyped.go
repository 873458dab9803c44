package dbsink

import (
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// This file judges fields whose type is not their column's type, as after a source's migration.

// errNearest asks for a wider column. It makes no record bad.
var errNearest = fmt.Errorf("%w to the nearest float", ErrRounded)

// MayWidenFloat reports whether a float column may follow the schema of the present field. A key
// stays, since its rows are found only by their floats.
func (e *Encoding) MayWidenFloat(isKey bool) bool {
	return e.FollowsTypes && !isKey && e.Field.Schema != nil && !e.keptFloats[e.Field.Name]
}

// CheckNearest judges a number that [CheckFloat] has passed. If the float only prints like the
// number, its column is widened, or else that is a loss.
func (e *Encoding) CheckNearest(d connect.Data, bits int, isKey bool) error {
	switch {
	case !cdc.ExceedsFloat(d, bits):
	case e.MayWidenFloat(isKey):
		return errNearest
	default:
		e.Lose(lossRounded)
	}
	return nil
}

// CheckBytes judges a captured value that is no string, if only one of the value and its column is
// binary. The column would store the number 42 as the bytes of "42", or those bytes as 42. Bytes
// are no bad record, since the user can have chosen a column that decodes them.
func (e *Encoding) CheckBytes(d connect.Data, isForBinary bool) error {
	_, isText := d.Value.(string)
	_, isBytes := d.Value.([]byte)
	isBytes = isBytes && LogicalName(d.Schema) != connect.DecimalName
	switch {
	case !e.IsCaptured, isText, isBytes == isForBinary:
	case isForBinary && e.FollowsTypes:
		return ErrChanged
	case isForBinary, LogicalName(d.Schema) == "":
		e.Coerce(lossBinary)
	}
	return nil
}

// spellings has the texts that a column gives back as they are, by PostgreSQL's name for its type.
var spellings = sync.OnceValue(func() map[string]*regexp.Regexp {
	const whole, day, clock = `0|-?[1-9]\d*`, `\d{4}-\d\d-\d\d`, `\d\d:\d\d:\d\d(\.\d*[1-9])?`
	const special = `|NaN|-?Infinity`
	const float = whole + `|-?(0|[1-9]\d*)\.\d*[1-9]` + special
	all := map[string]*regexp.Regexp{}
	for kind, pattern := range map[string]string{
		"int2": whole, "int4": whole, "int8": whole, "float4": float, "float8": float, "bool": "true|false",
		"numeric": `-?(0|[1-9]\d*)(\.\d+)?|NAN` + special, "uuid": `[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`,
		"date": day, "time": `-?\d?` + clock, "timestamp": day + " " + clock,
		"timestamptz": day + " " + clock + `\+00`,
		"iso":         `[+-]?\d{4,}-\d\d-\d\d([TZ].*)?|\d\d:\d\d.*|-?infinity`,
	} {
		all[kind] = regexp.MustCompile("^(" + pattern + ")$")
	}
	return all
})

// KeepsText reports whether a type of column gives back a captured string, apart from the zeros of
// a fixed scale. text is the string as the database would get it.
func (e *Encoding) KeepsText(kind string, s *connect.Schema, given string, text []byte) bool {
	switch isTime := kind == "date" || kind == "time" || kind == "timestamp" || kind == "timestamptz"; {
	case !e.IsCaptured, e.Rounds && s != nil:
		return true
	// A transform may have written it.
	case isTime && (!e.IsEvent || LogicalType(LogicalName(s)) != ""):
		return true
	case isTime && s == nil:
		kind = "iso"
	case kind == "numeric" && given != string(text): // it was base64
		return true
	case kind == "uuid" && LogicalType(LogicalName(s)) == kind:
		return true
	}
	spelling := spellings()[kind]
	return spelling == nil || spelling.MatchString(given)
}

// IsSourceText reports whether the schema of an event's field shows a column of text in the source.
// For a column of numbers it can also be a decimal, which only a setting of the sink reveals.
func (e *Encoding) IsSourceText(s *connect.Schema, isForNumber bool) bool {
	return e.IsEvent && !e.Rounds && s != nil && s.Type == connect.TypeString && s.Name == "" &&
		(!isForNumber || e.decimals != "string")
}

// HasScale reports whether the text of a number or a time has just so many digits after its point.
func HasScale(text string, scale int) bool {
	_, fraction, _ := strings.Cut(text, ".")
	return len(fraction) == max(scale, 0)
}
