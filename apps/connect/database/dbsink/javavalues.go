package dbsink

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// These are the schemas of the fields in timestamp.fields.list.
var (
	listedMicros = connect.Schema{Type: connect.TypeInt64, Name: cdc.MicroTimestampName, Optional: true}
	listedNanos  = connect.Schema{Type: connect.TypeInt64, Name: cdc.NanoTimestampName, Optional: true}
)

// IsListedTimestamp reports whether a schema is that of a field in timestamp.fields.list.
func IsListedTimestamp(s *connect.Schema) bool { return s == &listedMicros || s == &listedNanos }

// Conversions are the settings that make the sink write values as one of Java's does.
type Conversions struct {
	// Types is the value of column.types.
	Types string
	// Rounds lets the database round a value that has a schema.
	Rounds bool
	// IsLenient leaves all else about such a value to the database too.
	IsLenient bool
	// ReadsStrings does so for plain strings. Only the URL of a Java class asks for it.
	ReadsStrings bool
	// WritesBooleansAsBits has the value of the same field of [behavior].
	WritesBooleansAsBits bool
	// mayHaveShiftedDates is set if Java's sink would apply db.timezone to dates, and ours does not.
	mayHaveShiftedDates bool
	// calendar is for Connect's timestamps and times, and dateCalendar for its dates.
	calendar, dateCalendar jdbc.Calendar
}

func newConversions(c connect.Config) (Conversions, error) {
	calendar, err := jdbc.NewCalendar(c)
	if behaviorOf(c).ignoresTimeZone {
		calendar = calendar.InUTC()
	}
	v := Conversions{Types: c.Text("column.types"), Rounds: c.Bool("round.values"), calendar: calendar,
		dateCalendar: calendar}
	v.WritesBooleansAsBits = behaviorOf(c).writesBooleansAsBits
	v.mayHaveShiftedDates = behaviorOf(c).followsShiftedDates && !c.Has("date.timezone")
	v.IsLenient = v.Rounds && c.Bool("trust.values")
	if c.Bool("trust.values") && !v.Rounds {
		err = cmp.Or[error](err, connect.Invalid("trust.values", "it needs round.values=true"))
	}
	if c.Text("date.timezone") == "UTC" {
		v.dateCalendar = calendar.InUTC()
	}
	return v, err
}

// Defers reports whether the database alone decides if a value fits. Java's sinks write none
// without a schema.
func (v Conversions) Defers(s *connect.Schema) bool {
	return s != nil && (v.IsLenient || (v.ReadsStrings && s.Type == connect.TypeString && s.Name == ""))
}

// adaptFields applies the settings that give a field another value, type or name.
func (o *Options) adaptFields(r *Row) {
	for i := range r.Fields {
		f := &r.Fields[i]
		if f.Schema != nil && f.Value == nil && o.replacesNull {
			f.Value = f.Schema.Default
		}
		if f.Schema != nil && o.behavior.usesSourceColumns && f.Schema.Parameters != nil {
			f.Name = cmp.Or(o.fold(f.Schema.Parameters["__debezium.source.column.name"]), f.Name)
		}
		if slices.Contains(o.timestampFields, f.Name) && LogicalName(f.Schema) != connect.TimestampName {
			f.Schema = o.timestampSchema
			digits, _ := f.Value.(string)
			if n, err := strconv.ParseInt(digits, 10, 64); err == nil {
				f.Value = n
			}
		}
	}
}

// ToWallClock moves the number of a date, time or timestamp of Kafka Connect to db.timezone.
func (e *Encoding) ToWallClock(s *connect.Schema, n int64, isZoned bool) int64 {
	v := e.Conversions
	if s == nil || v.calendar == (jdbc.Calendar{}) || n >= cdc.Infinity || n <= cdc.NegativeInfinity {
		return n
	}
	if isZoned {
		v.calendar = v.calendar.InUTC()
	}
	const daySeconds, finiteDays = 24 * 60 * 60, 1 << 30
	switch {
	case s.Name == connect.TimestampName:
		return e.wall(v.calendar, time.UnixMilli(n)).UnixMilli()
	case s == &listedMicros:
		return e.wall(v.calendar, time.UnixMicro(n)).UnixMicro()
	case s == &listedNanos:
		return e.wall(v.calendar, time.Unix(0, n)).UnixNano()
	case s.Name == connect.TimeName && v.calendar.Zone != nil:
		return jdbc.SinceMidnight(v.calendar.Wall(time.UnixMilli(n))).Milliseconds()
	case s.Name == connect.DateName && max(n, -n) < finiteDays:
		midnight := time.Unix(n*daySeconds, 0)
		if v.mayHaveShiftedDates && e.calendar.Wall(midnight).Before(v.dateCalendar.Wall(midnight)) {
			e.loseKey(lossShiftedDate)
		}
		if v.dateCalendar.IsJulian(midnight) {
			e.Lose(&jdbc.JulianLoss)
		}
		return v.dateCalendar.Wall(midnight).Truncate(jdbc.Day).Unix() / daySeconds
	}
	return n
}

// The choices of column.types.
const OwnTypes, ConnectTypes, DebeziumTypes = "troupe", "connect", "debezium"

// inValueOrder returns fields in the order of Confluent's columns: Kafka's coordinates, the fields
// of the value, and then the other fields of the key by name.
func (o *Options) inValueOrder(fields []Field, value connect.Data) []Field {
	ranks := map[string]int{"__connect_topic": 1, "__connect_partition": 2, "__connect_offset": 3}
	for name := range convert.Fields(value) {
		ranks[o.fold(name)] = len(ranks) + 1
	}
	return slices.SortedFunc(slices.Values(fields), func(a, b Field) int {
		return cmp.Or(cmp.Compare(cmp.Or(ranks[a.Name], math.MaxInt), cmp.Or(ranks[b.Name], math.MaxInt)),
			strings.Compare(a.Name, b.Name))
	})
}
