//go:build integration

// Package codecs tests package sdk/schema with a broker and its registry. The tests are not in that
// package, because the broker's dependencies would enter the go.sum of programs that use it.
package codecs

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/tests/wait"
)

// world is a broker with a client, and with a client of its registry.
type world struct {
	*testing.T
	ctx      context.Context
	cluster  *embed.Cluster
	client   *sdk.Client
	registry *schema.Registry
	api      *sr.Client
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	w := &world{T: t, ctx: ctx, cluster: embed.Start(t, embed.Registry(), embed.Set("group.initial.rebalance.delay.ms", "0"))}
	w.client = w.connect()
	w.registry = w.registryAt(w.cluster.RegistryURL())
	w.api = must(sr.NewClient(sr.URLs(w.cluster.RegistryURL()), sr.HTTPClient(&http.Client{})))
	return w
}

func (w *world) connect() *sdk.Client {
	client := must(sdk.Connect(w.ctx, strings.Join(w.cluster.Addrs(), ",")))
	w.Cleanup(func() { client.Close() })
	return client
}

func (w *world) registryAt(address string) *schema.Registry {
	r := must(schema.Connect(w.ctx, address))
	w.Cleanup(r.Close)
	return r
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (w *world) ok(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// fails checks that an error wraps a cause, unless that is nil, and has some texts.
func (w *world) fails(err, cause error, texts ...string) {
	w.Helper()
	if err == nil || cause != nil && !errors.Is(err, cause) {
		w.Fatalf("the error is %v, want %v %q", err, cause, texts)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			w.Errorf("the error is %q, want one with %q", err, text)
		}
	}
}

// topic returns a topic with one partition.
func topic[V any](w *world, name string, codec sdk.Codec[V]) *sdk.Topic[V] {
	t := sdk.NewTopic(w.client, name, codec)
	w.ok(t.Ensure(w.ctx, sdk.TopicSpec{Partitions: 1}))
	return t
}

// records returns all records of a topic.
func records[V any](w *world, name string, codec sdk.Codec[V]) (all []sdk.Record[V]) {
	w.Helper()
	for r, err := range topic(w, name, codec).Read(w.ctx, sdk.ReadOptions{UntilEnd: true}) {
		w.ok(err)
		all = append(all, r)
	}
	return all
}

// first waits for some records of a topic.
func first[V any](w *world, name string, codec sdk.Codec[V], count int) (all []sdk.Record[V]) {
	w.Helper()
	for r, err := range sdk.NewTopic(w.client, name, codec).Read(w.ctx, sdk.ReadOptions{}) {
		w.ok(err)
		all = append(all, r)
		if len(all) == count {
			return all
		}
	}
	w.Fatalf("%s has %d records, want %d", name, len(all), count)
	return nil
}

// noRecords checks that a topic is missing or empty.
func (w *world) noRecords(name string) {
	w.Helper()
	for r, err := range sdk.NewTopic(w.client, name, sdk.Bytes()).Read(w.ctx, sdk.ReadOptions{UntilEnd: true}) {
		if err == nil {
			w.Errorf("%s has the record %q with the headers %s", name, r.Value, r.Headers)
		}
	}
}

// produceWithHeader writes a record as clients do that name the schema by its GUID in a header.
func produceWithHeader[V any](w *world, name, key string, codec func(*schema.Registry, ...schema.Option) sdk.Codec[V], value V) {
	encoded := must(codec(w.registry, schema.Subject(name+"-value")).Encode(value))
	_, payload, _ := wire.Cut(encoded)
	latest := must(w.api.SchemaByVersion(w.ctx, name+"-value", -1))
	guid, _ := wire.ParseGUID(latest.GUID)
	header := wire.SchemaID{IsGUID: true, GUID: guid}.Append(nil)
	if latest.Type == sr.TypeProtobuf {
		indexes, rest, _ := wire.CutIndexes(payload)
		header, payload = wire.AppendIndexes(header, indexes), rest
	}
	headers := []kgo.RecordHeader{{Key: wire.ValueHeader, Value: header}, {Key: "origin", Value: []byte("java")}}
	w.ok(topic(w, name, sdk.Bytes()).ProduceRecord(w.ctx, &sdk.Record[[]byte]{Key: key, Value: payload, Headers: headers}))
}

// proxy stands before a registry, and fails on request.
type proxy struct {
	// status is the status of each response. 0 passes requests on, and silent answers none.
	status atomic.Int32
	// failed and passed count requests.
	failed, passed atomic.Int32
	registry       *schema.Registry
}

const silent = -1

// newProxy returns a proxy with a client whose caches are empty.
func (w *world) newProxy(status int32) *proxy {
	p := &proxy{}
	forward := httputil.NewSingleHostReverseProxy(must(url.Parse(w.cluster.RegistryURL())))
	server := httptest.NewServer(http.HandlerFunc(func(to http.ResponseWriter, q *http.Request) {
		status := p.status.Load()
		if status == 0 {
			p.passed.Add(1)
			forward.ServeHTTP(to, q)
			return
		}
		p.failed.Add(1)
		if status == silent {
			<-w.Context().Done()
			return
		}
		http.Error(to, "<html>not now</html>", int(status))
	}))
	w.Cleanup(server.Close)
	p.registry = must(schema.ConnectWith(w.ctx, server.URL, map[string]string{"schema.registry.http.read.timeout.ms": "600000"}))
	w.Cleanup(p.registry.Close)
	p.status.Store(status)
	p.passed.Store(0)
	return p
}

// recoverAfter ends the failure when some requests have met it.
func (p *proxy) recoverAfter(w *world, requests int32) {
	w.Helper()
	before := p.failed.Load()
	wait.Until(w, time.Minute, "requests to the registry", func() bool { return p.failed.Load() >= before+requests })
	p.status.Store(0)
}

// background runs a function until the test ends, or stop is called.
func (w *world) background(run func(context.Context) error) (stop func() error) {
	ctx, cancel := context.WithCancel(w.ctx)
	result := make(chan error, 1)
	go func() { result <- run(ctx) }()
	stop = sync.OnceValue(func() error {
		cancel()
		return <-result
	})
	w.Cleanup(func() { stop() })
	return stop
}

type order struct {
	ID    string `avro:"id" json:"id"`
	Cents int64  `avro:"cents" json:"cents"`
}
