//go:build integration

package chaos_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// mistakes makes the tests of this file fail: each of their applications then has a mistake that
// only faults show.
var mistakes = flag.Bool("mistakes", false, "run the applications with their planted mistakes")

// short returns a plan with so many faults of these kinds that follow one another quickly.
func short(faults int, kinds ...chaos.Fault) chaos.Plan {
	seeds := 3
	if *mistakes {
		seeds = 200
	}
	return chaos.Plan{Seeds: seeds, Faults: faults, During: 8 * time.Second, Kinds: kinds}
}

// TestMistakes checks that each mistake is found within 200 seeds.
func TestMistakes(t *testing.T) {
	if *mistakes {
		t.Skip("the tests fail by themselves")
	}
	for _, c := range []struct{ test, want string }{
		{"TestBilling", "are lost: customer"},
		{"TestShop", "are there more than once: customer"},
		{"TestPrices", "of 150 prices"},
		{"TestPayments", "are lost: payment"},
	} {
		t.Run(c.test, func(t *testing.T) {
			t.Parallel()
			out, dir, err := runSelf(t, "-test.run=^"+c.test+"$", "-mistakes", "-chaos.shrink=0")
			found := regexp.MustCompile(`seed (\d+) fails`).FindStringSubmatch(string(out))
			if err == nil || found == nil || !strings.Contains(string(out), c.want) {
				t.Fatalf("the mistake is not found: %v\n%s", err, out)
			}
			t.Logf("found with seed %s", found[1])
			page, err := os.ReadFile(filepath.Join(dir, "chaos-"+c.test+"-seed="+found[1]+".html"))
			if err != nil || !strings.Contains(string(page), `"Produce"`) {
				t.Errorf("the timeline has no Produce request: %v", err)
			}
		})
	}
}

// runSelf runs this test program with other arguments. dir is its directory for temporary files.
func runSelf(t *testing.T, args ...string) (out []byte, dir string, err error) {
	dir = t.TempDir()
	command := exec.Command(os.Args[0], args...)
	command.Env = append(os.Environ(), "TMPDIR="+dir)
	out, err = command.CombinedOutput()
	return out, dir, err
}

// billing writes a bill for each order.
type billing struct{}

func (billing) run(ctx context.Context, brokers []string, opts ...kgo.Opt) error {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(brokers...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(), kgo.ClientID("billing")}, opts...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		orders := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if *mistakes { // the orders count as handled before they are
			if err := client.CommitUncommittedOffsets(ctx); err != nil {
				return err
			}
		}
		for _, order := range orders.Records() {
			if err := writeBill(ctx, client, order); err != nil {
				return err
			}
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

// writeBill has a deadline, and the program fails if it passes.
func writeBill(ctx context.Context, client *kgo.Client, order *kgo.Record) error {
	soon, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	return client.ProduceSync(soon, &kgo.Record{Topic: "bills", Key: order.Key, Value: order.Value}).FirstErr()
}

// TestBilling finds a consumer that commits before it handles: if it fails in between, nobody
// handles these records.
func TestBilling(t *testing.T) {
	chaos.Run(t, short(8, chaos.Pause, chaos.PowerCut), func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		c.CreateTopic("bills", 3)
		stop := start(t, c, billing{})
		orders := writeOrders(t, c, 80, 100*time.Millisecond)
		c.Heal()
		c.AwaitGroup("billing")
		stop()
		chaos.NothingLost(t, orders, embed.Values(c.ReadAll("bills")))
	})
}

// TestShop finds a producer without idempotence: if an acknowledgement is lost, it writes the order
// again.
func TestShop(t *testing.T) {
	var opts []kgo.Opt
	if *mistakes {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	chaos.Run(t, short(20, chaos.ResetClients), func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		orders := writeOrders(t, c, 400, 20*time.Millisecond, opts...)
		c.Heal()
		written := embed.Values(c.ReadAll("orders"))
		chaos.NothingLost(t, orders, written)
		chaos.NothingTwice(t, written)
	})
}

// prices is a cache of a topic with the price of each article.
type prices struct {
	mu  sync.Mutex
	now map[string]string
}

func (p *prices) run(ctx context.Context, brokers []string, opts ...kgo.Opt) error {
	opts = append([]kgo.Opt{kgo.SeedBrokers(brokers...), kgo.ClientID("prices")}, opts...)
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, "prices")
	if err != nil {
		return err
	}
	end, _ := ends.Lookup("prices", 0)
	if end.Err != nil {
		return end.Err
	}
	if err := p.follow(ctx, opts, kgo.NewOffset().AtStart(), end.Offset); err != nil {
		return err
	}
	time.Sleep(5 * time.Millisecond) // for its index: work takes no time in a bubble
	next := kgo.NewOffset().At(end.Offset)
	if *mistakes { // the cache is complete, so only what comes from now on can be new
		next = kgo.NewOffset().AtEnd()
	}
	return p.follow(ctx, opts, next, -1)
}

// follow reads the topic up to an offset; -1 for ever.
func (p *prices) follow(ctx context.Context, opts []kgo.Opt, from kgo.Offset, to int64) error {
	client, err := kgo.NewClient(append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"prices": {0: from}}))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for at := int64(0); at < to || to < 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		p.mu.Lock()
		fetches.EachRecord(func(r *kgo.Record) {
			p.now[string(r.Key)] = string(r.Value)
			at = r.Offset + 1
		})
		p.mu.Unlock()
	}
	return nil
}

// TestPrices finds a cache that reads a topic to its end, calls itself complete, and goes on with
// "latest". It misses the prices of the time in between.
func TestPrices(t *testing.T) {
	chaos.Run(t, short(4, chaos.Pause, chaos.PowerCut, chaos.Partition), func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1, "cleanup.policy=compact")
		client := c.NewClient(kgo.DefaultProduceTopic("prices"))
		want := map[string]string{}
		var caches []*prices
		for i := range 150 {
			if i%30 == 10 {
				caches = append(caches, &prices{now: map[string]string{}})
				start(t, c, caches[len(caches)-1])
			}
			article := fmt.Sprint("article ", i)
			want[article] = fmt.Sprint(i)
			if err := client.ProduceSync(t.Context(), &kgo.Record{Key: []byte(article), Value: []byte(want[article])}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(40 * time.Millisecond)
		}
		c.Heal()
		time.Sleep(10 * time.Second)
		for i, cache := range caches {
			cache.mu.Lock()
			if len(cache.now) != len(want) {
				t.Errorf("cache %d has %d of %d prices", i, len(cache.now), len(want))
			}
			cache.mu.Unlock()
		}
	})
}

// pay writes a payment and its receipt in one transaction.
func pay(ctx context.Context, client *kgo.Client, payment string) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	err := client.ProduceSync(ctx, &kgo.Record{Topic: "payments", Value: []byte(payment)}, &kgo.Record{Topic: "receipts", Value: []byte(payment)}).FirstErr()
	if err != nil {
		return errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
	}
	err = client.EndTransaction(ctx, kgo.TryCommit)
	if *mistakes {
		return nil
	}
	return err
}

// TestPayments finds a program that ignores the error of a commit.
func TestPayments(t *testing.T) {
	plan := short(4)
	plan.Settings = map[string]string{"transaction.abort.timed.out.transaction.cleanup.interval.ms": "100"}
	chaos.Run(t, plan, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("payments", 1)
		c.CreateTopic("receipts", 1)
		connect := func() *kgo.Client {
			return c.NewClient(kgo.TransactionalID("bank"), kgo.TransactionTimeout(300*time.Millisecond))
		}
		client := connect()
		var payments []string
		for i := range 80 {
			payment := fmt.Sprint("payment ", i)
			for pay(t.Context(), client, payment) != nil { // a new client ends what the old one has left
				client.Close()
				client = connect()
			}
			payments = append(payments, payment)
			time.Sleep(100 * time.Millisecond)
		}
		c.Heal()
		chaos.NothingLost(t, payments, embed.Values(c.ReadAll("payments")))
		chaos.NothingLost(t, payments, embed.Values(c.ReadAll("receipts")))
	})
}
