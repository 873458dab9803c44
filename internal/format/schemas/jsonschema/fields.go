package jsonschema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Fields lists the properties. Those of a definition appear below the first property that refers
// to it.
func (s *schema) Fields() []format.Field {
	l := fieldList{visited: map[*node]bool{}, summaries: summaries{}}
	l.visit("", s.root)
	return l.fields
}

type fieldList struct {
	fields    []format.Field
	visited   map[*node]bool
	summaries summaries
}

func (l *fieldList) visit(path string, n *node) {
	if n == nil || l.visited[n] {
		return
	}
	l.visited[n] = true
	path = shorten(path, pathBytesMax)
	if r := n.object; r != nil {
		for _, p := range r.properties {
			field := format.Field{Path: joinField(path, p.name), Type: l.summaries.of(p.schema, summaryDepth)}
			if p.required {
				field.Type += ", required"
			}
			l.fields = append(l.fields, field)
			l.visit(field.Path, p.schema)
		}
		for _, p := range r.patterns {
			l.visit(strings.TrimPrefix(path+"."+p.pattern.String(), "."), p.schema)
		}
		l.visit(strings.TrimPrefix(path+".*", "."), r.additional)
	}
	if r := n.array; r != nil {
		for i, item := range r.tuple {
			l.visit(path+"["+strconv.Itoa(i)+"]", item)
		}
		l.visit(path+"[]", r.items)
		l.visit(path+"[]", r.additional)
	}
	if r := n.logic; r != nil {
		for _, part := range slices.Concat([]*node{r.ref, r.dynamicRef}, r.allOf) {
			l.visit(path, part)
		}
		l.visitAlternatives(path, slices.Concat(r.anyOf, r.oneOf))
	}
}

// visitAlternatives numbers the alternatives that have fields, if several have.
func (l *fieldList) visitAlternatives(path string, alternatives []*node) {
	alternatives = slices.DeleteFunc(alternatives, func(n *node) bool { return n.object == nil && n.array == nil && n.logic == nil })
	for i, n := range alternatives {
		if len(alternatives) == 1 {
			l.visit(path, n)
		} else {
			l.visit(fmt.Sprintf("%s(%d)", path, i+1), n)
		}
	}
}

// summaryDepth is the depth down to which a summary shows subschemas.
const summaryDepth = 4

// summaries describes schemas without their properties, each once for a depth.
type summaries map[summaryKey]string

type summaryKey struct {
	node  *node
	depth int
}

func (all summaries) of(n *node, depth int) string {
	switch {
	case n == nil:
		return "any"
	case n.kinds == 0:
		return "forbidden"
	case depth == 0:
		return "…"
	}
	key := summaryKey{n, depth}
	if all[key] == "" {
		s := summary{summaries: all, depth: depth - 1}
		s.describe(n)
		text := strings.Join(s.phrases, ", ")
		if len(text) > pathBytesMax { // the hash shows a change in the part that is cut
			text = fmt.Sprintf("%s #%08x", shorten(text, pathBytesMax), uint32(xxhash.Sum64String(text)))
		}
		all[key] = text
	}
	return all[key]
}

// summary collects the phrases that describe one schema.
type summary struct {
	summaries summaries
	depth     int
	phrases   []string
}

func (s *summary) describe(n *node) {
	s.add(n.typed, "%s", n.kinds)
	for _, values := range []*valueSet{n.constant, n.enum} {
		if values != nil {
			s.add(true, "one of (%s)", strings.Join(values.list, ", "))
		}
	}
	if r := n.number; r != nil {
		s.add(r.minimum != nil, "minimum %s", r.minimum)
		s.add(r.maximum != nil, "maximum %s", r.maximum)
		s.add(r.exclusiveMinimum != nil, "above %s", r.exclusiveMinimum)
		s.add(r.exclusiveMaximum != nil, "below %s", r.exclusiveMaximum)
		s.add(r.multipleOf != nil, "multipleOf %s", r.multipleOf)
	}
	if r := n.text; r != nil {
		s.add(r.format != "", "format %.40q", r.format)
		s.add(r.length != noLimits, "%s characters", r.length)
		s.add(r.pattern != nil, "pattern %s", r.pattern)
	}
	if r := n.array; r != nil {
		s.addList("items", r.items)
		s.addList("tuple", r.tuple...)
		s.addList("further items", r.additional)
		s.add(r.length != noLimits, "%s items", r.length)
		s.add(r.unique, "%s", "unique")
	}
	if others := objectOf(n).additional; modelOf(others) == partiallyOpen {
		s.addList("values", others)
	} else {
		s.add(modelOf(others) == closed, "%s", "closed")
	}
	if r := n.logic; r != nil {
		s.add(r.ref != nil, "%s", s.summaries.of(r.ref, s.depth))
		s.addList("allOf", r.allOf...)
		s.addList("anyOf", r.anyOf...)
		s.addList("oneOf", r.oneOf...)
		s.addList("not", r.not)
	}
	s.add(len(s.phrases) == 0, "%s", "any")
	s.add(n.hasDefault(), "default %s", n.defaultValue)
}

func (s *summary) add(applies bool, phrase string, value any) {
	if applies {
		s.phrases = append(s.phrases, fmt.Sprintf(phrase, value))
	}
}

func (s *summary) addList(keyword string, nodes ...*node) {
	if len(nodes) == 0 || nodes[0] == nil {
		return
	}
	parts := make([]string, len(nodes))
	for i, n := range nodes {
		parts[i] = s.summaries.of(n, s.depth)
	}
	s.add(true, keyword+" (%s)", strings.Join(parts, "; "))
}
