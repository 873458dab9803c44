//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// The tests of this file run three members while they and the brokers fail, and while the topic
// grows and is made again. An error of a member fails the test, and so does one that does not stop
// in time.

func groupPlan() chaos.Plan {
	return chaos.Plan{Seeds: 3, Faults: 3, Longest: 55 * time.Second, During: 165 * time.Second, Topics: []string{"orders"}, Limit: time.Hour}
}

// Orders are of these kinds. The value begins with its kind.
var orderKinds = []string{"fast", "slow", "fast", "flaky", "slow", "refused", "fast"}

// writeOrders writes a few orders at a time while the faults happen, and heals the cluster.
func writeOrders(c *chaos.Cluster, during time.Duration) {
	for i, end := 0, time.Now().Add(during); time.Now().Before(end); time.Sleep(15 * time.Second) {
		var some []*kgo.Record
		for ; len(some) < 6; i++ {
			some = append(some, kgo.KeyStringRecord(fmt.Sprint("key ", i%5), fmt.Sprint(orderKinds[i%len(orderKinds)], " ", i)))
		}
		c.Write("orders", some...)
	}
	c.Heal()
	c.AwaitGroup("billing")
}

// prepare is the part of a handler that is slow or fails for a while.
func prepare(r sdk.Record[string]) error {
	switch {
	case strings.HasPrefix(r.Value, "slow"):
		time.Sleep(4 * time.Second)
	case strings.HasPrefix(r.Value, "flaky") && r.Attempt < 5, r.Key == "locked":
		return errors.New("the account is locked")
	}
	return nil
}

// serveOrders runs three members. run gets the group of a copy.
func serveOrders(c *chaos.Cluster, run func(context.Context, *chaos.Copy, *sdk.Client, *sdk.Group[string]) error) *chaos.Service {
	c.CreateTopic("orders", 3)
	c.CreateTopic("orders.dead-letters", 1)
	return c.Serve("billing", 3, func(ctx context.Context, me *chaos.Copy) error {
		client, err := me.Connect(ctx, kgo.FetchMaxWait(5*time.Second))
		if err != nil {
			return unlessEnded(ctx, err)
		}
		defer client.Close()
		group := texts(client, "orders").Group("billing")
		group.Retries = sdk.Forever
		return run(ctx, me, client, group)
	})
}

// checkOrders checks that the topic's orders are handled in the order of their keys, or refused.
func checkOrders(t *testing.T, c *chaos.Cluster, handled []string) {
	t.Helper()
	var good, refused []string
	lanes := map[string]string{}
	for _, r := range c.ReadAll("orders") {
		value := string(r.Value)
		lanes[value] = fmt.Sprint(r.Partition, r.Key)
		if strings.HasPrefix(value, "refused") {
			refused = append(refused, value)
		} else if string(r.Key) != "locked" {
			good = append(good, value)
		}
	}
	letters := embed.Values(c.ReadAll("orders.dead-letters"))
	chaos.NothingLost(t, good, handled)
	chaos.NothingLost(t, refused, letters)
	chaos.OrderByKey(t, good, handled, func(value string) string { return lanes[value] })
	isRefused := func(value string) bool { return strings.HasPrefix(value, "refused") }
	if slices.ContainsFunc(handled, isRefused) || len(slices.DeleteFunc(letters, isRefused)) > 0 {
		t.Errorf("a refused order has an effect, or another is in the dead letters: %q", handled)
	}
}

// restartBesideLockedKey stops and starts all members while a key fails and others are handled.
func restartBesideLockedKey(c *chaos.Cluster, service *chaos.Service) {
	late := []*kgo.Record{kgo.KeyStringRecord("locked", "never")}
	for i := range 12 {
		late = append(late, kgo.KeyStringRecord(fmt.Sprint("key ", i%6), fmt.Sprint("slow and late ", i)))
	}
	c.Write("orders", late...)
	time.Sleep(2 * time.Second)
	service.StopAll()
	for n := 1; n <= 3; n++ {
		service.Start(n)
	}
}

// allLate reports whether the last orders are among the values.
func allLate(values []string) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(lateOnes(values))))) == 12
}

func lateOnes(values []string) []string {
	return slices.DeleteFunc(slices.Clone(values), func(value string) bool { return !strings.Contains(value, "late") })
}

func TestConsumeUnderChaos(t *testing.T) {
	plan := groupPlan()
	chaos.Run(t, plan, func(t *testing.T, c *chaos.Cluster) {
		var handled []string
		service := serveOrders(c, func(ctx context.Context, me *chaos.Copy, _ *sdk.Client, group *sdk.Group[string]) error {
			return group.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
				if strings.HasPrefix(r.Value, "refused") {
					return sdk.Final(errors.New("the card has expired"))
				}
				if err := prepare(r); err != nil {
					return err
				}
				return me.Do(func() { handled = append(handled, r.Value) })
			})
		})
		writeOrders(c, plan.During)
		time.Sleep(15 * time.Second) // members that were lost have joined again
		restartBesideLockedKey(c, service)
		eventually(t, 3*time.Minute, "the orders behind the locked key are handled", func() (done bool) {
			c.Do(func() { done = allLate(handled) })
			time.Sleep(time.Second)
			return done
		})
		service.StopAll()
		checkOrders(t, c, handled)
		chaos.NothingTwice(t, lateOnes(handled))
	})
}

func TestTransactUnderChaos(t *testing.T) {
	plan := groupPlan()
	chaos.Run(t, plan, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("debits", 1)
		c.CreateTopic("credits", 1, "cleanup.policy=compact")
		service := serveOrders(c, func(ctx context.Context, _ *chaos.Copy, client *sdk.Client, group *sdk.Group[string]) error {
			return group.Transact(ctx, func(tx context.Context, r sdk.Record[string]) error {
				key := r.Value
				if strings.HasPrefix(r.Value, "refused") {
					key = "" // a compacted topic needs a key
				}
				return errors.Join(texts(client, "debits").Produce(tx, r.Key, r.Value), prepare(r),
					texts(client, "credits").Produce(tx, key, r.Value))
			})
		})
		writeOrders(c, plan.During)
		restartBesideLockedKey(c, service)
		eventually(t, 3*time.Minute, "the orders behind the locked key are handled", func() bool {
			time.Sleep(10 * time.Second)
			return allLate(embed.Values(c.ReadAll("debits")))
		})
		service.StopAll()
		debits, credits := embed.Values(c.ReadAll("debits")), embed.Values(c.ReadAll("credits"))
		checkOrders(t, c, debits)
		chaos.NothingTwice(t, slices.Concat(debits, embed.Values(c.ReadAll("orders.dead-letters"))))
		slices.Sort(debits)
		slices.Sort(credits)
		if !slices.Equal(debits, credits) {
			t.Errorf("the debits are %q, and the credits %q", debits, credits)
		}
	})
}
