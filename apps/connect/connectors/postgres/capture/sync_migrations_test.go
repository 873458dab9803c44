//go:build integration

package capture

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
)

const (
	plainTable = `CREATE TABLE t (id int PRIMARY KEY, a varchar(9), b varchar(9));
		INSERT INTO t VALUES (1, 'a1', 'b1'), (2, 'a2', 'b2'), (3, 'a3', 'b3');`
	enumTable = `CREATE TYPE e AS ENUM ('x', 'y'); CREATE DOMAIN d AS e[]; CREATE TABLE t (id int PRIMARY KEY, a e);
		CREATE TABLE u (id int PRIMARY KEY, a d); INSERT INTO t VALUES (1, 'x'), (2, 'y'); INSERT INTO u VALUES (1, '{x}')`
	partedTable = `CREATE TABLE t (id int PRIMARY KEY, a text) PARTITION BY RANGE (id);
		CREATE TABLE p PARTITION OF t FOR VALUES FROM (0) TO (10); CREATE TABLE q (a text, id int NOT NULL);
		ALTER TABLE t ATTACH PARTITION q FOR VALUES FROM (10) TO (20); INSERT INTO t VALUES (1, 'x'), (2, 'y'), (11, 'z')`
	keylessTable  = "CREATE TABLE t (a int NOT NULL, b int NOT NULL); INSERT INTO t VALUES (1, 1), (1, 2);"
	swapColumns   = "ALTER TABLE t RENAME a TO c; ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME c TO b;"
	toastedColumn = "ALTER TABLE t ADD c text, ALTER c SET STORAGE EXTERNAL; UPDATE t SET c = repeat(a, 4000);"
	indexIdentity = "ALTER TABLE t ALTER a SET NOT NULL, ADD UNIQUE (a);" +
		"ALTER TABLE t REPLICA IDENTITY USING INDEX t_a_key;"
	newPartition = "CREATE TABLE n PARTITION OF t FOR VALUES FROM (20) TO (30);"
)

// harmlessMigrations returns pairs of a table and its transactions, with " / " between those.
func harmlessMigrations() map[string][2]string {
	return map[string][2]string{
		"writes": {plainTable, "UPDATE t SET id = 7 WHERE id = 1 / DELETE FROM t WHERE id = 2 / UPDATE t SET a = NULL"},
		"idle":   {plainTable, `ALTER TABLE t ADD c text DEFAULT 'x "y", }', ADD d int, ADD e bool DEFAULT true, DROP a`},
		"filled": {plainTable, "INSERT INTO t VALUES (4); ALTER TABLE t ADD c int DEFAULT 5; " +
			"ALTER TABLE t ALTER c DROP DEFAULT; INSERT INTO t VALUES (5) / UPDATE t SET a = '' WHERE id = 1"},
		"shrunk":  {plainTable, "UPDATE t SET b = a; ALTER TABLE t DROP a; INSERT INTO t VALUES (4, 'x')"},
		"longer":  {plainTable, "UPDATE t SET a = b; ALTER TABLE t ALTER a TYPE text, ALTER b TYPE varchar(20)"},
		"indexed": {plainTable, "ALTER TABLE t ADD UNIQUE (a), ALTER a SET NOT NULL / REINDEX TABLE t / DELETE FROM t"},
		"labeled": {enumTable, "ALTER TYPE e ADD VALUE 'z' / INSERT INTO t VALUES (3, 'z')"},
		"moved":   {partedTable, "UPDATE t SET id = 12 WHERE id = 1 / ALTER TABLE t ADD c int DEFAULT 3"},
		"grown":   {partedTable, newPartition + "UPDATE t SET a = 'n'"},
		"log":     {keylessTable, "INSERT INTO t VALUES (1, 1) / ALTER TABLE t ADD c int DEFAULT 1"},
		"joins":   {keylessTable + "CREATE UNIQUE INDEX ON t (b, a)", "DELETE FROM t WHERE b = 1 / UPDATE t SET a = 4"},
		"toasted": {plainTable + toastedColumn, "UPDATE t SET a = 'n' / UPDATE t SET id = -id"},
		"computed": {plainTable + "ALTER TABLE t ADD c text GENERATED ALWAYS AS (a || b) STORED",
			"UPDATE t SET a = 'n'; INSERT INTO t VALUES (4, 'x', 'y') / UPDATE t SET id = 9 WHERE id = 1"},
		"deferred": {strings.Replace(plainTable, "KEY", "KEY DEFERRABLE", 1),
			"UPDATE t SET id = id + 1 / SET CONSTRAINTS ALL DEFERRED; INSERT INTO t VALUES (2); DELETE FROM t WHERE a IS NULL"},
		"tagged": {plainTable + toastedColumn + indexIdentity,
			"UPDATE t SET id = -id / UPDATE t SET a = 'n' WHERE id = -1 / DELETE FROM t WHERE id = -2"},
		"whole": {plainTable + toastedColumn, "ALTER TABLE t REPLICA IDENTITY FULL; UPDATE t SET id = -id / " +
			"ALTER TABLE t REPLICA IDENTITY DEFAULT; UPDATE t SET a = 'n'"},
		"wordy": {"CREATE TABLE t (id text PRIMARY KEY, n int); ALTER TABLE t ALTER id SET STORAGE EXTERNAL; " +
			"INSERT INTO t VALUES (repeat('k', 2500))", "UPDATE t SET n = 1"},
		"spelled": {"CREATE TABLE t (id bpchar PRIMARY KEY); INSERT INTO t VALUES ('a')", "UPDATE t SET id = 'a '"},
	}
}

func harmfulMigrations() map[string][2]string {
	return map[string][2]string{
		"rewritten": {plainTable, "ALTER TABLE t ALTER a TYPE varchar(9) USING upper(a)"},
		"volatile":  {plainTable, "ALTER TABLE t ADD c serial"},
		"swapped":   {plainTable, swapColumns},
		"passing":   {plainTable, swapColumns + "INSERT INTO t VALUES (4, 'x', 'y');" + swapColumns},
		"replaced": {plainTable, "ALTER TABLE t ADD c int / UPDATE t SET c = id / ALTER TABLE t DROP a / " +
			"ALTER TABLE t RENAME c TO a"},
		"readded": {plainTable, "ALTER TABLE t DROP b, ADD b varchar(9)"},
		"heir":    {plainTable, "ALTER TABLE t RENAME b TO c; UPDATE t SET c = 'n'; ALTER TABLE t DROP c, ADD c text"},
		"alias":   {plainTable, "ALTER TABLE t DROP b, ADD b text; UPDATE t SET b = 'n'; ALTER TABLE t RENAME b TO c"},
		"rekeyed": {plainTable, "ALTER TABLE t DROP CONSTRAINT t_pkey; INSERT INTO t VALUES (1); " +
			"DELETE FROM t WHERE a IS NULL; ALTER TABLE t ADD PRIMARY KEY (id)"},
		"unkeyed":   {plainTable, "ALTER TABLE t DROP CONSTRAINT t_pkey; UPDATE t SET id = 1"},
		"identity":  {plainTable, "ALTER TABLE t REPLICA IDENTITY NOTHING; UPDATE t SET a = 'n'"},
		"unindexed": {plainTable + indexIdentity, "ALTER TABLE t DROP CONSTRAINT t_a_key; UPDATE t SET a = 'n'"},
		"beheaded":  {plainTable, "ALTER TABLE t DROP id; DELETE FROM t WHERE a = 'a1'"},
		"cascaded": {"CREATE DOMAIN k AS int; CREATE TABLE t (id k PRIMARY KEY, a int); INSERT INTO t VALUES (1, 1)",
			"DROP DOMAIN k CASCADE; UPDATE t SET a = 2"},
		"replica": {plainTable, "SET LOCAL session_replication_role = replica; " +
			"ALTER TABLE t DROP CONSTRAINT t_pkey; UPDATE t SET id = 1"},
		"borrowed": {plainTable + indexIdentity + "ALTER TABLE t REPLICA IDENTITY DEFAULT",
			"ALTER TABLE t REPLICA IDENTITY USING INDEX t_a_key; UPDATE t SET id = -id; " +
				"ALTER TABLE t REPLICA IDENTITY DEFAULT"},
		"uneven": {partedTable + "; ALTER TABLE p ALTER a SET NOT NULL, ADD UNIQUE (a); " +
			"ALTER TABLE p REPLICA IDENTITY USING INDEX p_a_key", "UPDATE t SET id = 3 WHERE id = 1"},
		"truncated": {plainTable, "TRUNCATE t; INSERT INTO t VALUES (4)"},
		"recreated": {plainTable, "DROP TABLE t;" + plainTable + "DELETE FROM t WHERE id = 1"},
		"exchanged": {plainTable + "CREATE TABLE u (LIKE t INCLUDING ALL)",
			"ALTER TABLE t RENAME TO v; ALTER TABLE u RENAME TO t; ALTER TABLE v RENAME TO u; INSERT INTO t VALUES (8)"},
		"emigrated": {plainTable, "CREATE SCHEMA abroad; ALTER TABLE t SET SCHEMA abroad"},
		"relabeled": {enumTable, "ALTER TYPE e RENAME VALUE 'x' TO 'z'"},
		"returned": {enumTable, "ALTER TYPE e RENAME VALUE 'x' TO 'z' / INSERT INTO t VALUES (3, 'z') / " +
			"ALTER TYPE e RENAME VALUE 'z' TO 'x'"},
		"prisma": {enumTable, "DROP DOMAIN d CASCADE; UPDATE t SET a = 'y'; CREATE TYPE n AS ENUM ('y', 'z'); " +
			"ALTER TABLE t ALTER a TYPE n USING a::text::n; DROP TYPE e; ALTER TYPE n RENAME TO e; " +
			"INSERT INTO t VALUES (3, 'z')"},
		"detached": {partedTable, "ALTER TABLE t DETACH PARTITION p"},
		"attached": {partedTable, "CREATE TABLE n (LIKE t); INSERT INTO n VALUES (30) / " +
			"ALTER TABLE t ATTACH PARTITION n DEFAULT"},
		"expired": {partedTable, "DROP TABLE p"},
		"emptied": {partedTable, "TRUNCATE q"},
		"parted": {partedTable, newPartition + "INSERT INTO t VALUES (21); ALTER TABLE t DROP CONSTRAINT t_pkey; " +
			"UPDATE t SET a = 'n'"},
		"pruned": {keylessTable, "INSERT INTO t VALUES (1, 1) / DELETE FROM t WHERE b = 2 / INSERT INTO t VALUES (1, 1)"},
	}
}

// testSyncMigrations gives each migration a schema. It covers S5, and S8 since no statement fails.
func testSyncMigrations(r *syncRig, isStopped bool) {
	each := func(step int) {
		for _, all := range []map[string][2]string{harmlessMigrations(), harmfulMigrations()} {
			for name, steps := range all {
				r.exec(fmt.Sprintf("CREATE SCHEMA IF NOT EXISTS %s; SET search_path = %[1]s", name))
				r.exec(strings.Split(steps[step], " / ")...)
				if r.source != nil {
					r.step()
				}
			}
		}
	}
	each(0)
	r.must(check(r.Context(), r.task()))
	r.start()
	r.awaitEqual()
	if isStopped {
		r.stop()
	}
	each(1)
	if isStopped {
		r.start()
	}
	r.awaitEqual()
	r.exec("INSERT INTO grown.t VALUES (21)")
	r.start()
	r.awaitEqual()
	for name := range harmlessMigrations() {
		r.expectReadings(name+".t", 1)
	}
}

// testSyncSeries is S2.
func testSyncSeries(r *syncRig) {
	r.exec(plainTable, "INSERT INTO t SELECT generate_series(4, 5000), 'x'")
	r.start("table.sync.pause.ms=4000")
	r.awaitPhase("t", "reading")
	for range 10 {
		r.exec(swapColumns + "ALTER TABLE t ALTER id TYPE int USING id + 1")
		for end := time.Now().Add(200 * time.Millisecond); time.Now().Before(end); {
			r.step()
		}
	}
	r.awaitEqual()
	if readings := r.copyOf("t").readings; readings > 6 {
		r.Errorf("ten migrations have caused %d readings", readings)
	}
}

// testSyncRandomColumns reuses a few names in short scripts, which the source sees late.
func testSyncRandomColumns(r *syncRig) {
	const tables, rounds, statements = 25, 6, 7
	random := rand.New(rand.NewPCG(1, 2))
	for i := range tables {
		r.exec(strings.ReplaceAll(plainTable, " t ", fmt.Sprintf(" t%d ", i)))
	}
	kinds := []string{"ALTER TABLE $T ADD $A text", "ALTER TABLE $T ADD $A text DEFAULT '$N'", "ALTER TABLE $T DROP $A",
		"ALTER TABLE $T RENAME $A TO $B", "UPDATE $T SET $A = '$N' WHERE id % 2 = $N % 2", "INSERT INTO $T VALUES ($N, 'n')"}
	name := func() string { return string(rune('a' + random.IntN(3))) }
	for round := range rounds {
		r.start()
		r.awaitEqual()
		if round%2 == 0 {
			r.stop()
		}
		for i := range tables * statements {
			words := strings.NewReplacer("$T", fmt.Sprint("t", i%tables), "$A", name(), "$B", name(),
				"$N", fmt.Sprint(1000*round+i+10))
			_, err := r.db.Exec(r.Context(), words.Replace(kinds[random.IntN(len(kinds))]))
			if !strings.HasPrefix(postgres.SQLState(err), "42") { // a name may be missing or taken
				r.must(err)
			}
		}
	}
	r.awaitEqual()
}
