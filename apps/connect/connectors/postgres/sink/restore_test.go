//go:build integration

package sink

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// testRestoredBroker restores a copy of the broker's files, in which three sinks are at offset 1.
// Their tables are at offset 3. One log has those records, one ends before, and one gets others.
func testRestoredBroker(f *fixture) {
	c := connecttest.StartWith(f.T, worker.Options{Connectors: []*connect.Connector{Connector()}}, embed.OnDisk())
	topics := []string{"same", "shorter", "other"}
	write := func(topic string, numbers ...int) {
		for _, n := range numbers {
			c.Broker.Write(topic, kgo.StringRecord(fmt.Sprintf(`{"n":%d}`, n)))
		}
	}
	await := func(topic, want string) {
		f.Helper()
		c.Await(want+" in "+topic, func() bool { return f.rows("SELECT n FROM "+topic+" ORDER BY n") == want })
	}
	for _, topic := range topics {
		write(topic, 1)
		c.Put(topic, "connector.class=PostgresSink", "connection.url="+f.url, "topics="+topic, "auto.create=true")
		await(topic, "1")
	}
	// The test has two temporary directories so far: that for connectors, and the broker's.
	directories, err := filepath.Glob(filepath.Join(filepath.Dir(c.Dir), "*"))
	if f.must(err); len(directories) != 2 || directories[0] != c.Dir {
		f.Fatalf("the broker's files are in one of %q", directories)
	}
	data, backup := directories[1], f.TempDir()
	c.Worker.Close()
	write("same", 2, 3)
	c.Broker.Kill(1)
	f.must(os.CopyFS(backup, os.DirFS(data)))
	c.Broker.Restart(1)
	write("shorter", 2, 3)
	write("other", 2, 3)
	c.Worker = c.AddWorker("before")
	for _, topic := range topics {
		await(topic, "1;2;3")
	}
	c.Worker.Close()
	c.Broker.Kill(1)
	f.must(os.RemoveAll(data))
	f.must(os.CopyFS(data, os.DirFS(backup)))
	c.Broker.Restart(1)

	write("same", 4)
	write("shorter", 4)
	write("other", 4, 5, 6)
	c.Worker = c.AddWorker("after")
	await("same", "1;2;3;4")
	for topic, want := range map[string]string{"shorter": "1;2;3;4", "other": "1;2;3;4;5;6"} {
		c.AwaitError(topic, topic+"/0 lacks records that the sink has read, as after a restore")
		f.want("SELECT count(*) FROM "+topic, "3")
		f.must(c.Worker.SetState(f.Context(), topic, worker.Stopped))
		f.must(c.Worker.AlterOffsets(f.Context(), topic, []connect.Offset{{Position: connect.Fields{"kafka_offset": 1},
			Partition: connect.Fields{"kafka_topic": topic, "kafka_partition": 0}}}))
		f.must(c.Worker.SetState(f.Context(), topic, worker.Running))
		await(topic, want)
	}
	if task := c.Status("same").Tasks[0]; task.Error != "" || task.Details["lost"] != "" {
		f.Errorf("the sink whose log has its records reports %+v", task)
	}
}

// testOlderOffsets opens a table of offsets without the column last_record.
func testOlderOffsets(f *fixture) {
	f.exec(`CREATE TABLE t (n int); CREATE TABLE troupe_connect_offsets (worker_group text, connector text, topic text, partition integer,
		lineage text NOT NULL, next_offset bigint NOT NULL, owner text NOT NULL, PRIMARY KEY (worker_group, connector, topic, partition));
		INSERT INTO troupe_connect_offsets VALUES ('group', 't', 't', 0, 'first', 2, 'earlier')`)
	f.open("t").write(numbered(0, 3)...)
	f.want("SELECT n, split_part(last_record, ' ', 1) FROM t, troupe_connect_offsets", "2|3:0")
}

// testSeveralClusters has sinks of one name, in two clusters and in one that is restored from the
// first.
func testSeveralClusters(f *fixture) {
	checkpoints := map[string]connect.Checkpoint{"east": {Lineage: "a"}, "west": {Lineage: "b"}}
	write := func(cluster, from string, end int) {
		f.cluster = cluster
		d := f.openAt(connect.Partition{Topic: "t"}, checkpoints[from], "auto.create=true")
		d.write(numbered(int(d.next), end)...)
		checkpoints[cluster] = d.checkpoint()
	}
	for end := 1; end <= 3; end++ {
		write("east", "east", end)
		write("west", "west", end)
	}
	write("restored", "east", 4)
	f.want("SELECT n, count(*) FROM t GROUP BY n ORDER BY n", "0|2;1|2;2|2;3|1")
	f.want("SELECT worker_group, next_offset FROM troupe_connect_offsets ORDER BY 1", "group@restored|4;group@west|3")
}

func testDroppedTable(f *fixture) {
	reports := map[string]string{}
	d := f.open("t", "auto.create=true")
	d.next = 2 // an aborted transaction
	c := connect.Checkpoints{d.from: d.checkpoint()}
	f.must(d.Flush(f.Context(), c))
	d = f.openAt(d.from, c[d.from], "auto.create=true")
	d.task.Report = func(name, value string) { reports[name] = value }
	d.write(numbered(0, 2)...)
	if len(reports) > 0 {
		f.Errorf("the first table gives %v", reports)
	}
	f.exec("DROP TABLE t")
	d.write(numbered(2, 3)...)
	if !strings.Contains(reports["created late"], "lacks the rows before offset 4 of t/0") {
		f.Errorf("the second table gives %v", reports)
	}
}

// testRoundedKeys copies keys that are equal in Debezium's format, without exact.value.headers.
func testRoundedKeys(f *fixture) {
	f.exec("CREATE TABLE spans (span interval PRIMARY KEY, n int)")
	f.exec("INSERT INTO spans VALUES ('1 month', 1), ('30.4375 days', 2), ('1 day', 3)")
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	c.Broker.CreateTopic("r.rounded.spans", 1)
	c.Put("from", "connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port="+f.server.Port,
		"database.user=postgres", "database.dbname=postgres", "topic.prefix=r", "slot.name=rounded", "publication.name=rounded",
		"table.include.list=rounded.spans", "key.converter=JsonConverter", "value.converter=JsonConverter")
	f.exec("CREATE TABLE copied (LIKE spans INCLUDING ALL)")
	c.Put("to", "connector.class=PostgresSink", "connection.url="+f.url, "topics=r.rounded.spans", "table.name.format=copied")
	for _, change := range []string{"", "DELETE FROM spans WHERE n = 1; UPDATE spans SET span = '2 months' WHERE n = 3"} {
		f.exec(change)
		c.Await("an equal copy", func() bool { return f.rows("TABLE copied ORDER BY n") == f.rows("TABLE spans ORDER BY n") })
	}
}
