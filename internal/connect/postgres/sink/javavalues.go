package sink

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/connect/convert"
	"github.com/troupe-broker/troupe/internal/connect/jdbc"
	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// These are the schemas of the fields in timestamp.fields.list.
var (
	listedMicros = connect.Schema{Type: connect.TypeInt64, Name: postgres.MicroTimestampName, Optional: true}
	listedNanos  = connect.Schema{Type: connect.TypeInt64, Name: postgres.NanoTimestampName, Optional: true}
)

func isListedTimestamp(s *connect.Schema) bool { return s == &listedMicros || s == &listedNanos }

// conversions are the settings that make the sink write values as one of Java's does.
type conversions struct {
	// types is the value of column.types.
	types string
	// rounds lets PostgreSQL round a value that has a schema.
	rounds bool
	// calendar is for Connect's timestamps and times, and dateCalendar for its dates.
	calendar, dateCalendar jdbc.Calendar
}

func newConversions(c connect.Config) (conversions, error) {
	calendar, err := jdbc.NewCalendar(c)
	if behaviorOf(c).ignoresTimeZone {
		calendar = calendar.InUTC()
	}
	v := conversions{types: c.Text("column.types"), rounds: c.Bool("round.values"), calendar: calendar, dateCalendar: calendar}
	if c.Text("date.timezone") == "UTC" {
		v.dateCalendar = calendar.InUTC()
	}
	return v, err
}

// adaptFields applies the settings that give a field another value, type or name.
func (o *options) adaptFields(r *row) {
	for i := range r.fields {
		f := &r.fields[i]
		if f.Schema != nil && f.Value == nil && o.replacesNull {
			f.Value = f.Schema.Default
		}
		if f.Schema != nil && o.behavior.usesSourceColumns && f.Schema.Parameters != nil {
			f.name = cmp.Or(o.fold(f.Schema.Parameters["__debezium.source.column.name"]), f.name)
		}
		if slices.Contains(o.timestampFields, f.name) && logicalName(f.Schema) != connect.TimestampName {
			f.Schema = o.timestampSchema
			digits, _ := f.Value.(string)
			if n, err := strconv.ParseInt(digits, 10, 64); err == nil {
				f.Value = n
			}
		}
	}
}

// storesPhysical reports whether a column holds a logical type of Debezium as it is in the record,
// such as a timestamp as its microseconds in a bigint. Java's sinks create such columns.
func (v conversions) storesPhysical(c *column, s *connect.Schema) bool {
	if v.types != connectTypes && v.types != debeziumTypes {
		return false
	}
	name := logicalName(cmp.Or(convert.Items(s), s))
	return name == postgres.BitsName && c.kind != "varbit" || v.types == connectTypes && strings.HasPrefix(name, "io.debezium.time.") && !isTimeType(c.kind)
}

// tolerate returns nil for an error of checkFit if PostgreSQL may round the value, and counts it.
func (e encoder) tolerate(c *column, s *connect.Schema, err error) error {
	if err == nil || !e.rounds || e.isKey || s == nil || !errors.Is(err, errRounded) && (!errors.Is(err, errCut) || !isTimeType(c.kind)) {
		return err
	}
	if e.counts != nil {
		e.counts["rounded"]++
	}
	return nil
}

// toWallClock moves the number of a date, time or timestamp of Kafka Connect to db.timezone.
func (v conversions) toWallClock(c *column, s *connect.Schema, n int64) int64 {
	if s == nil || v.calendar == (jdbc.Calendar{}) || n >= postgres.Infinity || n <= postgres.NegativeInfinity {
		return n
	}
	if c.kind == "timestamptz" || c.kind == "timetz" {
		v.calendar = v.calendar.InUTC()
	}
	const daySeconds, finiteDays = 24 * 60 * 60, 1 << 30
	switch {
	case s.Name == connect.TimestampName:
		return v.calendar.Wall(time.UnixMilli(n)).UnixMilli()
	case s == &listedMicros:
		return v.calendar.Wall(time.UnixMicro(n)).UnixMicro()
	case s == &listedNanos:
		return v.calendar.Wall(time.Unix(0, n)).UnixNano()
	case s.Name == connect.TimeName && v.calendar.Zone != nil:
		return jdbc.SinceMidnight(v.calendar.Wall(time.UnixMilli(n))).Milliseconds()
	case s.Name == connect.DateName && max(n, -n) < finiteDays:
		return v.dateCalendar.Wall(time.Unix(n*daySeconds, 0)).Truncate(jdbc.Day).Unix() / daySeconds
	}
	return n
}
