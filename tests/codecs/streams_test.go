//go:build integration

package codecs

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
)

func (w *world) runApp(t *streams.Topology) (stop func() error) {
	return w.background(must(streams.NewApp(w.client, "app", t, streams.Config{InMemory: true, Retries: 1})).Run)
}

// sums returns a topology that adds up orders by their ids, through a repartition and a store.
func sums[A any](r *schema.Registry, add func(order, A) A) *streams.Topology {
	t := streams.NewTopology()
	orders := streams.From(t, "orders", sdk.String(), schema.Avro[order](r))
	byID := streams.GroupBy(orders, "by-id", func(_ string, o order) string { return o.ID }, sdk.String())
	streams.Aggregate(byID, "sums", func(_ string, o order, sum A) A { return add(o, sum) }, schema.Avro[A](r, schema.Name("Sum"))).
		Stream().To("sums")
	return t
}

func TestStreamsEvolveTheirStores(t *testing.T) {
	w := newWorld(t)
	type before struct{ Cents int32 }
	type after struct {
		Orders int64
		Total  int64 `avro:"Total,alias=Cents"`
	}
	produceWithHeader(w, "orders", "1", schema.Avro[order], order{"a", 5})
	p := w.newProxy(http.StatusServiceUnavailable)
	stop := w.runApp(sums(p.registry, func(o order, sum before) before { return before{sum.Cents + int32(o.Cents)} }))
	p.recoverAfter(w, 3)
	result := first(w, "sums", schema.Avro[before](w.registry, schema.Name("Sum")), 1)[0]
	w.same(result.Value, before{5})
	w.same(result.Headers, []kgo.RecordHeader{{Key: "origin", Value: []byte("java")}})
	w.ok(stop())

	w.ok(topic(w, "orders", schema.Avro[order](w.registry)).Produce(w.ctx, "2", order{"a", 7}))
	stop = w.runApp(sums(w.registry, func(o order, sum after) after { return after{sum.Orders + 1, sum.Total + o.Cents} }))
	w.same(values(first(w, "sums", schema.Avro[after](w.registry, schema.Name("Sum")), 2)), []after{{0, 5}, {1, 12}})
	w.ok(stop())

	// The program is rolled back.
	w.ok(topic(w, "orders", schema.Avro[order](w.registry)).Produce(w.ctx, "3", order{"a", 1}))
	earlier := sums(w.registry, func(o order, sum before) before { return before{sum.Cents + int32(o.Cents)} })
	err := must(streams.NewApp(w.client, "app", earlier, streams.Config{InMemory: true})).Run(w.ctx)
	w.fails(err, nil, "the store sums has the field Orders", `AllowLossyCodec("sums")`)
	earlier.AllowLossyCodec("sums")
	stop = w.runApp(earlier)
	w.same(values(first(w, "sums", schema.Avro[before](w.registry, schema.Name("Sum")), 3)), []before{{5}, {12}, {13}})
	w.ok(stop())
	w.same(slices.Sorted(slices.Values(must(w.api.Subjects(w.ctx)))), []string{"orders-value", "sums-value"})
	w.noRecords("app.dead-letters")
}

func TestStreamsStopForAnIncompatibleOutput(t *testing.T) {
	w := newWorld(t)
	w.ok(topic(w, "orders", schema.Avro[order](w.registry)).Produce(w.ctx, "", order{}))
	w.ok(schema.Register(w.ctx, schema.Avro[address](w.registry), "taken"))
	topology := streams.NewTopology()
	streams.From(topology, "orders", sdk.String(), schema.Avro[order](w.registry)).To("taken")
	w.fails(must(streams.NewApp(w.client, "app", topology, streams.Config{InMemory: true})).Run(w.ctx), schema.ErrIncompatible, "taken-value")
	w.noRecords("app.dead-letters")
}

// A record whose event time cannot be read yet must not overtake earlier ones of another topic.
func TestStreamsKeepTheOrderOfTimeInAnOutage(t *testing.T) {
	w := newWorld(t)
	p := w.newProxy(http.StatusServiceUnavailable)
	w.ok(topic(w, "late", schema.Avro[order](w.registry)).Produce(w.ctx, "k", order{Cents: 2}))
	w.ok(topic(w, "early", sdk.JSON[order]()).Produce(w.ctx, "k", order{Cents: 1}))
	topology := streams.NewTopology()
	byCents := streams.EventTime(func(o order) time.Time { return time.UnixMilli(o.Cents) })
	streams.From(topology, "early", sdk.String(), sdk.JSON[order](), byCents).
		Merge(streams.From(topology, "late", sdk.String(), schema.Avro[order](p.registry), byCents)).To("both")
	w.runApp(topology)
	p.recoverAfter(w, 2)
	w.same(values(first(w, "both", sdk.JSON[order](), 2)), []order{{Cents: 1}, {Cents: 2}})
}

func TestGlobalTablesKeepTheSchemaOfAHeader(t *testing.T) {
	w := newWorld(t)
	produceWithHeader(w, "homes", "ann", schema.Avro[address], address{City: "Bern"})
	w.ok(topic(w, "visits", sdk.String()).Produce(w.ctx, "ann", "hello"))
	p := w.newProxy(http.StatusServiceUnavailable)
	topology := streams.NewTopology()
	homes := streams.FromGlobalTable(topology, "homes", "homes", sdk.String(), schema.Avro[address](p.registry))
	streams.JoinGlobal(streams.From(topology, "visits", sdk.String(), sdk.String()), homes,
		func(key, _ string) (string, bool) { return key, true },
		func(_, _ string, home address) string { return home.City }, sdk.String()).To("cities")
	app := must(streams.NewApp(w.client, "app", topology, streams.Config{InMemory: true, Retries: 1}))
	w.background(app.Run)
	p.recoverAfter(w, 2)
	w.same(values(first(w, "cities", sdk.String(), 1)), []string{"Bern"})
	w.same(must(streams.Query(app, homes).Get(w.ctx, "ann")).Value, address{City: "Bern"})
}

func TestStreamsConvertKeysWithASchema(t *testing.T) {
	w := newWorld(t)
	keys := schema.Avro[order](w.registry)
	topology, texts := streams.NewTopology(), schema.JSON[string](w.registry)
	rows := streams.From(topology, "in", keys, texts).Encoded(sdk.JSON[order](), texts).Repartition("plain").Table("rows")
	rows.Stream().Encoded(keys, texts).To("out")
	d := streams.NewDriver(t, topology, streams.Config{})
	streams.TopicOf(d, "in", keys, texts).Write(order{"a", 1}, "text")
	got := streams.TopicOf(d, "out", keys, texts).Read()[0]
	w.same([]any{got.Key, got.Value}, []any{order{"a", 1}, "text"})
	w.same(slices.Sorted(slices.Values(must(w.api.Subjects(w.ctx)))), []string{"in-key", "in-value", "out-key", "out-value"})
}
