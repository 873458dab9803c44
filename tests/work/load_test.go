//go:build integration

package work

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// limitedService takes a number of jobs in each second. Like most services, it finishes a job
// whose caller has gone.
type limitedService struct {
	rate     int
	duration func(job int) time.Duration

	mu                      sync.Mutex
	second                  int64
	used, refused, overlaps int
	running, runs           map[int]int
}

func (s *limitedService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	job, _ := strconv.Atoi(string(body))
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now().Unix(); now != s.second {
		s.second = now
		s.used = 0
	}
	if s.used++; s.used > s.rate {
		s.refused++
		w.Header().Set("Retry-After", "1")
		w.WriteHeader([]int{http.StatusTooManyRequests, http.StatusServiceUnavailable}[job%2])
		return
	}
	s.overlaps += s.running[job]
	s.running[job]++
	s.mu.Unlock()
	time.Sleep(s.duration(job))
	s.mu.Lock()
	s.running[job]--
	s.runs[job]++
}

func (s *limitedService) done() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.runs)
}

// listen serves until the returned listener is closed. Running requests then go on.
func (q *queue) listen(address string, handler http.Handler) net.Listener {
	listener, err := net.Listen("tcp", address)
	q.must(err)
	server := &http.Server{Handler: handler}
	server.SetKeepAlivesEnabled(false)
	go server.Serve(listener)
	q.Cleanup(func() { server.Close() })
	return listener
}

// A long request runs at each reload, and lasts longer than the reload and --grace together.
func TestRateLimitReloadsAndLongRequestsCostNoJob(t *testing.T) {
	t.Parallel()
	const reloads = 5
	jobs, rate, long, flags := 600, 50, 5*time.Second, []string{"--grace", "100ms"}
	if os.Getenv("TROUPE_LONG") != "" {
		jobs, rate, long, flags = 10_000, 200, 30*time.Second, nil
	}
	service := &limitedService{rate: rate, running: map[int]int{}, runs: map[int]int{}}
	service.duration = func(job int) time.Duration {
		if job%(jobs/10) == 0 {
			return long
		}
		return 0
	}
	q := newQueue(t)
	var records []*kgo.Record
	for job := range jobs {
		records = append(records, kgo.StringRecord(fmt.Sprint(job)))
	}
	q.send(records...)
	addresses, err := freeport.Find(1)
	q.must(err)
	listener := q.listen(addresses[0], service)
	q.work(append(flags, "--url", "http://"+addresses[0])...)
	for reload := 1; reload <= reloads; reload++ {
		wait.Until(t, patience, "progress", func() bool { return service.done() >= reload*jobs/(reloads+3) })
		pauses := func() int { return strings.Count(q.read("log"), "taking no jobs") }
		before := pauses()
		q.must(listener.Close())
		wait.Until(t, patience, "a pause", func() bool { return pauses() > before })
		listener = q.listen(addresses[0], service)
	}
	q.awaitEnd(nil)
	service.mu.Lock()
	defer service.mu.Unlock()
	runs := 0
	for _, count := range service.runs {
		runs += count
	}
	t.Logf("%d jobs, %d runs, %d refusals", jobs, runs, service.refused)
	if len(service.runs) != jobs || runs != jobs || service.overlaps > 0 || service.refused == 0 {
		t.Errorf("%d jobs are done, and %d ran twice at once", len(service.runs), service.overlaps)
	}
	q.awaitText("log", "slowing down for the service: HTTP")
}
