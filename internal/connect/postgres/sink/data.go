package sink

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// eachField visits the fields of a struct, or the entries of a map.
func eachField(d connect.Data, visit func(name string, d connect.Data)) {
	switch v := d.Value.(type) {
	case *connect.Struct:
		for i, f := range v.Schema.Fields {
			visit(f.Name, connect.Data{Schema: f.Schema, Value: v.Values[i]})
		}
	case connect.Map:
		for _, e := range v {
			name, isText := e.Key.(string)
			if !isText {
				name = fmt.Sprint(e.Key)
			}
			visit(name, connect.Data{Schema: items(d.Schema), Value: e.Value})
		}
	}
}

func textField(d connect.Data, name string) string {
	f, _ := d.Field(name)
	text, _ := f.Value.(string)
	return text
}

func hasFields(d connect.Data, names ...string) bool {
	m, _ := d.Value.(connect.Map)
	return len(m) == len(names) && !slices.ContainsFunc(names, func(name string) bool {
		_, has := d.Field(name)
		return !has
	})
}

func items(s *connect.Schema) *connect.Schema {
	if s == nil {
		return nil
	}
	return s.Items
}

func logicalName(s *connect.Schema) string {
	if s == nil {
		return ""
	}
	return s.Name
}

func integer(value any) (n int64, ok bool) {
	switch v := value.(type) {
	case int64:
		return v, true
	case int32:
		return int64(v), true
	case int16:
		return int64(v), true
	case int8:
		return int64(v), true
	}
	return 0, false
}
