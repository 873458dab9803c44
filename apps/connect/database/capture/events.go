package capture

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// FormatVersion is the release of Debezium whose events ours equal.
const FormatVersion = "3.7.1.Final"

// A batch is full with either. The bytes are an estimate that includes the schemas.
const BatchRecords, BatchBytes = 2048, 2 << 20

// Kinds of cells. An unchanged one stands for a value that an update has kept and does not carry.
const NullCell, UnchangedCell, TextCell = 'n', 'u', 't'

// Places in an envelope.
const envelopeSource, envelopeTransaction = 2, 3

const sourceMillis = 3

// Places in the field "source". Those of a database begin at SourceOwn.
const SourceSnapshot, SourceDatabase, SourceSequence, SourceOwn = 4, 5, 6, 9

// Cell is a column's value in a row.
type Cell struct {
	Kind byte
	// Text has the bytes that the database has sent, which can be in a binary form. Only the column's
	// [Decoder] interprets them.
	Text string
}

// Events builds the records of a batch. It takes their memory from slabs.
type Events struct {
	options *Options
	Records []connect.Record
	// Bytes estimates their size.
	Bytes int
	// sync is nil without table.sync.
	sync *Sync
	// err is the first error of a decoder, or a loss. No batch is flushed after it, unless sync
	// takes it.
	err error
	// connector and prefix are strings for the field "source".
	connector, prefix any
	// heartbeatAt is the time of the last heartbeat.
	heartbeatAt time.Time
	heartbeat   func() connect.Record
	// headers are those of every record. They are shared, and have no spare capacity.
	headers cdc.Marks
	// now has the fields ts_ms, ts_us and ts_ns of the batch.
	now [3]any

	values  []any
	structs []connect.Struct
	texts   strings.Builder

	// Marks has the further headers of the event that is being built.
	Marks cdc.Marks
	// isNull is empty, or has a 1 for each required column that is null in this event.
	isNull []byte

	// IsPostponing makes [Events.Add] keep its rows, so that the source can complete their cells
	// before [Events.DecodePostponed].
	IsPostponing bool
	// postponed has those rows, by their envelope.
	postponed map[*connect.Struct]postponedRows
}

type postponedRows struct {
	table         *Table
	before, after []Cell
}

// NewEvents takes Debezium's name for the kind of database, such as "mysql".
func NewEvents(o *Options, connector string) *Events {
	headers := cdc.NewRun(connector, o.Prefix, o.Config)
	if !o.Bool("extended.headers.enabled") {
		headers = slices.Clip(slices.DeleteFunc(headers, func(h connect.Header) bool { return cdc.IsCaptured([]connect.Header{h}) }))
	}
	return &Events{options: o, headers: headers, connector: connector, prefix: o.Prefix, heartbeat: o.heartbeats(),
		postponed: map[*connect.Struct]postponedRows{}}
}

// Headers returns those of every event. They must not be changed.
func (e *Events) Headers() []connect.Header { return e.headers }

// IsFull reports whether the batch should be flushed.
func (e *Events) IsFull() bool { return len(e.Records) >= BatchRecords || e.Bytes >= BatchBytes }

// Cut returns the records so far, and begins a new batch.
func (e *Events) Cut() []connect.Record {
	records := e.Records
	e.Records = make([]connect.Record, 0, len(records)+len(records)/8)
	e.Bytes = 0
	e.now = [3]any{}
	// The two kinds of slabs refer to each other, so shared ones would keep every earlier batch alive.
	e.values = nil
	e.structs = nil
	return records
}

// Keep returns a copy of bytes.
func (e *Events) Keep(bytes []byte) string {
	if e.texts.Cap()-e.texts.Len() < len(bytes) {
		e.texts.Reset()
		e.texts.Grow(max(len(bytes), 32<<10))
	}
	e.texts.Write(bytes)
	e.Bytes += len(bytes)
	return e.texts.String()[e.texts.Len()-len(bytes):]
}

// CopyRow fills a row with copies of values, of which nil is null.
func (e *Events) CopyRow(row []Cell, values [][]byte) {
	for i := range row {
		row[i] = Cell{Kind: NullCell}
		if values[i] != nil {
			row[i] = Cell{TextCell, e.Keep(values[i])}
		}
	}
}

// NewStruct returns one whose values are nil.
func (e *Events) NewStruct(s *connect.Schema) *connect.Struct {
	n := len(s.Fields)
	if len(e.values) < n {
		e.values = make([]any, max(n, 2000))
	}
	if len(e.structs) == 0 {
		e.structs = make([]connect.Struct, 250)
	}
	v := &e.structs[0]
	*v = connect.Struct{Schema: s, Values: e.values[:n:n]}
	e.structs = e.structs[1:]
	e.values = e.values[n:]
	return v
}

// FillSource sets the values of the field "source" before [SourceOwn], as for a streamed change.
func (e *Events) FillSource(values []any, database any, at time.Time) {
	copy(values, []any{FormatVersion, e.connector, e.prefix, at.UnixMilli(), "false", database, nil,
		at.UnixMicro(), at.UnixNano()})
}

// noteInexact returns the field for a decoder's result that is not exact. It marks the event, or
// fails the batch.
func (e *Events) noteInexact(t *Table, c *Column, image cdc.Image, value any, text string) any {
	hasHeader := c.hide == nil
	switch v := value.(type) {
	case *connect.LossError:
		e.err = cmp.Or(e.err, error(v))
		return nil
	case error:
		if e.err == nil {
			e.err = fmt.Errorf("a value of %s.%s cannot be decoded: %w", t, c.Name, v)
		}
		return nil
	case Inexact:
		value = v.Value
		text = v.Text
		if hasHeader && v.Cause != "" && !e.options.HasExactHeaders {
			hasHeader = !e.acceptsMisfit(t, c, image, v.Cause) || !v.OmitsHeader
		}
	}
	if hasHeader {
		e.Marks.Exact(image, c.fieldName, text)
	}
	return value
}

// acceptsMisfit reports whether the user accepts a field that misrepresents its value, and
// otherwise fails the batch. An old value never does that, so an update or delete can remove it
// from a table.
func (e *Events) acceptsMisfit(t *Table, c *Column, image cdc.Image, cause string) bool {
	err := e.options.Losses.Check(connect.Loss{Table: t.String(), Column: c.Name, Cause: cause,
		Remedy: "set " + exactSetting + "=true to carry the value in a header", Consent: exactSetting + "=false"})
	if image != cdc.Before {
		e.err = cmp.Or(e.err, err)
	}
	return err == nil
}

// checkNullKey fails the batch at a row whose key other rows can have too.
func (e *Events) checkNullKey(t *Table, row []Cell) {
	for _, i := range t.Key {
		if row[i].Kind == NullCell && e.err == nil {
			e.err = e.options.Losses.Check(connect.Loss{Table: t.String(), Column: t.Columns[i].Name,
				Cause:  "it is NULL in a record's key, so different rows could replace each other",
				Remedy: "choose another key with message.key.columns"})
		}
	}
}

// decode returns some columns of a row. It marks the values that are not exact.
func (e *Events) decode(t *Table, s *connect.Schema, columns []int, row []Cell, image cdc.Image) *connect.Struct {
	v := e.NewStruct(s)
	for field, i := range columns {
		c, isExact := t.Columns[i], true
		var value any
		switch row[i].Kind {
		case TextCell:
			value, isExact = c.Codec.Decode(row[i].Text)
			if !isExact || cdc.IsPlaceholder(value) {
				value = e.noteInexact(t, c, image, value, row[i].Text)
			}
		case NullCell:
			if image == cdc.Before {
				value = c.Filler
			}
		case UnchangedCell:
			value, isExact = c.Placeholder()
			if !isExact {
				e.Marks.Unchanged(c.fieldName)
			}
		}
		if c.hide != nil && s != t.shape.key && row[i].Kind != UnchangedCell {
			value = c.hide(value)
		}
		if value == nil && !c.Codec.Optional {
			if len(e.isNull) == 0 {
				e.isNull = append(e.isNull, make([]byte, len(t.Columns))...)
			}
			e.isNull[i] = 1
		}
		v.Values[field] = value
	}
	return v
}

// Add appends an event, and returns its envelope. Either row can be nil. op is a string. A sync can
// put the change into a block instead, which has no envelope.
func (e *Events) Add(t *Table, op any, before, after []Cell, source *connect.Struct) *connect.Struct {
	row := after
	if row == nil {
		row = before
	}
	if e.sync.pack(t, op.(string), row, source) {
		e.Marks = e.Marks[:0]
		return nil
	}
	if e.now[0] == nil {
		now := time.Now()
		e.now = [3]any{now.UnixMilli(), now.UnixMicro(), now.UnixNano()}
	}
	envelope := e.NewStruct(t.shape.envelope)
	envelope.Values[envelopeSource] = source
	envelope.Values[4] = op
	copy(envelope.Values[5:], e.now[:])
	if e.IsPostponing {
		e.postponed[envelope] = postponedRows{t, before, after}
		if after != nil { // a delete's tombstone copies its key and headers at once
			before, after = nil, nil
		}
	}
	r := connect.Record{Topic: t.Topic, Partition: t.Partition, Headers: e.headers}
	e.decodeRows(&r, envelope, t, before, after)
	if e.err != nil && e.sync != nil && e.sync.dropUndecodable(&r, e.err) {
		e.err = nil
	}
	e.Records = append(e.Records, r)
	e.Bytes += 600 + 100*len(t.Fields)
	return envelope
}

// decodeRows gives a record its key, its envelope with the rows, and the marks.
func (e *Events) decodeRows(r *connect.Record, envelope *connect.Struct, t *Table, before, after []Cell) {
	s, row := t.shape, before
	envelope.Schema = s.envelope
	if before != nil {
		envelope.Values[0] = e.decode(t, s.row, t.Fields, before, cdc.Before)
	}
	if after != nil {
		envelope.Values[1] = e.decode(t, s.row, t.Fields, after, cdc.After)
		row = after
	}
	var key *connect.Struct
	if row != nil && t.Key != nil {
		key = e.decode(t, s.key, t.Key, row, cdc.After)
		if t.HasNullableKey {
			e.checkNullKey(t, row)
		}
	}
	if len(e.isNull) > 0 {
		t.variant(e.isNull).apply(key, envelope)
		e.isNull = e.isNull[:0]
	}
	r.Value = connect.Data{Schema: envelope.Schema, Value: envelope}
	if key != nil {
		r.Key = connect.Data{Schema: key.Schema, Value: key}
	}
	if len(e.Marks) > 0 {
		r.Headers = slices.Concat(e.Marks, e.headers)
		e.Marks = e.Marks[:0]
	}
}

// DecodePostponed completes the batch's events from the time of [Events.IsPostponing].
func (e *Events) DecodePostponed() {
	for i := range e.Records {
		r := &e.Records[i]
		envelope, _ := r.Value.Value.(*connect.Struct)
		if rows, isPostponed := e.postponed[envelope]; isPostponed {
			e.Marks = append(e.Marks, r.Headers[:len(r.Headers)-len(e.headers)]...)
			e.decodeRows(r, envelope, rows.table, rows.before, rows.after)
		}
	}
	clear(e.postponed)
}

// AddHeartbeat appends one if heartbeat.interval.ms has passed since the last, and reports that.
func (e *Events) AddHeartbeat() bool {
	interval := e.options.Duration("heartbeat.interval.ms")
	if interval <= 0 || time.Since(e.heartbeatAt) < interval {
		return false
	}
	e.heartbeatAt = time.Now()
	e.Records = append(e.Records, e.heartbeat())
	return true
}

// heartbeats returns a function that makes a heartbeat.
func (o *Options) heartbeats() func() connect.Record {
	const prefix = "io.debezium.connector.common."
	key := StructSchema(prefix+"ServerNameKey", Required("serverName", connect.TypeString))
	value := StructSchema(prefix+"Heartbeat", Required("ts_ms", connect.TypeInt64))
	topic := cmp.Or(o.TopicName(o.Text("topic.heartbeat.name")), o.TopicName(o.Text("topic.heartbeat.prefix"),
		o.Prefix))
	return func() connect.Record {
		return connect.Record{Topic: topic, Partition: new(int32), Key: StructData(key, o.Prefix),
			Value: StructData(value, time.Now().UnixMilli())}
	}
}
