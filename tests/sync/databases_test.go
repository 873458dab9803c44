//go:build integration

// Package sync tests table.sync from end to end. It reads sources and targets with their own
// drivers or DuckDB, and shares no conversion with the connectors.
package sync

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/tests/servers"
)

const null = "\x00null"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// result has the texts of a query. Bytes are hexadecimal.
type result struct {
	columns []string
	rows    [][]string
}

// database is a source or a target.
type database struct {
	product, name string
	query         func(sql string) (result, error)
	// connect returns the query of another session.
	connect func() func(sql string) (result, error)
	// from returns a table for a query.
	from func(table string) string
	// decode, unless it is nil, turns the stored form of a source's value into its text.
	decode func(of column, stored string) string
	// source and sink have the settings of its connectors.
	source, sink []string
	url          string
}

func (d *database) isPostgres() bool { return d.product == "postgres" }

// run runs statements between semicolons, and returns the rows of the last as "1|a, 2|b".
func (d *database) run(t *testing.T, statements string) (rows string) {
	t.Helper()
	for sql := range strings.SplitSeq(statements, ";") {
		r, err := d.query(sql)
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		rows = r.String()
	}
	return rows
}

func (d *database) execute(sql string) error {
	_, err := d.query(sql)
	return err
}

func (r result) String() string {
	var lines []string
	for _, row := range r.rows {
		lines = append(lines, strings.ReplaceAll(strings.Join(row, "|"), null, "NULL"))
	}
	return strings.Join(lines, ", ")
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

var databaseCount atomic.Int32

// server creates a database.
type server func(t *testing.T) *database

func startServer(t *testing.T, product string) server {
	var create func(*testing.T, *database)
	switch product {
	case "postgres":
		p := servers.StartPostgres(t, "max_replication_slots=100", "max_wal_senders=40", "timezone=UTC")
		create = func(t *testing.T, d *database) { createPostgres(t, p, d, "") }
	case "iceberg":
		reader := servers.StartIceberg(t, nil)
		create = func(t *testing.T, d *database) { createLake(t, reader, d) }
	default:
		start := servers.StartMySQL
		if product == "mariadb" {
			start = servers.StartMariaDB
		}
		m := start(t)
		create = func(t *testing.T, d *database) { createMySQL(t, m, d) }
	}
	return newServer(product, create)
}

func newServer(product string, create func(*testing.T, *database)) server {
	return func(t *testing.T) *database {
		d := &database{product: product, name: fmt.Sprint("db", 1000+databaseCount.Add(1)), from: quote}
		create(t, d)
		d.source = append(d.source, "database.hostname=127.0.0.1")
		return d
	}
}

// createPostgres takes the options of CREATE DATABASE.
func createPostgres(t *testing.T, p *servers.Postgres, d *database, options string) {
	admin := p.Connect(t, "postgres")
	_, err := admin.Exec(t.Context(), "CREATE DATABASE "+d.name+" "+options)
	must(t, errors.Join(err, admin.Close(t.Context())))
	d.url = p.URL(d.name)
	d.source = []string{"connector.class=PostgresConnector", "database.port=" + p.Port, "database.user=postgres",
		"database.dbname=" + d.name, "slot.name=" + d.name}
	d.sink = []string{"connector.class=PostgresSink", "connection.url=" + d.url}
	d.connect = func() func(string) (result, error) {
		conn := p.Connect(t, d.name).PgConn()
		return func(sql string) (result, error) {
			return readPostgres(conn.ExecParams(t.Context(), sql, nil, nil, nil, nil))
		}
	}
	d.query = d.connect()
}

func readPostgres(reader *pgconn.ResultReader) (r result, err error) {
	const bytea = 17
	for _, f := range reader.FieldDescriptions() {
		r.columns = append(r.columns, f.Name)
	}
	for reader.NextRow() {
		var row []string
		for i, value := range reader.Values() {
			if value == nil {
				value = []byte(null)
			} else if reader.FieldDescriptions()[i].DataTypeOID == bytea {
				value = value[2:]
			}
			row = append(row, string(value))
		}
		r.rows = append(r.rows, row)
	}
	_, err = reader.Close()
	return r, err
}

func createMySQL(t *testing.T, m *servers.MySQL, d *database) {
	d.url = "mysql://root@" + m.Address() + "/" + d.name
	d.source = []string{"connector.class=MySqlConnector", "database.port=" + m.Port, "database.user=root",
		"database.include.list=" + d.name, "database.server.id=" + d.name[2:]}
	d.sink = []string{"connector.class=MySqlSink", "connection.url=" + m.JDBCURL(d.name), "connection.user=root"}
	d.connect = func() func(string) (result, error) { return mysqlSession(m.Connect(t, d.name)) }
	d.query = mysqlSession(m.CreateDatabase(t, d.name))
}

func mysqlSession(conn *servers.MySQLConn) func(string) (result, error) {
	conn.Run("SET sql_mode = 'ANSI_QUOTES,STRICT_ALL_TABLES,NO_BACKSLASH_ESCAPES', time_zone = '+00:00'")
	return func(sql string) (result, error) {
		all, err := conn.Execute(sql)
		if err != nil || all.Resultset == nil {
			return result{}, err
		}
		return readMySQL(all.Resultset), nil
	}
}

func readMySQL(all *mysql.Resultset) (r result) {
	const binary = 63
	for _, f := range all.Fields {
		r.columns = append(r.columns, string(f.Name))
	}
	for n, values := range all.Values {
		var row []string
		for i, f := range all.Fields {
			text, _ := all.GetString(n, i) // both indexes exist
			if values[i].Type == mysql.FieldValueTypeNull {
				text = null
			} else if f.Charset == binary && f.Type >= mysql.MYSQL_TYPE_TINY_BLOB {
				text = hex.EncodeToString([]byte(text))
			}
			row = append(row, strings.Clone(text))
		}
		r.rows = append(r.rows, row)
	}
	return r
}

func createLake(t *testing.T, reader *servers.Iceberg, d *database) {
	d.url = t.TempDir()
	d.sink = []string{"connector.class=IcebergSink", "iceberg.catalog.warehouse=" + d.url, "commit.interval.ms=500"}
	d.from = func(table string) string { return "iceberg_scan('" + filepath.Join(d.url, table) + "')" }
	d.query = func(sql string) (r result, err error) {
		// The row of nulls shows the columns of an empty table.
		lines, err := reader.TrySQL("FROM (SELECT 1 AS _all) LEFT JOIN (SELECT *, 1 AS _row FROM (" + sql + ")) ON true")
		for _, line := range lines {
			var object map[string]json.RawMessage
			must(t, json.Unmarshal([]byte(line), &object))
			r.addObject(object)
		}
		return r, err
	}
}

func (r *result) addObject(object map[string]json.RawMessage) {
	if r.columns == nil {
		for name := range object {
			if name != "_all" && name != "_row" {
				r.columns = append(r.columns, name)
			}
		}
	}
	var row []string
	for _, name := range r.columns {
		text := null
		if json.Unmarshal(object[name], &text) != nil {
			text = string(object[name])
		}
		row = append(row, text)
	}
	if string(object["_row"]) == "1" {
		r.rows = append(r.rows, row)
	}
}
