//go:build integration

package sink

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// testCompactedTopics pauses sinks while compaction removes a delete event and a long value. Each
// copy ends equal, or its sink reports why not.
func testCompactedTopics(f *fixture) {
	f.exec(`CREATE TABLE t (id int PRIMARY KEY, n int, body text); ALTER TABLE t ALTER body SET STORAGE EXTERNAL;
		INSERT INTO t SELECT i, 0, repeat('a', 3000) FROM generate_series(1, 2) i`)
	c := connecttest.StartWith(f.T, worker.Options{Connectors: []*connect.Connector{capture.Connector(), Connector()}},
		embed.Set("log.cleaner.backoff.ms", "50"))
	sources := map[string]string{"whole": "true", "lacking": "false"}
	for name, reselects := range sources {
		c.Broker.CreateTopic(name+".compacted.t", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
		c.Put(name, f.source(name, "reselect.unavailable.values="+reselects)...)
	}
	sinks := map[string]struct{ settings, loss string }{
		"by_key":   {},
		"by_value": {settings: "pk.mode=record_value pk.fields=id"},
		"named_t":  {settings: "table.name.format=named_${source.table}"},
		"stale":    {"topics=lacking.compacted.t", "the long values that an update lacks"},
		"rewritten": {"insert.mode=upsert transforms=u transforms.u.type=ExtractNewRecordState " +
			"transforms.u.delete.tombstone.handling.mode=rewrite", "removed a delete event"},
		"masked": {"pk.mode=record_value pk.fields=id transforms=m transforms.m.type=MaskField$Value transforms.m.fields=ts_ms",
			"removed a delete event"},
	}
	isEqual := func(table string) func() bool {
		const query = "SELECT id, n, md5(body) FROM %s ORDER BY id"
		return func() bool { return f.rows(fmt.Sprintf(query, table)) == f.rows(fmt.Sprintf(query, "t")) }
	}
	for name, s := range sinks {
		c.Put(name, append([]string{"connector.class=PostgresSink", "connection.url=" + f.url, "topics=whole.compacted.t", "auto.create=true",
			"table.name.format=" + name}, strings.Fields(s.settings)...)...)
		c.Await("the rows of "+name, isEqual(name))
		f.must(c.Worker.SetState(f.Context(), name, worker.Paused))
		c.Await("the pause", func() bool { return c.Status(name).Tasks[0].State == worker.Paused })
	}
	f.exec("UPDATE t SET body = repeat('b', 3000) WHERE id = 1; UPDATE t SET n = 1 WHERE id = 1; DELETE FROM t WHERE id = 2")
	for name := range sources {
		c.Await("the compaction", func() bool {
			f.exec("UPDATE t SET n = n + 1")
			all := c.Broker.ReadAll(name + ".compacted.t")
			return slices.ContainsFunc(all, func(r *kgo.Record) bool { return r.Value == nil }) &&
				!slices.ContainsFunc(embed.Values(all), func(v string) bool { return strings.Contains(v, `"op":"d"`) })
		})
	}
	for name, s := range sinks {
		f.must(c.Worker.SetState(f.Context(), name, worker.Running))
		lost := func() string { return c.Status(name).Tasks[0].Details["lost"] }
		if strings.Contains(s.loss, "delete") {
			c.AwaitError(name, s.loss)
			continue
		}
		if s.loss != "" {
			c.Await("the report of "+name, func() bool { return strings.Contains(lost(), s.loss) })
			continue
		}
		c.Await("the changes of "+name, isEqual(name))
		if lost() != "" {
			f.Errorf("%s reports %s", name, lost())
		}
	}
}

func testGoneRow(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, n int, body text)")
	f.open("t").write(event("u", 1, `"n":1,"body":`+unchanged, "__troupe.gone=true",
		"__debezium.context.runId=00000000-0000-8000-8000-000000000000"),
		event("u", 2, `"n":1,"body":`+unchanged, "__troupe.superseded=true"))
	f.want("TABLE t", "1|1|NULL")
	f.wantError(Connector().Check(f.Context(), new(f.task("t", "delete.enabled=true", "pk.mode=record_value"))), "delete.enabled: a tombstone has no value")
}
