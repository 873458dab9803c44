//go:build integration

package connect

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// sampleCopy copies the database sakila from MySQL to PostgreSQL and to another MySQL.
type sampleCopy struct {
	t              *testing.T
	source, target *servers.MySQL
	postgres       *servers.Postgres
	worker         workerProcess
	random         *rand.Rand

	// writer is a session of the source, and tables has its current definitions.
	writer *servers.MySQLConn
	tables []sampleTable
	// changes counts the statements that have changed a row, by their first word.
	changes map[string]int
}

type sampleTable struct {
	name    string
	columns []sampleColumn
}

type sampleColumn struct {
	name, kind string
	isNullable bool
}

// TestAMySQLDatabaseIsCopiedUnderWritesAltersAndKills uses the settings of the guides. TEST_SAKILA
// can name a directory with sakila-schema.sql and sakila-data.sql, to copy MySQL's sample instead.
func TestAMySQLDatabaseIsCopiedUnderWritesAltersAndKills(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	b := startBroker(t, 2)
	s := &sampleCopy{t: t, source: servers.StartMySQL(t, "--default-time-zone=+05:30"), target: servers.StartMySQL(t),
		postgres: servers.StartPostgres(t), worker: startWorker(t, b.Addr, t.TempDir()),
		random: rand.New(rand.NewPCG(*seed, 0)), changes: map[string]int{}}
	s.load()
	s.createConnectors()
	s.write(40)
	s.worker.Kill() // perhaps within the snapshot
	s.worker.Start()
	victims := []interface {
		Kill()
		Start()
	}{s.worker, s.source, node{b}, s.target, s.postgres}
	for step := range *rounds * len(victims) {
		s.writeUntilCopied(step)
		s.write(20)
		s.alter(step)
		s.write(20)
		victim := victims[step%len(victims)]
		victim.Kill()
		if victim != s.source {
			s.write(20)
		}
		victim.Start()
		s.connect()
	}
	s.writeUntilCopied(-1)
	rows := 0
	for _, table := range s.tables {
		rows += s.awaitEqual(table)
	}
	t.Logf("%d tables with %d rows are equal after %v", len(s.tables), rows, s.changes)
	if len(s.changes) < 3 {
		t.Error("not every kind of change has happened")
	}
}

func (s *sampleCopy) load() {
	files := []string{"testdata/rentals.sql"}
	if dir := os.Getenv("TEST_SAKILA"); dir != "" {
		files = []string{filepath.Join(dir, "sakila-schema.sql"), filepath.Join(dir, "sakila-data.sql")}
	}
	for _, file := range files {
		statements, err := os.ReadFile(file)
		must(s.t, err)
		client := s.source.Client(s.t.Context())
		client.Stdin = strings.NewReader(string(statements))
		if out, err := client.CombinedOutput(); err != nil {
			s.t.Fatalf("%s: %v\n%s", file, err, out)
		}
	}
	s.connect()
	s.writer.Run("CREATE TABLE steps (n int PRIMARY KEY)")
}

// connect opens the writer, and reads the definitions.
func (s *sampleCopy) connect() {
	s.writer = s.source.Connect(s.t, "sakila")
	// Before 9.6, MySQL does not log the rows that a foreign key changes.
	s.writer.Run("SET time_zone = '+00:00', foreign_key_checks = 0 /*!90600 + 1 */")
	s.tables = nil
	for _, line := range s.writer.Rows(`SELECT table_name, column_name, data_type, is_nullable
		FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
		WHERE table_schema = 'sakila' AND table_type <> 'VIEW' AND table_name <> 'steps'
		ORDER BY 1, ordinal_position`) {
		fields := strings.Split(line, "|")
		if len(s.tables) == 0 || s.tables[len(s.tables)-1].name != fields[0] {
			s.tables = append(s.tables, sampleTable{name: fields[0]})
		}
		table := &s.tables[len(s.tables)-1]
		table.columns = append(table.columns, sampleColumn{fields[1], fields[2], fields[3] == "YES"})
	}
}

func (s *sampleCopy) createConnectors() {
	s.writer.Run("CREATE USER capture IDENTIFIED BY 'change-me'",
		"GRANT SELECT, RELOAD, SHOW DATABASES, LOCK TABLES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO capture")
	s.target.Connect(s.t, "").Run("CREATE DATABASE sakila", "CREATE USER troupe",
		"GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER ON sakila.* TO troupe")
	sql(s.t, s.postgres, "CREATE USER troupe; GRANT CREATE ON DATABASE postgres TO troupe; "+
		"GRANT CREATE ON SCHEMA public TO troupe")
	sink := strings.Fields(`topics.regex=live\..* connection.user=troupe auto.create=true auto.evolve=true`)
	put(s.t, s.worker.rest, "postgres", sink, []string{"connector.class=PostgresSink",
		"connection.url=jdbc:postgresql://127.0.0.1:" + s.postgres.Port + "/postgres"})
	put(s.t, s.worker.rest, "mysql", sink, []string{"connector.class=MySqlSink",
		"connection.url=" + s.target.JDBCURL("sakila")})
	put(s.t, s.worker.rest, "capture", strings.Fields(`connector.class=io.debezium.connector.mysql.MySqlConnector
		topic.prefix=live database.include.list=sakila database.user=capture database.password=change-me
		value.converter=JsonConverter database.hostname=127.0.0.1 database.port=`+s.source.Port))
}

// write changes random rows. The first column of every table is a number in its key.
func (s *sampleCopy) write(count int) {
	for range count {
		table := s.tables[s.random.IntN(len(s.tables))]
		column := table.columns[1+s.random.IntN(len(table.columns)-1)]
		var others []string
		for _, c := range table.columns[1:] {
			others = append(others, mysql.Quote(c.name))
		}
		forms := []string{
			"INSERT INTO $table SELECT $next, $others FROM $table $one",
			"UPDATE $table SET $column = (SELECT * FROM (SELECT $column FROM $table ORDER BY $id LIMIT 1) v) $one",
			"UPDATE $table SET $id = $next $one",
			"DELETE FROM $table $one",
		}
		if column.isNullable {
			forms = append(forms, "UPDATE $table SET $column = NULL $one")
		}
		name, id := mysql.Quote(table.name), mysql.Quote(table.columns[0].name)
		var first, last int
		ends := s.writer.Rows("SELECT MIN(" + id + "), MAX(" + id + ") FROM " + name)[0]
		_, err := fmt.Sscanf(ends, "%d|%d", &first, &last)
		must(s.t, err)
		statement := strings.NewReplacer("$table", name, "$id", id, "$column", mysql.Quote(column.name),
			"$others", strings.Join(others, ", "), "$next", fmt.Sprint(last+1),
			"$one", fmt.Sprintf("WHERE %s > %d ORDER BY %[1]s LIMIT 1", id, first+s.random.IntN(max(last-first, 1))),
		).Replace(forms[s.random.IntN(len(forms))])
		// These are a duplicate, a number out of range, and the refusals of foreign keys.
		refusals := []uint16{1062, 1264, 1451, 1452, 1761}
		switch result, err := s.writer.Execute(statement); {
		case slices.Contains(refusals, mysql.Code(err)):
		case err != nil:
			s.t.Fatalf("%s: %v", statement, err)
		case result.AffectedRows > 0:
			s.changes[strings.Fields(statement)[0]]++
		}
	}
}

// alter changes every table. The binlog has no rows for an ALTER, so an UPDATE fills a new column.
func (s *sampleCopy) alter(step int) {
	forms := [][]string{
		{"ALTER TABLE $table ADD note$n varchar(10) AFTER $id", "UPDATE $table SET note$n = 'früh' LIMIT 9"},
		{"ALTER TABLE $table ADD state$n enum('new', 'old'), ADD flag$n boolean",
			"UPDATE $table SET state$n = 'old', flag$n = $id % 2 LIMIT 9"},
		{"ALTER TABLE $table MODIFY note$n varchar(300)", "UPDATE $table SET note$n = REPEAT('é', 300) LIMIT 5"},
		{"ALTER TABLE $table MODIFY state$n enum('lost', 'old', 'new') AFTER $id",
			"UPDATE $table SET state$n = 'lost' LIMIT 5"},
		{"ALTER TABLE $table DROP flag$n, ADD fee$n decimal(9,3)", "UPDATE $table SET fee$n = $id / 8 LIMIT 9"},
	}
	for _, table := range s.tables {
		names := strings.NewReplacer("$table", mysql.Quote(table.name), "$id", mysql.Quote(table.columns[0].name),
			"$n", fmt.Sprint(step/len(forms)))
		for _, form := range forms[step%len(forms)] {
			s.writer.Run(names.Replace(form))
		}
	}
	s.connect()
}

// writeUntilCopied writes until both copies have a new mark, so that the next kill hits busy tasks.
func (s *sampleCopy) writeUntilCopied(step int) {
	began := time.Now()
	s.writer.Run(fmt.Sprintf("INSERT INTO steps VALUES (%d)", step))
	query := fmt.Sprint("SELECT n FROM sakila.steps WHERE n = ", step)
	s.awaitRows(query, query, []string{fmt.Sprint(step)}, func() { s.write(3) })
	s.t.Logf("step %d is copied after %v", step, time.Since(began).Round(time.Second))
}

// awaitEqual compares every value of a table as text, and returns the number of rows.
func (s *sampleCopy) awaitEqual(table sampleTable) int {
	var inMySQL, inPostgres []string
	for _, c := range table.columns {
		forms := [2]string{"$", "$"}
		switch c.kind {
		case "blob", "mediumblob":
			forms = [2]string{"HEX($)", "upper(encode($, 'hex'))"}
		case "geometry":
			forms = [2]string{"CONCAT(ST_SRID($), TO_BASE64(ST_AsWKB($)))", "coalesce($->>'srid', '0') || ($->>'wkb')"}
		case "datetime", "timestamp":
			forms = [2]string{"CAST($ AS DATETIME(6))", "to_char($, 'YYYY-MM-DD HH24:MI:SS.US')"}
		case "tinyint":
			forms[1] = "$::int"
		}
		inMySQL = append(inMySQL, "IFNULL(CAST("+strings.ReplaceAll(forms[0], "$", "`"+c.name+"`")+" AS CHAR), '∅')")
		inPostgres = append(inPostgres, "coalesce(("+strings.ReplaceAll(forms[1], "$", `"`+c.name+`"`)+")::text, '∅')")
	}
	const query = "SELECT CONCAT_WS('|', %s) FROM sakila.%s"
	mysqlQuery := fmt.Sprintf(query, strings.Join(inMySQL, ", "), table.name)
	want := slices.Sorted(slices.Values(s.writer.Rows(mysqlQuery)))
	s.awaitRows(mysqlQuery, fmt.Sprintf(query, strings.Join(inPostgres, ", "), table.name), want, func() {})
	return len(want)
}

// awaitRows waits until both copies return some sorted rows of one column.
func (s *sampleCopy) awaitRows(mysqlQuery, postgresQuery string, want []string, meanwhile func()) {
	ctx, target, postgres := s.t.Context(), s.target.Connect(s.t, ""), s.postgres.Connect(s.t, "postgres")
	defer postgres.Close(ctx)
	_, err := postgres.Exec(ctx, "SET TIME ZONE 'UTC'")
	must(s.t, err)
	err = wait.Poll(patience, func() error {
		meanwhile()
		if _, err := target.Execute(mysqlQuery + " LIMIT 0"); err != nil { // it may still come
			return err
		}
		rows, _ := postgres.Query(ctx, postgresQuery) // CollectRows returns the error
		have, err := pgx.CollectRows(rows, pgx.RowTo[string])
		return cmp.Or(err, compareSampleRows("PostgreSQL", have, want),
			compareSampleRows("MySQL", target.Rows(mysqlQuery), want))
	})
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", mysqlQuery, err, (&pipeline{t: s.t, workers: [2]workerProcess{s.worker}}).statuses())
	}
}

func compareSampleRows(database string, have, want []string) error {
	slices.Sort(have)
	for i := range min(len(have), len(want)) {
		if have[i] != want[i] {
			return fmt.Errorf("%s has the row\n%.900q, and the source\n%.900q", database, have[i], want[i])
		}
	}
	if len(have) != len(want) {
		return fmt.Errorf("%s has %d rows, and the source %d", database, len(have), len(want))
	}
	return nil
}
