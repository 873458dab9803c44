//go:build integration

package memory_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	connectionsMin, connectionsMax = 400, 1000
	// valueBytesMax fits into a batch and into a NATS message.
	valueBytesMax = 900_000
	corpusBytes   = 2 << 20
	// roundsMax bounds the rounds of one client.
	roundsMax = 100_000
)

// corpus has the text of all values. Its first half hardly compresses, and its second to a
// hundredth.
var corpus = func() []byte {
	noise := make([]byte, corpusBytes/2)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	text := base64.StdEncoding.AppendEncode(nil, noise)[:corpusBytes/2]
	return append(text, strings.Repeat("Mozilla/5.0 ", corpusBytes/12)[:corpusBytes/2]...)
}()

// soak is one run. The seed draws its clients and their data, but not the timing.
type soak struct {
	*node
	random *rand.Rand
	// load ends when the clients are to begin no further round.
	load context.Context
	// rounds ends when they are to give up the current one.
	rounds  context.Context
	clients sync.WaitGroup
	kinds   []*kind
	// begun is closed when all clients exist.
	begun chan struct{}
	// connections is how many the clients open to the node and the proxy, at most.
	connections int
	proxy       string
	// acknowledged has a ledger for each topic and stream.
	acknowledged map[string]*ledger
	// finished has the jobs that workers have got.
	finished *ledger
}

// kind counts the rounds of all clients of one kind.
type kind struct {
	name         string
	done, failed atomic.Int64
	lastError    atomic.Pointer[error]
}

// ledger has a checksum of the last value of each key.
type ledger struct {
	mu   sync.Mutex
	sums map[string]uint32
}

func newLedger() *ledger { return &ledger{sums: map[string]uint32{}} }

func (l *ledger) note(key string, value []byte) {
	sum := crc32.ChecksumIEEE(value)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sums[key] = sum
}

// checkIn returns an error unless another ledger has all of this one's values.
func (l *ledger) checkIn(found *ledger) error {
	found.mu.Lock()
	defer found.mu.Unlock()
	lost, example := 0, ""
	for key, sum := range l.sums {
		if got, ok := found.sums[key]; !ok || got != sum {
			lost++
			example = key
		}
	}
	if lost > 0 {
		return fmt.Errorf("%d of %d acknowledged values are missing or differ, such as %s", lost, len(l.sums), example)
	}
	return nil
}

func TestSoak(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		for _, limitMiB := range []int{smallestMiB, 1024} {
			t.Run(fmt.Sprintf("%d-MiB-seed-%d", limitMiB, seed), func(t *testing.T) { runSoak(t, limitMiB, seed) })
		}
	}
}

func runSoak(t *testing.T, limitMiB int, seed uint64) {
	s := &soak{random: rand.New(rand.NewPCG(seed, uint64(limitMiB))), finished: newLedger(),
		acknowledged: map[string]*ledger{}, begun: make(chan struct{})}
	s.node = startNode(t, limitMiB, "remote.storage.url=file://"+t.TempDir(), "remote.storage.upload.interval.ms=1000",
		"log.retention.check.interval.ms=500")
	s.connections = connectionsMin + s.random.IntN(connectionsMax-connectionsMin+1)
	s.createTopics()
	worker, proxy := newContainer(t, "worker", limitMiB), newContainer(t, "proxy", limitMiB)
	file := s.startSink(worker)
	s.proxy = proxy.launch("proxy", "-b", s.Addr, "--listen", "127.0.0.1:0")
	programs := []*container{s.container, worker, proxy}

	var endLoad, endRounds context.CancelFunc
	s.rounds, endRounds = context.WithTimeout(t.Context(), *soakTime+3*patience)
	s.load, endLoad = context.WithCancel(s.rounds)
	defer s.clients.Wait()
	defer endRounds()
	defer endLoad()
	s.startClients()
	close(s.begun)
	s.stall()
	s.logShares()
	for _, p := range programs {
		p.checkPeak("under load")
	}
	s.awaitProgress()
	endLoad()
	s.clients.Wait()
	s.checkTopics()
	s.checkStreams()
	s.checkJobs()
	s.checkSink(file)
	s.checkBackgroundWork()
	for _, p := range programs {
		p.checkPeak("at the end")
	}
	endRounds()
	s.checkReturnedMemory()
}

func (s *soak) createTopics() {
	s.CreateTopic(s.t, "events", partitions, map[string]string{"remote.storage.enable": "true",
		"local.retention.ms": "1", "segment.bytes": "4194304"})
	s.CreateTopic(s.t, "users", partitions, map[string]string{"cleanup.policy": "compact", "segment.ms": "2000",
		"min.cleanable.dirty.ratio": "0.1"})
	s.CreateTopic(s.t, "lines", partitions, nil)
	s.CreateTopic(s.t, "posts", partitions, nil)
	s.createQueue("jobs", "share.key.order.enable=true")
	for _, name := range streams {
		s.createStream(name, time.Hour)
	}
	for _, name := range slices.Concat(topics, streams, []string{"jobs"}) {
		s.acknowledged[name] = newLedger()
	}
}

// startSink returns the file to which a worker copies the topic "lines".
func (s *soak) startSink(worker *container) string {
	dir := s.t.TempDir()
	file := filepath.Join(dir, "lines")
	url := worker.launch("connect", "worker", "-b", s.Addr, "--group", "workers", "--listen", "127.0.0.1:0",
		"--allow-dir", dir)
	_, err := call(s.t.Context(), s.newHTTPClient(), "PUT", url+"/connectors/lines/config", "application/json",
		fmt.Sprintf(`{"connector.class":"FileStreamSink","topics":"lines","file":%q,
			"value.converter":"StringConverter"}`, file))
	must(s.t, err)
	return file
}

// stall stops the node again and again, until the time of the load is over.
func (s *soak) stall() {
	between := func(least, most time.Duration) time.Duration {
		return least + time.Duration(s.random.Int64N(int64(most-least)))
	}
	for end := time.Now().Add(*soakTime); time.Now().Before(end) && s.runs(); {
		time.Sleep(between(3*time.Second, 6*time.Second))
		s.Signal(syscall.SIGSTOP)
		time.Sleep(between(time.Second, 4*time.Second))
		s.Signal(syscall.SIGCONT)
	}
	time.Sleep(2 * time.Second) // the peak follows a stall
}

// logShares shows what the load has reached.
func (s *soak) logShares() {
	if !s.runs() {
		return
	}
	descriptors, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", s.PID()))
	s.t.Logf("%d connections are drawn, and the node has %d descriptors", s.connections, len(descriptors))
	s.logMemory()
}

func (n *node) logMemory() {
	all := n.metrics()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if strings.HasPrefix(name, "troupe_memory_") && !strings.Contains(name, "_max_") && all[name] > 0 {
			n.t.Logf("%s %.0f", name, all[name])
		}
	}
}

// awaitProgress waits until every kind of client has finished further rounds.
func (s *soak) awaitProgress() {
	before := map[*kind]int64{}
	for _, k := range s.kinds {
		before[k] = k.done.Load()
	}
	err := wait.Poll(patience, func() error {
		for _, k := range s.kinds {
			if k.done.Load() == before[k] && s.runs() {
				return fmt.Errorf("the %s make no progress", k.name)
			}
		}
		return nil
	})
	for _, k := range s.kinds {
		s.t.Logf("%s: %d rounds, %d failed", k.name, k.done.Load(), k.failed.Load())
		if last := k.lastError.Load(); last != nil {
			s.t.Logf("  the last with: %v", *last)
		}
	}
	must(s.t, err)
}

// client is the state of one goroutine.
type client struct {
	*rand.Rand
	name string
	// round counts the rounds that have succeeded, so a retry has the same number.
	round int
	// valueBytes is the size of its largest values.
	valueBytes int
}

// value returns a line of text that begins with a key.
func (c *client) value(key string) []byte {
	size := c.valueBytes/2 + c.IntN(c.valueBytes/2)
	at := c.IntN(corpusBytes - size)
	return append([]byte(key+" "), corpus[at:at+size]...)
}

// round is one step of a client. It returns how many bytes it has moved.
type round func() (bytes int, err error)

// run starts the clients of a kind, which together move so many MiB a second at most. Each waits
// after a round, so they all have a request ready at the end of a stall.
func (s *soak) run(name string, count, mibPerSecond int, connect func(*client) round) {
	k := &kind{name: name}
	s.kinds = append(s.kinds, k)
	for i := range count {
		c := &client{Rand: rand.New(rand.NewPCG(s.random.Uint64(), 0)), name: fmt.Sprint("c", len(s.kinds), "-", i),
			valueBytes: []int{200, 5000, 100_000, valueBytesMax}[s.random.IntN(4)]}
		step := connect(c)
		s.clients.Go(func() {
			select {
			case <-s.begun:
			case <-s.load.Done():
			}
			for n := 0; n < roundsMax && s.load.Err() == nil; n++ {
				bytes, err := step()
				pause := time.Duration(bytes*count/mibPerSecond) * time.Second >> 20
				if err == nil {
					c.round++
					k.done.Add(1)
				} else if s.load.Err() == nil {
					k.failed.Add(1)
					k.lastError.Store(&err)
				}
				select {
				case <-s.load.Done():
				case <-time.After(max(pause, time.Duration(count)*5*time.Millisecond)):
				}
			}
		})
	}
}
