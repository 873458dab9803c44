package cdc

import (
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/connect/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Original has what a record's headers refer to, as it was before the transforms. It has copies of
// the columns, so it also notices a transform that changes them in place.
type Original struct {
	key, value connect.Data
	isEvent    bool
	// columns has one for each header with a column's name, and one for each column of the key if a
	// header has another key.
	columns []originalColumn
}

type originalColumn struct {
	// header is empty for a column of the key.
	header, name string
	// inKey, inRow and inBefore are its JSON in these places, or empty if it is not there.
	inKey, inRow, inBefore string
}

// NewOriginal returns nil unless a header of the record has the value or the name of a column.
func NewOriginal(r *connect.Record) *Original {
	var columns []originalColumn
	for _, h := range r.Headers {
		if _, name, ok := cutHeader(h.Key); ok {
			columns = append(columns, originalColumn{header: h.Key, name: name})
		} else if isKeyHeader(h.Key) {
			key, _ := convert.ParseJSON(h.Value)
			for _, name := range fieldNames(connect.Data{Value: key}) {
				columns = append(columns, originalColumn{name: name})
			}
		}
	}
	if columns == nil {
		return nil
	}
	row, before, isEvent := rowsOf(r.Value)
	for i := range columns {
		c := &columns[i]
		c.inKey = fieldJSON(r.Key, c.name)
		c.inRow = fieldJSON(row, c.name)
		c.inBefore = fieldJSON(before, c.name)
	}
	return &Original{r.Key, r.Value, isEvent, columns}
}

// Scrub takes the values of all columns out of the headers that transforms have changed, renamed or
// removed. A column that cannot be found again counts as removed.
func (o *Original) Scrub(r *connect.Record) {
	for _, c := range o.columns {
		switch {
		case o.keeps(c, r):
		case c.header == "":
			emptyKeyHeaders(r)
		default:
			dropHeaders(r, c.header)
		}
	}
}

func (o *Original) keeps(c originalColumn, r *connect.Record) bool {
	if c.inKey == "" && c.inRow == "" && c.inBefore == "" {
		// A key or value without fields, such as a text, can have the column.
		isOpaque := fieldNames(o.value) == nil && (o.value.Value != nil || fieldNames(o.key) == nil)
		return isOpaque && reflect.DeepEqual(o.key.Value, r.Key.Value) && reflect.DeepEqual(o.value.Value, r.Value.Value)
	}
	row, before, isEvent := rowsOf(r.Value)
	prefix, _, _ := cutHeader(c.header)
	wasInRow, inRow, inKey := c.inRow, fieldJSON(row, c.name), fieldJSON(r.Key, c.name)
	switch {
	case prefix == UnchangedHeader: // it has no value, and keeps the placeholder out of copies
		return inRow != ""
	case prefix == BeforeHeader && o.isEvent && isEvent:
		wasInRow = c.inBefore
		inRow = fieldJSON(before, c.name)
	case prefix == BeforeHeader && inRow == "null" && c.inBefore != "null" && o.isEvent:
		return false // a mask leaves the new row's null alone, so it would go unnoticed
	}
	if c.inKey != "" && r.Key.Value != nil && fieldNames(r.Key) == nil && len(fieldNames(o.key)) == 1 {
		inKey = toJSON(r.Key.Value) // as after ExtractField
	}
	if c.inKey == "" && inKey == wasInRow { // as after ValueToKey
		c.inKey = inKey
	}
	return (inKey != "" || inRow != "") && (inKey == "" || inKey == c.inKey) && (inRow == "" || inRow == wasInRow)
}

// HideColumn takes a column's values out of the headers. A mask needs it where its result equals
// the field, as with null.
func HideColumn(r *connect.Record, name string) {
	dropHeaders(r, ValueHeader+name, BeforeHeader+name)
	if _, isKey := r.Key.Field(name); isKey {
		emptyKeyHeaders(r)
	}
}

func dropHeaders(r *connect.Record, keys ...string) {
	isNamed := func(h connect.Header) bool { return slices.Contains(keys, h.Key) }
	if slices.ContainsFunc(r.Headers, isNamed) {
		r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), isNamed)
	}
}

// emptyKeyHeaders keeps the headers themselves, since they mark the change of a key.
func emptyKeyHeaders(r *connect.Record) {
	for i, h := range r.Headers {
		if isKeyHeader(h.Key) {
			r.Headers = slices.Clone(r.Headers)
			r.Headers[i].Value = []byte("{}")
		}
	}
}

func isKeyHeader(key string) bool { return key == NewKeyHeader || key == OldKeyHeader }

// cutHeader splits the key of a header that names a column.
func cutHeader(key string) (prefix, column string, ok bool) {
	for _, prefix := range [...]string{ValueHeader, BeforeHeader, UnchangedHeader, UnitHeader} {
		if column, ok := strings.CutPrefix(key, prefix); ok {
			return prefix, column, true
		}
	}
	return "", "", false
}

func fieldNames(d connect.Data) (names []string) {
	switch v := d.Value.(type) {
	case *connect.Struct:
		for _, f := range v.Schema.Fields {
			names = append(names, f.Name)
		}
	case connect.Map:
		for _, e := range v {
			name, _ := e.Key.(string)
			names = append(names, name)
		}
	}
	return names
}

func fieldJSON(d connect.Data, name string) string {
	if field, has := d.Field(name); has {
		return toJSON(field.Value)
	}
	return ""
}

// toJSON returns "" for a value that has none, so that it counts as missing.
func toJSON(value any) string {
	text, err := convert.AppendJSON(nil, connect.Data{Value: value})
	if err != nil {
		return ""
	}
	return string(text)
}
