package transform

import (
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

var (
	errMixedArray   = errors.New("an array has items of different types")
	errUntypedArray = errors.New("an array has no item that shows its type")
)

// inference derives schemas from parsed JSON by the rules of Debezium's outbox router.
type inference struct{ keepsNulls, keepsEmptyArrays bool }

// jsonType returns the narrowest type of a parsed value, or 0 for null.
func jsonType(value any) connect.Type {
	switch v := value.(type) {
	case string:
		return connect.TypeString
	case bool:
		return connect.TypeBoolean
	case int64:
		if int64(int32(v)) == v {
			return connect.TypeInt32
		}
		return connect.TypeInt64
	case connect.Number:
		return connect.TypeFloat64
	case []any:
		return connect.TypeArray
	case connect.Map:
		return connect.TypeStruct
	}
	return 0
}

// commonType returns the type of all values but null.
func commonType(values []any) (common connect.Type, err error) {
	for _, value := range values {
		t := jsonType(value)
		if t != 0 && common != 0 && t != common {
			return 0, errMixedArray
		}
		common = max(common, t)
	}
	return common, nil
}

// infer returns the schema of all values at one path of a document, or nil if they are left out.
func (n inference) infer(path string, values []any, areItems bool) (*connect.Schema, error) {
	t, err := commonType(values)
	switch {
	case err != nil || t == 0 && !n.keepsNulls:
		return nil, err
	case t == 0:
		t = connect.TypeBytes
	case t == connect.TypeArray && areItems: // structs in nested arrays have no name
		return n.inferArray("", values)
	case t == connect.TypeArray:
		return n.inferArray(path, values)
	case t == connect.TypeStruct:
		return n.inferStruct(path, values, areItems)
	}
	return &connect.Schema{Type: t, Optional: true}, nil
}

func (n inference) inferArray(path string, arrays []any) (*connect.Schema, error) {
	var all []any
	for _, array := range arrays {
		items, _ := array.([]any)
		all = append(all, items...)
	}
	if len(all) == 0 {
		if !n.keepsEmptyArrays {
			return nil, nil
		}
		all = []any{""}
	}
	items, err := n.infer(path, all, true)
	if err == nil && items == nil {
		err = errUntypedArray
	}
	return &connect.Schema{Type: connect.TypeArray, Optional: true, Items: items}, err
}

// inferStruct returns a struct with the fields of all objects. As in Debezium, the items of an
// array are required if they differ in their fields.
func (n inference) inferStruct(path string, objects []any, areItems bool) (*connect.Schema, error) {
	const pathBytesMax = 1 << 10 // each nested struct repeats the path in its name
	if len(path) > pathBytesMax {
		return nil, errors.New("the path of a nested object is too long")
	}
	s := &connect.Schema{Type: connect.TypeStruct, Name: path}
	names, values := membersOf(objects)
	isMerged := false
	for _, name := range names {
		field, err := n.infer(strings.TrimPrefix(path+"."+name, "."), values[name], false)
		if err != nil {
			return nil, err
		}
		if field != nil {
			s.Fields = append(s.Fields, connect.Field{Name: name, Schema: field})
			isMerged = isMerged || len(values[name]) < len(objects) || field.Type != connect.TypeBytes && slices.Contains(values[name], nil)
		}
	}
	s.Optional = !areItems || !isMerged || slices.Contains(objects, nil)
	return s, nil
}

// membersOf returns the names in objects, in the order of their first use, and the values of each.
func membersOf(objects []any) (names []string, values map[string][]any) {
	values = map[string][]any{}
	for _, object := range objects {
		members, _ := object.(connect.Map)
		for _, member := range members {
			name := member.Key.(string)
			if values[name] == nil {
				names = append(names, name)
			}
			values[name] = append(values[name], member.Value)
		}
	}
	return names, values
}
