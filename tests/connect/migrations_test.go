//go:build integration

package connect

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	mysqlsource "github.com/troupe-broker/troupe/apps/connect/connectors/mysql/capture"
	postgressource "github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	postgressink "github.com/troupe-broker/troupe/apps/connect/connectors/postgres/sink"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// migrationCase changes the table # (id, a, b), which has the row (1, 10, 20).
type migrationCase struct {
	name string
	// steps has statements between ";", and "/" where the connector must catch up.
	// inMySQL replaces them if the syntax differs.
	steps, inMySQL string
	// query has the result want in the copy.
	query, want string
	// details has each detail of the status that names the table.
	details string
}

func migrationCases() []migrationCase {
	const altered, deletes, alter = "altered columns", tablestatus.MissingDeletes, "ALTER TABLE # "
	return []migrationCase{
		{"indexed", "CREATE INDEX i ON # (a); UPDATE # SET a = 11", "", "a FROM #", "11", ""},
		{"added", alter + "ADD c int; UPDATE # SET c = 3", "", "c FROM #", "3", ""},
		{"narrowed", alter + "DROP b; UPDATE # SET a = 11", "", "a FROM #", "11", ""},
		{"widened", alter + "ADD c varchar(1) /" + alter + "ALTER c TYPE varchar(9); UPDATE # SET c = 'xy'",
			alter + "ADD c varchar(1) /" + alter + "MODIFY c varchar(9); UPDATE # SET c = 'xy'", "c FROM #", "xy", ""},
		{"truncated", "TRUNCATE #; INSERT INTO # VALUES (2, 0, 0)", "", "id FROM #", "2", ""},
		{"defaulted", alter + "ADD c int DEFAULT 7", "", "c FROM #", "7", altered},
		{"renamed", alter + "RENAME COLUMN a TO c", "", "c FROM #", "10", altered},
		{"replaced", alter + "ADD c int; UPDATE # SET c = a * 100;" + alter + "DROP a;" +
			alter + "RENAME COLUMN c TO a", "", "a FROM #", "1000", altered},
		{"readded", alter + "DROP a /" + alter + "ADD a int", "", "a IS NULL FROM #", "true", altered},
		{"reused", alter + "RENAME COLUMN a TO c /" + alter + "ADD a int", "", "a IS NULL FROM #", "true", altered},
		{"swapped", alter + "RENAME a TO c;" + alter + "RENAME b TO a;" + alter + "RENAME c TO b",
			alter + "CHANGE a b int, CHANGE b a int", "(a, b) FROM #", "(20,10)", altered},
		{"converted", alter + "ALTER a TYPE int USING 0", "SET sql_mode = ''; UPDATE # SET a = -1;" +
			alter + "MODIFY a smallint unsigned", "a FROM #", "0", altered},
		{"moved", alter + "RENAME TO #2", "", "a FROM #2", "10", deletes},
		{"dropped", "DROP TABLE #", "", "a FROM #", "10", deletes},
		{"rekeyed", "DELETE FROM # /" + alter + "RENAME COLUMN id TO k", "", "count(*) FROM #", "0", altered},
	}
}

// TestMigrations runs the same migrations in each database, under the configuration that its guide
// gives for an exact copy.
func TestMigrations(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		server := servers.StartPostgres(t)
		db := server.CreateDatabase(t, "shop")
		runMigrations(t, "postgres", server.Port, "postgres", func(statements string) {
			_, err := db.Exec(t.Context(), statements)
			must(t, err)
		})
	})
	for name, start := range map[string]func(*testing.T, ...string) *servers.MySQL{
		"mysql": servers.StartMySQL, "mariadb": servers.StartMariaDB,
	} {
		t.Run(name, func(t *testing.T) {
			server := start(t)
			db := server.CreateDatabase(t, "shop")
			runMigrations(t, "mysql", server.Port, "root", func(statements string) {
				db.Run(strings.Split(statements, ";")...)
			})
		})
	}
}

// guideSection returns a page of the manual from a heading on.
func guideSection(t *testing.T, page, heading string) string {
	content, err := os.ReadFile("../../docs/connect/" + page)
	must(t, err)
	_, section, _ := strings.Cut(string(content), "## "+heading+"\n")
	return section
}

// guideSettings returns the first properties of a section, with the login of a test's server.
func guideSettings(section, port, user string) []string {
	return append(strings.Fields(block(section, "properties")), "database.hostname=127.0.0.1", "database.port="+port,
		"database.user="+user, "database.password=")
}

func runMigrations(t *testing.T, guide, port, user string, exec func(string)) {
	exec("CREATE TABLE clock (c0 int)")
	for _, m := range migrationCases() {
		exec(strings.ReplaceAll("CREATE TABLE # (id int PRIMARY KEY, a int, b int); INSERT INTO # VALUES (1, 10, 20)",
			"#", m.name))
	}
	target := servers.StartPostgres(t, "search_path='shop,public'")
	copied := target.Connect(t, "postgres")
	read := func(query string) (result string) {
		if err := copied.QueryRow(t.Context(), "SELECT (SELECT "+query+")::text").Scan(&result); err != nil {
			return err.Error()
		}
		return result
	}
	c := connecttest.Start(t, postgressource.Connector(), mysqlsource.Connector(),
		dbsink.Connector(postgressink.Dialect()))
	c.Put("shop", append(guideSettings(guideSection(t, guide+"-source.md", "Keep an exact copy"), port, user),
		`accept.loss=.*\.clock`)...)
	c.Put("copy", "connector.class=PostgresSink", `topics.regex=shop\..*`, "connection.url="+target.URL("postgres"),
		"auto.create=true", "auto.evolve=true")
	for _, m := range migrationCases() {
		c.Await("the snapshot", func() bool { return read("a FROM "+m.name) == "10" })
	}
	details := func() map[string]string { return c.Status("shop").Tasks[0].Details }
	tick := 0
	for _, m := range migrationCases() {
		t.Log(m.name)
		if guide == "mysql" {
			m.steps = cmp.Or(m.inMySQL, m.steps)
		}
		for step := range strings.SplitSeq(strings.ReplaceAll(m.steps, "#", m.name), "/") {
			tick++
			exec(fmt.Sprintf("%s; ALTER TABLE clock RENAME COLUMN c%d TO c%d", step, tick-1, tick))
			c.Await(step, func() bool {
				return strings.Contains(details()["altered columns"], fmt.Sprintf("c%d is a new name", tick))
			})
		}
		wait.Equal(t, time.Minute, m.want, func() string { return read(strings.ReplaceAll(m.query, "#", m.name)) })
		wait.Equal(t, time.Minute, m.details, func() string { return detailsNaming(details(), m.name) })
	}
	if got := details()[tablestatus.MissingValues]; !strings.Contains(got, ".clock:") || strings.Contains(got, ",") {
		t.Errorf("only the table without a key should lack values: %q", got)
	}
	exec("CREATE TABLE 订单 (id int PRIMARY KEY); CREATE TABLE 用户 (id int PRIMARY KEY)")
	c.AwaitError("shop", "订单 would share a topic")
}

func detailsNaming(details map[string]string, table string) string {
	names := []string{"altered columns", tablestatus.MissingChanges, tablestatus.MissingDeletes,
		tablestatus.MissingRows}
	return strings.Join(slices.DeleteFunc(names, func(name string) bool {
		return !strings.Contains(details[name], "."+table+" (")
	}), ", ")
}

// TestMigrationsCreateAnOutbox follows the outbox guide as a user who is no superuser. The table
// and its partition get their first rows in the transactions that create them.
func TestMigrationsCreateAnOutbox(t *testing.T) {
	t.Parallel()
	server, section := servers.StartPostgres(t), guideSection(t, "outbox.md", "Start the connector")
	sql(t, server, "CREATE USER capture REPLICATION; CREATE DATABASE shop;\\c shop\n"+block(section, "sql"))
	c, settings := connecttest.Start(t, postgressource.Connector()), guideSettings(section, server.Port, "capture")
	c.Put("outbox", settings...)
	c.Await("the stream", func() bool {
		return sql(t, server, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "1"
	})
	table := "CREATE TABLE outbox (id int PRIMARY KEY, aggregatetype text, aggregateid text, type text, " +
		"payload jsonb) PARTITION BY LIST (id); GRANT SELECT ON outbox TO capture;"
	for i, first := range []string{table, ""} {
		sql(t, server, fmt.Sprintf(`\c shop
			BEGIN; %s CREATE TABLE part%d PARTITION OF outbox FOR VALUES IN (%[2]d);
			INSERT INTO outbox VALUES (%[2]d, 'order', '7', 'Placed', '%[2]d'); DELETE FROM outbox; COMMIT`, first, i))
		if got := c.AwaitValues("outbox.event.order", i+1); got[i] != fmt.Sprint(i) {
			t.Errorf("the events are %q", got)
		}
	}
}
