package records

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const columnsMax, columnBytesMax = 12, 200

// column is a field of records that has a place of its own in lists and in CSV.
type column struct {
	// Title is the name as it was typed.
	Title string
	// part is "key", "value" or "headers". An empty path stands for the whole key or value.
	part, path string
}

// parseColumns reads a list like "status, items[0].sku, key.id, headers.source".
func parseColumns(list string) (all []column, err error) {
	for name := range strings.SplitSeq(list, ",") {
		c := column{Title: strings.TrimSpace(name), part: "value"}
		c.path = strings.NewReplacer("[", ".", "]", "").Replace(strings.TrimPrefix(c.Title, "$."))
		if part, rest, _ := strings.Cut(c.path, "."); slices.Contains([]string{"key", "value", "headers"}, part) {
			c.part = part
			c.path = rest
		}
		switch {
		case c.Title == "":
		case len(all) == columnsMax:
			return nil, web.Invalid("Choose at most %d columns.", columnsMax)
		case len(c.Title) > columnBytesMax, strings.ContainsAny(c.path, `*"`), c.part == "headers" && c.path == "":
			return nil, web.Invalid("A column is %q: write a field such as status, items[0].sku, key.id or headers.source.",
				text.Clip(c.Title, 40))
		default:
			all = append(all, c)
		}
	}
	return all, nil
}

// fullName cannot be that of a standard column of an export, unless it has the same content.
func (c column) fullName() string { return strings.TrimSuffix(c.part+"."+c.path, ".") }

// cells returns the content of each column for a record that has passed the masker. A field that
// the record lacks has no format.
func (v *selection) cells(r *read.Record, key, value decode.Decoded) (cells []decode.Decoded) {
	documents := map[string]any{}
	for _, c := range v.columns {
		cell := value
		if c.part == "key" {
			cell = key
		}
		switch {
		case c.part == "headers":
			cell = headerCell(r.LastHeader(c.path))
		case c.path == "", cell.Format == decode.Null, string(cell.Data) == mask.Placeholder:
		case len(cell.Data) > decode.BytesMax:
			cell = textCell("[larger than 1 MiB]")
		case !cell.IsJSON():
			cell = decode.Decoded{}
		default:
			if documents[c.part] == nil {
				documents[c.part], _ = cell.Value() // an unreadable one has no fields
			}
			cell = fieldCell(documents[c.part], c.path)
		}
		cells = append(cells, cell)
	}
	return cells
}

func textCell(s string) decode.Decoded { return decode.Decoded{Format: decode.Text, Data: []byte(s)} }

func headerCell(value []byte) decode.Decoded {
	switch {
	case value == nil:
		return decode.Decoded{}
	case decode.IsText(value):
		return decode.Decoded{Format: decode.Text, Data: value}
	}
	return decode.Decoded{Format: decode.Hex, Data: value}
}

// fieldCell follows a path. Names may contain dots, as flattened ones and Avro's union branches do.
func fieldCell(document any, path string) decode.Decoded {
	switch document := document.(type) {
	case string:
		if path == "" || document == mask.Placeholder {
			return textCell(document)
		}
	case []any:
		first, rest, _ := strings.Cut(path, ".")
		if i, err := strconv.Atoi(first); err == nil && i >= 0 && i < len(document) {
			return fieldCell(document[i], rest)
		}
	case map[string]any:
		for end := len(path); end > 0; end = strings.LastIndex(path[:end], ".") {
			if inner, has := document[path[:end]]; has {
				return fieldCell(inner, strings.TrimPrefix(path[end:], "."))
			}
		}
	}
	switch {
	case path != "":
		return decode.Decoded{}
	case document == nil:
		return decode.Decoded{Format: decode.Null}
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(document) // it was parsed from JSON
	return decode.Decoded{Format: decode.JSON, Data: bytes.TrimSpace(out.Bytes())}
}
