//go:build integration

package sync

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/wait"
)

const itemsTopic = "shop.public.items"

// rig syncs the tables items and other from PostgreSQL, in the test's process.
type rig struct {
	*connecttest.Cluster
	t              *testing.T
	source, target *database
}

func (r *rig) startSink() { r.Put(r.target.product, sinkSettings(r.target)...) }

func (r *rig) stopSink() {
	r.Put(r.target.product, sinkSettings(r.target, "topics.regex=none")...)
	r.Await("the end of the sink", func() bool { return r.Status(r.target.product).Tasks[0].Details["waiting"] != "" })
}

// awaitStatus waits until a connector's status of a table has some texts.
func (r *rig) awaitStatus(connector, table string, texts ...string) {
	r.t.Helper()
	wait.NoError(r.t, patience, func() error {
		task := r.Status(connector).Tasks[0]
		for _, text := range texts {
			if !strings.Contains(task.Details[tablestatus.SyncPrefix+"public."+table], text) {
				return fmt.Errorf("%q is not in %+v", text, task)
			}
		}
		return nil
	})
}

func (r *rig) awaitEqual() {
	r.t.Helper()
	if err := wait.Poll(patience, func() error { return compareAll(r.t, r.source, r.target) }); err != nil {
		r.t.Fatalf("%v\n%+v\n%+v", err, r.Status("source"), r.Status(r.target.product))
	}
}

// awaitOther shows that the other table goes on.
func (r *rig) awaitOther() {
	r.t.Helper()
	r.source.run(r.t, "UPDATE other SET id = id + 1")
	wait.NoError(r.t, patience, func() error {
		return compareTable(r.t, r.source, r.target, table{"other", []column{{name: "id"}}}, true)
	})
}

func (r *rig) expect(query, want string) {
	r.t.Helper()
	if got := r.target.run(r.t, query); got != want {
		r.t.Errorf("%s gives %q instead of %q", query, got, want)
	}
}

func (r *rig) admin() *kadm.Client { return kadm.NewClient(r.Broker.NewClient()) }

// change runs statements, and waits for the source's records about items.
func (r *rig) change(statements, awaited string) {
	r.source.run(r.t, statements)
	r.Await(awaited, func() bool { return strings.Contains(strings.Join(r.AwaitValues(itemsTopic, 1), ""), awaited) })
}

var anyTarget = map[string]func(*rig){
	"S4 several generations": func(r *rig) {
		r.stopSink()
		r.change("ALTER TABLE items RENAME a TO renamed", `"renamed":20`)
		r.change("ALTER TABLE items ALTER b TYPE int USING 77", `"b":77`)
		r.startSink()
		r.awaitEqual()
	},
	"S4 expired": func(r *rig) {
		r.stopSink()
		r.change("DELETE FROM items WHERE id = 1", `"op":"d"`)
		ends, err := r.admin().ListEndOffsets(r.t.Context(), itemsTopic)
		must(r.t, err)
		deleted, err := r.admin().DeleteRecords(r.t.Context(), ends.Offsets())
		must(r.t, err)
		must(r.t, deleted.Error())
		r.startSink()
		r.awaitEqual()
	},
	"S4 deleted topic": func(r *rig) {
		r.stopSink()
		r.change("DELETE FROM items WHERE id = 1", `"op":"d"`)
		_, err := r.admin().DeleteTopic(r.t.Context(), itemsTopic)
		must(r.t, err)
		r.startSink()
		r.awaitEqual()
	},
	"S4 compacted and grown": func(r *rig) {
		compact := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")},
			{Name: "partitions.fixed", Value: new("false")}}
		_, err := r.admin().AlterTopicConfigs(r.t.Context(), compact, itemsTopic)
		must(r.t, err)
		_, err = r.admin().CreatePartitions(r.t.Context(), 3, itemsTopic)
		must(r.t, err)
		r.source.run(r.t, "TRUNCATE items; INSERT INTO items SELECT generate_series(5, 20)")
		r.awaitEqual()
	},
	"S7 dropped in the source": func(r *rig) {
		r.source.run(r.t, "DROP TABLE items")
		r.awaitStatus(r.target.product, "items", "dropped")
		r.expect("SELECT count(*) FROM "+r.target.from("items"), "2")
	},
	"renamed sink": func(r *rig) {
		r.source.run(r.t, "CREATE TABLE log (n int); INSERT INTO log VALUES (1), (1)")
		r.awaitEqual()
		r.stopSink()
		r.Put("renamed", sinkSettings(r.target, "name=renamed")...)
		r.source.run(r.t, "INSERT INTO log VALUES (2)")
		r.awaitEqual()
	},
	"odd keys and tables": func(r *rig) {
		r.source.run(r.t, "CREATE TABLE 用户 (id int, ends timestamp, PRIMARY KEY (id, ends)); CREATE TABLE 订单 (id int); "+
			"INSERT INTO 用户 VALUES (1, 'infinity'), (1, '2024-01-01')")
		r.awaitEqual()
	},
	"odd values and names": func(r *rig) {
		r.source.run(r.t, `ALTER TABLE items ADD "x""y'`+"`"+`%s\" numeric(5,1) DEFAULT 1.5, ADD d date, `+
			`ADD e text DEFAULT 'a\''b'`)
		r.awaitEqual()
		r.source.run(r.t, "INSERT INTO items VALUES (3, 0, '', 'NaN', 'infinity')")
		r.awaitEqual()
	},
}

var databaseTarget = map[string]func(*rig){
	"S7 foreign table": func(r *rig) {
		r.target.run(r.t, "CREATE TABLE mine (id int PRIMARY KEY); INSERT INTO mine VALUES (9)")
		r.source.run(r.t, "CREATE TABLE mine (id int PRIMARY KEY); INSERT INTO mine VALUES (1)")
		r.awaitStatus(r.target.product, "mine", "stopped", "has not created")
		r.awaitOther()
		r.expect("SELECT id FROM mine", "9")
		r.target.run(r.t, "DROP TABLE mine")
		r.awaitEqual()
	},
	"dropped copy": func(r *rig) {
		r.target.run(r.t, "DROP TABLE items")
		r.source.run(r.t, "UPDATE items SET a = 0 WHERE id = 1")
		r.awaitEqual()
	},
	"restored copy": func(r *rig) {
		r.awaitStatus(r.target.product, "items", "following")
		time.Sleep(time.Second) // MySQL identifies a table by the second of its creation
		if r.target.isPostgres() {
			r.target.run(r.t, "TRUNCATE items")
		} else {
			r.target.run(r.t, "CREATE TABLE dumped LIKE items; RENAME TABLE items TO gone, dumped TO items")
		}
		r.source.run(r.t, "UPDATE items SET a = 0 WHERE id = 1")
		r.awaitEqual()
	},
	"locked copy": func(r *rig) {
		r.target.run(r.t, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN; SELECT * FROM items FOR UPDATE")
		r.source.run(r.t, "UPDATE items SET a = 0")
		r.awaitStatus(r.target.product, "items", "blocked", "lock")
		r.awaitOther()
		r.target.run(r.t, "COMMIT")
		r.awaitEqual()
	},
	"older transaction": func(r *rig) {
		if r.target.isPostgres() {
			r.target.run(r.t, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
			r.source.run(r.t, "ALTER TABLE items ALTER b TYPE int USING a + 1, ADD d int")
			wait.Equal(r.t, patience, "32", func() string { // the savepoint releases the lock
				r.target.run(r.t, "SAVEPOINT s")
				defer r.target.run(r.t, "ROLLBACK TO s")
				rows, _ := r.target.query("SELECT sum(b) FROM items") // it is a text at first
				return rows.String()
			})
			r.target.run(r.t, "COMMIT")
		}
		r.target.run(r.t, "BEGIN; SELECT * FROM items")
		r.source.run(r.t, "ALTER TABLE items RENAME a TO c")
		r.awaitStatus(r.target.product, "items", "blocked", "transaction")
		r.expect("SELECT sum(a) FROM items", "30")
		r.target.run(r.t, "COMMIT")
		r.awaitEqual()
	},
	"views and indexes": func(r *rig) {
		r.target.run(r.t, "CREATE VIEW seen AS SELECT id, a FROM items; CREATE INDEX by_a ON items (a)")
		r.source.run(r.t, "ALTER TABLE items RENAME b TO c")
		r.awaitEqual()
		r.source.run(r.t, "ALTER TABLE items DROP a; DELETE FROM items WHERE id = 1")
		r.awaitStatus(r.target.product, "items", "blocked", "DROP VIEW", "DROP INDEX")
		r.source.run(r.t, "INSERT INTO items VALUES (3)")
		r.awaitOther()
		r.expect("SELECT * FROM seen ORDER BY id", "1|10, 2|20")
		_, remedy, _ := strings.Cut(r.Status(r.target.product).Tasks[0].Details["sync public.items"], "in the target: ")
		r.target.run(r.t, remedy)
		r.awaitEqual()
	},
	"the user's column": func(r *rig) {
		r.target.run(r.t, "ALTER TABLE items ADD remark int DEFAULT 4")
		r.source.run(r.t, "TRUNCATE items")
		r.awaitStatus(r.target.product, "items", "blocked", "DROP COLUMN")
		r.expect("SELECT remark FROM items", "4, 4")
	},
	"refused row": func(r *rig) {
		r.target.run(r.t, "CREATE UNIQUE INDEX by_a ON items (a)")
		r.source.run(r.t, "INSERT INTO items VALUES (3, 30), (4, 10)")
		r.awaitStatus(r.target.product, "items", "stopped", `{"id":4}`, "by_a", "troupe table reread")
		r.awaitOther()
	},
	"new sink after an exclusion": func(r *rig) {
		r.Put("source", sourceSettings(r.source, "column.exclude.list=public.items.b")...)
		wait.Equal(r.t, patience, "1|10", func() string { return r.target.run(r.t, "SELECT * FROM items WHERE id=1") })
		r.Put("late", sinkSettings(r.target, "name=late", "table.name.format=late_${source.table}")...)
		r.awaitStatus("late", "items", "following")
		r.expect("SELECT * FROM late_items ORDER BY id", "1|10, 2|20")
		if r.target.isPostgres() { // it counts dropped columns too
			r.expect("SELECT relnatts FROM pg_class WHERE relname = 'late_items'", "2")
		}
	},
	"ordinary sink": func(r *rig) {
		r.Put("plain", sinkSettings(r.target, "name=plain", "table.sync=false", "auto.create=true",
			"pk.mode=record_key", "table.name.format=plain_${source.table}")...)
		wait.Equal(r.t, patience, "1, 2", func() string {
			rows, _ := r.target.query("SELECT id FROM plain_items ORDER BY id") // it is missing at first
			return rows.String()
		})
	},
}

func TestTargetsPostgres(t *testing.T) { testTargets(t, "postgres", "iceberg") }

func TestTargetsMySQL(t *testing.T) { testTargets(t, "mysql", "mariadb") }

func testTargets(t *testing.T, products ...string) {
	sources := startServer(t, "postgres")
	for _, product := range products {
		t.Run(product, func(t *testing.T) {
			targets := startServer(t, product)
			runRigs(t, sources, targets, anyTarget)
			if product != "iceberg" {
				runRigs(t, sources, targets, databaseTarget)
			}
		})
	}
}

func runRigs(t *testing.T, sources, targets server, tests map[string]func(*rig)) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &rig{t: t, source: sources(t), target: targets(t), Cluster: startWorker(t)}
			r.source.run(t, "CREATE TABLE items (id int PRIMARY KEY, a int, b text); CREATE TABLE other (id int "+
				"PRIMARY KEY); INSERT INTO items VALUES (1, 10, 'x'), (2, 20, 'y'); INSERT INTO other VALUES (1)")
			r.Put("source", sourceSettings(r.source)...)
			r.startSink()
			r.awaitEqual()
			test(r)
		})
	}
}

// TestS1ReadersSeeOneGeneration kills both sides in turn while all rows get new values.
func TestS1ReadersSeeOneGeneration(t *testing.T) {
	postgres := startServer(t, "postgres")
	p := newPipeline(t, postgres(t), postgres(t), startServer(t, "mysql")(t), startServer(t, "iceberg")(t))
	p.source.run(t, "CREATE TABLE items (id int PRIMARY KEY, v int); INSERT INTO items SELECT generate_series(1, 20000), 0")
	must(t, p.awaitEqual(patience))
	for round := 1; round <= 4; round++ {
		p.source.run(t, fmt.Sprintf("ALTER TABLE items ALTER v TYPE int%d USING v + 1", 4+round/3*4))
		old, next := fmt.Sprintf("20000 %d %[1]d", round-1), fmt.Sprintf("20000 %d %[1]d", round)
		began, kills := time.Now(), 0
		for done := 0; done < len(p.targets); time.Sleep(50 * time.Millisecond) {
			done = 0
			for _, d := range p.targets {
				switch got := d.run(t, "SELECT concat(count(*), ' ', min(v), ' ', max(v)) AS seen FROM "+d.from("items")); {
				case got == next:
					done++
				case got != old || time.Since(began) > patience:
					t.Fatal(p.explain(fmt.Errorf("%s has %q in round %d", d.product, got, round)))
				}
			}
			if kills < 5 && time.Since(began) > time.Duration(kills+1)*time.Duration(500+130*round)*time.Millisecond {
				kills++
				[]*runner{p.capture, p.sinks}[(kills+round)%2].kill()
				p.start()
			}
		}
	}
	must(t, p.finish(patience))
}

func TestS9LossySettingsAreRefused(t *testing.T) {
	c, d := startWorker(t), startServer(t, "postgres")(t)
	for _, settings := range [][]string{
		sourceSettings(d, "value.converter=AvroConverter"), sinkSettings(d, "value.converter=AvroConverter"),
		sourceSettings(d, "value.converter.schemas.enable=false"), sourceSettings(d, "skipped.operations=d"),
		sourceSettings(d, "snapshot.mode=no_data"), sinkSettings(d, "transforms=mask"),
		sinkSettings(d, "errors.tolerance=all"), sinkSettings(d, "round.values=true"),
	} {
		all := connecttest.Settings(settings...)
		name, _, _ := strings.Cut(settings[len(settings)-1], "=")
		_, _, err := c.Worker.Put(t.Context(), all["name"], all)
		if got := fmt.Sprint(err); !strings.Contains(got, name) || !strings.Contains(got, "table.sync") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
