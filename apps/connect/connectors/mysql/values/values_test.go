package values

import (
	"context"
	"fmt"
	"strings"
	"testing"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// optionsOf reads settings as a worker does.
func optionsOf(settings string) (*Options, error) {
	given := map[string]string{"name": "n", "connector.class": "c", "topic.prefix": "p"}
	for pair := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(pair, "=")
		given[name] = value
	}
	connector := &connect.Connector{Class: "c", Settings: append(core.Settings("DATABASE"), Settings()...),
		OpenSource: func(context.Context, *connect.SourceTask) (connect.Source, error) { return nil, nil }}
	p, err := (&plan.Catalog{Connectors: []*connect.Connector{connector}, Converters: convert.Classes()}).Plan(given)
	if err != nil {
		return nil, err
	}
	common, err := core.NewOptions(new(p.Task("", 0)), "DATABASE")
	if err != nil {
		return nil, err
	}
	return NewOptions(common)
}

func TestBuiltInConverters(t *testing.T) {
	const (
		tiny = "converters=x x.type=io.debezium.connector.mysql.converters.TinyIntOneToBooleanConverter "
		zero = "converters=x x.type=ZeroDateFallbackConverter "
		sink = "converters=x x.type=io.debezium.connector.binlog.converters.JdbcSinkDataTypesConverter "
	)
	flag := schema.Column{Type: "tinyint", Declared: schema.Declared{Length: new(1)},
		Default: &schema.Default{Text: "0"}}
	for _, c := range []struct {
		settings   string
		column     schema.Column
		cell, want string
	}{
		{tiny, flag, "\x01", "boolean true false"},
		{tiny + "x.selector=d.t.other", flag, "\x01", "int8 1 0"},
		{tiny, schema.Column{Type: "tinyint"}, "\x01", "int8 1 <nil>"},
		{tiny + "x.length.checker=false", schema.Column{Type: "tinyint"}, "\x01", "boolean true <nil>"},
		{sink + "x.selector.boolean=.*", flag, "\x01", "int16 1 0"},
		{sink + "x.selector.real=.*", schema.Column{Type: "float"}, "\x00\x00\x00\x40", "float64 2 <nil>"},
		{zero, schema.Column{Type: "datetime"}, "", "int64 <nil> <nil>"},
		{zero + "x.fallback.date=1970-01-05", schema.Column{Type: "date"}, "", "int32 4 <nil>"},
		{zero + "x.column.d.t.c.fallback=1970-01-02", schema.Column{Type: "date"}, "", "int32 1 <nil>"},
		{"include.schema.comments=true", schema.Column{Type: "int", Comment: "age"}, "\x01", "int32 1 <nil>age"},
	} {
		o, err := optionsOf(c.settings)
		if err != nil {
			t.Fatal(err)
		}
		c.column.Name = "c"
		definition := &schema.Table{Name: schema.Name{Database: "d", Table: "t"}, Columns: []schema.Column{c.column}}
		table, err := o.Describe(definition, nil)
		if err != nil {
			t.Fatal(err)
		}
		codec := table.Columns[0].Codec
		value, _ := codec.Decode(c.cell)
		if got := fmt.Sprint(codec.Type, value, codec.Default, codec.Doc); got != c.want {
			t.Errorf("%s: %s, want %s", c.settings, got, c.want)
		}
	}
	for _, settings := range []string{"converters=x x.type=com.example.Own", zero + "x.fallback.date=never"} {
		if _, err := optionsOf(settings); err == nil {
			t.Errorf("%s is accepted", settings)
		}
	}
}

// FuzzCells checks that no cell makes a decoder panic, or makes JSON grow without a bound.
func FuzzCells(f *testing.F) {
	f.Add("\x00\x01\x00\x0c\x00\x0b\x00\x01\x00\x05\x01\x00a", uint16(0x0a02))
	// An array that contains itself.
	f.Add("\x02\x02\x00\x0a\x00\x02\x00\x00\x02\x00\x00", uint16(0))
	f.Add("\x0f\xf6\x04\x03\x02\x81\x32", uint16(0x0302))
	o := &Options{Options: &core.Options{}}
	types := map[string]byte{"json": 0, "decimal": 0, "point": 0, "vector": 0, "set": 0, "enum": 0, "inet4": 0,
		"bit":   0,
		"float": 0, "time": protocol.MYSQL_TYPE_TIME2, "date": protocol.MYSQL_TYPE_DATE,
		"datetime": protocol.MYSQL_TYPE_DATETIME2, "timestamp": protocol.MYSQL_TYPE_TIMESTAMP2}
	f.Fuzz(func(t *testing.T, cell string, meta uint16) {
		for name, logType := range types {
			c := &schema.Column{Type: name, Length: 6, Labels: []string{"a"}}
			logged, _ := binlogReader(c, logType, meta)
			form, _ := o.formOf(c)
			for _, read := range []reader{logged, queryReader(c)} {
				d, err := read(cell)
				if err == nil {
					form.convert(d)
				}
				if name == "json" && len(d.text) > 30*len(cell)+100 {
					t.Fatalf("%d bytes of JSON", len(d.text))
				}
			}
		}
	})
}
