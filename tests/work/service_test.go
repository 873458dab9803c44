//go:build integration

package work

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

func (q *queue) serve(handle func(w http.ResponseWriter, r *http.Request, body string)) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		handle(w, r, string(body))
	}))
	q.Cleanup(s.Close)
	return s.URL
}

func TestLateResponseDecides(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	q.sendValues("slow")
	var calls atomic.Int32
	q.work("--job-timeout", "100ms", "--url", q.serve(func(http.ResponseWriter, *http.Request, string) {
		calls.Add(1)
		time.Sleep(2 * time.Second)
	}))
	q.awaitEnd(nil)
	if calls.Load() != 1 {
		t.Errorf("the job has run %d times", calls.Load())
	}
}

func TestStatusDecides(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	q.sendValues("200", "202", "302", "400", "422", "429", "500", "503")
	var mu sync.Mutex
	calls, ids := map[string]int{}, map[string]time.Time{}
	q.work("--url", q.serve(func(w http.ResponseWriter, r *http.Request, body string) {
		mu.Lock()
		defer mu.Unlock()
		id := r.Header.Get("Idempotency-Key")
		isLoad := body == "429" || body == "503"
		if isLoad && time.Since(ids[id]) < 2*time.Second {
			t.Error("Retry-After is not obeyed")
		}
		calls[body]++
		ids[id] = time.Now()
		status, _ := strconv.Atoi(body)
		if isLoad && calls[body] > 2 { // as often as a job may fail
			return
		}
		w.Header().Set("Location", "/login?token=secret")
		w.Header().Set("Retry-After", "2")
		http.Error(w, "because", status)
	}))
	q.awaitEnd(map[string]string{"302": "HTTP 302 Found to /login: because", "400": "Bad Request: because",
		"422": "422", "500": "500"})
	mu.Lock()
	defer mu.Unlock()
	q.equal(fmt.Sprint(len(ids), calls), "8 map[200:1 202:1 302:2 400:1 422:1 429:3 500:2 503:3]")
}

func TestRequestHeaders(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	header := func(name, value string) []kgo.RecordHeader {
		return []kgo.RecordHeader{{Key: name, Value: []byte(value)}}
	}
	q.send(&kgo.Record{Key: []byte("ü\r\n"), Value: []byte(" {}"), Headers: header("Authorization", "other")},
		&kgo.Record{Headers: header("content-type", "a\nb")}, &kgo.Record{Headers: header("content-type", "text/csv")})
	q.write("headers", "\ufeffAuthorization: Bearer t\r\n\r\n")
	seen := make(chan string, 3)
	url := q.serve(func(_ http.ResponseWriter, r *http.Request, _ string) {
		seen <- fmt.Sprint(r.Header["Authorization"], r.Header["Content-Type"], r.Header["Job-Key"])
	})
	q.work("--parallel", "1", "-H", "@headers", "--url", url)
	q.awaitEnd(nil)
	q.equal(<-seen, "[Bearer t] [application/json] [%C3%BC%0D%0A]")
	q.equal(<-seen, "[Bearer t] [application/octet-stream] []")
	q.equal(<-seen, "[Bearer t] [text/csv] []")
}

func TestH10BehindALoadBalancer(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	var isDown atomic.Bool
	q.work("--health", "/health", "--url", q.serve(func(w http.ResponseWriter, _ *http.Request, _ string) {
		if isDown.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	q.awaitText("log", "taking jobs")
	isDown.Store(true)
	q.sendValues(strings.Split(strings.Repeat("x", 50), "")...)
	q.awaitText("log", "taking no jobs for now: /health answers with 502")
	q.awaitIdle(50, 0)
	isDown.Store(false)
	q.awaitEnd(nil)
}

func TestUntrustedCertificateGetsNoJob(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t, quickRetries...), httptest.NewTLSServer(http.NotFoundHandler())
	defer s.Close()
	q.sendValues("job")
	q.work("--url", s.URL)
	q.awaitText("log", "taking no jobs for now: tls: failed to verify")
}

// runNode keeps the Node.js service running until the returned function kills it.
func (q *queue) runNode(address string) (kill func()) {
	_, port, _ := net.SplitHostPort(address)
	script, _ := filepath.Abs("testdata/service.js")
	ctx, cancel := context.WithCancel(q.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			cmd := exec.CommandContext(ctx, "node", script, port)
			cmd.Dir = q.dir
			cmd.Run()
		}
	})
	q.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// The outage is longer than all retries of a job, also when it is short.
func TestH10NodeServiceThroughDeploysAndAnOutage(t *testing.T) {
	t.Parallel()
	const jobs, keys = 10_000, 100
	q := newQueue(t, "-c", "share.key.order.enable=true", "-c", "share.retry.backoff.ms=10",
		"-c", "share.delivery.count.limit=6")
	addresses, err := freeport.Find(1)
	q.must(err)
	url := "http://" + addresses[0]
	dead := map[string]string{`{"poison":422}`: "poison", `{"poison":500}`: "poison",
		`{"poison":"crash"}`: "without a response"}
	for value := range dead {
		q.sendValues(value)
	}
	sendTo := func(from, to int) {
		var records []*kgo.Record
		for i := from; i < to; i++ {
			value := fmt.Sprintf(`{"key":%d,"number":%d}`, i%keys, i/keys)
			records = append(records, kgo.KeyStringRecord(fmt.Sprint(i%keys), value))
		}
		q.send(records...)
	}
	worker, kill := q.work("--url", url), q.runNode(addresses[0])
	for sent := 0; sent < 9000; sent += 1800 {
		sendTo(sent, sent+1800)
		wait.Until(t, patience, "progress", func() bool { return strings.Count(q.read("done"), "\n") > sent+500 })
		kill()
		kill = q.runNode(addresses[0])
		q.stop(worker)
		worker = q.work("--url", url)
	}
	q.awaitIdle(0, len(dead))
	kill()
	sendTo(9000, jobs)
	time.Sleep(time.Duration(long.Sample(t, 60, 5)) * time.Second)
	q.awaitIdle(jobs-9000, len(dead))
	q.runNode(addresses[0])
	q.awaitEnd(dead)

	var next [keys]int
	for line := range strings.Lines(q.read("done")) {
		var key, number int
		fmt.Sscan(line, &key, &number)
		if number != next[key] && number != next[key]-1 {
			t.Fatalf("key %d has job %d in the place of %d", key, number, next[key])
		}
		next[key] = number + 1
	}
	q.equal(fmt.Sprint(strings.Count(fmt.Sprint(next), fmt.Sprint(jobs/keys))), fmt.Sprint(keys))
	t.Logf("%d jobs ran twice", strings.Count(q.read("done"), "\n")-jobs)
}

func TestCutOffSuccessIsAFailure(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	q.sendValues("job")
	q.work("--url", q.serve(func(w http.ResponseWriter, _ *http.Request, _ string) {
		w.Header().Set("Content-Length", "9")
	}))
	q.awaitEnd(map[string]string{"job": "unexpected EOF"})
}
