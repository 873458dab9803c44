//go:build integration

package codecs

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/tests/wait"
)

// impatient returns a group that gives a record up after its first failure.
func impatient[V any](t *sdk.Topic[V]) *sdk.Group[V] {
	g := t.Group("readers")
	g.Retries = 0
	g.PauseAfter = 0
	return g
}

func TestGroupsWaitForTheRegistry(t *testing.T) {
	w := newWorld(t)
	for name, status := range map[string]int32{"down": 503, "login": 401, "proxy": 404} {
		w.ok(topic(w, name, schema.Avro[order](w.registry)).Produce(w.ctx, "k", order{Cents: 1}))
		produceWithHeader(w, name, "k", schema.Avro[order], order{Cents: 2})
		p := w.newProxy(status)
		handled := make(chan sdk.Record[order], 2)
		g := impatient(topic(w, name, schema.Avro[order](p.registry)))
		stop := w.background(func(ctx context.Context) error {
			if status == 401 {
				return g.ConsumeBatch(ctx, func(_ context.Context, all []sdk.Record[order]) error {
					for _, r := range all {
						handled <- r
					}
					return nil
				})
			}
			return g.Consume(ctx, func(_ context.Context, r sdk.Record[order]) error {
				handled <- r
				return nil
			})
		})
		p.recoverAfter(w, 2)
		wait.Until(w, time.Minute, "both records", func() bool { return len(handled) == 2 })
		for want := range int64(2) {
			if r := <-handled; r.Value.Cents != want+1 || r.Attempt != 1 {
				t.Errorf("%s: the handler has got %+v in attempt %d", name, r.Value, r.Attempt)
			}
		}
		w.ok(stop())
		w.noRecords(name + ".dead-letters")
	}
}

func TestRecordsAtFaultAreDeadLetters(t *testing.T) {
	w := newWorld(t)
	raw := topic(w, "orders", sdk.Bytes())
	good := must(schema.Avro[order](w.registry, schema.Subject("orders-value")).Encode(order{ID: "good"}))
	bad := [][]byte{{}, []byte("plain"), wire.SchemaID{ID: 999}.Append(nil), wire.SchemaID{IsGUID: true}.Append(nil), good[:7]}
	for i, value := range append(bad, good) {
		w.ok(raw.Produce(w.ctx, string(rune('a'+i)), value))
	}
	var handled atomic.Int32
	w.background(func(ctx context.Context) error {
		return topic(w, "orders", schema.Avro[order](w.registry)).Group("readers").Consume(ctx, func(context.Context, sdk.Record[order]) error {
			handled.Add(1)
			return nil
		})
	})
	first(w, "orders.dead-letters", sdk.Bytes(), len(bad))
	wait.Until(w, time.Minute, "the good record", func() bool { return handled.Load() == 1 })
}

func TestTransactWaitsOrStops(t *testing.T) {
	w := newWorld(t)
	produceWithHeader(w, "orders", "k", schema.Avro[order], order{Cents: 1})
	orders := topic(w, "orders", schema.Avro[order](w.registry))

	w.ok(schema.Register(w.ctx, schema.Avro[address](w.registry), "taken"))
	taken := topic(w, "taken", schema.Avro[order](w.registry))
	w.fails(impatient(orders).Transact(w.ctx, func(tx context.Context, r sdk.Record[order]) error {
		return taken.Produce(tx, r.Key, r.Value)
	}), schema.ErrIncompatible)

	p := w.newProxy(http.StatusBadGateway)
	copies := topic(w, "copies", schema.JSON[order](p.registry))
	stop := w.background(func(ctx context.Context) error {
		return impatient(orders).Transact(ctx, func(tx context.Context, r sdk.Record[order]) error {
			if copies.ProduceRecord(tx, &r) != nil {
				return errors.New("an error that hides its cause")
			}
			return nil
		})
	})
	p.recoverAfter(w, 2)
	copied := first(w, "copies", schema.JSON[order](w.registry), 1)[0]
	w.same(copied.Value, order{Cents: 1})
	w.same(copied.Headers, []kgo.RecordHeader{{Key: "origin", Value: []byte("java")}})
	w.ok(stop())
	w.noRecords("orders.dead-letters")
}

func TestTablesAndReadersWait(t *testing.T) {
	w := newWorld(t)
	w.ok(topic(w, "orders", schema.Avro[order](w.registry)).Produce(w.ctx, "k", order{Cents: 1}))
	p := w.newProxy(0)
	orders := topic(w, "orders", schema.Avro[order](p.registry))
	table := must(orders.Table(w.ctx))
	defer table.Close()

	p.status.Store(http.StatusUnauthorized)
	produceWithHeader(w, "orders", "k", schema.Avro[order], order{Cents: 2})
	w.fails(table.Sync(w.ctx), schema.ErrUnavailable, "login")
	w.fails(table.Err(), schema.ErrUnavailable)
	if row, _ := table.Get("k"); row.Cents != 1 {
		t.Errorf("the row is %+v, want it unchanged", row)
	}
	var last error
	for _, last = range orders.Read(w.ctx, sdk.ReadOptions{}) {
		if errors.Is(last, sdk.ErrUndecodable) {
			t.Fatal(last)
		}
	}
	w.fails(last, schema.ErrUnavailable)

	p.status.Store(http.StatusServiceUnavailable)
	wait.Until(w, time.Minute, "the end of the refusal", func() bool {
		return table.Err() == nil || !strings.Contains(table.Err().Error(), "login")
	})
	read := make(chan int, 1)
	go func() { read <- len(records(w, "orders", schema.Avro[order](p.registry))) }()
	p.recoverAfter(w, 2)
	w.ok(table.Sync(w.ctx))
	if row, _ := table.Get("k"); row.Cents != 2 || <-read != 2 {
		t.Errorf("the row is %+v, or a record is missing", row)
	}
}

func TestProducersShareOneWait(t *testing.T) {
	w := newWorld(t)
	p := w.newProxy(http.StatusServiceUnavailable)
	orders := topic(w, "orders", schema.Avro[order](p.registry))
	var all sync.WaitGroup
	for range 50 {
		all.Go(func() {
			if err := orders.Produce(w.ctx, "", order{}); err != nil {
				t.Error(err)
			}
		})
	}
	p.recoverAfter(w, 2)
	all.Wait()
	if n := p.passed.Load(); n > 14 { // a lookup, a registration, and the checks of a minute
		t.Errorf("50 producers have sent %d requests", n)
	}
	p.status.Store(http.StatusServiceUnavailable)
	w.ok(orders.Produce(w.ctx, "", order{}))
}

// The proxy's clients would wait ten minutes for an answer.
func TestWaitsEnd(t *testing.T) {
	w := newWorld(t)
	w.ok(topic(w, "orders", schema.Avro[order](w.registry)).Produce(w.ctx, "k", order{}))
	waiting := func(run func(context.Context, *sdk.Topic[order]) error, client *sdk.Client) (*proxy, func() error, chan struct{}) {
		p, ended := w.newProxy(silent), make(chan struct{})
		stop := w.background(func(ctx context.Context) error {
			defer close(ended)
			return run(ctx, sdk.NewTopic(client, "orders", schema.Avro[order](p.registry)))
		})
		wait.Until(w, time.Minute, "a request", func() bool { return p.failed.Load() > 0 })
		return p, stop, ended
	}
	produce := func(ctx context.Context, t *sdk.Topic[order]) error { return t.Produce(ctx, "", order{}) }
	consume := func(ctx context.Context, t *sdk.Topic[order]) error {
		return impatient(t).Consume(ctx, func(context.Context, sdk.Record[order]) error { return errors.New("it was decoded") })
	}
	table := func(ctx context.Context, t *sdk.Topic[order]) error {
		_, err := t.Table(ctx)
		return err
	}
	_, stop, _ := waiting(produce, w.client)
	w.fails(stop(), context.Canceled, "has not answered")
	_, stop, _ = waiting(table, w.client)
	w.fails(stop(), context.Canceled)
	_, stop, _ = waiting(consume, w.client)
	w.ok(stop())

	for _, run := range []func(context.Context, *sdk.Topic[order]) error{produce, consume, table} {
		p, stop, ended := waiting(run, w.client)
		p.registry.Close()
		<-ended
		w.fails(stop(), nil, "the client of the schema registry is closed")
	}
	client := w.connect()
	_, stop, ended := waiting(produce, client)
	w.ok(client.Close())
	<-ended
	w.fails(stop(), kgo.ErrClientClosed)
	w.noRecords("orders.dead-letters")
}

// A codec that is wrapped, or a user's own, can ask to wait or to stop too.
func TestVerdictsOfOtherCodecs(t *testing.T) {
	w := newWorld(t)
	errStop := errors.New("the key is gone")
	var calls atomic.Int32
	codec := sdk.Codec[string]{Encode: sdk.String().Encode, Decode: func(b []byte) (string, error) {
		switch {
		case string(b) == "stop":
			return "", sdk.Stop(errStop)
		case calls.Add(1)%3 != 0:
			return "", sdk.RetryAfter(0, errors.New("not yet"))
		}
		return string(b), nil
	}}
	texts := topic(w, "texts", codec)
	w.ok(texts.Produce(w.ctx, "k", "a"))
	w.same(values(records(w, "texts", codec)), []string{"a"})
	w.ok(texts.Produce(w.ctx, "k", "stop"))
	var handled []string
	w.fails(impatient(texts).Consume(w.ctx, func(_ context.Context, r sdk.Record[string]) error {
		handled = append(handled, r.Value)
		return nil
	}), errStop)
	w.same(handled, []string{"a"})
	_, err := texts.Table(w.ctx)
	w.fails(err, errStop)
	w.noRecords("texts.dead-letters")
}
