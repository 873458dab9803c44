package schema

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestDescriptions(t *testing.T) {
	type (
		Base   struct{ ID, Note int64 }
		Tagged struct {
			Text string `json:"Note" avro:"text"`
		}
		money   struct{ _, cents int64 }
		booking struct {
			time.Time
			Room string
		}
		tree struct{ Children []tree }
	)
	for name, c := range map[string]struct {
		value any
		// avro and json have the names of the fields with those in Go, or a part of the refusal.
		avro, json  string
		largestItem uintptr
	}{
		"promoted": {struct {
			Base
			*Tagged
		}{}, "Base=Base ID=ID Note=Note Tagged=Tagged text=Text", "ID=ID Note=Text", 16},
		"hidden": {struct {
			Base
			ID string
		}{}, "hides ID", "ID=ID Note=Note", 8},
		"inline": {struct {
			Inner Base `avro:",inline" json:",inline"`
		}{}, "ID=ID Inner=Inner Note=Note", "Inner=Inner", 8},
		"invalid name": {struct {
			//lint:ignore SA5008 the test is about this invalid name
			A int `avro:"a'b" json:"a'b"`
		}{}, "a'b=A", "A=A", 8},
		"skipped in one format": {struct {
			All []booking `json:"-"`
			Any any
		}{}, "marshals itself", "Any=Any", 64},
		"opaque":    {struct{ money }{money{cents: 1}}, "only unexported fields", "only unexported fields", 8},
		"recursive": {tree{}, "Children=Children", "Children=Children", 24},
	} {
		for want, in := range map[*string]dialect{&c.avro: avroDialect, &c.json: jsonDialect} {
			d := describe(reflect.TypeOf(c.value), in)
			s := d.structs[d.root]
			var names []string
			for _, f := range s.fields {
				names = append(names, f.name+"="+f.Name)
			}
			got := strings.Join(names, " ")
			if s.hidden != "" {
				got = "hides " + s.hidden
			}
			if err := cmp.Or(d.loss, s.opaque); err != nil && strings.Contains(err.Error(), *want) {
				got = *want
			} else if err != nil {
				got = err.Error()
			}
			if got != *want || d.largestItem != c.largestItem {
				t.Errorf("%s in %s: got %q and items of %d bytes, want %q and %d", name, in.key, got, d.largestItem, *want, c.largestItem)
			}
		}
	}
}

// The fields of such a record would get no defaults and no checks.
func TestAvroRefusesANamedPointerToARecord(t *testing.T) {
	type pointer *account
	type holder struct{ Account pointer }
	if err := stored(Avro[holder]).Err(); !strings.Contains(fmt.Sprint(err), "a pointer without a name") {
		t.Errorf("the error is %v", err)
	}
}
