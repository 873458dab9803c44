//go:build integration

package connect

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestSyncCommandSurroundings has the sources and targets that hide, add or cannot hold something.
func TestSyncCommandSurroundings(t *testing.T) {
	t.Parallel()
	server, mysql := servers.StartPostgres(t), servers.StartMySQL(t, "--sql-generate-invisible-primary-key=ON")
	for name, test := range map[string]func(*syncUser){"omissions": testOmissionsAreNamed,
		"pooler": testSyncThroughAPooler,
		"mysql": func(u *syncUser) { // in this order, since the second hides generated keys
			testMySQLAddsAKey(u, mysql)
			testMySQLValuesAndNames(newSyncUser(u.T, server, "from_mysql"), mysql)
		}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newSyncUser(t, server, name))
		})
	}
}

func testOmissionsAreNamed(u *syncUser) {
	u.inSource(`SELECT lo_create(0); ALTER TABLE orders ADD pin int DEFAULT 7, ENABLE ROW LEVEL SECURITY;
		CREATE MATERIALIZED VIEW totals AS SELECT 1; CREATE TABLE log AS SELECT 1 AS n; CREATE TABLE blank ()`)
	sql(u.T, u.server, "DROP DATABASE "+u.name+"_copy; CREATE DATABASE "+u.name+
		"_copy TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'sv'")
	u.inTarget("CREATE PUBLICATION everything FOR ALL TABLES")
	const named = `excluded columns \(public.orders.pin\).*large objects.*materialized views \(public.totals\).*` +
		`row-level security \(public.orders\).*tables without columns \(public.blank\)`
	const flag = "--exclude-columns=orders.pin"
	u.expect(1, `"orders.pim" matches no column`, u.sync("--exclude-columns=orders.pim")...)
	p := u.start(flag)
	const pattern = "(?s)not for a cut-over.*Left out: " + named + ".*collation C in the source, and by sv"
	if !regexp.MustCompile(pattern).MatchString(p.output()) {
		u.Errorf("the output lacks %s:\n%s", pattern, p.output())
	}
	u.diff(0, "not compared: "+named+".*2 equal", flag)
	u.diff(0, `"left_out".*"kind": "large objects"`, flag, "--json")
	u.diff(4, "missing columns: pin")

	// The target's publication must not keep a copy without a key from being replaced.
	u.inSource("UPDATE log SET n = 2")
	u.awaitSame("TABLE log")
	u.inSource("INSERT INTO blank DEFAULT VALUES; DELETE FROM blank; ALTER TABLE blank ADD n int; INSERT INTO blank VALUES (1)")
	u.awaitSame("TABLE blank")

	u.inSource("ALTER TABLE orders ADD pinned boolean DEFAULT true")
	wait.Equal(u.T, patience, "", func() string { return lacks(p.output(), "pinned may be a copy of") })
	p.Kill()
	p = u.start(flag, "--allow-columns=pinned")
	u.awaitSame("SELECT pinned FROM orders")

	p.Kill()
	u.expect(1, `this sync leaves out "orders.pin".*--allow-columns`, u.sync()...)
	u.start("--exclude-columns=PIN").Kill()
	u.expect(1, `this sync leaves out "PIN"`, u.sync(flag)...)
	u.start("--allow-columns=pin")
	u.awaitSame("SELECT pin FROM orders")
}

func testSyncThroughAPooler(u *syncUser) {
	direct := u.target
	through := func(mode string) string {
		return strings.Replace(direct, "127.0.0.1:"+u.server.Port, u.server.StartPgBouncer(u.T, "pool_mode="+mode), 1)
	}
	u.inSource("ALTER TABLE orders ADD due interval DEFAULT '1 month -2 days'")
	u.target = through("transaction")
	u.expect(1, "TARGET.*set its pool_mode to session", u.sync()...)
	u.target = through("session")
	u.start()
	u.inSource("ALTER TABLE orders ADD serial serial")
	u.awaitSame("TABLE orders")
	u.diff(0, "1 equal")
}

func testMySQLValuesAndNames(u *syncUser, server *servers.MySQL) {
	source, long := server.CreateDatabase(u.T, "shop"), strings.Repeat("n", 63)
	u.source = "mysql://root@" + server.Address() + "/shop"
	source.Run("CREATE TABLE jobs (id varchar(9) PRIMARY KEY, plan longtext, xmin int)", "CREATE TABLE _jobs_old LIKE jobs",
		`INSERT INTO jobs VALUES ('a', 'ä\\b', 1), ('b', 'x\0y', 2), ('c', NULL, 3)`,
		"CREATE TABLE visits (page text)", "INSERT INTO visits VALUES ('/')",
		"CREATE TABLE "+long+" (id int PRIMARY KEY)", "CREATE TABLE "+long+"n (id int PRIMARY KEY)")
	u.expect(1, `shop.jobs: PostgreSQL has its own column xmin.*--exclude-columns.*n{64}" is no name`, u.sync()...)
	flags := []string{"--exclude-columns=xmin", "--exclude=" + long + "n"}
	p := u.start(flags...)
	source.Run(`INSERT INTO jobs VALUES ('\0', '', 4)`, "DELETE FROM jobs WHERE id = 'c'")
	wait.Equal(u.T, patience, `\x00|\x \x61|\xc3a45c62 \x62|\x780079`, func() string {
		return strings.ReplaceAll(u.inTarget("SELECT id, plan FROM jobs ORDER BY id"), "\n", " ")
	})
	wait.Equal(u.T, patience, "", func() string { return lacks(p.output(), "since text cannot hold a value: id, plan") })
	source.Run("SET GLOBAL show_gipk_in_create_table_and_information_schema = OFF")
	u.diff(0, `not compared: working tables .*\(shop._jobs_old\).*3 equal`, flags...)
	u.inTarget("ALTER TABLE visits DROP my_row_id")
	u.diff(0, "invisible columns that are not copied: my_row_id", flags...)
}

func testMySQLAddsAKey(u *syncUser, server *servers.MySQL) {
	target := server.CreateDatabase(u.T, "reports")
	u.target = "mysql://root@" + server.Address() + "/reports"
	var texts []string
	for i := range 220 {
		texts = append(texts, fmt.Sprintf("c%d text DEFAULT 'x'", i))
	}
	u.inSource("CREATE TABLE visits AS SELECT '/' AS page; CREATE TABLE wide (id int PRIMARY KEY, " +
		strings.Join(texts, ", ") + "); INSERT INTO wide VALUES (1)")
	target.Run("CREATE USER reporter", "GRANT ALL ON reports.* TO reporter")
	u.target = strings.Replace(u.target, "root", "reporter", 1)
	u.syncUntilIdle(1, "public.wide is stopped: it has too many long columns.*GRANT SESSION_VARIABLES_ADMIN")
	target.Run("GRANT SESSION_VARIABLES_ADMIN ON *.* TO reporter")
	u.expect(0, "", "table", "reread", "wide")
	u.start()
	u.diff(0, "3 equal")
	u.inSource("ALTER TABLE visits ADD id serial PRIMARY KEY; ALTER TABLE wide ADD more text DEFAULT 'y'")
	wait.NoError(u.T, patience, func() error {
		_, err := target.Execute("SELECT visits.id, more FROM visits, wide")
		return err
	})
	u.expect(0, "3 equal", "table", "diff", u.source, u.target)
}
