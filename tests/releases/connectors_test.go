//go:build integration

package releases

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// connectors has the settings of those that need no database. An unpacked file has a new inode and
// time of creation, so the sources need file.replaced=continue, as after a move to another disk.
// They then recognize their files by the stored checksums. The stored inodes are not tested.
var connectors = map[string]string{
	"file-source":   "connector.class=FileStreamSource file=app.log topic=from-file file.replaced=continue",
	"object-source": "connector.class=DirectorySource store.url=inbox topic=from-objects file.replaced=continue file.settle.ms=100 s3.poll.interval.ms=100",
	"webhook":       "connector.class=WebhookSource listen=${env:CONNECT_WEBHOOK} topic=from-webhook",
	"file-sink":     "connector.class=FileStreamSink topics=lines file=out.txt",
	"object-sink":   "connector.class=DirectorySink topics=lines store.url=lake format.class=bytes rotate.schedule.interval.ms=200",
	"http-sink":     "connector.class=HttpSink topics=lines http.api.url=${env:CONNECT_RECEIVER}",
}

// TestConnectorOffsets has a worker take over a release's connectors, with their stored settings
// and offsets. The release has copied the numbers up to 10, and this program copies those up to 20.
func TestConnectorOffsets(t *testing.T) {
	write := func(t *testing.T, _ release, dir string) {
		must(t, os.MkdirAll(filepath.Join(dir, "files", "inbox"), 0o755))
		s := startSystems(t, *recordProgram, dir)
		clients(s.broker.NewClient).createTopic(t, "lines", 1)
		for name, settings := range connectors {
			s.worker.create(t, name, settings+" value.converter=StringConverter")
		}
		s.copy(t, 0, 10)
		stop(t, s.broker)
	}
	withFixture(t, "connectors", 3, write, func(t *testing.T, _ release, dir string) {
		startSystems(t, thisProgram, dir).copy(t, 10, 20)
	})
}

// systems are a broker, a worker, and the other ends of its connectors.
type systems struct {
	broker *broker.Broker
	worker *worker
	// files is the worker's directory, and webhook the address of that source.
	files, webhook string

	mu sync.Mutex
	// received has the bodies that the HTTP sink has sent since the start.
	received []string
}

func startSystems(t *testing.T, program, dir string) *systems {
	s := &systems{broker: startBroker(t, program, filepath.Join(dir, "data")), files: filepath.Join(dir, "files"),
		webhook: freeAddress(t, localHost)}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a part would fail the comparison
		s.mu.Lock()
		defer s.mu.Unlock()
		s.received = append(s.received, string(body))
	}))
	t.Cleanup(receiver.Close)
	s.worker = startWorker(t, s.broker, s.files, "CONNECT_WEBHOOK="+s.webhook, "CONNECT_RECEIVER="+receiver.URL)
	return s
}

// numbers returns those from one up to but without another, as texts that sort in that order.
func numbers(from, to int) (texts []string) {
	for n := from; n < to; n++ {
		texts = append(texts, fmt.Sprint(100+n))
	}
	return texts
}

// copy gives numbers to each connector, checks that all so far have arrived once, and stops the
// worker. One object grows, and another is new. The webhook gets the earlier deliveries again.
func (s *systems) copy(t *testing.T, from, to int) {
	middle := (from + to) / 2
	s.appendLines(t, "app.log", numbers(from, to))
	s.appendLines(t, "inbox/growing.txt", numbers(from, middle))
	s.appendLines(t, fmt.Sprintf("inbox/part-%d.txt", from), numbers(middle, to))
	producer := s.broker.NewClient(t, kgo.DefaultProduceTopic("lines"))
	for _, n := range numbers(from, to) {
		produce(t, producer, kgo.StringRecord(n))
	}
	for n := range to {
		succeed(t, "POST", "http://"+s.webhook, 100+n, "Idempotency-Key", fmt.Sprint("delivery-", n))
	}
	await(t, "the copies", func() string { return s.findDifference(t, from, to) })
	for name := range connectors {
		s.worker.checkRunning(t, name)
	}
	s.worker.stop(t)
	if d := s.findDifference(t, from, to); d != "" {
		t.Errorf("after the stop, %s", d)
	}
}

func (s *systems) findDifference(t *testing.T, from, to int) string {
	c := clients(s.broker.NewClient)
	s.mu.Lock()
	received := append(numbers(0, from), s.received...)
	s.mu.Unlock()
	for name, got := range map[string][]string{
		"file-source":   c.values(t, "from-file"),
		"object-source": slices.Sorted(slices.Values(c.values(t, "from-objects"))),
		"webhook":       c.values(t, "from-webhook"),
		"file-sink":     s.readLines(t, "out.txt"),
		"object-sink":   s.readLines(t, "lake/topics/lines/*/*.bin"),
		"http-sink":     received,
	} {
		if d := difference(got, numbers(0, to)); d != "" {
			return name + ": " + d
		}
	}
	return ""
}

func (s *systems) appendLines(t *testing.T, name string, lines []string) {
	file, err := os.OpenFile(filepath.Join(s.files, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	must(t, err)
	defer file.Close()
	_, err = file.WriteString(strings.Join(lines, "\n") + "\n")
	must(t, err)
}

func (s *systems) readLines(t *testing.T, pattern string) (lines []string) {
	names, err := filepath.Glob(filepath.Join(s.files, pattern))
	must(t, err)
	for _, name := range names {
		text, err := os.ReadFile(name)
		must(t, err)
		lines = append(lines, strings.Fields(string(text))...)
	}
	return lines
}
