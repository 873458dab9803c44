//go:build integration

package worker_test

import (
	"context"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func TestALossOfASourceStaysUntilAStop(t *testing.T) {
	t.Parallel()
	var once sync.Once
	losing := *counterSource
	losing.OpenSource = func(ctx context.Context, task *connect.SourceTask) (connect.Source, error) {
		once.Do(func() { task.Report("lost", "a file") })
		return counterSource.OpenSource(ctx, task)
	}
	c := connecttest.Start(t, &losing)
	c.Put("in", "connector.class=CounterSource", "count=1", "topic=t")
	c.AwaitValues("t", 1)
	for _, step := range [][2]string{{worker.Paused, "a file"}, {worker.Stopped, ""}} {
		must(t, c.Worker.SetState(t.Context(), "in", step[0]))
		must(t, c.Worker.SetState(t.Context(), "in", worker.Running))
		c.Await("the detail after "+step[0], func() bool {
			task := c.Status("in").Tasks[0]
			return task.State == worker.Running && task.Details["lost"] == step[1]
		})
	}
}
