//go:build integration

package streams

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestManyUnackedMessages has more unacknowledged messages than one record can list. Their consumer
// confirms acknowledgements, and a new leader knows all of them.
func TestManyUnackedMessages(t *testing.T) {
	long.Skip(t)
	const messages, acked = 30_000, 10
	c := startCluster(t, "message.max.bytes=50000")
	ctx, done := context.WithTimeout(t.Context(), 2*time.Minute)
	defer done()
	must(c.jetStream(t, 1).CreateStream(ctx, jetstream.StreamConfig{Name: topic, Replicas: 3}))
	leader := c.leader(t, topic)
	js := c.jetStream(t, leader%3+1)
	for range messages {
		must(js.PublishAsync(topic, nil, jetstream.WithStallWait(recovery)))
	}
	<-js.PublishAsyncComplete()
	k := must(js.CreateConsumer(ctx, topic, jetstream.ConsumerConfig{Durable: "d", AckWait: time.Hour, MaxAckPending: -1}))
	all := must(k.Messages())
	for i := range messages {
		m := must(all.Next(jetstream.NextContext(ctx)))
		if i < messages-acked {
			continue
		}
		eventually(t, m.DoubleAck)
	}
	all.Stop()
	c.Node(leader).Kill()
	eventually(t, func(ctx context.Context) error {
		info, err := k.Info(ctx)
		if err == nil && (info.NumAckPending != messages-acked || info.NumPending != 0) {
			return fmt.Errorf("%d are unacknowledged and %d undelivered", info.NumAckPending, info.NumPending)
		}
		return err
	})
}
