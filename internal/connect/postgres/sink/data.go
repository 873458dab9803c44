package sink

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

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
