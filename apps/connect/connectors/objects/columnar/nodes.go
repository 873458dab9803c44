package columnar

import (
	"strings"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// source is a node of a file's schema.
type source struct {
	*parquet.Column
	// schema describes one occurrence, also if the node is repeated.
	schema   *connect.Schema
	children []*source
	// first and end are the range of its leaves.
	first, end int
	// isWrapper marks a level of a list that stands for its only child.
	isWrapper bool
	value     func(parquet.Value) any
}

// newSource returns the node for a column. leaves has the elements of all leaves of the file.
func newSource(c *parquet.Column, leaves []format.SchemaElement) *source {
	s := &source{Column: c, first: c.Index(), end: c.Index() + 1}
	if c.Leaf() {
		s.schema, s.value = leafSource(c.Type(), &leaves[c.Index()])
		s.schema.Optional = true
		return s
	}
	s.schema = &connect.Schema{Type: connect.TypeStruct, Optional: true}
	for _, column := range c.Columns() {
		child := newSource(column, leaves)
		if child.end > child.first {
			s.children = append(s.children, child)
			s.schema.Fields = append(s.schema.Fields, connect.Field{Name: column.Name(), Schema: child.fieldSchema()})
		}
	}
	if len(s.children) == 0 {
		s.end = s.first
		return s
	}
	s.first = s.children[0].first
	s.end = s.children[len(s.children)-1].end
	if len(s.children) == 1 && s.children[0].Repeated() {
		s.unwrap(s.children[0])
	}
	return s
}

// unwrap turns a group into the list or the map that it is marked as.
func (s *source) unwrap(items *source) {
	switch logicalOf(s.Type()).(type) {
	case *format.ListType:
		if len(items.children) == 1 && items.Name() != "array" && !strings.HasSuffix(items.Name(), "_tuple") {
			items.isWrapper = true
			items.schema = items.children[0].fieldSchema()
		}
		s.isWrapper = true
		s.schema = items.fieldSchema()
	case *format.MapType:
		if fields := items.schema.Fields; len(fields) == 2 {
			s.schema = &connect.Schema{Type: connect.TypeMap, Optional: true, Keys: fields[0].Schema, Items: fields[1].Schema}
			s.schema.Keys.Optional = false
		}
	}
}

func (s *source) fieldSchema() *connect.Schema {
	if s.Repeated() {
		return &connect.Schema{Type: connect.TypeArray, Optional: true, Items: s.schema}
	}
	return s.schema
}

// field returns the value of a node, which can be absent or repeated.
func (r *Reader) field(s *source) any {
	if r.leaves[s.first][0].DefinitionLevel() < s.MaxDefinitionLevel() {
		for i := s.first; i < s.end; i++ {
			r.leaves[i] = r.leaves[i][1:]
		}
		if s.Repeated() {
			return []any{}
		}
		return nil
	}
	if !s.Repeated() {
		return r.content(s)
	}
	items := []any{r.content(s)}
	for len(r.leaves[s.first]) > 0 && r.leaves[s.first][0].RepetitionLevel() == s.MaxRepetitionLevel() {
		items = append(items, r.content(s))
	}
	return items
}

// content returns one occurrence of a node.
func (r *Reader) content(s *source) any {
	switch {
	case s.value != nil:
		v := r.leaves[s.first][0]
		r.leaves[s.first] = r.leaves[s.first][1:]
		if v.Kind() == parquet.Int96 && r.CheckCut != nil && r.refusal == nil && int96Nanos(v)%1000 != 0 {
			r.refusal = r.CheckCut(s.Path()[0])
		}
		return s.value(v)
	case s.isWrapper:
		return r.field(s.children[0])
	case s.schema.Type == connect.TypeMap:
		entries := connect.Map{}
		for _, item := range r.field(s.children[0]).([]any) {
			pair := item.(*connect.Struct).Values
			entries = append(entries, connect.Entry{Key: pair[0], Value: pair[1]})
		}
		return entries
	}
	values := make([]any, len(s.children))
	for i, child := range s.children {
		values[i] = r.field(child)
	}
	return &connect.Struct{Schema: s.schema, Values: values}
}
