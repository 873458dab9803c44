package iceberg

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	metadataPrefix = "_kafka_"
	// keyColumn has a record's key that is no struct, unless the settings name another column.
	keyColumn = metadataPrefix + "key"
)

type operation uint8

const (
	opSkip operation = iota
	opInsert
	opUpdate
	opDelete
	opTombstone
	opTruncate
)

// change is what a record asks of its tables.
type change struct {
	record *connect.Record
	event  cdc.Change
	op     operation
	// row is the new row, or the old one of a delete.
	row connect.Data
	// isCaptured is set if the sink applies the record as a change of a database's table.
	isCaptured bool
	// renames belongs to the table that the change is prepared for.
	renames map[string]string
}

// readChange fills c with a record. Any error is that of a bad record.
func (o *options) readChange(c *change, r *connect.Record) error {
	*c = change{record: r, event: cdc.Parse(r), op: opInsert, row: r.Value}
	c.event.IsEvent = c.event.IsEvent && o.readsEvents
	c.isCaptured = c.event.IsEvent || (o.readsEvents && cdc.IsCaptured(r.Headers))
	switch {
	case r.Value.Value == nil:
		c.op = opTombstone
		return nil
	case c.event.IsEvent:
		return o.readEvent(c)
	case c.event.LacksSource && o.readsEvents:
		return errors.New("it is a change event without its field source: keep that field, or set change.events=false")
	case !convert.IsObject(r.Value):
		return errors.New("the value is no struct or JSON object: check value.converter, or use the transform HoistField")
	case o.operationPath != nil:
		switch op, _ := fieldAt(r.Value, o.operationPath).Value.(string); strings.ToUpper(strings.TrimSpace(op)) {
		case "U", "UPDATE":
			c.op = opUpdate
		case "D", "DELETE":
			c.op = opDelete
		}
	}
	return nil
}

func (o *options) readEvent(c *change) error {
	c.row = c.event.After
	switch op := c.event.Op; {
	case op == cdc.Message, op == cdc.Truncate && o.truncates == "false":
		c.op = opSkip
	case op == cdc.Truncate && o.truncates == "" && c.event.IsPlainJSON():
		return errors.New("it looks like a truncate, but has neither a schema nor Debezium's headers: " +
			"set truncate.enabled=true to apply it")
	case op == cdc.Truncate:
		c.op = opTruncate
	case op == cdc.Delete:
		c.op = opDelete
		c.row = c.event.Before
	case !convert.IsObject(c.row):
		return errors.New("the field after of the change event is no struct or JSON object")
	case op == cdc.Update:
		c.op = opUpdate
	}
	return nil
}

func (c *change) writesRow() bool { return c.op == opInsert || c.op == opUpdate }

func fieldAt(d connect.Data, path []string) connect.Data {
	for _, name := range path {
		d, _ = d.Field(name)
	}
	return d
}

// appendFields appends those of a row, with the units that the headers have for plain JSON.
func (c *change) appendFields(fields []rows.Field, row connect.Data) []rows.Field {
	hasUnits := row.Schema == nil && c.isCaptured
	isFromMySQL := hasUnits && cdc.IsFromMySQL(c.record)
	for name, d := range convert.Fields(row) {
		if hasUnits {
			d = cdc.WithUnit(d, c.event.Unit(name))
		}
		fields = append(fields, rows.Field{Name: c.newName(row, name), Data: d, IsFromMySQL: isFromMySQL})
	}
	return fields
}

// newName follows a renamed column. A row that also has the new name has reused the old name.
func (c *change) newName(row connect.Data, name string) string {
	if renamed, has := c.renames[name]; has {
		if _, isReused := row.Field(renamed); !isReused {
			return renamed
		}
	}
	return name
}

// addKey takes the columns that the fields lack, or have as null, from a record's key.
func (c *change) addKey(fields []rows.Field, key connect.Data, columns []string, r *rows.Rules) []rows.Field {
	for _, column := range columns {
		isColumn := func(f rows.Field) bool { return r.IsSameName(f.Name, column) }
		i := slices.IndexFunc(fields, isColumn)
		if i >= 0 && fields[i].Value != nil {
			continue
		}
		found := rows.Field{Name: column, Data: key}
		if column == keyColumn {
			found.Data = keyAsText(key)
		} else if len(columns) > 1 || convert.IsObject(key) || strings.Contains(column, ".") {
			parts := c.appendFields(nil, key)
			j := slices.IndexFunc(parts, isColumn)
			if j < 0 {
				continue
			}
			found = parts[j]
		}
		if i >= 0 {
			fields[i] = found
		} else {
			fields = append(fields, found)
		}
	}
	return fields
}

// keyAsText keeps a key without a schema as it was written: 7 can be followed by 007 or abc.
func keyAsText(key connect.Data) connect.Data {
	switch key.Value.(type) {
	case int64, connect.Number, bool:
		if key.Schema == nil {
			key.Value = fmt.Sprint(key.Value)
		}
	}
	return key
}

// keyColumns returns the columns that the record's key stands for.
func (c *change) keyColumns() (names []string) {
	key := c.record.Key
	if key.Value != nil && !convert.IsObject(key) {
		return []string{keyColumn}
	}
	for name := range convert.Fields(key) {
		names = append(names, c.newName(key, name))
	}
	return names
}

// checkKey fails if the source's table has another primary key than its copy.
func (c *change) checkKey(table string, columns []string, r *rows.Rules) error {
	count, isSame := 0, true
	for name := range convert.Fields(c.record.Key) {
		count++
		name = c.newName(c.record.Key, name)
		isSame = isSame && slices.ContainsFunc(columns, func(column string) bool { return r.IsSameName(name, column) })
	}
	if count == 0 || (isSame && count == len(columns)) {
		return nil
	}
	return fmt.Errorf("its key is %q, and that of offset %d of %s is %q: if a column was renamed, set %s=OLD:NEW; "+
		"otherwise choose columns that all rows have with %s", columns, c.record.Offset, c.record.From,
		c.keyColumns(), tableSetting(table, renamesEnding), tableSetting(table, keysEnding))
}

var (
	textSchema      = connect.Schema{Type: connect.TypeString, Optional: true}
	intSchema       = connect.Schema{Type: connect.TypeInt32, Optional: true}
	timestampSchema = connect.Schema{Type: connect.TypeInt64, Optional: true, Name: connect.TimestampName}
)

// addMetadata appends the columns about the record, unless it has fields with their names.
func (c *change) addMetadata(fields []rows.Field, columns []string) []rows.Field {
	r := c.record
	for _, column := range columns {
		var d connect.Data
		switch column[len(metadataPrefix):] {
		case "topic":
			d = connect.Data{Schema: &textSchema, Value: r.From.Topic}
		case "partition":
			d = connect.Data{Schema: &intSchema, Value: r.From.Number}
		case "offset":
			d.Value = r.Offset
		case "timestamp":
			d = connect.Data{Schema: &timestampSchema, Value: r.Time.UnixMilli()}
		default:
			d = keyAsText(r.Key)
		}
		if !slices.ContainsFunc(fields, func(f rows.Field) bool { return f.Name == column }) {
			fields = append(fields, rows.Field{Name: column, Data: d})
		}
	}
	return fields
}

// oldKey returns the key before a key change. Its numbers get the units of the new key.
func (c *change) oldKey() connect.Data {
	plain, _ := convert.ParseJSON(c.event.OldKey())
	key := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct}}
	for name, old := range convert.Fields(connect.Data{Value: plain}) {
		current, _ := c.record.Key.Field(name)
		key.Schema.Fields = append(key.Schema.Fields, connect.Field{Name: name, Schema: current.Schema})
		key.Values = append(key.Values, old.Value)
	}
	return connect.Data{Value: key}
}
