//go:build integration

package doctor

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// startWithOrders starts a node with the topic "orders". Its tests wait for the default patience.
func startWithOrders(t *testing.T) (*broker.Cluster, operator) {
	t.Helper()
	long.Skip(t)
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}}, broker.NoVerification+"=false")
	o := operator{t, []string{"-b", c.Addrs()[0]}}
	o.run("topic", "create", "orders", "--partitions", "2")
	return c, o
}

// consume runs a member of a group, which polls "orders" until working ends.
func consume(working context.Context, t *testing.T, c *broker.Cluster, group string, opts ...kgo.Opt) {
	member := c.NewClient(t, append(opts, kgo.ConsumerGroup(group), kgo.ClientID(group), kgo.ConsumeTopics("orders"),
		kgo.Balancers(kgo.RangeBalancer()), kgo.RebalanceTimeout(5*time.Minute))...)
	go func() {
		for working.Err() == nil {
			member.PollFetches(working)
		}
	}()
}

func TestStuckConsumerAmongHealthyOnes(t *testing.T) {
	c, o := startWithOrders(t)
	keepWriting(t, c.NewClient(t, kgo.RecordPartitioner(kgo.RoundRobinPartitioner())))
	working, hang := context.WithCancel(t.Context())
	defer hang()
	consume(working, t, c, "stuck", kgo.AutoCommitInterval(time.Second))
	consume(t.Context(), t, c, "seldom", kgo.AutoCommitInterval(14*time.Second))
	consume(t.Context(), t, c, "never", kgo.DisableAutoCommit())
	// This covers two intervals of the group seldom.
	for began := time.Now(); time.Since(began) < 30*time.Second; time.Sleep(time.Second) {
		o.wantHealthy()
	}
	hang()
	o.wantText(o.await(admin.FindingStuckConsumer).Findings[0], "warning", "Group stuck has a stuck consumer")
}

func TestBlockedRebalance(t *testing.T) {
	c, o := startWithOrders(t)
	assigned := make(chan struct{}, 10)
	consume(t.Context(), t, c, "billing",
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { assigned <- struct{}{} }),
		kgo.OnPartitionsRevoked(func(context.Context, *kgo.Client, map[string][]int32) { <-t.Context().Done() }))
	select {
	case <-assigned:
	case <-time.After(patience):
		t.Fatal("the first member has no assignment")
	}
	consume(t.Context(), t, c, "billing")
	o.paste(o.await(admin.FindingBlockedRebalance).Findings[0])
	o.await()
}

func TestHangingTransaction(t *testing.T) {
	c, o := startWithOrders(t)
	broker.HangTransaction(t, c.NewClient(t), "late", "orders")
	found := o.await(admin.FindingHangingTransaction).Findings[0]
	o.wantText(found, "critical", "orders/0")
	o.paste(found)
	o.await()
}
