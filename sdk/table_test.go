package sdk_test

import (
	"context"
	"maps"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/sdk"
)

// newTable creates a compacted topic.
func newTable[V any](t *testing.T, client *sdk.Client, codec sdk.Codec[V], configs map[string]*string) *sdk.Topic[V] {
	t.Helper()
	name := newName(t)
	all := map[string]*string{"cleanup.policy": kadm.StringPtr("compact")}
	maps.Copy(all, configs)
	if _, err := kadm.NewClient(client.Kafka()).CreateTopic(t.Context(), 4, 1, all, name); err != nil {
		t.Fatal(err)
	}
	return sdk.NewTopic(client, name, codec)
}

func TestTable(t *testing.T) {
	client := connect(t)
	topic := newTable(t, client, sdk.JSON[int](), nil)
	want := map[string]int{}
	var sent []*sdk.Future
	for i := range 500 {
		key := strconv.Itoa(i % 50)
		want[key] = i
		sent = append(sent, topic.ProduceAsync(t.Context(), key, i))
	}
	for _, f := range sent { // a transaction has a producer of its own, which could overtake these
		if err := f.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	err := client.Transact(t.Context(), func(tx context.Context) error { return topic.Produce(tx, "7", -7) })
	if err != nil {
		t.Fatal(err)
	}
	want["7"] = -7
	if err := topic.Delete(t.Context(), "3"); err != nil {
		t.Fatal(err)
	}
	delete(want, "3")

	table, err := topic.Table(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	if got := maps.Collect(table.All()); !maps.Equal(got, want) {
		t.Fatalf("the table is %v, want %v", got, want)
	}
	for i := range 20 {
		if err := topic.Produce(t.Context(), "new", i); err != nil {
			t.Fatal(err)
		}
		if err := table.Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, ok := table.Get("new"); !ok || got != i {
			t.Fatalf("after Sync the row is %d, %v, want %d", got, ok, i)
		}
	}
}

// TestTableOfDeletedRecords reads a log that has an end and no records.
func TestTableOfDeletedRecords(t *testing.T) {
	client := connect(t)
	topic := newTable(t, client, sdk.String(), map[string]*string{"cleanup.policy": kadm.StringPtr("compact,delete")})
	records := []sdk.Record[string]{{Key: "a", Value: "1"}, {Key: "b", Value: "2"}, {Key: "c", Value: "3"}}
	if err := topic.ProduceBatch(t.Context(), records); err != nil {
		t.Fatal(err)
	}
	admin := kadm.NewClient(client.Kafka())
	ends, err := admin.ListEndOffsets(t.Context(), topic.Name())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := admin.DeleteRecords(t.Context(), ends.Offsets()); err != nil {
		t.Fatal(err)
	}
	table, err := topic.Table(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	if rows := maps.Collect(table.All()); len(rows) > 0 {
		t.Errorf("the table is %v, want no rows", rows)
	}
}
