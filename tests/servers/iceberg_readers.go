package servers

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// IcebergReader is an independent implementation of the table format.
type IcebergReader string

// The readers. pyiceberg refuses equality deletes.
const (
	IcebergJava   IcebergReader = "Java"
	IcebergDuckDB IcebergReader = "DuckDB"
	IcebergPython IcebergReader = "pyiceberg"
)

// IcebergFilter is a condition that a reader pushes down. A comparison matches no null.
type IcebergFilter struct {
	Column string
	// Op is =, !=, <, <=, >, >=, null or notnull.
	Op string
	// Value has the form of TryRead.
	Value any
}

// TryRead returns sorted rows, each as JSON with sorted keys. Maps are objects, floats are widened,
// and bytes are hexadecimal. Other texts are "1.50" for a decimal, "NaN", "2024-01-02",
// "03:04:05.000000" and "2024-01-02T03:04:05.000000", which ends in Z if it has a zone.
func (i *Iceberg) TryRead(reader IcebergReader, table string, filters ...IcebergFilter) ([]string, error) {
	if reader == IcebergJava {
		return normalRows(i.java.call("read", table, filters))
	}
	if !filepath.IsAbs(table) {
		location, err := i.java.call("locate", table)
		if err == nil {
			err = json.Unmarshal(location[0], &table)
		}
		if err != nil {
			return nil, err
		}
	}
	filters = slices.Clone(filters)
	for n, f := range filters {
		const timestampLength = len("2024-01-02T03:04:05")
		text, _ := f.Value.(string)
		if rest, hasZone := strings.CutSuffix(text, "Z"); hasZone && len(rest) >= timestampLength && rest[10] == 'T' {
			filters[n].Value = rest + "+00:00" // pyiceberg knows no Z
		}
	}
	return normalRows(i.python.call(string(reader), table, filters))
}

// Read is TryRead that must succeed.
func (i *Iceberg) Read(t *testing.T, reader IcebergReader, table string, filters ...IcebergFilter) []string {
	t.Helper()
	rows, err := i.TryRead(reader, table, filters...)
	must(t, err)
	return rows
}

// ReadAll returns the rows on which all three readers must agree.
func (i *Iceberg) ReadAll(t *testing.T, table string, filters ...IcebergFilter) []string {
	t.Helper()
	want := i.Read(t, IcebergJava, table, filters...)
	for _, reader := range []IcebergReader{IcebergDuckDB, IcebergPython} {
		got := i.Read(t, reader, table, filters...)
		n := 0
		for n < min(len(got), len(want)) && got[n] == want[n] {
			n++
		}
		if n < max(len(got), len(want)) {
			t.Fatalf("%s %v: %s reads %d rows and Java %d; they differ from\n%s\n%s", table, filters, reader,
				len(got), len(want), got[n:min(n+3, len(got))], want[n:min(n+3, len(want))])
		}
	}
	return want
}

// TrySQL runs a query in DuckDB, and returns rows as TryRead does.
func (i *Iceberg) TrySQL(query string) ([]string, error) {
	return normalRows(i.python.call("sql", query, nil))
}

// SQL is TrySQL that must succeed.
func (i *Iceberg) SQL(t *testing.T, query string) []string {
	t.Helper()
	rows, err := i.TrySQL(query)
	must(t, err)
	return rows
}

func normalRows(raw []json.RawMessage, err error) ([]string, error) {
	rows := make([]string, len(raw))
	for n := range raw {
		decoder := json.NewDecoder(bytes.NewReader(raw[n]))
		decoder.UseNumber()
		var row any
		if err := decoder.Decode(&row); err != nil {
			return nil, err
		}
		text, err := json.Marshal(normalFloats(row))
		if err != nil {
			return nil, err
		}
		rows[n] = string(text)
	}
	slices.Sort(rows)
	return rows, err
}

func normalFloats(value any) any {
	switch v := value.(type) {
	case json.Number:
		if f, err := v.Float64(); err == nil && strings.ContainsAny(string(v), ".eE") {
			return f
		}
	case []any:
		for n := range v {
			v[n] = normalFloats(v[n])
		}
	case map[string]any:
		for name := range v {
			v[name] = normalFloats(v[name])
		}
	}
	return value
}
