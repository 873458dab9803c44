//go:build integration

package streams

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// TestLeaderWithoutListener checks that a stream works on nodes without nats.listener: after a move
// there, and after a failover between them.
func TestLeaderWithoutListener(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	c := &cluster{Cluster: broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir(), NATS: true}, {Data: t.TempDir()}},
		"min.insync.replicas=1")}
	js := c.jetStream(t, 2)
	var consumer jetstream.Consumer
	eventually(t, func(ctx context.Context) error {
		s, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: topic, Subjects: []string{topic + ".>"}})
		if err == nil {
			consumer, err = s.CreateOrUpdateConsumer(ctx, jetstream.ConsumerConfig{Durable: "k", AckWait: time.Second})
		}
		return err
	})
	exchange := func(text string) {
		eventually(t, func(ctx context.Context) error {
			_, err := js.Publish(ctx, topic+".a", []byte(text), jetstream.WithMsgID(text))
			return err
		})
		eventually(t, func(ctx context.Context) error {
			m, err := consumer.Next(jetstream.FetchMaxWait(time.Second))
			if err != nil {
				return err
			}
			if err := m.DoubleAck(ctx); string(m.Data()) != text {
				return fmt.Errorf("got %q instead of %q: %v", m.Data(), text, err)
			}
			return nil
		})
	}
	exchange("created")

	admin := kadm.NewClient(c.NewClient(t))
	must(admin.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{topic: {0: {1, 3}}}))
	eventually(t, func(ctx context.Context) error {
		topics, err := admin.ListTopics(ctx, topic)
		if p := topics[topic].Partitions[0]; err != nil || len(p.Replicas) != 2 || len(p.ISR) != 2 {
			return fmt.Errorf("the partition has not moved: %v, %v", p, err)
		}
		return nil
	})
	exchange("moved")

	c.Node(c.leader(t, topic)).Kill()
	exchange("failed over")
}
