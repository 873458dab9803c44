package transform

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// example is a transform with its settings, separated by blanks, a value, and the result as show
// writes it. A result that begins with "error: " is a part of the error.
type example struct {
	transform string
	value     connect.Data
	want      string
}

// check applies each transform twice, to a record of a sink that must not change.
func check(t *testing.T, examples []example) {
	t.Helper()
	for _, e := range examples {
		apply, err := build(Classes(), e.transform, true)
		if err != nil {
			t.Errorf("%s: %v", e.transform, err)
			continue
		}
		original := newRecord(e.value)
		before := show(&original)
		for range 2 {
			r := original
			got := "dropped"
			if keep, err := apply(&r); err != nil {
				got = "error: " + err.Error()
			} else if keep {
				got = show(&r)
			}
			part, wantsError := strings.CutPrefix(e.want, "error: ")
			if got != e.want && !(wantsError && strings.HasPrefix(got, "error: ") && strings.Contains(got, part)) {
				t.Errorf("%s of %s\n got %s\nwant %s", e.transform, before, got, e.want)
				break
			}
		}
		if show(&original) != before || original.Headers[:2][1].Key != "" {
			t.Errorf("%s has changed its input", e.transform)
		}
	}
}

func newRecord(value connect.Data) connect.Record {
	return connect.Record{Topic: "shop.orders", Key: plain(`{"k":1}`), Value: value, Time: time.UnixMilli(1700000000123),
		From: connect.Partition{Topic: "shop.orders", Number: 2}, Offset: 9,
		Headers: append(make([]connect.Header, 0, 8), connect.Header{Key: "h", Value: []byte("v")})}
}

func build[T any](classes []*connect.Class[T], line string, isSink bool) (made T, err error) {
	words, values := strings.Fields(line), map[string]string{}
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		values[name] = value
	}
	c := classes[slices.IndexFunc(classes, func(c *connect.Class[T]) bool { return strings.HasSuffix("."+c.Name, "."+words[0]) })]
	config, err := connect.NewConfig(append(slices.Clip(c.Settings), connect.Setting{Name: "accept.loss"}), values)
	if err != nil {
		return made, err
	}
	losses, err := connect.NewLosses(config)
	if err != nil {
		return made, err
	}
	return c.New(connect.Use{Config: config, IsSink: isSink, IsJava: c.Name == words[0], Losses: losses,
		Log: slog.New(slog.DiscardHandler)})
}

// show returns the value, after the parts in which a record differs from that of newRecord.
func show(r *connect.Record) (shown string) {
	if r.Topic != "shop.orders" {
		shown += "topic=" + r.Topic + " "
	}
	if key := showData(r.Key); key != `{"k":1}` {
		shown += "key=" + key + " "
	}
	if headers := fmt.Sprintf("%s", r.Headers); headers != "[{h v}]" {
		shown += headers + " "
	}
	return shown + showData(r.Value)
}

func showData(d connect.Data) string {
	json, err := convert.AppendReadableJSON(nil, d)
	if s, isStruct := d.Value.(*connect.Struct); err != nil || isStruct && (s.Schema != d.Schema || len(s.Values) != len(s.Schema.Fields)) {
		return fmt.Sprint("a value that does not fit its schema: ", err)
	}
	if d.Schema == nil {
		return string(json)
	}
	return showSchema(d.Schema) + " " + string(json)
}

func showSchema(s *connect.Schema) string {
	shown := strings.TrimPrefix(s.Name, "org.apache.kafka.connect.data.")
	if s.Type == connect.TypeStruct {
		var fields []string
		for _, f := range s.Fields {
			fields = append(fields, f.Name+":"+showSchema(f.Schema))
		}
		shown += "(" + strings.Join(fields, " ") + ")"
	} else if s.Type == connect.TypeArray {
		shown += "[" + showSchema(s.Items) + "]"
	} else if shown == "" {
		shown = s.Type.String()
	}
	if s.Optional {
		shown += "?"
	}
	if s.Default != nil {
		shown += fmt.Sprint("=", s.Default)
	}
	return shown
}

// plain returns JSON without a schema.
func plain(json string) connect.Data {
	value, err := convert.ParseJSON([]byte(json))
	if err != nil {
		panic(err)
	}
	return connect.Data{Value: value}
}

func typed(t connect.Type, name string, value any) connect.Data {
	return connect.Data{Schema: &connect.Schema{Type: t, Name: name}, Value: value}
}

func integer(n int32) connect.Data { return typed(connect.TypeInt32, "", n) }

func null(d connect.Data) connect.Data { return connect.Data{Schema: optional(d.Schema)} }

// structOf takes the names and the data of fields in turn.
func structOf(name string, fields ...any) connect.Data {
	s := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct, Name: name}}
	for pair := range slices.Chunk(fields, 2) {
		d := pair[1].(connect.Data)
		s.Schema.Fields = append(s.Schema.Fields, connect.Field{Name: pair[0].(string), Schema: d.Schema})
		s.Values = append(s.Values, d.Value)
	}
	return connect.Data{Schema: s.Schema, Value: s}
}
