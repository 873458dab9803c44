package protobuf

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

const (
	// nestingMax limits the depth of messages, of the values of options and of packages, each by
	// itself. protoc has about the same limit for messages.
	nestingMax = 32
	// nameBytesMax limits a full name, which is repeated wherever the type is used.
	nameBytesMax = 1024
	// sharingRangesMax limits the extension ranges of one statement with options, since each gets a
	// copy.
	sharingRangesMax = 16
)

// faults keeps the first fault of a file.
type faults struct {
	// tree is nil if places in the text mean nothing to the user, who has sent a descriptor.
	tree *ast.FileNode
	err  error
}

func (f *faults) report(at ast.Token, text string, args ...any) {
	if f.err != nil {
		return
	}
	f.err = fmt.Errorf(text, args...)
	if f.tree != nil {
		place := f.tree.TokenInfo(at).Start()
		f.err = fmt.Errorf("line %d, column %d: %w", place.Line, place.Col, f.err)
	}
}

// textReader turns a syntax tree into a file.
type textReader struct {
	faults
	depth int
}

// readText parses a .proto file. It returns the syntax tree for the places of later faults.
func readText(text string) (*file, *ast.FileNode, error) {
	if err := checkBrackets(text); err != nil {
		return nil, nil, err
	}
	tree, err := parser.Parse("", strings.NewReader(text), reporter.NewHandler(nil))
	if placed, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
		return nil, nil, fmt.Errorf("line %d, column %d: %.300s", placed.GetPosition().Line, placed.GetPosition().Col, placed.Unwrap())
	} else if err != nil {
		return nil, nil, err
	}
	r := textReader{faults: faults{tree: tree}}
	f := r.file()
	return f, tree, r.err
}

// checkBrackets refuses a text that would make a deep syntax tree.
func checkBrackets(text string) error {
	skipPast := func(i int, end string) int {
		if n := strings.Index(text[i:], end); n >= 0 {
			return i + n + len(end) - 1
		}
		return len(text)
	}
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"' || c == '\'':
			for i++; i < len(text) && text[i] != c && text[i] != '\n'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case strings.HasPrefix(text[i:], "//"):
			i = skipPast(i, "\n")
		case strings.HasPrefix(text[i:], "/*"):
			i = skipPast(i+2, "*/")
		case c == '}' || c == ']' || c == '>':
			depth = max(depth-1, 0)
		case c == '{' || c == '[' || c == '<':
			depth++
			if depth > format.SchemaDepthMax {
				line := text[strings.LastIndexByte(text[:i], '\n')+1 : i]
				return fmt.Errorf("line %d, column %d: brackets nest deeper than %d levels",
					strings.Count(text[:i], "\n")+1, utf8.RuneCountInString(line)+1, format.SchemaDepthMax)
			}
		}
	}
	return nil
}

func (r *textReader) file() *file {
	f := &file{}
	if n := r.tree.Syntax; n != nil {
		f.syntax = n.Syntax.AsString()
		if f.syntax != proto2 && f.syntax != proto3 {
			r.report(n.Syntax.Start(), `the syntax is %.40q, and must be "proto2" or "proto3"`, f.syntax)
		}
	}
	if n := r.tree.Edition; n != nil {
		f.syntax = n.Edition.AsString()
		if f.syntax != edition2023 {
			r.report(n.Edition.Start(), `the edition is %.40q, and only "2023" is supported`, f.syntax)
		}
	}
	for _, n := range r.tree.Decls {
		switch n := n.(type) {
		case *ast.PackageNode:
			if f.pkg != "" {
				r.report(n.Start(), "the file has a second package")
			}
			f.pkg = r.name(n.Name)
			if strings.Count(f.pkg, ".") >= nestingMax {
				r.report(n.Start(), "the package has more than %d parts", nestingMax)
			}
		case *ast.ImportNode:
			d := dependency{path: n.Name.AsString(), at: n.Start()}
			if n.Public != nil {
				d.modifier = "public"
			} else if n.Weak != nil {
				d.modifier = "weak"
			}
			f.imports = append(f.imports, d)
		case *ast.OptionNode:
			f.options = append(f.options, r.option(n))
		case *ast.ServiceNode:
			f.services = append(f.services, r.service(n))
		default:
			r.declaration(&f.declarations, n)
		}
	}
	return f
}

func (r *textReader) name(n ast.IdentValueNode) string {
	name := string(n.AsIdentifier())
	if len(strings.TrimPrefix(name, ".")) > nameBytesMax {
		r.report(n.Start(), "the name %.40s... is longer than %d bytes", name, nameBytesMax)
	}
	return name
}

func (r *textReader) element(name *ast.IdentNode, options *ast.CompactOptionsNode) element {
	return element{name: r.name(name), at: name.Start(), options: r.compactOptions(options)}
}

func (r *textReader) declaration(d *declarations, n ast.Node) {
	switch n := n.(type) {
	case *ast.MessageNode:
		d.messages = append(d.messages, r.message(n.Name, n.Decls))
	case *ast.EnumNode:
		d.enums = append(d.enums, r.enum(n))
	case *ast.ExtendNode:
		x := &extend{extendee: typeRef{name: r.name(n.Extendee)}, at: n.Extendee.Start()}
		for _, n := range n.Decls {
			if f := r.field(d, n); f != nil {
				x.fields = append(x.fields, f)
			}
		}
		d.extends = append(d.extends, x)
	}
}

func (r *textReader) message(name *ast.IdentNode, body []ast.MessageElement) *message {
	m := &message{element: r.element(name, nil)}
	r.depth++
	defer func() { r.depth-- }()
	if r.depth > nestingMax {
		r.report(m.at, "messages nest deeper than %d levels", nestingMax)
	}
	for _, n := range body {
		switch n := n.(type) {
		case *ast.OptionNode:
			m.options = append(m.options, r.option(n))
		case *ast.OneofNode:
			o := r.oneof(m, n)
			m.oneofs = append(m.oneofs, o)
			m.fields = append(m.fields, o.fields...)
		case *ast.ReservedNode:
			m.reserved = append(m.reserved, r.reserved(n, fieldNumberMax))
		case *ast.ExtensionRangeNode:
			if n.Options != nil && len(n.Ranges) > sharingRangesMax {
				r.report(n.Start(), "more than %d ranges share their options: split the statement", sharingRangesMax)
			}
			m.extensionRanges = append(m.extensionRanges,
				numbers{spans: r.spans(n.Ranges, fieldNumberMax), options: r.compactOptions(n.Options), at: n.Start()})
		case *ast.FieldNode, *ast.MapFieldNode, *ast.GroupNode:
			m.fields = append(m.fields, r.field(&m.declarations, n))
		default:
			r.declaration(&m.declarations, n)
		}
	}
	return m
}

func (r *textReader) oneof(m *message, n *ast.OneofNode) *oneof {
	o := &oneof{element: r.element(n.Name, nil)}
	for _, n := range n.Decls {
		if option, ok := n.(*ast.OptionNode); ok {
			o.options = append(o.options, r.option(option))
		} else if f := r.field(&m.declarations, n); f != nil {
			f.oneof = o
			o.fields = append(o.fields, f)
		}
	}
	return o
}

// field returns nil if the node is no field. It adds the type of a group or a map to d.
func (r *textReader) field(d *declarations, n ast.Node) *field {
	f := &field{}
	var number *ast.UintLiteralNode
	var label ast.FieldLabel
	switch n := n.(type) {
	case *ast.FieldNode:
		f.element = r.element(n.Name, n.Options)
		f.typeName = r.name(n.FldType)
		number, label = n.Tag, n.Label
	case *ast.GroupNode:
		f.element = r.element(n.Name, n.Options)
		f.name = strings.ToLower(f.name)
		f.isGroup = true
		f.message = r.message(n.Name, n.Decls)
		number, label = n.Tag, n.Label
	case *ast.MapFieldNode:
		f.element = r.element(n.Name, n.Options)
		f.message = &message{element: element{name: entryName(f.name), at: f.at}, mapField: f, fields: []*field{
			{element: element{name: "key", at: f.at}, typeName: n.MapType.KeyType.Val, number: 1},
			{element: element{name: "value", at: f.at}, typeName: r.name(n.MapType.ValueType), number: 2}}}
		number = n.Tag
	default:
		return nil
	}
	if f.message != nil {
		d.generated = append(d.generated, f.message)
	}
	if label.IsPresent() {
		f.label = label.Val
	}
	if number == nil {
		r.report(f.at, "field %s has no number", f.name)
	} else {
		f.number = r.number(number)
	}
	return f
}

func (r *textReader) number(n ast.IntValueNode) int64 {
	number, ok := ast.AsInt32(n, math.MinInt32, math.MaxInt32)
	if !ok {
		r.report(n.Start(), "the number %v does not fit into 32 bits", n.Value())
	}
	return int64(number)
}

func (r *textReader) spans(ranges []*ast.RangeNode, highest int64) (spans []span) {
	for _, n := range ranges {
		from := r.number(n.StartVal)
		s := span{from, from}
		if n.Max != nil {
			s.to = highest
		} else if n.EndVal != nil {
			s.to = min(r.number(n.EndVal), highest)
		}
		spans = append(spans, s)
	}
	return spans
}

func (r *textReader) reserved(n *ast.ReservedNode, highest int64) numbers {
	statement := numbers{spans: r.spans(n.Ranges, highest), at: n.Start()}
	for _, name := range n.Names {
		statement.names = append(statement.names, name.AsString())
	}
	for _, name := range n.Identifiers {
		statement.names = append(statement.names, name.Val)
	}
	return statement
}

func (r *textReader) enum(n *ast.EnumNode) *enum {
	e := &enum{element: r.element(n.Name, nil)}
	for _, n := range n.Decls {
		switch n := n.(type) {
		case *ast.OptionNode:
			e.options = append(e.options, r.option(n))
		case *ast.ReservedNode:
			e.reserved = append(e.reserved, r.reserved(n, math.MaxInt32))
		case *ast.EnumValueNode:
			e.values = append(e.values, &enumValue{element: r.element(n.Name, n.Options), number: r.number(n.Number)})
		}
	}
	if len(e.values) == 0 {
		r.report(e.at, "enum %s has no value", e.name)
	}
	return e
}

func (r *textReader) service(n *ast.ServiceNode) *service {
	s := &service{element: r.element(n.Name, nil)}
	for _, n := range n.Decls {
		switch n := n.(type) {
		case *ast.OptionNode:
			s.options = append(s.options, r.option(n))
		case *ast.RPCNode:
			m := &method{element: r.element(n.Name, nil),
				input:  typeRef{name: r.name(n.Input.MessageType), stream: n.Input.Stream != nil},
				output: typeRef{name: r.name(n.Output.MessageType), stream: n.Output.Stream != nil}}
			for _, n := range n.Decls {
				if option, ok := n.(*ast.OptionNode); ok {
					m.options = append(m.options, r.option(option))
				}
			}
			s.methods = append(s.methods, m)
		}
	}
	return s
}

func (r *textReader) compactOptions(n *ast.CompactOptionsNode) (options []option) {
	for _, o := range n.GetElements() {
		options = append(options, r.option(o))
	}
	return options
}

func (r *textReader) option(n *ast.OptionNode) option {
	var o option
	for _, part := range n.Name.Parts {
		o.path = append(o.path, r.optionName(part, len(o.path) == 0))
	}
	o.value = r.value(n.Val, len(o.path))
	return o
}

// optionName drops a leading dot except in the first part, since a message value cannot have one.
func (r *textReader) optionName(n *ast.FieldReferenceNode, isFirst bool) string {
	name := r.name(n.Name)
	if !isFirst {
		name = strings.TrimPrefix(name, ".")
	}
	if n.URLPrefix != nil {
		name = r.name(n.URLPrefix) + "/" + name
	}
	if n.Open != nil {
		return "(" + name + ")"
	}
	return name
}

func (r *textReader) value(n ast.ValueNode, depth int) value {
	if depth > nestingMax {
		r.report(n.Start(), "the option nests deeper than %d levels", nestingMax)
		return value{}
	}
	switch v := n.Value().(type) {
	case string:
		return value{kind: stringValue, text: v}
	case []ast.ValueNode:
		list := value{kind: listValue}
		for _, item := range v {
			list.items = append(list.items, r.value(item, depth))
		}
		return list
	case []*ast.MessageFieldNode:
		var fields []option
		for _, f := range v {
			fields = append(fields, newOption(r.optionName(f.Name, false), r.value(f.Val, depth+1)))
		}
		return value{kind: messageValue, fields: joinRepeated(fields)}
	case float64:
		return value{text: r.spelling(n), normal: formatFloat(v, 64)}
	case int64, uint64:
		return value{text: r.spelling(n), normal: fmt.Sprint(v)}
	}
	return value{text: r.spelling(n)}
}

// spelling returns the text of a node without spaces and comments.
func (r *textReader) spelling(n ast.Node) string {
	composite, ok := n.(ast.CompositeNode)
	if !ok {
		return r.tree.NodeInfo(n).RawText()
	}
	var b strings.Builder
	for _, child := range composite.Children() {
		b.WriteString(r.spelling(child))
	}
	return b.String()
}
