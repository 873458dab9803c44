package web

import (
	"encoding/csv"
	"encoding/json"
	"mime"
	"net/http"
	"strings"
	"unicode"
)

// exportKey is the name in an address whose value is the ID of the table to download.
const exportKey = "export"

// exportTable sends all rows of a table that pass its filter.
func exportTable(w http.ResponseWriter, page *Page, id string) error {
	t := findTable(page.Blocks, id)
	if t == nil {
		return Errorf(http.StatusNotFound, "The page has no such table now.")
	}
	if t.IsPartial {
		return Errorf(http.StatusServiceUnavailable, "The file would lack rows. The page of the table has the cause.")
	}
	extendDeadline(w)
	out := BeginCSV(w, id)
	line := func(value func(column int) string) {
		var values []string
		for column, h := range t.heads {
			if h.name != "" {
				values = append(values, value(column))
			}
		}
		_ = out.Write(values) // it fails only if the browser has left
	}
	line(func(column int) string { return t.heads[column].name })
	for _, row := range t.order {
		line(func(column int) string {
			c := t.cell(row, column)
			if c.isNumber {
				return c.exact
			}
			return CSVText(c.Text)
		})
	}
	out.Flush()
	return nil
}

func findTable(blocks []Block, id string) *Table {
	for _, b := range blocks {
		switch b := b.(type) {
		case *Table:
			if b.id == id {
				return b
			}
		case Row:
			if t := findTable(b, id); t != nil {
				return t
			}
		}
	}
	return nil
}

// Attach makes the response a download.
func Attach(w http.ResponseWriter, contentType, file string) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": file}))
}

// File is a download that is loaded as a whole.
type File struct {
	Name, ContentType string
	Content           []byte
}

// Download returns a handler that sends a file. Loading and sending may each take writeTimeout.
func Download(load func(*Request) (File, error)) StreamFunc {
	return func(w http.ResponseWriter, r *Request) error {
		defer r.limit(writeTimeout)()
		file, err := load(r)
		if err != nil {
			return err
		}
		extendDeadline(w)
		Attach(w, file.ContentType, file.Name)
		_, _ = w.Write(file.Content) // it fails only if the browser has left
		return nil
	}
}

// BeginCSV begins the download of a CSV file. Its byte order mark lets spreadsheets read UTF-8.
func BeginCSV(w http.ResponseWriter, name string) *csv.Writer {
	Attach(w, "text/csv; charset=utf-8", name+".csv")
	_, _ = w.Write([]byte("\ufeff")) // the writer reports it if the browser has left
	return csv.NewWriter(w)
}

// CSVText returns a text as a cell that no spreadsheet takes for a formula: it puts an apostrophe
// before one. Spreadsheets in many countries also begin a cell after a semicolon, a tab or a line
// end, since they do not take the quotes between commas for quotes.
func CSVText(s string) string {
	if strings.HasPrefix(s, "-") && json.Valid([]byte(s)) { // a number
		return s
	}
	var safe strings.Builder
	done, atStart := 0, true
	for at, r := range s {
		switch {
		case atStart && strings.ContainsRune("=+-@＝＋－＠", r):
			safe.WriteString(s[done:at] + "'")
			done, atStart = at, false
		case strings.ContainsRune(";\t\r\n", r):
			atStart = true
		case r != '"' && unicode.IsGraphic(r) && !unicode.IsSpace(r):
			atStart = false
		}
	}
	return safe.String() + s[done:]
}
