//go:build integration

package streams_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// taskLines describes the tasks of a copy.
func taskLines(app *streams.App) string {
	var lines []string
	for _, t := range app.Status().Tasks {
		lines = append(lines, fmt.Sprint(t.Part, "/", t.Partition, " ", t.Role, " ", t.Phase, " ", t.Lag))
	}
	return strings.Join(lines, ", ")
}

// sums adds the numbers of each key of the topic "numbers".
func sums() *streams.Topology {
	t := streams.NewTopology()
	numbers := streams.From(t, "numbers", sdk.String(), sdk.JSON[int]())
	streams.Reduce(streams.GroupByKey(numbers), "sums", func(a, b int) int { return a + b }).Stream().To("sums")
	return t
}

func TestStatusShowsTasksCountsAndWhatWasRestored(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("numbers", 1)
	cluster.Write("numbers", kgo.KeyStringRecord("a", "1"), kgo.KeyStringRecord("b", "2"), kgo.KeyStringRecord("a", "x"),
		kgo.StringRecord("3"))
	first := startApp(t, cluster, sums(), streams.Config{InMemory: true, Standbys: 1})
	wait.Equal(t, time.Minute, "numbers/0 active running map[numbers:0]", func() string { return taskLines(first.App) })
	got := first.Status()
	if got.Counts != (streams.Counts{Processed: 4, Dropped: 1, DeadLetters: 1, Undecodable: 1}) || got.Commits == 0 || first.Health() != nil {
		t.Fatal(got, first.Health())
	}
	second := startApp(t, cluster, sums(), streams.Config{InMemory: true, Standbys: 1})
	wait.Equal(t, time.Minute, "numbers/0 standby running map[]", func() string { return taskLines(second.App) })
	wait.Equal(t, time.Minute, true, func() bool {
		tasks := second.Status().Tasks
		return len(tasks) == 1 && tasks[0].Restored >= 2 && tasks[0].Restored == tasks[0].ToRestore
	})
	second.stop(t)
	first.stop(t)
	if err := first.Health(); err == nil || len(first.Status().Tasks) > 0 {
		t.Fatal(err, first.Status())
	}

	third := startApp(t, cluster, sums(), streams.Config{InMemory: true})
	if err := third.AwaitRunning(t.Context()); err != nil {
		t.Fatal(err)
	}
	if task := third.Status().Tasks[0]; task.Phase != streams.Running || task.Restored < 2 || task.Restored != task.ToRestore {
		t.Fatal(task)
	}
}

func TestAwaitRunningReturnsWhyTheCopyDoesNot(t *testing.T) {
	t.Parallel()
	r := startApp(t, embed.Start(t), sums(), streams.Config{InMemory: true})
	if err := r.AwaitRunning(t.Context()); err == nil || !errors.Is(err, r.failure(t)) || !errors.Is(r.Health(), r.failure(t)) {
		t.Fatal(err, r.Health())
	}
	idle, err := streams.NewApp(r.client, "idle", sums(), streams.Config{InMemory: true})
	if err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := idle.AwaitRunning(ended); !errors.Is(err, context.Canceled) || idle.Health() == nil {
		t.Fatal(err, idle.Health())
	}
}

func TestHealthReportsAnOutage(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("numbers", 1)
	r := startApp(t, cluster, sums(), streams.Config{InMemory: true})
	healthy := func() bool { return r.Health() == nil }
	wait.Equal(t, time.Minute, true, healthy)
	cluster.Kill(1)
	wait.Equal(t, time.Minute, false, healthy)
	cluster.Restart(1)
	wait.Equal(t, time.Minute, true, healthy)
}

func TestMetricsOfSeveralCopiesOnOneClientAreSummed(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("numbers", 2)
	first := startApp(t, cluster, sums(), streams.Config{InMemory: true})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 2)
	for _, name := range []string{"app", "other"} {
		app, err := streams.NewApp(first.client, name, sums(), streams.Config{InMemory: true})
		if err != nil {
			t.Fatal(err)
		}
		go func() { ended <- app.Run(ctx) }()
		wait.Equal(t, time.Minute, true, func() bool { return strings.Contains(taskLines(app), "active running") })
	}
	cluster.Write("numbers", kgo.KeyStringRecord("a", "1"), kgo.KeyStringRecord("d", "2"), kgo.KeyStringRecord("e", "x"))
	lacking := func(lines ...string) func() string {
		return func() string {
			page := httptest.NewRecorder()
			first.client.Metrics().ServeHTTP(page, nil)
			seen := map[string]bool{}
			for line := range strings.Lines(page.Body.String()) {
				series := line[:strings.LastIndex(line, " ")]
				if seen[series] {
					t.Fatalf("%s is there twice", series)
				}
				seen[series] = true
			}
			for _, line := range lines {
				if !strings.Contains(page.Body.String(), "\ntroupe_streams_"+line+"\n") {
					return line + " in\n" + page.Body.String()
				}
			}
			return ""
		}
	}
	counters := []string{`processed_records_total{application="app"} 3`, `processed_records_total{application="other"} 3`,
		`undecodable_records_total{application="app"} 1`, `dead_letters_total{application="app"} 1`, `late_records_total{application="app"} 0`}
	wait.Equal(t, time.Minute, "", lacking(append(counters, `tasks{application="app",role="active",phase="running"} 2`,
		`lag_records{application="other",topic="numbers",partition="1"} 0`,
		`restore_remaining_records{application="app",part="numbers",partition="0",role="active"} 0`)...))
	cancel()
	if err := errors.Join(<-ended, <-ended); err != nil {
		t.Fatal(err)
	}
	if line := lacking(counters...)(); line != "" {
		t.Fatal("after the end of two copies there is no ", line)
	}
}

func TestATaskThatKeepsFailingIsUnhealthyAndLags(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	var cured atomic.Bool
	down := errors.New("the database is down")
	topology := streams.NewTopology()
	streams.ProcessValues(streams.From(topology, "in", sdk.String(), sdk.String()), streams.Processor[string, string, string, string]{
		OnRecord: func(*streams.Step[string, string], streams.Record[string, string]) error {
			if cured.Load() {
				return nil
			}
			return down
		}}, sdk.String())
	r := startApp(t, cluster, topology, inMemory)
	wait.Equal(t, time.Minute, "in/0 active failing map[in:1]", func() string { return taskLines(r.App) })
	if err := r.Health(); !errors.Is(err, down) || !errors.Is(r.Status().Tasks[0].Err, down) {
		t.Fatal(err)
	}
	cured.Store(true)
	wait.Equal(t, time.Minute, "in/0 active running map[in:0]", func() string { return taskLines(r.App) })
	if err := r.Health(); err != nil {
		t.Fatal(err)
	}
}

// Write implements io.Writer.
func (l *logLines) Write(line []byte) (int, error) {
	l.Log(kgo.LogLevelInfo, string(line))
	return len(line), nil
}

func TestALongRestoreIsInTheDefaultLog(t *testing.T) {
	t.Parallel()
	cluster, lines, before := embed.Start(t), &logLines{}, log.Writer()
	log.SetOutput(io.MultiWriter(before, lines))
	defer log.SetOutput(before)
	cluster.CreateTopic("in", 1)
	catchUp(t, cluster, counting("slow"), inMemory)
	end := openTransaction(t, cluster, "app-slow-changelog", "k", "v")
	r := startApp(t, cluster, counting("slow"), inMemory)
	wait.Equal(t, time.Minute, true,
		lines.has("INFO a task is being restored application=app task=in-0 role=active percent=0 restored=0 of=1"))
	if got := taskLines(r.App); got != "in/0 active restoring map[]" || r.Health() != nil {
		t.Fatal(got, r.Health())
	}
	end(kgo.TryAbort)
	if err := r.AwaitRunning(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestDriverCountsRecords(t *testing.T) {
	d := streams.NewDriver(t, sums(), streams.Config{})
	numbers := streams.TopicOf(d, "numbers", sdk.String(), sdk.String())
	numbers.Write("a", "1")
	numbers.Write("a", "x")
	if got := d.Counts(); got != (streams.Counts{Processed: 2, DeadLetters: 1, Undecodable: 1}) {
		t.Fatal(got)
	}
}
