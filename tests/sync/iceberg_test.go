//go:build integration

package sync

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// lakeValue has a type of a source, a literal, and DuckDB's type and text for its copy.
type lakeValue struct{ kind, literal, want string }

var postgresLakeValues = []lakeValue{
	{"float8", "'NaN'", "DOUBLE nan"}, {"float8", "'-0'", "DOUBLE -0.0"}, {"real", "'-Infinity'", "FLOAT -inf"},
	{"numeric", "1.50", "VARCHAR 1.50"}, {"numeric(3,-2)", "1200", "DECIMAL(38,0) 1200"},
	{"numeric(5,2)", "'NaN'", "VARCHAR NaN"}, {"money", "'-1.5'", "DECIMAL(38,2) -1.50"},
	{"date", "'0044-03-15 BC'", "DATE 0044-03-15 (BC)"}, {"timestamp(3)", "'-infinity'", "VARCHAR -infinity"},
	{"timestamptz", "'0005-02-29 01:00+00 BC'", "TIMESTAMP WITH TIME ZONE 0005-02-29 (BC) 01:00:00+00"},
	{"time(0)", "'24:00'", "VARCHAR 24:00:00.000000"}, {"timetz", "'12:00+02'", "VARCHAR 12:00:00+02"},
	{"interval", "'1 month -0.5 s'", "VARCHAR P0Y1M0DT0H0M-0.5S"}, {"inet", "'::1'", "VARCHAR ::1"},
	{"bit(9)", "'000000010'", "VARCHAR 000000010"}, {"varbit", "''", "VARCHAR "}, {"varbit", "'01'", "VARCHAR 01"},
	{"bytea", "'__debezium_unavailable_value'", "BLOB __debezium_unavailable_value"},
	{"numeric[]", "'{1.50,NULL}'", "VARCHAR[] [1.50, NULL]"}, {"int[]", "'{{1},{2}}'", "VARCHAR {{1},{2}}"},
	{"date[]", "'{2024-02-29}'", "DATE[] [2024-02-29]"}, {"json", "'[1,  2]'", "VARCHAR [1,  2]"},
}

var mysqlLakeValues = []lakeValue{
	{"bigint unsigned", "18446744073709551615", "DECIMAL(38,0) 18446744073709551615"},
	{"boolean", "2", "INTEGER 2"}, {"real", "0.1234567890123", "DOUBLE 0.1234567890123"},
	{"bit(10)", "258", "VARCHAR 0100000010"}, {"bit(1)", "1", "BOOLEAN true"}, {"year", "0", "INTEGER 0"},
	{"decimal(65,3)", "-1.5", "VARCHAR -1.500"}, {"time(1)", "'-838:59:58.5'", "VARCHAR -838:59:58.500000"},
	{"date", "'2024-00-00'", "VARCHAR 2024-00-00"}, {"datetime", "'1000-01-01'", "TIMESTAMP 1000-01-01 00:00:00"},
	{"timestamp", "'0000-00-00'", "VARCHAR 0000-00-00 00:00:00"}, {"binary(2)", "'a'", `BLOB a\x00`},
	{"set('a','b')", "'b,a'", "VARCHAR a,b"},
	{"geometry", "ST_GeomFromText('GEOMETRYCOLLECTION EMPTY')",
		`STRUCT(wkb BLOB, srid INTEGER, "extensions" MAP(VARCHAR, VARCHAR)) ` +
			`{'wkb': '\\x01\\x07\\x00\\x00\\x00\\x00\\x00\\x00\\x00', 'srid': NULL, 'extensions': NULL}`},
}

func TestSyncToIcebergKeepsValues(t *testing.T) {
	lakes := startServer(t, "iceberg")
	for product, values := range map[string][]lakeValue{"postgres": postgresLakeValues, "mysql": mysqlLakeValues} {
		t.Run(product, func(t *testing.T) {
			source, lake, c := startServer(t, product)(t), lakes(t), startWorker(t)
			var columns, literals, texts, wanted []string
			for i, v := range values {
				columns = append(columns, fmt.Sprintf("c%d %s", i, v.kind))
				literals = append(literals, v.literal)
				texts = append(texts, fmt.Sprintf("typeof(c%d) || ' ' || c%[1]d::varchar", i))
				wanted = append(wanted, v.want)
			}
			source.run(t, "CREATE TABLE edges (id int PRIMARY KEY, "+strings.Join(columns, ", ")+")")
			query := "SELECT concat_ws('; ', " + strings.Join(texts, ", ") + ") AS r FROM " + lake.from("edges")
			for id := range 2 { // the first row is read, and the second is streamed
				source.run(t, fmt.Sprintf("INSERT INTO edges VALUES (%d, %s)", id, strings.Join(literals, ", ")))
				if id == 0 {
					c.Put("source", sourceSettings(source)...)
					c.Put("iceberg", sinkSettings(lake)...)
				}
				must(t, wait.Poll(patience, func() error {
					got, err := lake.query(fmt.Sprint(query, " WHERE id = ", id))
					if want := strings.Join(wanted, "; "); got.String() != want {
						return fmt.Errorf("got %s (%v)\nwant %s\n%v", got, err, want, c.Status("iceberg").Tasks)
					}
					return nil
				}))
			}
		})
	}
}

func TestSyncToIcebergOfManyTables(t *testing.T) {
	const count = 200
	source, lake, c := startServer(t, "postgres")(t), startServer(t, "iceberg")(t), startWorker(t)
	for i := range count {
		source.run(t, fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY); INSERT INTO t%[1]d VALUES (1), (2)", i))
	}
	c.Put("source", sourceSettings(source)...)
	c.Put("iceberg", sinkSettings(lake)...)
	for range 2 {
		for _, of := range listTables(t, source) {
			source.run(t, "UPDATE "+of.name+" SET id = id + 2")
		}
		for _, of := range listTables(t, source) {
			must(t, wait.Poll(2*patience, func() error { return compareTable(t, source, lake, of, true) }))
		}
	}
}

// syncToCatalog starts the sync of the table items.
func syncToCatalog(t *testing.T, settings ...string) (source *database, c *connecttest.Cluster) {
	source, c = startServer(t, "postgres")(t), startWorker(t)
	source.run(t, "CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
	c.Put("source", sourceSettings(source)...)
	c.Put("iceberg", sinkSettings(&database{product: "iceberg", sink: settings}, "connector.class=IcebergSink")...)
	return source, c
}

func awaitLakeDetail(c *connecttest.Cluster, name, part string) {
	c.Await(name+" with "+part, func() bool {
		tasks := c.Status("iceberg").Tasks
		return len(tasks) > 0 && strings.Contains(tasks[0].Details[name], part)
	})
}

func TestSyncToIcebergCatalogOutlastsAnOutage(t *testing.T) {
	ice := servers.StartIceberg(t, servers.StartS3(t))
	source, c := syncToCatalog(t, append(ice.Settings(), "namespace=copies")...)
	await := func(want ...string) {
		c.Await(fmt.Sprint(want), func() bool {
			got, _ := ice.TryRead(servers.IcebergJava, "copies.items")
			return slices.Equal(got, want)
		})
	}
	await(`{"id":1}`)
	ice.SetDown(true)
	source.run(t, "ALTER TABLE items ALTER id TYPE text")
	awaitLakeDetail(c, "outage", "503")
	ice.LoseCommitResponses(3)
	ice.SetDown(false)
	await(`{"id":"1"}`)
	ice.Drop(t, "copies.items")
	source.run(t, "INSERT INTO items VALUES ('2')")
	await(`{"id":"1"}`, `{"id":"2"}`)
}

func TestSyncToNessieIsRefused(t *testing.T) {
	_, c := syncToCatalog(t, servers.StartNessie(t, servers.StartS3(t))...)
	awaitLakeDetail(c, "sync public.items", "branches of tables")
}
