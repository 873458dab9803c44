package transform

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const placementSetting = "table.fields.additional.placement"

// placement is an item of placementSetting.
type placement struct{ column, place, name string }

func parsePlacements(items []string) (all []placement, err error) {
	for _, item := range items {
		column, rest, _ := strings.Cut(item, ":")
		place, name, _ := strings.Cut(rest, ":")
		p := placement{strings.TrimSpace(column), strings.ToLower(strings.TrimSpace(place)), strings.TrimSpace(cmp.Or(name, column))}
		if p.column == "" || strings.Contains(name, ":") || !slices.Contains([]string{"header", "envelope", "partition"}, p.place) {
			return nil, connect.Invalid(placementSetting, "%q is not like type:header, type:envelope:eventType or shard:partition", text.Clip(item, 100))
		}
		all = append(all, p)
	}
	return all, nil
}

// outboxTable has the positions of an outbox table's columns. An unused one is -1.
type outboxTable struct {
	schema                          *connect.Schema
	route, key, payload             int
	time, version, partition, trace int
	headers, envelope               []placedColumn
	// hasEnvelope is also set if the table lacks all columns of the envelope.
	hasEnvelope bool
}

// placedColumn is a column with its name in the message.
type placedColumn struct {
	index int
	name  string
}

func newOutboxTable(c connect.Config, placements []placement, row *connect.Schema) (t *outboxTable, err error) {
	lookUp := func(setting string) int { return row.Index(trimmed(c, setting)) }
	need := func(setting string) int {
		if lookUp(setting) < 0 {
			err = cmp.Or(err, errNoColumn(trimmed(c, setting), setting))
		}
		return lookUp(setting)
	}
	t = &outboxTable{schema: row, payload: need("table.field.event.payload"), route: need("route.by.field"),
		key: lookUp("table.field.event.payload.id"), trace: lookUp("tracing.span.context.field"), time: -1, version: -1, partition: -1,
		headers:     []placedColumn{{need("table.field.event.id"), "id"}},
		hasEnvelope: slices.ContainsFunc(placements, func(p placement) bool { return p.place == "envelope" })}
	if t.key < 0 || c.Has("table.field.event.key") || lookUp("table.field.event.key") >= 0 {
		t.key = need("table.field.event.key")
	}
	if trimmed(c, "table.field.event.timestamp") != "" {
		t.time = need("table.field.event.timestamp")
	}
	if t.hasEnvelope && trimmed(c, "table.field.event.schema.version") != "" {
		t.version = need("table.field.event.schema.version")
	}
	needsAll := c.Text("table.field.additional.missing") == "error" && c.Bool("table.fields.additional.error.on.missing")
	return t, cmp.Or(err, t.place(placements, needsAll))
}

func (t *outboxTable) place(placements []placement, needsAll bool) error {
	for _, p := range placements {
		switch i := t.schema.Index(p.column); {
		case i < 0 && needsAll:
			return errNoColumn(p.column, placementSetting)
		case i < 0:
		case p.place == "header":
			t.headers = append(t.headers, placedColumn{i, p.name})
		case p.place == "envelope":
			t.envelope = append(t.envelope, placedColumn{i, p.name})
		default:
			t.partition = i
		}
	}
	return nil
}

func errNoColumn(column, setting string) error {
	return fmt.Errorf("the table has no column %q: correct %s, or limit the transform to the outbox table with a predicate", column, setting)
}

// outboxRow is a row of an outbox table.
type outboxRow struct {
	*outboxTable
	values []any
}

// column returns null for an unused position.
func (r outboxRow) column(i int) connect.Data {
	if i < 0 {
		return connect.Data{}
	}
	return connect.Data{Schema: r.schema.Fields[i].Schema, Value: r.values[i]}
}

func (r outboxRow) appendHeaders(headers []connect.Header) (_ []connect.Header, err error) {
	headers = extended(headers, len(r.headers))
	context, _ := r.column(r.trace).Value.(string)
	for line := range strings.Lines(context) {
		if parent, ok := strings.CutPrefix(strings.TrimSpace(line), "traceparent="); ok {
			headers = append(headers, connect.Header{Key: "traceparent", Value: []byte(parent)})
			break
		}
	}
	for _, p := range r.headers {
		headers, err = appendHeader(headers, p.name, r.column(p.index))
		if err != nil {
			return nil, err
		}
	}
	return headers, nil
}

// partitionNumber returns nil if the key chooses the partition.
func (r outboxRow) partitionNumber() (*int32, error) {
	value := r.column(r.partition).Value
	if value == nil {
		return nil, nil
	}
	n, isInteger := convert.Int64(value)
	if !isInteger || n < 0 || n > math.MaxInt32 {
		return nil, fmt.Errorf("the column %s does not have a partition number", r.schema.Fields[r.partition].Name)
	}
	return new(int32(n)), nil
}
