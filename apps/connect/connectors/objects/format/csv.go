package format

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	columnsMax = 2000
	// paddingMax bounds the empty cells that one record adds to the earlier rows.
	paddingMax = 64 << 20
)

// table is CSV with a header. Records without a schema can add columns, so Encode pads the rows.
type table struct {
	*Format
	schema    *connect.Schema
	columns   []string
	positions map[string]int
	// nameBytes is the memory of the columns.
	nameBytes int
	data      []byte
	rows      []row

	// fields, cells and text are reused for each record.
	fields []field
	cells  []connect.Data
	text   []byte
}

// row ends at a byte of the data, after some cells.
type row struct{ end, cells int32 }

type field struct {
	name string
	connect.Data
}

func (t *table) Fits(d connect.Data) bool {
	if t.schema != d.Schema && reflect.DeepEqual(t.schema, d.Schema) {
		t.schema = d.Schema
	}
	entries, addsColumns := d.Value.(connect.Map)
	return t.schema == d.Schema && (!addsColumns || len(t.columns) <= columnsMax/2 && len(t.rows)*len(entries) <= paddingMax)
}

func (t *table) Size() int { return len(t.data) + t.nameBytes + len(t.rows)*(8+len(t.columns)) }

// split sets the fields of a record. A value without any has the column "value".
func (t *table) split(d connect.Data) {
	t.fields = t.fields[:0]
	entries, _ := d.Value.(connect.Map)
	if !slices.ContainsFunc(entries, hasNoName) {
		for name, d := range convert.Fields(d) {
			t.fields = append(t.fields, field{name, d})
		}
	}
	if len(t.fields) == 0 {
		t.fields = append(t.fields, field{"value", d})
	}
}

func hasNoName(e connect.Entry) bool {
	_, isText := e.Key.(string)
	return !isText
}

func (t *table) Add(d connect.Data) (err error) {
	const columnBytes = 160
	t.split(d)
	defer clear(t.fields)
	if len(t.fields) > columnsMax {
		return fmt.Errorf("it has more than %d fields", columnsMax)
	}
	for i, f := range t.fields {
		if i >= len(t.columns) || t.columns[i] != f.name {
			known, isKnown := t.positions[f.name]
			if !isKnown {
				known = len(t.columns)
				t.columns = append(t.columns, strings.Clone(f.name))
				t.positions[t.columns[known]] = known
				t.cells = append(t.cells, connect.Data{})
				t.nameBytes += columnBytes + len(f.name)
			}
			i = known
		}
		t.cells[i] = f.Data
	}
	data, err := t.appendRow(t.data, t.cells)
	clear(t.cells)
	if err == nil {
		t.data = data
		t.rows = append(t.rows, row{int32(len(data)), int32(len(t.cells))})
	}
	return err
}

func (t *table) Undo() {
	t.rows = t.rows[:len(t.rows)-1]
	end := int32(0)
	if len(t.rows) > 0 {
		end = t.rows[len(t.rows)-1].end
	}
	t.data = t.data[:end]
}

// appendRow appends cells. Null is nothing, and an empty text is two quotes. A row of only nulls
// begins with two quotes too, since readers leave out empty rows.
func (t *table) appendRow(dst []byte, cells []connect.Data) (_ []byte, err error) {
	hasValue := slices.ContainsFunc(cells, func(d connect.Data) bool { return d.Value != nil })
	for i, cell := range cells {
		if i > 0 {
			dst = append(dst, ',')
		}
		t.text = t.text[:0]
		if text, isText := cell.Value.(string); isText && !t.KeepsFormulas && isFormula(text) {
			t.text = append(t.text, '\'')
		}
		t.text, err = AppendText(t.text, cell)
		switch {
		case err != nil:
			return nil, err
		case cell.Value != nil && needsQuotes(t.text) || !hasValue && i == 0:
			dst = append(append(append(dst, '"'), bytes.ReplaceAll(t.text, []byte(`"`), []byte(`""`))...), '"')
		default:
			dst = append(dst, t.text...)
		}
	}
	return dst, nil
}

// needsQuotes reports whether a reader could take a text for separators, a comment or nothing.
func needsQuotes(text []byte) bool {
	return len(bytes.TrimSpace(text)) == 0 || text[0] == '#' || bytes.ContainsAny(text, ",;|\t\"\r\n")
}

// isFormula reports whether a spreadsheet could run a text. A number with a sign is none.
func isFormula(text string) bool {
	text = strings.TrimLeft(text, " ")
	if text == "" || !strings.Contains("=+-@\t\r\n", text[:1]) {
		return false
	}
	_, err := strconv.ParseFloat(text, 64)
	return err != nil || strings.Trim(text, "+-.0123456789eE") != ""
}

func (t *table) Encode() ([]byte, error) {
	names := make([]connect.Data, len(t.columns))
	for i, name := range t.columns {
		names[i].Value = name
	}
	out, err := t.appendRow(make([]byte, 0, t.Size()), names)
	if err != nil {
		return nil, err
	}
	out = append(out, '\n')
	start, commas := int32(0), strings.Repeat(",", len(names))
	for _, r := range t.rows {
		out = append(append(append(out, t.data[start:r.end]...), commas[r.cells:]...), '\n')
		start = r.end
	}
	return out, nil
}
