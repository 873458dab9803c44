//go:build integration

package codecs

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

type (
	customerKey struct{ ID int32 }
	// laterKey is a later version of customerKey.
	laterKey struct {
		ID     int32
		Region string
	}
)

// keyWriter writes a record with the key of a number. An empty value is a tombstone.
type keyWriter func(topic string, id int, value string, at time.Duration) *kgo.Record

func writerOf[K any](w *world, keys sdk.Codec[K], key func(int) K) keyWriter {
	begin := time.Now().Add(-24 * time.Hour)
	return func(topic string, id int, value string, at time.Duration) *kgo.Record {
		r := &kgo.Record{Topic: topic, Key: []byte(must(schema.EncodeKey(w.ctx, keys, topic, key(id)))), Timestamp: begin.Add(at)}
		if value != "" {
			r.Value = []byte(value)
		}
		return r
	}
}

// checkSchemaKeys has customers written with two versions of their key, and orders with the first.
// Each record is in the partition that Java's producer chooses for its bytes.
func checkSchemaKeys[K any](w *world, keys sdk.Codec[K], key func(int) K, later keyWriter) {
	const customers = 24
	w.cluster.CreateTopic("customers", 3)
	w.cluster.CreateTopic("orders", 2)
	earlier := writerOf(w, keys, key)
	var input []*kgo.Record
	for id := range customers {
		input = append(input, earlier("customers", id, "old", 0))
	}
	for id := range customers {
		input = append(input, later("customers", id, []string{"new", ""}[id%2], time.Minute), earlier("orders", id, "order", time.Hour))
	}
	w.ok(w.cluster.NewClient().ProduceSync(w.ctx, input...).FirstErr())

	t, text := streams.NewTopology(), sdk.String()
	rows := streams.FromTable(t, "customers", "rows", keys, text)
	all := streams.FromGlobalTable(t, "customers", "all", keys, text)
	orders := streams.From(t, "orders", keys, text)
	join := func(_ K, _ string, row streams.Optional[string]) string { return row.Or("none") }
	streams.LeftJoinTable(orders, rows, join, text).To("local")
	streams.LeftJoinGlobal(orders, all, func(k K, _ string) (K, bool) { return k, true }, join, text).To("global")
	hourly := streams.Count(streams.Tumbling(streams.GroupByKey(orders), time.Hour, time.Hour), "hourly")
	hourly.Stream().To("hourly")
	app := must(streams.NewApp(w.client, "app", t, streams.Config{InMemory: true}))
	w.background(app.Run)
	for _, name := range []string{"local", "global"} {
		counts := map[string]int{}
		for _, r := range first(w, name, text, customers) {
			counts[r.Value]++
			must(schema.DecodeKey(w.ctx, keys, r))
		}
		w.same(fmt.Sprint(name, counts), name+"map[new:12 none:12]")
	}
	for _, r := range first(w, "hourly", text, customers) {
		must(streams.WindowedCodec(keys).Decode([]byte(r.Key)))
	}
	for id := range customers {
		wait.Until(w, time.Minute, "the queries of a key", func() (found bool) {
			for row, err := range streams.Windows(w.ctx, streams.Query(app, hourly), key(id), time.Time{}, time.Time{}) {
				found = err == nil && row.Value == 1
			}
			want := []string{"new", ""}[id%2]
			return found && must(streams.Query(app, rows).Get(w.ctx, key(id))).Value == want &&
				must(streams.Query(app, all).Get(w.ctx, key(id))).Value == want
		})
	}
	w.ok(app.Health())
	w.noRecords("app.dead-letters")
}

func TestStreamsKeepStateByKeysWithASchema(t *testing.T) {
	earlier, later := func(id int) customerKey { return customerKey{int32(id)} }, func(id int) laterKey { return laterKey{ID: int32(id)} }
	name := schema.Name("Key")
	t.Run("Avro", func(t *testing.T) {
		w := newWorld(t)
		checkSchemaKeys(w, schema.Avro[customerKey](w.registry, name), earlier, writerOf(w, schema.Avro[laterKey](w.registry, name), later))
	})
	t.Run("JSON", func(t *testing.T) {
		w := newWorld(t)
		checkSchemaKeys(w, schema.JSON[customerKey](w.registry, name), earlier, writerOf(w, schema.JSON[laterKey](w.registry, name), later))
	})
	t.Run("Protobuf", func(t *testing.T) {
		w := newWorld(t)
		keys, key := schema.Protobuf[*wrapperspb.Int32Value](w.registry), func(id int) *wrapperspb.Int32Value { return wrapperspb.Int32(int32(id)) }
		checkSchemaKeys(w, keys, key, writerOf(w, keys, key))
	})
}

func TestGlobalTablesWaitForTheSchemaOfAKey(t *testing.T) {
	w := newWorld(t)
	write := writerOf(w, schema.Avro[customerKey](w.registry), func(id int) customerKey { return customerKey{int32(id)} })
	w.cluster.CreateTopic("customers", 1)
	w.cluster.CreateTopic("in", 1)
	w.cluster.Write("customers", kgo.KeyStringRecord("no Avro", "nobody"), write("customers", 7, "ann", 0))
	p := w.newProxy(http.StatusServiceUnavailable)
	topology := streams.NewTopology()
	all := streams.FromGlobalTable(topology, "customers", "all", schema.Avro[customerKey](p.registry), sdk.String())
	streams.From(topology, "in", sdk.String(), sdk.String()).To("out")
	config := streams.Config{InMemory: true}
	err := must(streams.NewApp(w.client, "app", topology, config)).Run(w.ctx)
	w.fails(err, nil, "the key at offset 0 of customers/0", `AllowLossyCodec("all")`)
	topology.AllowLossyCodec("all")
	app := must(streams.NewApp(w.client, "app", topology, config))
	w.background(app.Run)
	p.recoverAfter(w, 1)
	w.ok(app.AwaitRunning(w.ctx))
	w.same(must(streams.Query(app, all).Get(w.ctx, customerKey{7})).Value, "ann")
}
