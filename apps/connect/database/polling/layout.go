package polling

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// layout turns the rows of a relation into records and positions.
type layout struct {
	columns []Column
	schema  *connect.Schema
	// fields has an entry for each field of the schema.
	fields []field

	order Order
	// times, counter and key are the indexes of the order's columns. counter has one at most.
	times, counter, key []int
	// calendar relates the timestamps of the order to instants.
	calendar jdbc.Calendar
}

type field struct {
	column  int
	convert conversion
}

func (o *options) newLayout(r Relation, columns []Column) (*layout, error) {
	l := &layout{columns: columns, schema: &connect.Schema{Type: connect.TypeStruct, Name: r.Table.Name}, calendar: o.calendar}
	for i, c := range columns {
		if err := o.checkColumn(r, c); err != nil {
			return nil, err
		}
		if c.Kind == Other && o.skipsOthers {
			continue
		}
		if l.schema.Index(c.Name) >= 0 {
			return nil, connect.Invalid("query", "two columns are named %q: rename one with AS", c.Name)
		}
		schema, convert := o.typeOf(o.lossName(r), c)
		// An outer join can make any column NULL.
		schema.Optional = c.IsOptional || o.isAllOptional || (r.Query != "" && !o.behavior.trustsNotNull)
		if c.ZeroDate == ZeroIsNull && !o.behavior.trustsNotNull {
			schema.Optional = true
		}
		l.schema.Fields = append(l.schema.Fields, connect.Field{Name: c.Name, Schema: &schema})
		l.fields = append(l.fields, field{i, convert})
	}
	if err := errors.Join(l.findTimes(o, r), l.findCounter(o, r)); err != nil {
		return nil, err
	}
	if !l.isBulk() {
		l.breakTies()
	}
	return l, nil
}

// checkColumn refuses a column whose type shows a loss, unless the user has accepted it.
func (o *options) checkColumn(r Relation, c Column) error {
	loss := connect.Loss{Table: o.lossName(r), Column: c.Name}
	switch {
	case c.Kind == Other && o.skipsOthers:
		loss.Cause = "Java's classes leave out a column of this type"
		loss.Remedy = "set other.columns=text"
		loss.Consent = "other.columns=skip"
		return blame("other.columns", o.losses.Check(loss))
	case c.IsShifted:
		loss.Cause = "its times would be shifted, since the server's time zone is not db.timezone"
		loss.Remedy = "set db.timezone to the server's zone and reset any offsets by timestamp"
		return blame("db.timezone", o.losses.Check(loss))
	}
	return nil
}

// nullableTerm returns the column of the order's first term, unless that term is never NULL.
func (l *layout) nullableTerm(r Relation) string {
	term := l.times
	if len(term) == 0 {
		term = l.counter
	}
	if r.Query == "" && slices.ContainsFunc(term, func(i int) bool { return !l.columns[i].IsOptional }) {
		return ""
	}
	return l.columns[term[0]].Name
}

func (l *layout) isBulk() bool { return len(l.times)+len(l.counter) == 0 }

func (l *layout) findTimes(o *options, r Relation) (err error) {
	if !o.usesTime {
		return nil
	}
	l.times, err = o.times.find(r, l.columns)
	if err != nil {
		return err
	}
	if len(l.times) == 0 {
		return connect.Invalid("timestamp.columns.mapping", "no entry matches %s", r)
	}
	for _, i := range l.times {
		c := l.columns[i]
		if c.Kind != Timestamp {
			return connect.Invalid(o.times.setting, "the column %q of %s is not a timestamp: choose another, or cast it in a query", c.Name, r)
		}
		if c.HasZone {
			l.calendar = l.calendar.InUTC()
		}
		l.order.Times = append(l.order.Times, c.Name)
	}
	return l.checkNotNull(o, r, o.times.setting, l.times)
}

func (l *layout) findCounter(o *options, r Relation) (err error) {
	if !o.usesCounter {
		return nil
	}
	l.counter, err = o.counter.find(r, l.columns)
	if err != nil {
		return err
	}
	if serial := slices.IndexFunc(l.columns, func(c Column) bool { return c.IsSerial }); len(l.counter) == 0 && serial >= 0 {
		l.counter = []int{serial}
	}
	if len(l.counter) != 1 {
		return connect.Invalid(o.counter.setting, "name exactly one column of %s", r)
	}
	c := l.columns[l.counter[0]]
	if !slices.Contains([]Kind{Int8, Int16, Int32, Int64, Numeric, Decimal}, c.Kind) || c.Scale > 0 {
		return connect.Invalid(o.counter.setting, "the column %q of %s does not hold whole numbers: choose another, or use mode=timestamp", c.Name, r)
	}
	l.order.Counter = c.Name
	return l.checkNotNull(o, r, o.counter.setting, l.counter)
}

func (l *layout) checkNotNull(o *options, r Relation, setting string, indexes []int) error {
	if !o.refusesNull || r.Query != "" || slices.ContainsFunc(indexes, func(i int) bool { return !l.columns[i].IsOptional }) {
		return nil
	}
	return connect.Invalid(setting, "the column %q of %s allows NULL, and such rows cannot be read: make it NOT NULL, or set validate.non.null=false",
		l.columns[indexes[0]].Name, r)
}

// breakTies makes the order total.
func (l *layout) breakTies() {
	l.order.ByContent = true
	for i, c := range l.columns {
		l.order.ByContent = l.order.ByContent && !c.IsKey
		if c.IsKey && !slices.Contains(l.counter, i) {
			l.key = append(l.key, i)
			l.order.Key = append(l.order.Key, c.Name)
		}
	}
}

// value returns the value of a row's record. An error means that the row is bad.
func (l *layout) value(db Database, row [][]byte) (connect.Data, error) {
	values := make([]any, len(l.fields))
	for i, f := range l.fields {
		var err error
		if raw := row[f.column]; raw != nil {
			values[i], err = decode(db, &l.columns[f.column], raw, l.schema.Fields[i].Schema.Optional)
			if err == nil && values[i] != nil && f.convert != nil {
				values[i], err = f.convert(values[i])
			}
		} else if !l.schema.Fields[i].Schema.Optional {
			err = errors.New("it is NULL, but its table declares it NOT NULL: select it as COALESCE(column) AS column to make the field optional")
		}
		if err != nil {
			return connect.Data{}, fmt.Errorf("column %q: %w", l.columns[f.column].Name, err)
		}
	}
	return connect.Data{Schema: l.schema, Value: &connect.Struct{Schema: l.schema, Values: values}}, nil
}

// decode applies a column's treatment of zero dates.
func decode(db Database, c *Column, raw []byte, isOptional bool) (any, error) {
	value, err := db.Decode(c, raw)
	switch {
	case !errors.Is(err, ErrZeroDate):
	case c.ZeroDate == ZeroIsYearOne:
		return time.Time{}, nil
	case c.ZeroDate == ZeroIsNull && isOptional:
		return nil, nil
	}
	return value, err
}

// present returns the instant that a timestamp is read as, if it is written at the database's time.
func (l *layout) present(now time.Time) time.Time {
	if !l.columns[l.times[0]].IsSessionTime {
		return now
	}
	return l.calendar.Instant(jdbc.Calendar{Zone: now.Location()}.Wall(now))
}

// upperBound returns the first timestamp that is too young to be read.
func (l *layout) upperBound(now time.Time, delay time.Duration) time.Time {
	return l.calendar.Wall(l.present(now).Add(-delay).Truncate(l.columns[l.times[0]].Tick))
}

// startAt returns an offset before all rows that are written from now on.
func (l *layout) startAt(now time.Time) offset {
	start := l.present(now)
	if tick := l.columns[l.times[0]].Tick; tick > 0 {
		start = start.Truncate(tick).Add(-time.Millisecond)
	}
	return offset{Millis: new(start.UnixMilli())}
}

// position returns the timestamp and the counter of a row.
func (l *layout) position(db Database, row [][]byte) (p position, err error) {
	for _, i := range l.times {
		if row[i] != nil && !p.hasTime {
			value, err := db.Decode(&l.columns[i], row[i])
			if errors.Is(err, ErrZeroDate) {
				value = time.UnixMilli(NegativeInfinity).UTC()
			} else if err != nil {
				return p, fmt.Errorf("the timestamp column %q: %w", l.columns[i].Name, err)
			}
			p.time, p.hasTime = value.(time.Time)
		}
	}
	for _, i := range l.counter {
		p.hasCounter = true
		p.counter, err = strconv.ParseInt(db.Text(&l.columns[i], row[i]), 10, 64)
		if err != nil {
			return p, fmt.Errorf("the incrementing column %q has a value that is NULL or not a 64-bit integer", l.columns[i].Name)
		}
	}
	return p, nil
}
