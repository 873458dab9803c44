//go:build integration

package connect

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// lake copies tables of databases to Iceberg.
type lake struct {
	pipeline
	ice          *servers.Iceberg
	sources      []*sourceTable
	random       *rand.Rand
	addedColumns int
}

func TestIcebergTablesEqualTheirSourcesAfterKills(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	l := startLake(t)
	for range *rounds {
		l.killWorkers(0)
	}
	l.addColumn("remark bigint")
	l.killWorkers(1)
	l.addColumn("stock int DEFAULT 5")
	for range *rounds {
		l.killWorkers(0, 1)
	}
	l.changeUntil("files are merged and snapshots expire", func(_ *sourceTable, m *spec.Metadata) bool {
		isMerge := func(s *spec.Snapshot) bool { return s.Summary["operation"] == "replace" }
		return slices.ContainsFunc(m.Snapshots, isMerge) && int64(len(m.Snapshots)) < m.LastSequenceNumber
	})
	for _, s := range l.sources {
		l.compare(s)
	}
}

func startLake(t *testing.T) *lake {
	l := &lake{pipeline: pipeline{t: t}, ice: servers.StartIceberg(t, servers.StartS3(t)),
		sources: []*sourceTable{postgresItems(t), mysqlItems(t)}, random: rand.New(rand.NewPCG(*seed, 0))}
	b := startBroker(t, 1)
	for i := range l.workers {
		l.workers[i] = startWorker(t, b.Addr, t.TempDir())
	}
	const property = "iceberg.tables.auto-create-props."
	for _, s := range l.sources {
		for range 100 {
			must(t, s.run(s.insert(0)))
		}
		put(t, l.workers[0].rest, "from-"+s.name, s.capture, []string{"topic.creation.default.partitions=3"})
		put(t, l.workers[0].rest, s.name, l.ice.Settings(), s.sink, []string{"connector.class=IcebergSink",
			"topics=" + s.topic, "iceberg.tables=" + s.table(), "tasks.max=2", "commit.interval.ms=700",
			property + "history.expire.max-snapshot-age-ms=1", property + "history.expire.min-snapshots-to-keep=5",
			property + "troupe.reader-grace-ms=0"})
	}
	for _, s := range l.sources {
		l.await(func() error {
			_, err := l.ice.TryRead(servers.IcebergJava, s.table())
			return err
		})
	}
	return l
}

func (l *lake) await(try func() error) {
	l.t.Helper()
	wait.Equal(l.t, patience, "", func() string {
		err := try()
		if err == nil {
			return ""
		}
		time.Sleep(300 * time.Millisecond)
		return fmt.Sprintf("%v; the connectors are %s", err, l.statuses())
	})
}

func (l *lake) change() {
	for _, s := range l.sources {
		for range 10 {
			must(l.t, s.run(s.change(l.random, l.addedColumns)))
		}
	}
}

func (l *lake) metadata(s *sourceTable) (m *spec.Metadata) {
	must(l.t, json.Unmarshal(l.ice.Metadata(l.t, s.table()), &m))
	return m
}

// changeUntil changes the sources until each copy has met a condition.
func (l *lake) changeUntil(what string, holds func(*sourceTable, *spec.Metadata) bool) {
	waiting, began := slices.Clone(l.sources), time.Now()
	l.await(func() error {
		l.change()
		waiting = slices.DeleteFunc(waiting, func(s *sourceTable) bool { return holds(s, l.metadata(s)) })
		if len(waiting) > 0 {
			return fmt.Errorf("%s waits until %s", waiting[0].name, what)
		}
		return nil
	})
	l.t.Logf("%s after %v", what, time.Since(began).Round(time.Second))
}

// killWorkers does so while both copies are busy.
func (l *lake) killWorkers(numbers ...int) {
	before := map[*sourceTable]int64{}
	for _, s := range l.sources {
		before[s] = l.metadata(s).LastSequenceNumber
	}
	l.changeUntil("the copies move", func(s *sourceTable, m *spec.Metadata) bool {
		return m.LastSequenceNumber > before[s]+3
	})
	time.Sleep(time.Duration(l.random.IntN(700)) * time.Millisecond)
	for _, i := range numbers {
		l.workers[i].Kill()
	}
	l.change()
	for _, i := range numbers {
		l.workers[i].Start()
	}
}

func (l *lake) addColumn(definition string) {
	for _, s := range l.sources {
		must(l.t, s.run("ALTER TABLE items ADD COLUMN "+definition))
	}
	l.addedColumns++
}

func (l *lake) compare(s *sourceTable) {
	t := l.t
	want := s.rowsWhere(t, func(map[string]any) bool { return true })
	l.await(func() error {
		got, err := l.ice.TryRead(servers.IcebergJava, s.table())
		if err != nil {
			return err
		}
		return compareRows(got, want)
	})
	// Without a grace period, maintenance could delete the files of a running reader.
	l.ice.SetProperty(t, s.table(), "gc.enabled", "false")
	must(t, compareRows(l.ice.ReadAll(t, s.table()), want))
	const march = "2024-03-03T00:00:00.000000Z"
	for filter, matches := range map[servers.IcebergFilter]func(any) bool{
		{Column: "region", Op: "=", Value: "süd/ost"}: func(v any) bool { return v == "süd/ost" },
		{Column: "region", Op: "null"}:                func(v any) bool { return v == nil },
		{Column: "price", Op: "<", Value: "0.00"}:     func(v any) bool { return v.(string)[0] == '-' },
		{Column: "made", Op: ">=", Value: march}:      func(v any) bool { return v.(string) >= march },
		{Column: "remark", Op: "notnull"}:             func(v any) bool { return v != nil },
		{Column: "stock", Op: "=", Value: 5}:          func(v any) bool { return v == json.Number("5") },
	} {
		some := s.rowsWhere(t, func(row map[string]any) bool { return matches(row[filter.Column]) })
		if err := compareRows(l.ice.ReadAll(t, s.table(), filter), some); err != nil {
			t.Errorf("%s with %v: %v", s.name, filter, err)
		}
		t.Logf("%s: %d of %d rows with %v", s.name, len(some), len(want), filter)
	}
}

// compareRows shows where two sorted lists begin to differ.
func compareRows(got, want []string) error {
	a, b, n := strings.Join(got, "\n"), strings.Join(want, "\n"), 0
	if a == b {
		return nil
	}
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	n = max(n-60, 0)
	return fmt.Errorf("the copy has %d rows with %.200s, and the source %d with %.200s",
		len(got), a[n:], len(want), b[n:])
}
