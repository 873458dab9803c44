//go:build synctests

package chaos_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
)

// ledger is a service that books each order once, since it keeps what it has booked in its
// database.
func ledger(booked map[string]bool) func(context.Context, *chaos.Copy) error {
	return func(ctx context.Context, me *chaos.Copy) error {
		return consumeOrders(ctx, me, func(order string) error { return me.Do(func() { booked[order] = true }) })
	}
}

// consumeOrders handles the orders at least once, as a member of the group "ledger".
func consumeOrders(ctx context.Context, me *chaos.Copy, handle func(order string) error) error {
	client, err := kgo.NewClient(me.Options(kgo.ConsumerGroup("ledger"), kgo.ConsumeTopics("orders"), kgo.AutoCommitMarks(),
		kgo.SessionTimeout(10*time.Second))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		for r := range client.PollFetches(ctx).RecordsAll() {
			if err := handle(string(r.Value)); err != nil {
				return err
			}
			client.MarkCommitRecords(r)
		}
	}
	return nil
}

// TestLongFaults draws outages and faults of copies that last up to two minutes, and more
// partitions. Without the build tag, the locks of franz-go's group stop the clock during these.
func TestLongFaults(t *testing.T) {
	plan := chaos.Plan{Seeds: 4, Faults: 4, Longest: 2 * time.Minute, Topics: []string{"orders"},
		Kinds: []chaos.Fault{chaos.KillAll, chaos.CutOffClients, chaos.AddPartitions,
			chaos.KillCopy, chaos.PauseCopy, chaos.CutOffCopy, chaos.StopCopy}}
	chaos.Run(t, plan, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		booked := map[string]bool{}
		service := c.Serve("ledger", 3, ledger(booked))
		var orders []string
		for began := time.Now(); time.Since(began) < 8*time.Minute; time.Sleep(5 * time.Second) {
			order := fmt.Sprint("order ", len(orders))
			c.Write("orders", kgo.KeyStringRecord(order, order))
			orders = append(orders, order)
		}
		c.Heal()
		c.Patience = 10 * time.Minute // franz-go looks for new partitions every 5 min
		c.AwaitGroup("ledger")
		service.StopAll()
		for _, order := range orders {
			if !booked[order] {
				t.Errorf("%s is not booked", order)
			}
		}
	})
}

// TestIdleMinutes runs three copies that have nothing to do. Its time shows what waiting costs.
func TestIdleMinutes(t *testing.T) {
	chaos.Run(t, chaos.Plan{Limit: time.Hour}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		service := c.Serve("ledger", 3, ledger(map[string]bool{}))
		time.Sleep(30 * time.Minute)
		service.StopAll()
		if ends := service.Ends(); len(ends) != 3 || service.Crashed() {
			t.Errorf("the ends are %v", ends)
		}
	})
}
