//go:build integration

package chaos_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// TestRun runs the order service on three nodes while five faults happen in 20 s. Every order must
// get a bill, and the bills of a customer must be in order.
func TestRun(t *testing.T) {
	chaos.Run(t, chaos.Plan{Seeds: 5, Faults: 5}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		c.CreateTopic("bills", 3)
		stop := start(t, c, billing{})

		orders := writeOrders(t, c, 100, 200*time.Millisecond)

		c.Heal()
		c.AwaitGroup("billing")
		stop()
		bills := embed.Values(c.ReadAll("bills"))
		chaos.NothingLost(t, orders, bills)
		chaos.OrderByKey(t, orders, bills, customerOf)
	})
}

// writeOrders writes orders of seven customers, with a pause after each, and returns them.
func writeOrders(t *testing.T, c *chaos.Cluster, count int, pause time.Duration, opts ...kgo.Opt) (orders []string) {
	t.Helper()
	client := c.NewClient(opts...)
	for i := range count {
		order := fmt.Sprintf("customer %d, order %d", i%7, i)
		record := &kgo.Record{Topic: "orders", Key: []byte(customerOf(order)), Value: []byte(order)}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		orders = append(orders, order)
		time.Sleep(pause)
	}
	return orders
}

func customerOf(order string) string { return order[:len("customer 0")] }

// application is a program that runs until its context ends or something fails.
type application interface {
	run(ctx context.Context, brokers []string, opts ...kgo.Opt) error
}

// start runs an application as a service manager does: when it fails, it is started again. stop
// ends it and waits for that.
func start(t *testing.T, c *chaos.Cluster, a application) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			err := a.run(ctx, c.Addrs(), kgo.Dialer(c.DialContext))
			if ctx.Err() == nil {
				c.Note("%T ends and is started again: %v", a, err)
				time.Sleep(100 * time.Millisecond)
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}
