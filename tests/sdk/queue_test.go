//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

// jobLog has the jobs whose handlers have begun, as VALUE/ATTEMPT.
type jobLog struct {
	mu    sync.Mutex
	begun []string
}

func (l *jobLog) list() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.begun)
}

// work runs a worker beside the test. With a nil handler all jobs succeed.
func (l *jobLog) work(t *testing.T, queue *sdk.Queue[string], handle func(context.Context, sdk.Record[string]) error) *task {
	return background(t, func(ctx context.Context) error {
		return queue.Work(ctx, func(ctx context.Context, job sdk.Record[string]) error {
			l.mu.Lock()
			l.begun = append(l.begun, fmt.Sprint(job.Value, "/", job.Attempt))
			l.mu.Unlock()
			if handle == nil {
				return nil
			}
			return handle(ctx, job)
		})
	})
}

func (l *jobLog) await(t *testing.T, count int) {
	t.Helper()
	eventually(t, time.Minute, fmt.Sprint(count, " jobs have begun"), func() bool { return len(l.list()) >= count })
}

func (l *jobLog) check(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(l.list(), " "); got != want {
		t.Errorf("the jobs are %q, want %q", got, want)
	}
}

// jobQueue returns the queue of the topic "jobs" for a new client.
func jobQueue(t *testing.T, c *chaos.Cluster, parallel int) *sdk.Queue[string] {
	queue := texts(connect(t, c), "jobs").Queue("workers")
	queue.Parallel = parallel
	return queue
}

// writeJobs creates the topic "jobs" with one partition.
func writeJobs(c *chaos.Cluster, values ...string) {
	c.CreateTopic("jobs", 1)
	for _, value := range values {
		c.Write("jobs", kgo.StringRecord(value))
	}
}

// runFor is a job that takes a time, unless its context ends.
func runFor(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func TestQueueRenewsLockOfSlowJobBesideOthers(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c, "slow", "a", "b", "c")
		var jobs jobLog
		slow := make(chan error, 5)
		jobs.work(t, jobQueue(t, c, 2), func(ctx context.Context, job sdk.Record[string]) error {
			if job.Value == "slow" {
				slow <- runFor(ctx, 100*time.Second)
			}
			return nil
		})
		jobs.await(t, 4)
		time.Sleep(3 * time.Minute)
		if got := slices.Sorted(slices.Values(jobs.list())); strings.Join(got, " ") != "a/1 b/1 c/1 slow/1" || len(slow) != 1 || <-slow != nil {
			t.Errorf("the slow job has lost its lock: the jobs are %q", got)
		}
	})
}

// TestQueueAcquiresOnlyWhatItStarts has more brokers than slots. The first worker must leave all
// other jobs to the second.
func TestQueueAcquiresOnlyWhatItStarts(t *testing.T) {
	chaos.Run(t, chaos.Plan{}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("jobs", 6)
		var first, second jobLog
		busy := first.work(t, jobQueue(t, c, 2), func(ctx context.Context, _ sdk.Record[string]) error { return runFor(ctx, 15*time.Second) })
		time.Sleep(3 * time.Second)
		c.Write("jobs", records(60, 60)...)
		first.await(t, 2)
		if err := busy.stop(); err != nil {
			t.Fatal(err)
		}
		second.work(t, jobQueue(t, c, 1), nil)
		second.await(t, 58)
		time.Sleep(time.Second)
		all := slices.Concat(first.list(), second.list())
		if len(first.list()) != 2 || len(all) != 60 || slices.ContainsFunc(all, func(job string) bool { return !strings.HasSuffix(job, "/1") }) {
			t.Errorf("the first worker has run %q, and the second %q", first.list(), second.list())
		}
	})
}

func TestQueuePriorityDelayAndTTL(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c, "first", "second")
		topic := texts(connect(t, c), "jobs")
		queue := jobQueue(t, c, 1)
		queue.Settings = map[string]string{"share.priority.enable": "true", "share.delay.max.ms": "3600000", "share.record.ttl.ms": "3600000"}
		var jobs jobLog
		jobs.work(t, queue, func(ctx context.Context, _ sdk.Record[string]) error { return runFor(ctx, 5*time.Second) })
		jobs.await(t, 1)
		ctx := t.Context()
		err := errors.Join(topic.Enqueue(ctx, "", "at", sdk.DeliverAt(time.Now().Add(time.Minute))), topic.Enqueue(ctx, "", "delayed", sdk.Delay(40*time.Second)),
			topic.Enqueue(ctx, "", "expired", sdk.TTL(time.Second)), topic.Enqueue(ctx, "", "urgent", sdk.Priority(9)))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(39 * time.Second)
		jobs.check(t, "first/1 urgent/1 second/1")
		jobs.await(t, 5)
		jobs.check(t, "first/1 urgent/1 second/1 delayed/1 at/1")
	})
}

func TestQueueEndsContextWithLock(t *testing.T) {
	for name, harm := range map[string]func(*chaos.Cluster){
		"reset":   func(c *chaos.Cluster) { c.ResetClients(1) },
		"silence": (*chaos.Cluster).CutOffClients,
	} {
		t.Run(name, func(t *testing.T) {
			oneNode(t, func(t *testing.T, c *chaos.Cluster) {
				writeJobs(c, "job")
				var jobs jobLog
				causes := make(chan error, 1)
				jobs.work(t, jobQueue(t, c, 1), func(ctx context.Context, job sdk.Record[string]) error {
					if job.Attempt == 1 {
						causes <- runFor(ctx, 30*time.Second)
					}
					return nil // it counts only with the lock
				})
				jobs.await(t, 1)
				harm(c)
				if cause := <-causes; !errors.Is(cause, sdk.ErrLockLost) {
					t.Errorf("the handler's context ends with %v", cause)
				}
				c.Heal()
				jobs.await(t, 2)
				jobs.check(t, "job/1 job/2")
			})
		})
	}
}

func TestQueueStopsGracefully(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c, "short", "long", "waiting")
		queue := jobQueue(t, c, 2)
		queue.Grace = 50 * time.Second // more than a lock lasts
		var first, second jobLog
		worker := first.work(t, queue, func(ctx context.Context, job sdk.Record[string]) error {
			return runFor(ctx, map[string]time.Duration{"short": 40 * time.Second, "long": time.Hour}[job.Value])
		})
		first.await(t, 2)
		if err := worker.stop(); err != nil {
			t.Fatal(err)
		}
		c.Kill(1) // the acknowledgements are confirmed
		c.Heal()
		second.work(t, jobQueue(t, c, 1), nil)
		second.await(t, 2)
		time.Sleep(time.Minute)
		second.check(t, "long/2 waiting/1")
	})
}

func TestQueueTimeout(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c, "job")
		queue := jobQueue(t, c, 1)
		queue.Timeout = 10 * time.Second
		var jobs jobLog
		worker := jobs.work(t, queue, func(ctx context.Context, job sdk.Record[string]) error {
			if job.Attempt == 2 {
				ctx = t.Context() // the handler is stuck
			}
			return runFor(ctx, time.Hour)
		})
		if err := worker.result(time.Minute); err == nil || !strings.Contains(err.Error(), "must return when its context ends") {
			t.Errorf("the worker ends with %v", err)
		}
		jobs.check(t, "job/1 job/2")
	})
}

func TestQueueFollowsItsTopic(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		var jobs jobLog
		jobs.work(t, jobQueue(t, c, 4), nil) // it creates the topic
		time.Sleep(5 * time.Second)
		c.Write("jobs", kgo.StringRecord("old"))
		jobs.await(t, 1)
		c.RecreateTopic("jobs")
		c.Write("jobs", kgo.StringRecord("new"))
		jobs.await(t, 2)
		c.AddPartitions("jobs", 2)
		if err := texts(connect(t, c), "jobs").ProduceTo(t.Context(), 2, &sdk.Record[string]{Value: "added"}); err != nil {
			t.Fatal(err)
		}
		jobs.await(t, 3)
		jobs.check(t, "old/1 new/1 added/1")
	})
}

func TestQueueEndsWithItsClient(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c, "job")
		client := connect(t, c)
		var jobs jobLog
		worker := jobs.work(t, texts(client, "jobs").Queue("workers"), nil)
		jobs.await(t, 1)
		client.Close()
		if err := worker.result(time.Minute); !errors.Is(err, kgo.ErrClientClosed) {
			t.Errorf("the worker ends with %v", err)
		}
	})
}

func TestQueueSkipsAbortedJobs(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c)
		producer := c.NewClient(kgo.TransactionalID("aborter"), kgo.DefaultProduceTopic("jobs"))
		err := errors.Join(producer.BeginTransaction(), producer.ProduceSync(t.Context(), kgo.StringRecord("aborted")).FirstErr(),
			producer.EndTransaction(t.Context(), kgo.TryAbort))
		if err != nil {
			t.Fatal(err)
		}
		c.Write("jobs", kgo.StringRecord("job"))
		var jobs jobLog
		jobs.work(t, jobQueue(t, c, 1), nil)
		jobs.await(t, 1)
		jobs.check(t, "job/1")
	})
}

// TestQueueWithFewRights has a user who may only read the group, and later not even that.
func TestQueueWithFewRights(t *testing.T) {
	settings := map[string]string{"authorizer.class.name": "acl", "allow.everyone.if.no.acl.found": "true"}
	chaos.Run(t, chaos.Plan{Nodes: 1, Settings: settings}, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c)
		addRule := func(rule *kadm.ACLBuilder) {
			rule = rule.Groups("workers").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
			if _, err := kadm.NewClient(c.NewClient()).CreateACLs(t.Context(), rule); err != nil {
				t.Fatal(err)
			}
		}
		addRule(kadm.NewACLs().Allow("User:ANONYMOUS"))
		var jobs jobLog
		configured := jobQueue(t, c, 1)
		configured.Settings = map[string]string{"share.priority.enable": "true"}
		failsWith(t, jobs.work(t, configured, nil).result(time.Minute), "AlterConfigs")
		worker := jobs.work(t, jobQueue(t, c, 1), nil)
		time.Sleep(10 * time.Second)
		c.Write("jobs", kgo.StringRecord("job"))
		jobs.await(t, 1)
		addRule(kadm.NewACLs().Deny("User:ANONYMOUS").DenyHosts("*"))
		failsWith(t, worker.result(time.Minute), "queue workers", "the right to read the group")
	})
}
