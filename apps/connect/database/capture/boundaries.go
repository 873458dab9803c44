package capture

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// EventCount is the number of a table's events in a transaction.
type EventCount struct {
	Table  string `json:"table"`
	Events int64  `json:"events"`
}

// Boundaries makes the BEGIN and END records of provide.transaction.metadata.
type Boundaries struct {
	topic             string
	key, value, count *connect.Schema
}

// NewBoundaries returns nil if the setting is off.
func (o *Options) NewBoundaries() *Boundaries {
	if !o.Bool("provide.transaction.metadata") {
		return nil
	}
	const name, text, number = "io.debezium.connector.common.TransactionMetadata", connect.TypeString, connect.TypeInt64
	count := StructSchema("event.collection", Required("data_collection", text), Required("event_count", number))
	count.Optional = true
	counts := connect.Field{Name: "data_collections", Schema: &connect.Schema{Type: connect.TypeArray, Optional: true, Items: count}}
	return &Boundaries{topic: o.TopicName(o.Prefix, o.Text("topic.transaction")), count: count,
		key: StructSchema(name+"Key", Required("id", text)),
		value: StructSchema(name+"Value", Required("status", text), Required("id", text), Optional("event_count",
			number), counts, Required("ts_ms", number))}
}

// Record returns an END if there are counts, and otherwise a BEGIN.
func (b *Boundaries) Record(id string, millis int64, counts []EventCount) connect.Record {
	value := StructData(b.value, "BEGIN", id, nil, nil, millis)
	if len(counts) > 0 {
		var tables []any
		for _, c := range counts {
			tables = append(tables, StructData(b.count, c.Table, c.Events).Value)
		}
		value = StructData(b.value, "END", id, totalEvents(counts), tables, millis)
	}
	return connect.Record{Topic: b.topic, Key: StructData(b.key, id), Value: value}
}

func totalEvents(counts []EventCount) (total int64) {
	for _, c := range counts {
		total += c.Events
	}
	return total
}

// NumberEvents fills the field "transaction" of the events among some records of one transaction.
// It takes the counts so far, and returns them updated.
func NumberEvents(records []connect.Record, id string, counts []EventCount) []EventCount {
	for _, record := range records {
		event, isEvent := record.Value.Value.(*connect.Struct)
		if !isEvent {
			continue
		}
		table := "LOGICAL_DECODING_MESSAGE"
		if source := event.Values[envelopeSource].(*connect.Struct); textOf(source, "table") != "" {
			table = cmp.Or(textOf(source, "schema"), textOf(source, "db")) + "." + textOf(source, "table")
		}
		at := slices.IndexFunc(counts, func(c EventCount) bool { return c.Table == table })
		if at < 0 {
			at = len(counts)
			counts = append(counts, EventCount{Table: table})
		}
		counts[at].Events++
		block := event.Schema.Fields[envelopeTransaction].Schema
		event.Values[envelopeTransaction] = StructData(block, id, totalEvents(counts), counts[at].Events).Value
	}
	return counts
}
