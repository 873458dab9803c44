//go:build integration

package storage

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// kind is a kind of topic or stream. Its writer takes the steps 1, 2, 3 and so on, one after the
// other, so the number of steps determines every state that the cluster has had.
type kind struct {
	name string
	// create returns the writer.
	create func(c *bothPorts) (step func(ctx context.Context, n int) error)
	// check returns after how many steps the restored state was that of the cluster, and fails if it
	// never was. At least so many steps were finished before the backup.
	check func(c *bothPorts, least int) (steps int)
}

// bothPorts is a node with a client for Kafka and one for NATS.
type bothPorts struct {
	*cluster
	js jetstream.JetStream
}

func startBothPorts(t *testing.T, env []string, settings ...string) *bothPorts {
	places := []broker.Place{{Data: t.TempDir(), Env: env, NATS: true}}
	c := &cluster{t: t, env: env, Cluster: broker.NewCluster(t, places, slices.Concat(small, []string{"min.insync.replicas=1"}, settings)...)}
	c.kafka = c.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	c.kadm = kadm.NewClient(c.kafka)
	conn, err := nats.Connect(c.Node(1).NATS, nats.Timeout(patience))
	must(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(patience))
	must(t, err)
	return &bothPorts{c, js}
}

// writers are those of all kinds.
type writers struct {
	kinds []kind
	// done has the finished steps of each.
	done []atomic.Int64
	stop func()
}

func startWriters(c *bothPorts, kinds []kind) *writers {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	w := &writers{kinds, make([]atomic.Int64, len(kinds)), func() {
		cancel()
		running.Wait()
	}}
	c.t.Cleanup(w.stop)
	for i, k := range kinds {
		step := k.create(c)
		running.Go(func() {
			for n := 1; ctx.Err() == nil; n++ {
				if err := step(ctx, n); err != nil && ctx.Err() == nil {
					c.t.Errorf("%s, step %d: %v", k.name, n, err)
					return
				}
				w.done[i].Store(int64(n))
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	return w
}

// advance waits until each writer has taken more steps. It returns the steps before and after.
func (w *writers) advance(t *testing.T, steps int) (before, after []int) {
	for i := range w.kinds {
		before = append(before, int(w.done[i].Load()))
	}
	for i, k := range w.kinds {
		wait.NoError(t, patience, func() error {
			if done := int(w.done[i].Load()); done < before[i]+steps && !t.Failed() {
				return fmt.Errorf("%s has taken %d steps", k.name, done)
			}
			return nil
		})
		after = append(after, int(w.done[i].Load()))
	}
	return before, after
}

// stallUploads returns a proxy of the server at which the first upload of records waits until it is
// resumed. stalled is closed then.
func stallUploads(t *testing.T, s3 *servers.S3) (endpoint string, stalled <-chan struct{}, resume func()) {
	target, err := url.Parse(s3.Endpoint)
	must(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	arrived, resumed := make(chan struct{}), make(chan struct{})
	arrive, resume := sync.OnceFunc(func() { close(arrived) }), sync.OnceFunc(func() { close(resumed) })
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/topics/") {
			arrive()
			<-resumed
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	t.Cleanup(resume)
	return proxy.URL, arrived, resume
}

// TestEveryKindIsRestoredAsTheClusterHadIt stalls a backup right after its cut, until the writers
// have replaced or removed what the cut has.
func TestEveryKindIsRestoredAsTheClusterHadIt(t *testing.T) {
	t.Parallel()
	s3 := servers.StartS3(t)
	old := startBothPorts(t, s3.Variables(),
		slices.Concat(hurried, []string{"remote.storage.url=" + urlOf(s3, "tiers"), "log.cleaner.backoff.ms=50", "log.segment.delete.delay.ms=0"})...)
	// This topic is copied first, and the others after the stall.
	old.create("AAA", 1, "cleanup.policy=compact")
	must(t, old.put(t.Context(), "AAA", "key", 1))
	kinds := slices.Concat(topicKinds(), streamKinds())
	w := startWriters(old, kinds)
	_, least := w.advance(t, 2*window)

	endpoint, stalled, resume := stallUploads(t, s3)
	url, ended := urlOf(s3, "backups"), make(chan string, 1)
	go func() {
		out, code := old.troupe("backup", "create", url, "--endpoint", endpoint, "--parallel", "1", "--throttle", "1MiB")
		ended <- fmt.Sprintf("exit code %d: %s", code, out)
	}()
	select {
	case out := <-ended:
		t.Fatal(out)
	case <-stalled:
	}
	end := old.offset("JOBS", 0, latest)
	most, _ := w.advance(t, 3*window)
	wait.NoError(t, patience, func() error {
		if start := old.offset("JOBS", 0, earliest); start < end {
			return fmt.Errorf("the work queue's log still starts at %d", start)
		}
		return nil
	})
	resume()
	if out := <-ended; !strings.HasPrefix(out, "exit code 0") || strings.Contains(out, "warning") {
		t.Fatal(out)
	}
	w.stop()
	old.Node(1).Kill()
	verify := broker.Command(t, "backup", "verify", url)
	verify.Env = append(verify.Env, s3.Variables()...)
	if out, err := verify.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	c := startBothPorts(t, s3.Variables(), "log.initial.task.delay.ms=3600000")
	if out, code := c.troupe("restore", url); code != 0 {
		t.Fatal(out)
	}
	for i, k := range kinds {
		t.Run(k.name, func(t *testing.T) {
			restored := *c.cluster
			restored.t = t
			// One more step than counted was under way.
			if steps := k.check(&bothPorts{&restored, c.js}, least[i]); steps < least[i] || steps > most[i]+1 {
				t.Errorf("the state is that after %d steps, and the cut was between %d and %d", steps, least[i], most[i]+1)
			}
		})
	}
}
