package sink

import (
	"bytes"
	"fmt"
	"strings"
)

// stagedSQL returns the relation with the lines of a statement. For a user without temporary tables
// they are a parameter. Its texts are read as COPY reads them, whereas a cast would cut them.
func (s *shape) stagedSQL() string {
	if s.table.stage != "" {
		return s.table.stage
	}
	var values, definitions []string
	for i, c := range s.columns {
		read := c.typeSQL
		if c.isJSON() { // the text would become a string of JSON
			read = "text"
		}
		definitions = append(definitions, fmt.Sprintf("c%d %s", i, read))
		values = append(values, fmt.Sprintf("c%d::%s AS %s", i, c.typeSQL, quote(c.name)))
	}
	return fmt.Sprintf("(SELECT %s FROM json_to_recordset($2) AS r(%s))",
		strings.Join(values, ", "), strings.Join(definitions, ", "))
}

// linesAsJSON returns that parameter. The escapes of our lines mean the same in JSON.
func linesAsJSON(lines [][]byte) []byte {
	dst := []byte{'['}
	for line := range bytes.Lines(bytes.Join(lines, nil)) {
		dst = append(dst, '{')
		for i, value := range bytes.Split(line[:len(line)-1], []byte("\t")) {
			if string(value) == `\N` {
				continue
			}
			dst = fmt.Appendf(dst, `"c%d":"`, i)
			for _, b := range value {
				if b < ' ' || b == '"' {
					dst = fmt.Appendf(dst, `\u%04x`, b)
				} else {
					dst = append(dst, b)
				}
			}
			dst = append(dst, `",`...)
		}
		dst = append(bytes.TrimSuffix(dst, []byte(",")), "},"...)
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), ']')
}
