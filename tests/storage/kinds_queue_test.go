//go:build integration

package storage

import (
	"context"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/wait"
)

// pausedQueueKind is a paused queue, in which each job is cancelled a window after it was sent.
func pausedQueueKind() kind {
	const name = "queue"
	return kind{name, func(c *bothPorts) func(context.Context, int) error {
		out, code := c.troupe("queue", "create", name, "--partitions", "1", "--config", protocol.QueuePaused+"=true")
		if code != 0 {
			c.t.Fatal(out)
		}
		return func(ctx context.Context, n int) error {
			if err := c.put(ctx, name, "key", n); err != nil || n <= window {
				return err
			}
			job := &admin.JobID{Topic: name, Offset: int64(n - window - 1)}
			_, err := admin.NewClient(c.kafka).CancelJob(ctx, name, admin.JobOptions{Job: job, Discard: true})
			return err
		}
	}, func(c *bothPorts, least int) int {
		_, last := c.expectSpan(c.committedSteps(name, 0))
		var q *admin.Queue
		wait.NoError(c.t, patience, func() (err error) {
			q, err = admin.NewClient(c.kafka).DescribeQueue(c.t.Context(), name)
			if err != nil {
				return err
			}
			return q.Missing()
		})
		if waiting := int(*q.Lag); waiting < window || waiting > window+last-least {
			c.t.Errorf("%d of %d jobs wait, and %d were sent before the backup", waiting, last, least)
		}
		if q.Settings[protocol.QueuePaused] != "true" || q.Settings[protocol.QueueHoldsRetention] != "true" {
			c.t.Errorf("the settings are %v", q.Settings)
		}
		return last
	}}
}
