//go:build integration

package maintain

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

func isFull() bool { return os.Getenv("TROUPE_FULL") == "all" }

// printed returns a value as the readers print it.
func printed(t spec.Type, v any) any {
	micros, _ := v.(int64)
	b, isBytes := v.([]byte)
	at, object, items := time.UnixMicro(micros).UTC(), map[string]any{}, []any{}
	switch {
	case v == nil:
		return nil
	case t.Kind == spec.Date:
		return at.AddDate(0, 0, int(v.(int32))).Format(time.DateOnly)
	case t.Kind == spec.Time:
		return at.Format("15:04:05.000000")
	case t.Kind == spec.Timestamp:
		return at.Format("2006-01-02T15:04:05.000000")
	case t.Kind == spec.TimestampTZ:
		return at.Format("2006-01-02T15:04:05.000000Z")
	case t.Kind == spec.UUID:
		return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
	case t.Kind == spec.Decimal:
		return new(big.Rat).SetFrac(convert.DecimalInt(b), big.NewInt(int64(math.Pow10(t.Scale)))).FloatString(t.Scale)
	case isBytes:
		return fmt.Sprintf("%x", b)
	case t.Kind == spec.Struct:
		for i, f := range t.Fields {
			object[f.Name] = printed(f.Type, spec.ValueAt(v.([]any), []int{i}))
		}
		return object
	case t.Kind == spec.List:
		for _, item := range v.([]any) {
			items = append(items, printed(t.Fields[0].Type, item))
		}
		return items
	case t.Kind == spec.Map:
		for _, e := range v.(connect.Map) {
			object[e.Key.(string)] = printed(t.Fields[1].Type, e.Value)
		}
		return object
	}
	return v
}

// served is a table in the real catalog.
type served struct {
	*fixture
	ice *servers.Iceberg
}

func (s served) print(rows [][]any) []string {
	lines, t := []string{}, spec.Type{Kind: spec.Struct, Fields: s.Metadata().Schema().Fields}
	for _, row := range rows {
		lines = append(lines, string(icetest.Must(json.Marshal(printed(t, row)))))
	}
	slices.Sort(lines)
	return lines
}

// canFilter leaves out the filters with which a reader also fails on rows that Java has written.
func (s served) canFilter(reader servers.IcebergReader, column string) bool {
	if column == "binary" || column == "fixed" { // the others get the filter's value as text
		return reader == servers.IcebergJava
	}
	fields := s.Metadata().Spec().Fields
	return len(fields) == 0 || !slices.Contains(
		[]string{"pyiceberg identity uuid", "DuckDB truncate[3] d9", "DuckDB truncate[3] d38"},
		fmt.Sprintf("%s %s %s", reader, fields[0].Transform, column))
}

func (s served) expect(rows [][]any, filters ...servers.IcebergFilter) {
	s.t.Helper()
	for _, reader := range []servers.IcebergReader{servers.IcebergJava, servers.IcebergDuckDB, servers.IcebergPython} {
		if len(filters) > 0 && !s.canFilter(reader, filters[0].Column) {
			continue
		}
		got, err := s.ice.TryRead(reader, s.Name().String(), filters...)
		if want := s.print(rows); err != nil || !slices.Equal(got, want) {
			s.t.Errorf("%s with %v reads %d rows, want %d: %.1000s", reader, filters, len(got), len(want),
				fmt.Sprint(err))
		}
	}
}

// expectFiltered compares scans that can skip files with the rows that match.
func (s served) expectFiltered(rows [][]any, columns string) {
	for i, name := range strings.Fields(columns) {
		f, operators := s.Metadata().Schema().Find(name), []string{"=", "<=", ">", "null"}
		pivot := rows[slices.IndexFunc(rows, func(row []any) bool { return row[f.ID-1] != nil })][f.ID-1]
		if f.Type.Kind == spec.UUID || f.Type.Kind == spec.Boolean { // the readers have no common order
			operators = []string{"="}
		}
		if !isFull() {
			operators = operators[i%min(3, len(operators)):][:1]
		}
		for _, op := range operators {
			s.expect(slices.DeleteFunc(slices.Clone(rows), func(row []any) bool {
				if row[f.ID-1] == nil {
					return op != "null"
				}
				return !strings.ContainsRune(op, rune("<=>"[1+spec.Compare(f.Type, row[f.ID-1], pivot)]))
			}), servers.IcebergFilter{Column: name, Op: op, Value: printed(f.Type, pivot)})
		}
	}
}

func TestWithTheRealCatalog(t *testing.T) {
	const (
		times     = "date timestamp timestamptz"
		truncated = "int long string binary d9 d18 d38"
		hashed    = truncated + " time uuid " + times
		all       = hashed + " boolean float double"
	)
	ice := servers.StartIceberg(t, servers.StartS3(t))
	c := openCatalog(t, t.TempDir(), ice.Settings()...)
	serve := func(t *testing.T, schema *spec.Schema, by string, properties ...string) served {
		_, name, _ := strings.Cut(t.Name(), "/")
		return served{create(t, c, "db."+name, schema, by, properties...), ice}
	}
	rows := icetest.Rows(icetest.AllTypes(), 200)
	for _, row := range rows { // pyiceberg reads a null map of structs as empty, also in Java's files
		if row[len(row)-1] == nil {
			row[len(row)-1] = connect.Map{}
		}
	}
	t.Run("all types", func(t *testing.T) {
		s := serve(t, icetest.AllTypes(), "", "write.parquet.page-row-limit=40", "write.parquet.dict-size-bytes=200")
		for i, codec := range strings.Fields("snappy gzip lz4 uncompressed zstd") {
			s.update(spec.SetProperties(pairs("write.parquet.compression-codec=" + codec)))
			s.append(rows[2*i : 2*i+2]...)
		}
		s.append(rows[10:]...)
		s.expectFiltered(rows, all+" fixed")
		s.replace([]int64{0, 1, 2, 199})
		s.expect(rows[3:199])
		s.maintain()
		equal(t, len(s.live()), 1)
		s.expect(rows[3:199])
	})
	// See iggy#3853.
	for transform, columns := range map[string]string{"identity(%s)": all, "bucket(%s,7)": hashed + " fixed",
		"truncate(%s,3)": truncated, "year(%s)": times, "month(%s)": times, "day(%s)": times,
		"hour(%s)": "timestamp timestamptz"} {
		t.Run("rows reach their partition by "+transform[:strings.Index(transform, "(")], func(t *testing.T) {
			by := ""
			for column := range strings.FieldsSeq(columns) {
				by += fmt.Sprintf(transform, column) + ","
			}
			s := serve(t, icetest.AllTypes(), by)
			s.append(rows[:2]...)
			s.append(rows[2:8]...)
			s.expect(rows[:8])
			s.expectFiltered(rows[:8], columns)
			s.checkJavaAgrees(t, rows[:8])
		})
	}
	t.Run("widened columns and edge values", func(t *testing.T) {
		serve(t, icetest.Schema(icetest.Column("i", "int"), icetest.Column("f", "float"),
			icetest.Column("d", "decimal(4,1)"), icetest.Column("s", "string")), "truncate(i,10)").checkWidening()
	})
	t.Run("format 1", func(t *testing.T) {
		s := serve(t, keyValue(), "truncate(id,10)", "format-version=1")
		s.appendEach(1, 2, 3, 4)
		ice.Append(t, s.Name().String(), `{"id":15,"v":15}`)
		s.maintain()
		equal(t, []int{s.Metadata().FormatVersion, len(s.live()), len(s.rows())}, []int{1, 2, 5})
		s.expect(s.rows())
	})
	t.Run("beside another program", func(t *testing.T) {
		serve(t, keyValue(), "", noGrace).checkBesideJava(t)
	})
	t.Run("many commits stay bounded", func(t *testing.T) {
		s, commits := serve(t, keyValue(), "", noGrace), 100
		if isFull() {
			commits = 10_000
		}
		s.expect(s.checkBounded(commits))
	})
	if isFull() {
		t.Run("scan after 1000 commits", func(t *testing.T) { compareScans(t, ice) })
	}
}

// checkJavaAgrees lets Java write the rows again, and compares its files and partitions.
func (s served) checkJavaAgrees(t *testing.T, rows [][]any) {
	s.ice.Append(t, s.Name().String(), s.print(rows)...)
	equal(t, s.Refresh(t.Context()), nil)
	p, count := icetest.Must(spec.NewPartitioner(s.Metadata().Spec(), s.Metadata().Schema())), 0
	s.scan(func(e *spec.Entry, _ int64, row []any) {
		equal(t, row, rows[row[0].(int64)])
		equal(t, p.Partition(nil, row), e.File.Partition)
		count++
	})
	equal(t, count, 2*len(rows))
}

func (s served) checkWidening() {
	rows := [][]any{{int32(-1), float32(-0.5), spec.DecimalOf(-9999), ""}, {int32(-2), nil, nil, nil},
		{int32(-3), float32(0), spec.DecimalOf(0), strings.Repeat("z", 5000)}, {int32(-4), nil, nil, "a"}}
	wide := s.Metadata().Schema().Clone()
	for i, kind := range []string{"long", "double", "decimal(20,1)"} {
		wide.Fields[i].Type = spec.ParseType(kind)
	}
	for _, row := range rows {
		s.append(row)
		for i, f := range wide.Fields {
			row[i] = spec.Promote(f.Type, row[i])
		}
	}
	s.update(spec.AddSchema(wide, wide.LastID()), spec.SetCurrentSchema(-1))
	rows = append(rows, []any{int64(1 << 40), 0.1, spec.DecimalOf(1 << 60), "b"})
	s.append(rows[4])
	s.expectFiltered(rows, "s i f d")
	s.maintain()
	equal(s.t, len(s.live()), 2)
	s.expectFiltered(rows, "s i f d")
}

// compareScans logs DuckDB's best times for a maintained table and for one of a single commit.
func compareScans(t *testing.T, ice *servers.Iceberg) {
	column, directory := icetest.Column, t.TempDir()
	schema := icetest.Schema(column("id", "long"), column("kind", "string"), column("amount", "double"))
	c, rows := openCatalog(t, directory, "iceberg.catalog.warehouse="+directory), icetest.Rows(schema, 2_000_000)
	once, many := create(t, c, "once", schema, ""), create(t, c, "many", schema, "")
	once.append(rows...)
	for part := range slices.Chunk(rows, len(rows)/1000) {
		many.append(part...)
		many.maintain()
	}
	best, results := map[string]time.Duration{"once": time.Hour, "many": time.Hour}, map[string][]string{}
	for range 30 {
		for name := range best {
			start := time.Now()
			results[name] = ice.SQL(t, "SELECT kind, sum(amount), max(id) FROM iceberg_scan('"+directory+"/"+name+
				"') GROUP BY kind")
			best[name] = min(best[name], time.Since(start))
		}
	}
	equal(t, results["many"], results["once"])
	t.Logf("%v, with %d files", best, len(many.live()))
}

func (s served) checkBesideJava(t *testing.T) {
	name := s.Name().String()
	s.appendEach(1, 2, 3, 4)
	s.ice.Delete(t, name, servers.IcebergFilter{Column: "id", Op: "=", Value: 1})
	s.ice.RenameColumn(t, name, "v", "w")
	s.maintain() // on the table from before
	s.maintain()
	equal(t, len(s.live()), 1)
	s.appendEach(5, 6, 7, 8)
	s.ice.DeleteByEquality(t, name, "id", 8)
	s.maintain()
	s.maintain()
	equal(t, s.ice.Rewrite(t, name), true)
	s.ice.Expire(t, name)
	equal(t, s.Refresh(t.Context()), nil)
	s.appendEach(9, 10, 11, 200)
	s.ice.AddPartitionField(t, name, "id", "truncate[100]")
	equal(t, s.Refresh(t.Context()), nil)
	s.appendEach(12)
	s.maintain()
	equal(t, len(s.live()), 3)
	equal(t, fmt.Sprint(s.rows()), "[[2 2] [3 3] [4 4] [5 5] [6 6] [7 7] [9 9] [10 10] [11 11] [12 12] [200 200]]")
	s.expect(s.rows())
}
