//go:build integration

package iceberg

import (
	"context"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func awaitDetail(c *connecttest.Cluster, connector, name, part string) {
	c.Await(name, func() bool {
		return slices.ContainsFunc(c.Status(connector).Tasks, func(s worker.TaskStatus) bool {
			return strings.Contains(s.Details[name], part)
		})
	})
}

func testSwappedAndRenamed(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("t", 1)
	produce(c, numbered(0, 1)...)
	f.start(c)
	f.await(c, numbered(0, 1)...)
	f.must(c.Worker.SetState(f.Context(), "sink", worker.Stopped))
	f.ice.Drop(f.T, f.table)
	f.createWith(numbered(0, 1)...)
	given := f.settings("connector.class=IcebergSink", "topics=t", soon)
	c.Put("renamed", given...)
	c.AwaitError("renamed", "troupe group seek connect-renamed t:0=2")
	f.want(numbered(0, 1)...)
	f.ice.Drop(f.T, f.table)
	produce(c, numbered(2)...)
	f.await(c, numbered(0, 1, 2)...)
}

func testAnotherNameAfterUnmarkedRows(f *fixture) {
	f.createWith(numbered(0)...)
	f.add(numbered(0)...)
	f.committed.Next = 1
	d := f.open("iceberg.tables=t").write()
	if !strings.Contains(f.committed.State, "unmarked") {
		f.Fatalf("the note is %s", f.committed.State)
	}
	f.renamed(1).open().write(numbered(1)...)
	f.must(d.idle())
	f.open("iceberg.tables=t")
	f.want(numbered(0, 1)...)
}

func testRequestsOfACommit(f *fixture) {
	d := f.open("iceberg.tables=a,t", maintainSetting+"=false").put(numbered(0)...)
	fences := 0
	d.task.Commit = func(context.Context, connect.Checkpoints) error {
		fences++
		return nil
	}
	d.crash()
	if fences != 2 {
		f.Errorf("two tables take %d commits to Kafka", fences)
	}
}

// testPhysicalStrings has two connectors that append one topic, with a date for a string column.
func testPhysicalStrings(f *fixture) {
	c := connecttest.StartWith(f.T, worker.Options{Connectors: []*connect.Connector{Connector()}})
	c.Broker.CreateTopic("t", 1)
	f.ice.Create(f.T, f.table, `{"type":"struct","fields":[{"id":1,"name":"d","type":"string","required":false}]}`,
		"", nil)
	produce(c, typed(`{"field":"d","type":`+logical("int32", "Date")+"}", `"d":1`))
	given := f.settings("connector.class=IcebergSink", "topics=t", renameCheckSetting+"=false", soon)
	c.Put("sink", append(given, "string.format=physical")...)
	f.await(c, `{"d":"1"}`)
	c.Put("second", given...)
	f.await(c, `{"d":"1"}`, `{"d":"1970-01-02"}`)
}
