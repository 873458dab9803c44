//go:build integration

package connect

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestSparkReadsAnEqualCopyInNessie(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	catalog, s := servers.StartNessie(t, servers.StartS3(t)), postgresItems(t)
	spark, b := servers.StartSpark(t, catalog), startBroker(t, 1)
	l := &lake{pipeline: pipeline{t: t}, sources: []*sourceTable{s}, random: rand.New(rand.NewPCG(*seed, 0))}
	for i := range l.workers {
		l.workers[i] = startWorker(t, b.Addr, t.TempDir())
	}
	for range 100 {
		must(t, s.run(s.insert(0)))
	}
	put(t, l.workers[0].rest, "capture", s.capture, []string{"topic.creation.default.partitions=3"})
	put(t, l.workers[0].rest, "copy", catalog, s.sink, []string{"connector.class=IcebergSink", "topics=" + s.topic,
		"iceberg.tables=" + s.table(), "tasks.max=2", "commit.interval.ms=700"})
	killBusy := func(workers ...int) {
		query := s.withNewID("SELECT id FROM " + s.table() + " WHERE id > # LIMIT 1")
		l.await(func() error {
			l.change()
			rows, err := spark.TrySQL(query)
			// Spark gives a query up if a column changes while it is planned.
			if err != nil && !strings.Contains(err.Error(), "NOT_FOUND") &&
				!strings.Contains(err.Error(), "INCOMPATIBLE_TABLE_CHANGE_AFTER_ANALYSIS") {
				t.Fatal(err)
			}
			if len(rows) == 0 {
				return errors.New("the copy has no new row")
			}
			return nil
		})
		l.change()
		time.Sleep(time.Duration(l.random.IntN(700)) * time.Millisecond)
		for _, i := range workers {
			l.workers[i].Kill()
		}
		l.change()
		for _, i := range workers {
			l.workers[i].Start()
		}
	}
	killBusy(0)
	l.addColumn("_pos bigint") // the column gets another name, and a comment that Nessie must keep
	killBusy(1)
	must(t, s.run("ALTER TABLE items ALTER price TYPE numeric(14,4); UPDATE items SET price = 1.2345 WHERE id < 20"))
	killBusy(0, 1)
	want := s.rowsWhere(t, func(map[string]any) bool { return true })
	l.await(func() error {
		got, err := spark.TrySQL(`SELECT * EXCEPT (price, made, seen, raw, _pos_), _pos_ _pos,
			string(price) price, lower(hex(raw)) raw,
			date_format(made, "yyyy-MM-dd'T'HH:mm:ss.SSSSSS'Z'") made,
			date_format(seen, "yyyy-MM-dd'T'HH:mm:ss.SSSSSS") seen FROM ` + s.table())
		if err != nil {
			return err
		}
		return compareRows(got, want)
	})
	// Nessie hides the snapshots of its other branches, so maintenance must not delete files.
	must(t, compareRows(spark.SQL(t, "SHOW TBLPROPERTIES "+s.table()+" ('gc.enabled')"),
		[]string{`{"key":"gc.enabled","value":"false"}`}))
	t.Logf("%d rows are equal; the connectors are %s", len(want), l.statuses())
}
