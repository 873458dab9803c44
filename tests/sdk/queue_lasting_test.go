//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

// ensuredQueue returns the queue "jobs" of EnsureQueue, with one partition and these jobs.
func ensuredQueue(t *testing.T, c *chaos.Cluster, values ...string) *sdk.Queue[string] {
	t.Helper()
	queue, err := texts(connect(t, c), "jobs").EnsureQueue(t.Context(), sdk.TopicSpec{Partitions: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range values {
		c.Write("jobs", kgo.StringRecord(value))
	}
	return queue
}

func TestQueueIsEnsuredOnce(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		var jobs jobLog
		jobs.work(t, ensuredQueue(t, c, "first"), nil)
		jobs.await(t, 1)
		ensuredQueue(t, c, "second")
		jobs.await(t, 2)
		jobs.check(t, "first/1 second/1")
		_, err := texts(connect(t, c), "jobs").EnsureQueue(t.Context(), sdk.TopicSpec{Partitions: 2})
		if !errors.Is(err, sdk.ErrTopicDiffers) {
			t.Errorf("other partitions give %v", err)
		}
	})
}

func TestQueueLetterHasLastError(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		queue := ensuredQueue(t, c, "final", "panic", "attempt 2", "Timeout")
		queue.Settings = map[string]string{"share.delivery.count.limit": "2"}
		queue.Timeout = time.Second
		new(jobLog).work(t, queue, func(ctx context.Context, job sdk.Record[string]) error {
			switch job.Value {
			case "final":
				return sdk.Final(errors.New("this is final"))
			case "panic":
				panic("a test")
			case "Timeout":
				<-ctx.Done()
				return ctx.Err()
			}
			return fmt.Errorf("attempt %d", job.Attempt)
		})
		time.Sleep(30 * time.Second)
		explained := 0
		for _, letter := range c.ReadAll("dlq.jobs") {
			t.Logf("%s: %s", letter.Value, letter.Headers)
			for _, h := range letter.Headers {
				if h.Key == protocol.DeadErrorHeader && strings.Contains(string(h.Value), string(letter.Value)) {
					explained++
				}
			}
		}
		if explained != 4 {
			t.Errorf("%d of 4 letters have their error", explained)
		}
	})
}

// TestQueueDeploysAreNoFailures stops more workers than a job has deliveries.
func TestQueueDeploysAreNoFailures(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c, "long", "paused")
		queue := jobQueue(t, c, 2)
		queue.Grace = time.Second
		for range 7 {
			var jobs jobLog
			worker := jobs.work(t, queue, func(ctx context.Context, job sdk.Record[string]) error {
				if job.Value == "paused" {
					return sdk.RetryAfter(time.Hour, errors.New("too many requests"))
				}
				return runFor(ctx, time.Hour)
			})
			jobs.await(t, 2)
			if err := worker.stop(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestQueueDefaultsOutlastShortOutage(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c)
		var done atomic.Int64
		healed := time.Now().Add(8 * time.Second)
		new(jobLog).work(t, jobQueue(t, c, 16), func(context.Context, sdk.Record[string]) error {
			if time.Now().Before(healed) {
				return errors.New("the database is away")
			}
			done.Add(1)
			return nil
		})
		time.Sleep(5 * time.Second)
		c.Write("jobs", records(2000, 1)...)
		eventually(t, time.Minute, "all jobs are done", func() bool { return done.Load() == 2000 })
	})
}

// dropWarnings counts the warnings about a group that drops jobs.
type dropWarnings struct{ atomic.Int64 }

func (*dropWarnings) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (w *dropWarnings) Log(_ kgo.LogLevel, message string, _ ...any) {
	if strings.Contains(message, "failed jobs are dropped") {
		w.Add(1)
	}
}

func TestQueueWarnsWithoutDeadLetters(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		ensuredQueue(t, c, "job")
		for group, want := range map[string]int64{"jobs": 0, "plain": 1} {
			var warnings dropWarnings
			var jobs jobLog
			jobs.work(t, texts(connect(t, c, kgo.WithLogger(&warnings)), "jobs").Queue(group), nil)
			jobs.await(t, 1)
			if warnings.Load() != want {
				t.Errorf("the group %s has %d warnings, want %d", group, warnings.Load(), want)
			}
		}
	})
}

func TestQueueLeavesItsTopicDeleted(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		writeJobs(c, "old")
		var jobs jobLog
		jobs.work(t, jobQueue(t, c, 1), nil)
		jobs.await(t, 1)
		admin := kadm.NewClient(c.NewClient())
		if _, err := admin.DeleteTopic(t.Context(), "jobs"); err != nil {
			t.Fatal(err)
		}
		jobs.work(t, jobQueue(t, c, 1), nil)
		time.Sleep(30 * time.Second)
		if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "jobs"); err != nil {
			t.Fatal(err)
		}
		if err := texts(connect(t, c), "jobs").Produce(t.Context(), "", "new"); err != nil {
			t.Fatal(err)
		}
		jobs.await(t, 2)
		jobs.check(t, "old/1 new/1")
	})
}

func TestQueueJobOutlastsLostConnections(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		queue := ensuredQueue(t, c, "job")
		var first, second jobLog
		first.work(t, queue, func(ctx context.Context, _ sdk.Record[string]) error {
			if err := runFor(ctx, time.Minute); err != nil {
				t.Errorf("the job ends with %v", err)
			}
			return nil
		})
		first.await(t, 1)
		second.work(t, queue, nil)
		for range 3 {
			time.Sleep(7 * time.Second)
			c.ResetClients(1)
		}
		time.Sleep(90 * time.Second)
		first.check(t, "job/1")
		second.check(t, "")
	})
}

// TestQueueJobsOutlastLeaderMoves has one job end after each move, also in a worker that stops.
func TestQueueJobsOutlastLeaderMoves(t *testing.T) {
	chaos.Run(t, chaos.Plan{}, func(t *testing.T, c *chaos.Cluster) {
		queue := ensuredQueue(t, c, "1s", "11s", "21s", "70s")
		queue.Grace = 2 * time.Minute
		var first, second jobLog
		worker := first.work(t, queue, func(ctx context.Context, job sdk.Record[string]) error {
			takes, _ := time.ParseDuration(job.Value)
			if err := runFor(ctx, takes); err != nil {
				t.Errorf("the job of %v ends with %v", takes, err)
			}
			return nil
		})
		first.await(t, 4)
		second.work(t, queue, nil)
		admin := kadm.NewClient(c.NewClient())
		for i, replicas := range [][]int32{{1, 2}, {2, 3}, {3, 1}, {1, 2}} {
			moved, err := admin.AlterPartitionAssignments(t.Context(),
				kadm.AlterPartitionAssignmentsReq{"jobs": {0: replicas}})
			if err := errors.Join(err, moved.Error()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
			if i == 2 {
				worker.cancel()
			}
		}
		time.Sleep(70 * time.Second)
		second.check(t, "")
		if err := worker.stop(); err != nil || len(first.list()) != 4 {
			t.Errorf("the worker has run %v, and ends with %v", first.list(), err)
		}
	})
}

// TestQueueBacklogOnOneNode compares a worker that also asks two idle nodes with one that does not.
func TestQueueBacklogOnOneNode(t *testing.T) {
	chaos.Run(t, chaos.Plan{}, func(t *testing.T, c *chaos.Cluster) {
		workOff := func(partitions, parallel int) time.Duration {
			name := fmt.Sprint("jobs-", partitions, "-", parallel)
			c.CreateTopic(name, partitions)
			c.Write(name, records(100*parallel, 1)...)
			queue := texts(connect(t, c), name).Queue(name)
			queue.Parallel = parallel
			var jobs jobLog
			defer jobs.work(t, queue, func(ctx context.Context, _ sdk.Record[string]) error {
				return runFor(ctx, 10*time.Millisecond)
			}).stop()
			jobs.await(t, 1)
			began := time.Now()
			jobs.await(t, 100*parallel)
			return time.Since(began)
		}
		for _, parallel := range []int{1, 16} {
			one, three := workOff(1, parallel), workOff(3, parallel)
			t.Logf("%d slots: %v with one node, %v with three", parallel, one, three)
			if three*8/10 > one {
				t.Error("idle nodes slow the worker")
			}
		}
	})
}
