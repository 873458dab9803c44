package main

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

//go:embed requests.txt
var requestTable string

// request is a row of requests.txt, which explains the columns.
type request struct{ flags, name, form, body string }

func (r *request) is(flag string) bool { return slices.Contains(strings.Fields(r.flags), flag) }

func (r *request) String() string {
	return strings.TrimSpace(strings.TrimPrefix(r.name, "$JS.API.") + "  " + r.form)
}

// readRequests returns the rows of requests.txt by their phase. "" has the rows without one.
func readRequests() map[string][]*request {
	phases := map[string][]*request{}
	for line := range strings.Lines(strings.ReplaceAll(requestTable, "\n    ", " ")) {
		cells := strings.Split(line, "|")
		if len(cells) == 1 || line[0] == '#' {
			continue
		}
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		r, phase := &request{cells[0], cells[1], cells[2], cells[3]}, ""
		for _, name := range []string{"login", "prepare", "fill"} {
			if r.is(name) {
				phase = name
			}
		}
		phases[phase] = append(phases[phase], r)
	}
	return phases
}

var apiKeys = func() map[string]int16 {
	keys := map[string]int16{}
	for key := range int16(kmsg.MaxKey + 1) {
		keys[kmsg.NameForKey(key)] = key
	}
	return keys
}()

// jetStreamRequest finds the requests in the broker's tables. No request lists them, so the source
// files are read.
var jetStreamRequest = regexp.MustCompile(`"((?:STREAM|CONSUMER)\.[A-Z.]+)"`)

// checkComplete returns an error for each request that the broker serves and no row sends.
func checkComplete(rows []*request, versions map[int16]int16) (err error) {
	var served []string
	for key := range versions {
		served = append(served, kmsg.NameForKey(key))
	}
	for _, file := range []string{"actors/jetstream/request.go", "actors/jetstream/streams.go"} {
		text, readErr := os.ReadFile(file)
		found := jetStreamRequest.FindAllStringSubmatch(string(text), -1)
		if found == nil {
			return errors.Join(fmt.Errorf("%s has no table of requests", file), readErr)
		}
		for _, m := range found {
			served = append(served, "$JS.API."+m[1])
		}
	}
	for _, name := range served {
		if !slices.ContainsFunc(rows, func(r *request) bool { return strings.HasPrefix(r.name+".", name+".") }) {
			err = errors.Join(err, fmt.Errorf("requests.txt lacks %s", name))
		}
	}
	return err
}

// requestSettings turn on logins and ACLs, whose checks are part of each request's cost.
var requestSettings = []string{
	"memory.limit.bytes=268435456", // the default in a container of 512 MiB
	"nats.listener=127.0.0.1:0",
	"nats.security.protocol=SASL_PLAINTEXT",
	"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
	"sasl.enabled.mechanisms=PLAIN",
	"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
		`user_admin="secret" user_app="secret";`,
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	"super.users=User:admin",
	"delegation.token.secret.key=a key that only this benchmark uses",
	"group.initial.rebalance.delay.ms=0",
}

const (
	// A request is measured in several rounds, each with other clients. The cheapest round counts,
	// since garbage collections and periodic work only add to a cost.
	rounds, clientsPerRound = 5, 8
	// roundTime is the least time for which a round repeats its request.
	roundTime = 20 * time.Millisecond
	fillers   = 16
)

// sample is what one request costs at one size.
type sample struct {
	*request
	micros, bytes float64
	err           error
}

// fillCluster sends the first rows on each connection, and the others once for each of size items.
func (b *bench) fillCluster(first, rows []*request, size int) error {
	errs := make([]error, fillers)
	var all sync.WaitGroup
	for i := range errs {
		c, err := b.connect("admin")
		if err != nil {
			return err
		}
		all.Go(func() {
			defer c.close()
			errs[i] = c.sendAll(first)
			for n := i; n < size && errs[i] == nil; n += fillers {
				c.turnTo(n)
				isLeftOut := func(r *request) bool { return r.is("half") && n >= size/2 }
				errs[i] = c.sendAll(slices.DeleteFunc(slices.Clone(rows), isLeftOut))
			}
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}

// sendAll repeats requests that meet a coordinator or a leader which is still starting.
func (c *client) sendAll(rows []*request) error {
	for _, r := range rows {
		_, err := c.send(r)
		for tries := 0; kerr.IsRetriable(err) && tries < 200; tries++ {
			time.Sleep(50 * time.Millisecond)
			_, err = c.send(r)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", r, err)
		}
	}
	return nil
}

func measureRequests(b *bench, size int) (samples []sample, err error) {
	clients := make([]*client, rounds*clientsPerRound)
	if size < 2*len(clients) {
		return nil, fmt.Errorf("the size must be at least %d", 2*len(clients))
	}
	phases := readRequests()
	// Without a collector, the APIs of client metrics are not served.
	collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer collector.Close()
	if err := b.start(append(requestSettings, "otel.client.metrics.endpoint="+collector.URL)...); err != nil {
		return nil, err
	}
	if err := b.fillCluster(slices.Concat(phases["login"], phases["prepare"]), phases["fill"], size); err != nil {
		return nil, err
	}
	for n := range clients {
		clients[n], err = b.connect("app")
		if err != nil {
			return nil, err
		}
		defer clients[n].close()
		clients[n].turnTo(n)
	}
	rows := slices.Concat(phases["login"], phases[""])
	if err := checkComplete(rows, clients[0].versions); err != nil {
		return nil, err
	}
	b.awaitIdle()
	for _, r := range rows {
		s := b.measureRequest(r, clients)
		if s.err != nil && !r.is("refused") {
			err = errors.Join(err, fmt.Errorf("%s: %w", r, s.err))
		}
		if errors.Is(s.err, io.EOF) { // all further requests would fail too
			break
		}
		samples = append(samples, s)
	}
	return samples, err
}

// awaitPause waits a few seconds at most until the broker takes less than a tenth of a core. That
// ends a garbage collection, which would otherwise last through all rounds of a request.
func (b *bench) awaitPause() {
	for range 300 {
		before := b.cpu()
		time.Sleep(roundTime / 2)
		if b.cpu()-before < roundTime.Seconds()/20 {
			return
		}
	}
}

// measureRequest has each client send a request at least once.
func (b *bench) measureRequest(r *request, clients []*client) sample {
	s := sample{request: r}
	var micros []float64
	for round := range slices.Chunk(clients, clientsPerRound) {
		b.awaitPause()
		before, began, sent := b.cpu(), time.Now(), 0
		for ; sent < len(round) || (!r.is("once") && time.Since(began) < roundTime); sent++ {
			size, err := round[sent%len(round)].send(r)
			s.bytes = float64(size)
			s.err = cmp.Or(s.err, err)
		}
		time.Sleep(roundTime / 4) // other actors may still work on a change
		micros = append(micros, (b.cpu()-before)*1e6/float64(sent))
	}
	s.micros = max(slices.Min(micros), 1)
	return s
}

// excessMax is how many times faster than the response a cost may seem to grow by noise and caches.
const excessMax = 2

// compareRequests prints the cost of each request at both sizes, the worst first.
func compareRequests(b *bench, sizes [2]int) error {
	found, err := atBothSizes(b, sizes, measureRequests)
	if err != nil {
		return err
	}
	pairs := make([][2]sample, len(found[0]))
	for i := range pairs {
		pairs[i] = [2]sample{found[0][i], found[1][i]}
	}
	excess := func(p [2]sample) float64 { return p[1].micros / p[0].micros / max(p[1].bytes/max(p[0].bytes, 1), 1) }
	slices.SortFunc(pairs, func(a, b [2]sample) int { return cmp.Compare(excess(b), excess(a)) })
	fmt.Printf("  %-44s %17s %17s\n  %-44s %8d %8d %8[5]d %8[6]d  quotient\n",
		"", "CPU µs", "response bytes", "N", sizes[0], sizes[1])
	for _, p := range pairs {
		small, large := p[0], p[1]
		var marks []string
		if excess(p) > excessMax {
			marks = append(marks, "GROWS")
		}
		if small.is("rare") {
			marks = append(marks, "rare")
		}
		if small.err != nil || large.err != nil {
			marks = append(marks, "ERROR")
		}
		fmt.Printf("  %-44s %8.0f %8.0f %8.0f %8.0f  x%.1f %s\n", small.request, small.micros, large.micros,
			small.bytes, large.bytes, excess(p), strings.Join(marks, " "))
	}
	return nil
}
