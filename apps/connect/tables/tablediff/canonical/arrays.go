package canonical

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

// arrays spells PostgreSQL's literals and JSON arrays as literals whose items are all quoted.
// Dimensions and bounds count.
type arrays struct {
	itemKind  stored.Kind
	spellItem Func
	delimiter byte
	// item is a buffer.
	item []byte
}

func newArrays(meaning, own, other stored.Type) *arrays {
	itemOf := func(t stored.Type) stored.Type {
		if t.Item == nil || t.Item.Kind == stored.Bytes {
			return stored.Type{Kind: stored.Text}
		}
		return *t.Item
	}
	return &arrays{itemKind: meaning.Item.Kind, spellItem: choose(*meaning.Item, itemOf(own), itemOf(other)),
		delimiter: cmp.Or(own.Delimiter, meaning.Delimiter, ',')}
}

func (a *arrays) appendArray(dst, cell []byte) []byte {
	if bytes.HasPrefix(cell, []byte("[")) && json.Valid(cell) {
		dst, _ = a.appendList(dst, cell)
		return dst
	}
	start := bytes.IndexByte(cell, '{')
	if start < 0 {
		return append(dst, cell...)
	}
	dst = append(dst, cell[:start]...)
	for rest := cell[start:]; len(rest) > 0; {
		switch rest[0] {
		case '{', '}':
			dst, rest = append(dst, rest[0]), rest[1:]
		case a.delimiter:
			dst, rest = append(dst, ','), rest[1:]
		default:
			dst, rest = a.appendLiteralItem(dst, rest)
		}
	}
	return dst
}

func (a *arrays) appendLiteralItem(dst, text []byte) (_, rest []byte) {
	end := 1
	if text[0] != '"' {
		for end < len(text) && text[end] != a.delimiter && text[end] != '}' {
			end++
		}
		if string(text[:end]) == "NULL" {
			return append(dst, "NULL"...), text[end:]
		}
		return a.appendItem(dst, text[:end]), text[end:]
	}
	var content []byte
	for ; end < len(text) && text[end] != '"'; end++ {
		if text[end] == '\\' && end+1 < len(text) {
			end++
		}
		content = append(content, text[end])
	}
	return a.appendItem(dst, content), text[min(end+1, len(text)):]
}

func (a *arrays) appendItem(dst, content []byte) []byte {
	a.item = a.spellItem(a.item[:0], content)
	return appendQuoted(dst, a.item)
}

// appendList appends the array at the start of valid JSON.
func (a *arrays) appendList(dst, text []byte) (_, rest []byte) {
	dst = append(dst, '{')
	var content []byte
	for text = skipSeparators(text[1:]); text[0] != ']'; text = skipSeparators(text) {
		switch {
		case text[0] == 'n':
			dst, text = append(dst, "NULL"...), text[len("null"):]
		case text[0] == '"':
			content, text = cutString(text)
			dst = a.appendItem(dst, content)
		case text[0] == '[' && a.itemKind != stored.JSON && a.itemKind != stored.Array:
			dst, text = a.appendList(dst, text)
		case a.itemKind == stored.Text || a.itemKind == stored.Padded: // a number is no text
			dst, text = appendValue(dst, text)
		default:
			content, text = appendValue(nil, text)
			dst = a.appendItem(dst, content)
		}
		dst = append(dst, ',')
	}
	return closeList(dst, '}'), text[1:]
}
