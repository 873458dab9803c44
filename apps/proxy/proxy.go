// Package proxy lets programs write and read records over HTTP. It takes records in the format of
// Confluent's REST Proxy v2, and serves fetches without sessions. It is a client of any Kafka
// cluster, and logs in there as its caller.
package proxy

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/internal/client/metric"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/transport/audit"
)

const (
	// Listener is the name of the proxy in the audit log.
	Listener = "PROXY"
	// Connections is how many connections the port must allow.
	Connections = 8 * requestSlots
	// requestSlots is how many fetches are served at a time, and how many other requests.
	requestSlots = 512
	// brokerTimeout limits the requests for metadata, schemas and one round of a fetch.
	brokerTimeout = 10 * time.Second

	mediaType = "application/vnd.kafka.v2+json"
)

//go:embed openapi.json
var openAPI []byte

// Options configure a proxy.
type Options struct {
	// Brokers must have KafkaOptions.
	Brokers *callers.Brokers
	// DeliveryTimeout is how long the brokers may take to acknowledge the records of a request.
	DeliveryTimeout time.Duration
	// IsKnown reports whether a request is from this machine, or for a name that the operator lists.
	IsKnown func(*http.Request) bool
	// OriginOf returns where a login comes from.
	OriginOf func(*http.Request) callers.Origin
	// Hold keeps the connection of a request open.
	Hold  func(*http.Request) (release func())
	Audit *audit.Log
}

// Proxy is the handler of all routes.
type Proxy struct {
	http.Handler
	gate    gate
	monitor monitor
	hold    func(*http.Request) (release func())
	memory  *budget
	// stopping ends when Stop is called. Each request holds serving for reading.
	stopping context.Context
	stop     context.CancelFunc
	serving  sync.RWMutex
}

// exchange is a request that was admitted.
type exchange struct {
	w      http.ResponseWriter
	r      *http.Request
	caller *caller
	// share is the name under which the request takes slots.
	share  string
	memory lease
	// written and fetched count records, for the metrics.
	written, fetched int
}

// New returns a proxy. It connects to nobody before its first request.
func New(o Options) (*Proxy, error) {
	if err := checkDurability(o.Brokers.Operator); err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	p := &Proxy{Handler: mux, hold: o.Hold, memory: newBudget(memory.Limit()),
		gate: gate{options: o, slots: callers.NewSlots(loginSlots)}}
	p.stopping, p.stop = context.WithCancel(context.Background())
	p.monitor = monitor{brokers: o.Brokers, clients: p.gate.pool.Len, stopping: p.stopping, counts: metric.Samples{}}
	// Each slot holds a broker's response.
	slots := int(shares.ProxyFetches.Of(memory.Limit()) / batchBytesMax)
	reader := fetcher{slots: callers.NewSlots(slots), stopping: p.stopping}
	fetches, others := callers.NewSlots(requestSlots), callers.NewSlots(requestSlots)

	const topic, partition = "/topics/{topic}", "/topics/{topic}/partitions/{partition}"
	for pattern, handler := range map[string]http.HandlerFunc{
		"POST " + topic:                 p.route("produce", others, produce),
		"POST " + partition:             p.route("produce", others, produce),
		"GET " + partition + "/records": p.route("fetch", fetches, reader.serve),
		"GET /brokers":                  p.route("metadata", others, asJSON(listBrokers)),
		"GET /topics":                   p.route("metadata", others, asJSON(listTopics)),
		"GET " + topic:                  p.route("metadata", others, asJSON(showTopic)),
		"GET " + topic + "/partitions":  p.route("metadata", others, asJSON(listPartitions)),
		"GET " + partition:              p.route("metadata", others, asJSON(showPartition)),
		"GET " + partition + "/offsets": p.route("metadata", others, asJSON(showOffsets)),
		"GET /healthz":                  serveHealth,
		"GET /healthy":                  serveHealth, // Strimzi's probes use this and the next
		"GET /ready":                    p.monitor.serveReadiness,
		"GET /readyz":                   p.monitor.serveReadiness,
		"GET /metrics":                  p.monitor.serveMetrics,
		"GET /openapi.json":             answer("application/json", openAPI),
	} {
		mux.Handle(pattern, handler)
		mux.Handle(pattern+"/{$}", handler)
	}
	mux.Handle("GET /{$}", answer(mediaType, []byte("{}"))) // load balancers check this at Confluent
	mux.Handle("/consumers/", problemf(codeNotImplemented, "there are no consumer instances: "+
		"use GET %s/records, or let 'troupe queue work --url' post records to your service", partition))
	mux.Handle("/v3/", problemf(codeNotImplemented, "the v3 API is not supported: use v2's POST %s", topic))
	return p, nil
}

// Stop refuses new requests, ends the waits of fetches, and returns when all requests have ended.
func (p *Proxy) Stop() {
	p.stop()
	p.serving.Lock()
}

// route returns a handler that calls serve with the caller's clients.
func (p *Proxy) route(operation string, slots *callers.Slots, serve func(*exchange) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		began, status := time.Now(), http.StatusOK
		x := &exchange{w: w, r: r, memory: lease{from: p.memory}}
		defer x.memory.release()
		if err := p.admit(x, slots, serve); err != nil {
			failure := problemOf(err)
			if x.caller != nil {
				x.memory.release()
				discardBody(r)
			}
			failure.ServeHTTP(w, r)
			status = failure.status()
		}
		p.monitor.count(operation, status, x, time.Since(began))
	}
}

func (p *Proxy) admit(x *exchange, slots *callers.Slots, serve func(*exchange) error) error {
	if !p.serving.TryRLock() {
		return problemf(codeUnavailable, "the proxy is stopping")
	}
	defer p.serving.RUnlock()
	c, done, err := p.gate.enter(x.r)
	if err != nil {
		return err
	}
	defer done()
	x.caller = c
	x.share = cmp.Or(c.principal, p.gate.options.OriginOf(x.r).Network)
	release, ok := slots.Take(x.r.Context(), x.share)
	if !ok {
		return errBusy
	}
	defer release()
	defer p.hold(x.r)()
	return serve(x)
}

// brokerContext does not end with an HTTP request. franz-go would then close a connection that the
// caller's other requests use.
func brokerContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), brokerTimeout)
}

func serveHealth(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "alive") }

func answer(contentType string, body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { respond(w, http.StatusOK, contentType, body) }
}

func respond(w http.ResponseWriter, status int, contentType string, body []byte) {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(body) // the caller has left
}
