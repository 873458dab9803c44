//go:build integration

package codecs

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

func (w *world) deleteForGood(subject string) {
	must(w.api.DeleteSubject(w.ctx, subject, sr.SoftDelete))
	must(w.api.DeleteSubject(w.ctx, subject, sr.HardDelete))
}

func TestRegisterAlwaysAsks(t *testing.T) {
	w := newWorld(t)
	codec := schema.Avro[order](w.registry)
	for range 2 {
		w.ok(schema.Register(w.ctx, codec, "orders"))
		w.deleteForGood("orders-value")
	}
}

func TestCachesFollowTheRegistry(t *testing.T) {
	w := newWorld(t)
	type straight struct{ Cents, Count int64 }
	type swapped struct{ Count, Cents int64 }
	down := w.newProxy(0)
	codec := schema.Avro[straight](w.registry, schema.Subject("s"), schema.Name("Row"))
	cutOff := schema.Avro[straight](down.registry, schema.Subject("s"), schema.Name("Row"))
	encoded := must(codec.Encode(straight{1, 2}))
	w.same(must(codec.Decode(encoded)), must(cutOff.Decode(must(cutOff.Encode(straight{1, 2})))))
	down.status.Store(http.StatusServiceUnavailable)

	// The id gets another meaning, as after the loss of the registry's data.
	id, _, _ := wire.Cut(encoded)
	w.deleteForGood("s")
	w.ok(w.api.SetMode(w.ctx, sr.ModeImport, "other")[0].Err)
	text := `{"type":"record","name":"Row","fields":[{"name":"Count","type":"long"},{"name":"Cents","type":"long"}]}`
	must(w.api.RegisterSchema(w.ctx, "other", sr.Schema{Schema: text}, int(id.ID), 1))
	wait.Until(w, time.Minute, "the new meaning", func() bool { return must(codec.Decode(encoded)) == straight{2, 1} })
	wait.Until(w, time.Minute, "a new id", func() bool {
		return string(must(codec.Encode(straight{1, 2}))) != string(encoded)
	})
	w.same(must(schema.Avro[swapped](w.registry, schema.Name("Row")).Decode(must(codec.Encode(straight{1, 2})))), swapped{2, 1})

	wait.Until(w, time.Minute, "checks in vain", func() bool { return down.failed.Load() >= 2 })
	w.same(must(cutOff.Encode(straight{1, 2})), encoded)
	w.same(must(cutOff.Decode(encoded)), straight{1, 2})
}

func TestARefusalRenewsTheID(t *testing.T) {
	w := newWorld(t)
	w.cluster.CreateTopic("orders", 1, "schema.value.validation=payload")
	orders := sdk.NewTopic(w.client, "orders", schema.Avro[order](w.registry))
	w.ok(orders.Produce(w.ctx, "", order{}))
	w.deleteForGood("orders-value")
	if err := orders.Produce(w.ctx, "", order{}); err != nil { // unless the periodic check came first
		w.fails(err, kerr.InvalidRecord, "schema")
		w.ok(orders.Produce(w.ctx, "", order{}))
	}
}

func TestRefusalsHaveTheBrokersReason(t *testing.T) {
	w := newWorld(t)
	w.cluster.CreateTopic("strict", 1, "schema.value.validation=payload")
	strict, in := sdk.NewTopic(w.client, "strict", sdk.String()), topic(w, "in", sdk.String())
	w.ok(in.Produce(w.ctx, "k", "plain"))
	write := func(ctx context.Context) error { return strict.Produce(ctx, "k", "plain") }
	topology := streams.NewTopology()
	streams.From(topology, "in", sdk.String(), sdk.String()).To("strict")
	for _, err := range []error{
		must(streams.NewApp(w.client, "app", topology, streams.Config{InMemory: true})).Run(w.ctx),
		write(w.ctx),
		strict.ProduceBatch(w.ctx, []sdk.Record[string]{{Value: "plain"}}),
		w.client.Transact(w.ctx, write),
	} {
		w.fails(err, kerr.InvalidRecord, "in its batch: ", "schema")
	}
}
