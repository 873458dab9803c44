package tablediff

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// page is a text without control characters within its lines.
type page struct{ strings.Builder }

func (p *page) line(format string, args ...any) {
	p.WriteString(text.Escape(fmt.Sprintf(format, args...)) + "\n")
}

// String returns the report for a terminal.
func (r *Report) String() string {
	var p page
	for _, omission := range r.LeftOut {
		p.line("not compared: %s", omission)
	}
	for _, t := range r.Tables {
		p.table(t)
	}
	summary := fmt.Sprintf("%s: %d equal", text.Plural(len(r.Tables), "table"), r.count(Equal))
	if n := r.count(Differs); n > 0 {
		summary += fmt.Sprintf(", %d different", n)
	}
	for _, result := range []Result{Missing, Dropped, Failed} {
		if n := r.count(result); n > 0 {
			summary += fmt.Sprintf(", %d %s", n, result)
		}
	}
	p.line("%s", summary)
	return p.String()
}

// printJSON also escapes the control characters that JSON allows.
func (r *Report) printJSON(out io.Writer) error {
	encoded, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	unusual := regexp.MustCompile(`[^\n -~]`)
	_, err = fmt.Fprintln(out, unusual.ReplaceAllStringFunc(string(encoded), func(c string) string {
		if text.Escape(c) != c {
			return fmt.Sprintf(`\u%04x`, []rune(c)[0])
		}
		return c
	}))
	return err
}

func (p *page) table(t *TableReport) {
	p.line("%s: %s", t.Table, map[Result]string{
		Equal: "equal, " + text.Plural(t.SourceRows, "row"),
		Differs: fmt.Sprintf("differs, %s in the source and %s in the target",
			text.Plural(t.SourceRows, "row"), text.Count(t.TargetRows)),
		Missing: "missing, the target has no table " + t.Copy,
		Dropped: "dropped or renamed in the source during the comparison",
		Failed:  "failed: " + t.Error,
	}[t.Result])
	var counts []string
	for _, name := range slices.Sorted(maps.Keys(t.DifferentColumns)) {
		counts = append(counts, name+" in "+text.Plural(t.DifferentColumns[name], "row"))
	}
	p.list("missing columns", t.MissingColumns)
	p.list("extra columns", t.ExtraColumns)
	p.list("different columns", counts)
	p.list("generated columns that are not copied", t.SkippedColumns)
	p.list("invisible columns that are not copied", t.InvisibleColumns)
	p.rows("missing row", t.Missing, t.Key)
	p.rows("extra row", t.Extra, t.Key)
	p.rows("different row", t.Different, t.Key)
	if t.ChangingRows > 0 {
		p.line("  %s kept changing on both sides; only the steady columns were compared",
			text.Plural(t.ChangingRows, "row"))
	}
}

func (p *page) list(title string, items []string) {
	if len(items) > 0 {
		p.line("  %s: %s", title, strings.Join(items, ", "))
	}
}

func (p *page) rows(noun string, rows Rows, key []string) {
	if rows.Count > 0 {
		p.line("  %s", text.Plural(rows.Count, noun))
	}
	left := rows.Count
	for _, sample := range rows.Samples {
		var parts []string
		for _, name := range key {
			parts = append(parts, name+"="+quote(sample.Key[name]))
		}
		if sample.Count > 1 {
			parts = append(parts, "("+text.Plural(sample.Count, "time")+")")
		}
		p.line("    %s", strings.Join(parts, " "))
		for _, c := range sample.Columns {
			p.line("      %s: %s in the source, %s in the target", c.Name, quote(c.Source), quote(c.Target))
		}
		left -= sample.Count
	}
	if left > 0 && left < rows.Count {
		p.line("    and %s more", text.Count(left))
	}
}

// quote makes blanks and invisible characters visible.
func quote(value *string) string {
	switch {
	case value == nil:
		return "NULL"
	case *value != "" && strings.Trim(*value, "-.0123456789") == "":
		return *value
	}
	return strconv.Quote(*value)
}
