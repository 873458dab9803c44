package kafkatools

import (
	"strconv"
	"strings"
	"unicode/utf16"
)

// missing is the cell of a value that is not known.
const missing = "-"

type column struct {
	title string
	// width is the least one. Cells are padded to it, also in the last column.
	width int
	// grows makes the column as wide as its widest cell. Otherwise such a cell shifts its row.
	grows bool
}

// row maps the titles of columns to cells. It can have cells for columns that the table lacks.
type row map[string]string

// table has the layout of the tables of kafka-consumer-groups.
type table struct {
	columns []column
	rows    []row
}

func (t *table) columnIf(ok bool, columns ...column) {
	if ok {
		t.columns = append(t.columns, columns...)
	}
}

func (t *table) add(r row) { t.rows = append(t.rows, r) }

// String returns the titles and the rows, without a line feed at the end.
func (t *table) String() string {
	lines := make([][]string, 1+len(t.rows))
	for _, c := range t.columns {
		cells := []string{c.title}
		for _, r := range t.rows {
			cells = append(cells, r[c.title])
			if c.grows {
				c.width = max(c.width, width(r[c.title]))
			}
		}
		for i, cell := range cells {
			lines[i] = append(lines[i], cell+strings.Repeat(" ", max(0, c.width-width(cell))))
		}
	}
	texts := make([]string, len(lines))
	for i, cells := range lines {
		texts[i] = strings.Join(cells, " ")
	}
	return strings.Join(texts, "\n")
}

// width is the length of a string in Java.
func width(s string) int { return len(utf16.Encode([]rune(s))) }

// numberCell returns the cell of a number, which is not known if it is negative.
func numberCell[N int | int32 | int64](n N) string {
	if n < 0 {
		return missing
	}
	return strconv.FormatInt(int64(n), 10)
}
