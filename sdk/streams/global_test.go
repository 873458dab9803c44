//go:build integration

package streams_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// pricedOrders joins the topic "orders" with the global table of the topic "prices".
func pricedOrders() (*streams.Topology, streams.GlobalTable[string, int64]) {
	t := streams.NewTopology()
	prices := streams.FromGlobalTable(t, "prices", "prices", sdk.String(), streams.Int64())
	streams.LeftJoinGlobal(streams.From(t, "orders", sdk.String(), sdk.String()), prices, refersTo,
		func(_, _ string, price streams.Optional[int64]) int64 { return price.Or(-1) }, streams.Int64()).To("out")
	return t, prices
}

// rowsOrError returns the rows of a view, or its error.
func rowsOrError[V any](t *testing.T, view streams.View[string, V]) string {
	rows := map[string]V{}
	for row, err := range view.All(t.Context()) {
		if err != nil {
			return err.Error()
		}
		rows[row.Key] = row.Value
	}
	return fmt.Sprint(rows)
}

// openTransaction writes a record in a transaction, and returns the function that ends that.
func openTransaction(t *testing.T, cluster *embed.Cluster, topic, key, value string) func(kgo.TransactionEndTry) {
	producer := cluster.NewClient(kgo.TransactionalID("open"), kgo.DefaultProduceTopic(topic))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := producer.ProduceSync(t.Context(), kgo.KeyStringRecord(key, value)).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return func(how kgo.TransactionEndTry) {
		if err := producer.EndTransaction(t.Context(), how); err != nil {
			t.Fatal(err)
		}
	}
}

func TestGlobalJoinInTheDriver(t *testing.T) {
	topology, table := pricedOrders()
	d := streams.NewDriver(t, topology, streams.Config{})
	topic := func(name string) streams.DriverTopic[string, string] {
		return streams.TopicOf(d, name, sdk.String(), sdk.String())
	}
	prices, orders := topic("prices"), topic("orders")
	prices.Write("tea", "3")
	prices.Write("cake", "5")
	prices.Write("soup", "no number")
	prices.WriteRecord(streams.Record[string, string]{Key: "cake", Tombstone: true})
	prices.WriteRecord(streams.Record[string, string]{NoKey: true, Value: "9"})
	d.Restart()
	for _, item := range []string{"tea", "cake", "soup", "-", ""} {
		orders.WriteRecord(streams.Record[string, string]{NoKey: true, Value: item})
	}
	var got []string
	for _, r := range append(topic("out").Read(), topic("test.dead-letters").Read()...) {
		got = append(got, r.Value)
	}
	prices.Write("soup", "4")
	if got := fmt.Sprint(got, " ", rowsOrError(t, streams.Query(d, table))); got != "[3 -1 -1 -1 soup] map[soup:4 tea:3]" {
		t.Fatal(got)
	}
}

func TestQueryOfAVersionedTableHasTheLatestVersions(t *testing.T) {
	topology := streams.NewTopology()
	table := streams.FromVersionedTable(topology, "prices", "prices", time.Minute, sdk.String(), streams.Int64())
	d := streams.NewDriver(t, topology, streams.Config{})
	prices := streams.TopicOf(d, "prices", sdk.String(), streams.Int64())
	prices.WriteAt("tea", 3, time.Unix(20, 0))
	prices.WriteAt("tea", 2, time.Unix(10, 0))
	prices.WriteAt("cake", 5, time.Unix(10, 0))
	prices.WriteRecord(streams.Record[string, int64]{Key: "cake", Tombstone: true, Time: time.Unix(11, 0)})
	if got := rowsOrError(t, streams.Query(d, table)); got != "map[tea:3]" {
		t.Fatal(got)
	}
}

func TestTasksBeginWhenTheGlobalTableIsLoaded(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("orders", 2)
	cluster.CreateTopic("prices", 3)
	cluster.CreateTopic("out", 1)
	topology, _ := pricedOrders()
	streams.From(topology, "prices", sdk.String(), sdk.String()).To("copied")
	cluster.Write("orders", kgo.KeyStringRecord("1", "tea"), kgo.KeyStringRecord("2", "cake"), kgo.KeyStringRecord("3", "soup"))
	cluster.Write("prices", kgo.KeyStringRecord("cake", "5"), kgo.KeyStringRecord("soup", "no number"))
	end := openTransaction(t, cluster, "prices", "tea", "3")
	waiting := func(app *running) func() bool {
		return func() bool { return strings.Contains(fmt.Sprint(app.Health()), "prices are not loaded yet") }
	}
	first := startApp(t, cluster, topology, streams.Config{InMemory: true})
	wait.Equal(t, time.Minute, true, waiting(first))
	first.stop(t)
	wait.Equal(t, time.Minute, true, waiting(startApp(t, cluster, topology, streams.Config{InMemory: true})))
	end(kgo.TryCommit)
	wait.Equal(t, time.Minute, "map[1:[3] 2:[5]]", func() string { return byKey(cluster, "out") })
	wait.Equal(t, time.Minute, "map[cake:[5] soup:[no number] tea:[3]]", func() string {
		return byKey(cluster, "copied")
	})
	wait.Equal(t, time.Minute, "map[3:[soup]]", func() string { return byKey(cluster, "app.dead-letters") })
}

func TestGlobalTableReadsOnlyTheTailUnlessItMustStartOver(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("orders", 1)
	cluster.CreateTopic("prices", 1)
	admin, config := kadm.NewClient(cluster.NewClient()), streams.Config{Dir: t.TempDir()}
	deleteBelow := func(offset int64) {
		var below kadm.Offsets
		below.AddOffset("prices", 0, offset, -1)
		if deleted, err := admin.DeleteRecords(t.Context(), below); err != nil || deleted.Error() != nil {
			t.Fatal(err, deleted.Error())
		}
	}
	topology, table := pricedOrders()
	var app *running
	rows := func() string { return rowsOrError(t, streams.Query(app.App, table)) }
	cluster.Write("prices", kgo.KeyStringRecord("a", "1"), kgo.KeyStringRecord("b", "2"))
	app = startApp(t, cluster, topology, config)
	wait.Equal(t, time.Minute, "map[a:1 b:2]", rows)
	app.stop(t)

	deleteBelow(2)
	cluster.Write("prices", kgo.KeyStringRecord("c", "3"))
	app = startApp(t, cluster, topology, config)
	wait.Equal(t, time.Minute, "map[a:1 b:2 c:3]", rows)

	// Records that the copy has not read are deleted, and the next ones are held back.
	end := openTransaction(t, cluster, "prices", "d", "4")
	cluster.Write("prices", kgo.KeyStringRecord("e", "5"), kgo.KeyStringRecord("f", "6"))
	deleteBelow(5)
	wait.Equal(t, time.Minute, true, func() bool { return strings.Contains(rows(), "is being restored") })
	cluster.Write("orders", kgo.KeyStringRecord("1", "f"))
	end(kgo.TryAbort)
	wait.Equal(t, time.Minute, "map[f:6]", rows)
	wait.Equal(t, time.Minute, "map[1:[6]]", func() string { return byKey(cluster, "out") })
	app.stop(t)

	if _, err := admin.DeleteTopic(t.Context(), "prices"); err != nil {
		t.Fatal(err)
	}
	cluster.CreateTopic("prices", 2)
	cluster.Write("prices", kgo.KeyStringRecord("g", "7"))
	app = startApp(t, cluster, topology, config)
	wait.Equal(t, time.Minute, "map[g:7]", rows)
	app.stop(t)

	damaged := 0
	err := filepath.WalkDir(config.Dir, func(path string, file fs.DirEntry, err error) error {
		if err != nil || !strings.HasPrefix(file.Name(), "MANIFEST") {
			return err
		}
		damaged++
		return os.Remove(path)
	})
	if err != nil || damaged == 0 {
		t.Fatal(damaged, err)
	}
	app = startApp(t, cluster, topology, config)
	wait.Equal(t, time.Minute, "map[g:7]", rows)
}
