//go:build integration

package capture

import (
	"fmt"
	"slices"
	"strings"
)

func testUnloggedPartition(r *rig) {
	r.exec(`CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE UNLOGGED TABLE p1 PARTITION OF p FOR VALUES IN (1)`)
	r.contains(r.open("publish.via.partition.root=true"), "public.p1: this partition of public.p is unlogged")
	r.start("publish.via.partition.root=true", "accept.loss=public.p1")
	r.drain()
	r.contains(r.detail("not captured"), "public.p1 (it is unlogged)")
	r.exec("INSERT INTO p VALUES (1)", "ALTER TABLE p1 SET LOGGED")
	r.expect(r.take(2), truncated("p"), "p r {id:1} null {id:1}")
	r.equal(fmt.Sprint(r.detail("not captured"), r.detail("missing rows")), "<nil>")

	r.drain()
	r.stop()
	r.exec("CREATE UNLOGGED TABLE p2 PARTITION OF p FOR VALUES IN (2); INSERT INTO p VALUES (2); ALTER TABLE p2 SET LOGGED")
	r.start()
	r.expect(r.take(3), truncated("p"), "p r {id:1} null {id:1}", "p r {id:2} null {id:2}")
}

func testAttachedPartition(r *rig) {
	r.exec("CREATE TABLE p (id int PRIMARY KEY, n int DEFAULT 7) PARTITION BY LIST (id)")
	r.start("table.include.list=public.p")
	r.drain()
	r.stop()
	r.exec("CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); INSERT INTO p VALUES (1)")
	r.start()
	r.expect(r.drain(), "p c {id:1} null {id:1,n:7}")
	r.equal(fmt.Sprint(r.detail("missing rows")), "<nil>")
	r.exec("CREATE TABLE p2 (LIKE p); INSERT INTO p2 VALUES (2); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2)")
	r.expect(r.take(2), "p r {id:1} null {id:1,n:7}", "p r {id:2} null {id:2,n:null}")
	r.whileStopped("CREATE TABLE p3 (LIKE p); ALTER TABLE p ATTACH PARTITION p3 FOR VALUES IN (3)")
	r.expectOnly()
}

// testVacuumedPartition has rewrites that keep the rows, alone and beside others that do not.
func testVacuumedPartition(r *rig) {
	migrations := map[string]string{
		"kept":     "CLUSTER #2 USING #2_pkey",
		"emptied":  "TRUNCATE #2; INSERT INTO # VALUES (3)",
		"loaded":   "ALTER TABLE #2 SET UNLOGGED; INSERT INTO # VALUES (3); ALTER TABLE #2 SET LOGGED",
		"returned": "ALTER TABLE # DETACH PARTITION #2; DELETE FROM #2; ALTER TABLE # ATTACH PARTITION #2 DEFAULT",
	}
	for table := range migrations {
		r.exec(strings.ReplaceAll(`CREATE TABLE # (id int PRIMARY KEY) PARTITION BY LIST (id);
			CREATE TABLE #1 PARTITION OF # FOR VALUES IN (1); CREATE TABLE #2 PARTITION OF # DEFAULT;
			INSERT INTO # VALUES (1), (2)`, "#", table))
	}
	filled := r.value("txid_current()")
	r.start("publish.via.partition.root=true")
	r.await("older transactions", func() bool {
		return r.value("txid_snapshot_xmin(txid_current_snapshot()) > "+filled) == "true"
	})
	r.drain()
	r.start()
	r.drain()
	r.stop()
	for table, migration := range migrations {
		r.exec(strings.ReplaceAll(migration, "#", table), "VACUUM FULL "+table+"1")
	}
	r.start()
	r.drain()
	for table := range migrations {
		isRead := strings.Contains(fmt.Sprint(r.detail("altered columns")), "public."+table+" ")
		r.equal(fmt.Sprint(table, isRead), fmt.Sprint(table, table != "kept"))
	}
}

func testPartitionIdentities(r *rig) {
	for _, name := range []string{"custom", "part", "root", "sound"} {
		r.exec(fmt.Sprintf(`CREATE TABLE %[1]s (id int, k int, u int NOT NULL, PRIMARY KEY (id, k)) PARTITION BY LIST (k);
			CREATE TABLE %[1]s1 PARTITION OF %[1]s FOR VALUES IN (1); CREATE UNIQUE INDEX %[1]s_u ON %[1]s (u, k)`, name))
	}
	r.exec("ALTER TABLE custom REPLICA IDENTITY FULL", "ALTER TABLE part1 REPLICA IDENTITY USING INDEX part1_u_k_idx",
		"ALTER TABLE root REPLICA IDENTITY USING INDEX root_u", "ALTER TABLE sound REPLICA IDENTITY FULL")
	settings := []string{"publish.via.partition.root=true", "message.key.columns=public.custom:u,k"}
	r.must(r.open(append(settings, "accept.loss=.*")...))
	r.drain()
	for _, name := range []string{"custom", "part", "root"} {
		remedy := fmt.Sprintf(`ALTER TABLE "public"."%s1" REPLICA IDENTITY FULL`, name)
		r.contains(check(r.Context(), r.task(settings...)), remedy)
		r.contains(r.detail("key not sent"), remedy)
		r.contains(r.detail("missing deletes"), "public."+name+" (a replica identity")
		r.exec(remedy)
	}
	r.must(check(r.Context(), r.task(settings...)))
	r.exec("INSERT INTO root VALUES (1, 1, 1)", "UPDATE root SET u = 9")
	r.equal(r.json(r.drain()[1].Value, "op"), `"d"`)
}

func testNewPrefixAndSlot(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY)")
	r.start()
	r.drain()
	r.stop()
	settings := []string{"topic.prefix=other", "slot.name=names_2"}
	r.start(settings...)
	r.contains(r.detail("missing deletes"), "all tables (a new topic.prefix")
	r.await("the earlier slot", func() bool {
		facts, err := inspect(r.Context(), r.task(settings...))
		r.must(err)
		return facts["earlier slots"] != ""
	})
}

// testUnseenMigrations alters tables while no listing is made.
func testUnseenMigrations(r *rig) {
	const filled = "CREATE TABLE #2 PARTITION OF # DEFAULT; INSERT INTO # VALUES (2);"
	cases := []struct{ table, migration string }{
		{"kept", filled},
		{"detached", filled + "ALTER TABLE # DETACH PARTITION #2"},
		{"dropped", filled + "DROP TABLE #2"},
		{"emptied", filled + "COMMIT; TRUNCATE #2"},
		{"loaded", "ALTER TABLE #1 SET UNLOGGED; INSERT INTO # VALUES (1); ALTER TABLE #1 SET LOGGED"},
		{"rekeyed", "ALTER TABLE # DROP id, ADD id int, ADD PRIMARY KEY (k, id)"},
	}
	for _, c := range cases {
		r.exec(strings.ReplaceAll(`CREATE TABLE # (k int, id int DEFAULT 1, PRIMARY KEY (k, id)) PARTITION BY LIST (k);
			CREATE TABLE #1 PARTITION OF # FOR VALUES IN (1)`, "#", c.table))
	}
	r.start("publish.via.partition.root=true")
	r.drain()
	r.stop()
	for _, c := range cases {
		r.exec(strings.ReplaceAll(c.migration, "#", c.table))
	}
	r.start()
	var emptied []string
	r.await("the truncates", func() bool {
		for _, record := range r.take(0) {
			if r.json(record.Value, "op") == `"t"` {
				emptied = append(emptied, strings.TrimPrefix(record.Topic, "shop.public."))
			}
		}
		return len(emptied) >= len(cases)-1
	})
	slices.Sort(emptied)
	r.equal(strings.Join(emptied, " "), "detached dropped emptied loaded rekeyed")
}
