package columnar

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/parquet-go/parquet-go"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// FromJSON returns a file for lines of JSON. Each column has the narrowest type that holds all its
// values exactly, and JSON holds any.
func FromJSON(lines []byte, codec string) ([]byte, error) {
	c := shapeOfRows(lines).column()
	isWrapped := c.kind != connect.TypeStruct
	isRaw := c.kind == 0 && parquet.EqualNodes(c.leaf, parquet.JSON())
	if isRaw {
		c = leafOf(parquet.JSON(), parquet.ByteArrayValue)
	}
	if isWrapped {
		c.name = valueColumn
		c = &column{kind: connect.TypeStruct, children: []*column{c}}
	}
	t := newTable(c)
	return t.write(codec, func(yield func(parquet.Row, error) bool) {
		var row parquet.Row
		for line := range bytes.Lines(lines) {
			var v any = bytes.TrimSpace(line)
			var err error
			if !isRaw {
				v, _ = convert.ParseJSON(line) // it has worked above
			}
			if isWrapped {
				v = &connect.Struct{Values: []any{v}}
			} else {
				v = asRow(v)
			}
			row, err = t.appendRow(row[:0], v)
			if !yield(row, err) {
				return
			}
		}
	})
}

func shapeOfRows(lines []byte) *shape {
	var top shape
	room := columnsMax
	for line := range bytes.Lines(lines) {
		v, err := convert.ParseJSON(line)
		if err != nil {
			top.kinds |= anyKind
		}
		top.add(asRow(v), 0, &room)
	}
	return &top
}

// asRow makes a value that is no object the only member of one.
func asRow(v any) any {
	if _, isObject := v.(connect.Map); isObject || v == nil {
		return v
	}
	return connect.Map{{Key: valueColumn, Value: v}}
}

// kinds is a set of the kinds of values in a column.
type kinds uint8

const (
	boolKind kinds = 1 << iota
	// intKind is an integer that a double holds too, and wideKind any other int64.
	intKind
	wideKind
	floatKind
	stringKind
	arrayKind
	objectKind
	anyKind
)

// shape is the union of values.
type shape struct {
	kinds kinds
	// children are the members of objects, or the one shape of the items of arrays.
	children  []*shape
	name      string
	positions map[string]int
}

// add widens the shape for a value. room counts the columns that can still be added.
func (s *shape) add(v any, depth int, room *int) {
	s.kinds |= kindOf(v)
	if depth >= depthMax && s.kinds&(arrayKind|objectKind) != 0 {
		s.kinds |= anyKind
	}
	switch v := v.(type) {
	case []any:
		if s.kinds != arrayKind {
			return
		}
		if s.children == nil {
			s.children = []*shape{{}}
		}
		for _, item := range v {
			s.children[0].add(item, depth+1, room)
		}
	case connect.Map:
		for i := 0; i < len(v) && s.kinds == objectKind; i++ {
			s.member(v[i].Key.(string), room).add(v[i].Value, depth+1, room)
		}
	}
}

// member returns the shape of a member. An object with too many becomes JSON, and frees its room.
func (s *shape) member(name string, room *int) *shape {
	if i, ok := s.positions[name]; ok {
		return s.children[i]
	}
	if *room == 0 || len(s.children) == columnsMax/2 {
		*room += len(s.children)
		*s = shape{kinds: anyKind, name: s.name}
		return s
	}
	if s.positions == nil {
		s.positions = map[string]int{}
	}
	*room--
	name = strings.Clone(name)
	s.positions[name] = len(s.children)
	s.children = append(s.children, &shape{name: name})
	return s.children[len(s.children)-1]
}

func kindOf(v any) kinds {
	const exactMax = 1 << 53
	switch v := v.(type) {
	case nil:
		return 0
	case bool:
		return boolKind
	case int64:
		if v > exactMax || v < -exactMax {
			return wideKind
		}
		return intKind
	case connect.Number:
		if f, err := strconv.ParseFloat(string(v), 64); err == nil && digits(string(v)) == digits(strconv.FormatFloat(f, 'e', -1, 64)) {
			return floatKind
		}
	case string:
		return stringKind
	case []any:
		return arrayKind
	case connect.Map:
		return objectKind
	}
	return anyKind
}

// digits returns the significant ones of a number.
func digits(number string) string {
	if end := strings.IndexAny(number, "eE"); end >= 0 {
		number = number[:end]
	}
	return strings.Trim(strings.Replace(number, ".", "", 1), "-0")
}

func (s *shape) column() *column {
	switch {
	case s.kinds == boolKind:
		return leafOf(parquet.Leaf(parquet.BooleanType), parquet.BooleanValue)
	case s.kinds == 0, s.kinds == stringKind:
		return &column{leaf: parquet.String(), value: textValue}
	case s.kinds&^(intKind|wideKind) == 0:
		return leafOf(parquet.Leaf(parquet.Int64Type), parquet.Int64Value)
	case s.kinds&^(intKind|floatKind) == 0:
		return leafOf(parquet.Leaf(parquet.DoubleType), doubleValue)
	case s.kinds == arrayKind:
		return &column{kind: connect.TypeArray, children: []*column{s.children[0].column()}}
	case s.kinds == objectKind && len(s.children) > 0:
		c := &column{kind: connect.TypeStruct, positions: s.positions}
		for i, child := range s.children {
			c.children = append(c.children, child.column())
			c.children[i].name = child.name
		}
		return c
	}
	return jsonLeaf(parquet.JSON(), nil)
}

func doubleValue(v any) parquet.Value {
	if n, isInt := v.(int64); isInt {
		return parquet.DoubleValue(float64(n))
	}
	f, _ := strconv.ParseFloat(string(v.(connect.Number)), 64) // kindOf has checked it
	return parquet.DoubleValue(f)
}
