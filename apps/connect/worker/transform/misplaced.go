package transform

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// misplaced finds the fields that a transform is meant for and would miss. Transforms see only the
// top level of a record, and only the exact name. A record that lacks a name altogether is fine.
type misplaced struct {
	names []string
	// isSettled reports whether the transform does right by a top-level field and all that is in it.
	isSettled func(field string) bool
	// structs has the result for each schema without a map, whose names depend on the value.
	structs *memo[*connect.Schema, *miss]
}

// miss is a name that a record has only at another path. The zero value is none.
type miss struct{ name, path string }

func newMisplaced(names []string, isSettled func(string) bool) *misplaced {
	m := &misplaced{names: names, isSettled: isSettled}
	m.structs = newMemo(func(s *connect.Schema) (*miss, error) {
		if hasMap(s, convert.AllLevels) {
			return nil, nil
		}
		return new(m.search(connect.Data{Schema: s})), nil
	})
	return m
}

// checkHidden is for the names of fields that must not pass. Its error stops the task with any
// settings, since every such record would leak, or else be dropped.
func (m *misplaced) checkHidden(d connect.Data) error {
	found := m.find(d)
	if found.name == "" {
		return nil
	}
	return connect.Unavailable(fmt.Errorf("the record has no top-level field %q, so %q would pass unchanged: write "+
		"the exact name, put ExtractNewRecordState or Flatten first, or use the source's column.mask.* or "+
		"column.exclude.list", found.name, text.Clip(found.path, 200)))
}

// checkKept is for the names of the only fields that pass.
func (m *misplaced) checkKept(losses *connect.Losses, topic string, d connect.Data) error {
	found := m.find(d)
	if found.name == "" {
		return nil
	}
	return losses.Check(connect.Loss{Table: topic, Column: found.name,
		Cause:  "include would drop the field, since it is nested or has another case",
		Remedy: "write the exact name, or put ExtractNewRecordState or Flatten first"})
}

func (m *misplaced) find(d connect.Data) miss {
	if len(m.names) == 0 || d.Value == nil {
		return miss{}
	}
	if s, isStruct := d.Value.(*connect.Struct); isStruct {
		d.Schema = s.Schema
		if known, _ := m.structs.get(s.Schema); known != nil { // it cannot fail
			return *known
		}
	}
	return m.search(d)
}

func (m *misplaced) search(d connect.Data) miss {
	if convert.IsConnectorMetadata(d.Schema) { // such as a schema change
		return miss{}
	}
	for _, name := range m.names {
		if _, has := d.Field(name); has || (d.Schema != nil && d.Schema.Index(name) >= 0) {
			continue
		}
		if path := m.pathTo(name, d, convert.AllLevels); path != "" {
			return miss{name, path}
		}
	}
	return miss{}
}

// pathTo returns the path of a field that a name may mean, or "". It also follows the schemas of
// null values, so that a task stops at its first record.
func (m *misplaced) pathTo(name string, d connect.Data, levels int) string {
	s := d.Schema
	if levels == 0 || (s != nil && strings.HasPrefix(s.Name, "io.debezium.data.")) { // a scalar
		return ""
	}
	items, _ := d.Value.([]any)
	if len(items) == 0 && convert.Items(s) != nil {
		if path := m.pathTo(name, connect.Data{Schema: s.Items}, levels-1); path != "" {
			return path
		}
	}
	for _, item := range items {
		if path := m.pathTo(name, connect.Data{Schema: convert.Items(s), Value: item}, levels-1); path != "" {
			return path
		}
	}
	if d.Value == nil && s != nil && s.Type == connect.TypeStruct {
		d.Value = &connect.Struct{Schema: s, Values: make([]any, len(s.Fields))}
	}
	for own, field := range convert.Fields(d) {
		if levels == convert.AllLevels && m.isSettled(own) {
			continue
		}
		if mayMean(name, own) {
			return own
		}
		inner := name
		if first, rest, isPath := strings.Cut(name, "."); isPath && strings.EqualFold(first, own) {
			inner = rest
		}
		if path := m.pathTo(inner, field, levels-1); path != "" {
			return own + "." + path
		}
	}
	return ""
}

// mayMean reports whether a field has a name in any case, also after Flatten has prefixed it.
func mayMean(name, field string) bool {
	start := len(field) - len(name)
	if start <= 0 || !strings.EqualFold(field[start:], name) {
		return strings.EqualFold(field, name)
	}
	prefix := field[:start]
	return strings.HasSuffix(prefix, ".") || prefix == "before_" || prefix == "after_"
}

func hasMap(s *connect.Schema, levels int) bool {
	if s == nil || levels == 0 {
		return false
	}
	return s.Type == connect.TypeMap || hasMap(s.Items, levels-1) ||
		slices.ContainsFunc(s.Fields, func(f connect.Field) bool { return hasMap(f.Schema, levels-1) })
}
