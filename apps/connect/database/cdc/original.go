package cdc

import (
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Original has what a record's headers refer to, as it was before the transforms. It has copies of
// the columns, so it also notices a transform that changes them in place.
type Original struct {
	old Change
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
	old := Parse(r)
	for i := range columns {
		c := &columns[i]
		c.inKey = fieldJSON(r.Key, c.name)
		c.inRow = fieldJSON(old.Row, c.name)
		if old.hasRows {
			c.inBefore = fieldJSON(old.Before, c.name)
		}
	}
	return &Original{old, columns}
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
		isOpaque := fieldNames(o.old.value) == nil && (o.old.value.Value != nil || fieldNames(o.old.Key) == nil)
		return isOpaque && reflect.DeepEqual(o.old.Key.Value, r.Key.Value) && reflect.DeepEqual(o.old.value.Value, r.Value.Value)
	}
	now := Parse(r)
	prefix, _, _ := cutHeader(c.header)
	wasInRow, inRow, inKey := c.inRow, fieldJSON(now.Row, c.name), fieldJSON(r.Key, c.name)
	switch {
	case prefix == unchangedHeader: // it has no value, and keeps the placeholder out of copies
		return inRow != ""
	case prefix == Before && o.old.hasRows && now.hasRows:
		wasInRow = c.inBefore
		inRow = fieldJSON(now.Before, c.name)
	case prefix == Before && inRow == "null" && c.inBefore != "null" && o.old.hasRows:
		return false // a mask leaves the new row's null alone, so it would go unnoticed
	}
	if c.inKey != "" && r.Key.Value != nil && fieldNames(r.Key) == nil && len(fieldNames(o.old.Key)) == 1 {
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
	dropHeaders(r, After+name, Before+name)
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

func isKeyHeader(key string) bool { return key == newKeyHeader || key == oldKeyHeader }

// cutHeader splits the key of a header that names a column.
func cutHeader(key string) (prefix, column string, ok bool) {
	for _, prefix := range [...]string{After, Before, unchangedHeader, unitHeader} {
		if column, ok := strings.CutPrefix(key, prefix); ok {
			return prefix, column, true
		}
	}
	return "", "", false
}

func fieldNames(d connect.Data) (names []string) {
	for name := range convert.Fields(d) {
		names = append(names, name)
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
