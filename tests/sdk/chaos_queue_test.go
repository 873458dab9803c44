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

// TestQueueUnderChaos runs two workers while they and the brokers fail. Every job is done, in the
// order of its key, and every refused one is a dead letter.
func TestQueueUnderChaos(t *testing.T) {
	plan := chaos.Plan{Seeds: 3, Faults: 3, Longest: 20 * time.Second, During: time.Minute, Limit: time.Hour,
		Settings: map[string]string{"group.share.record.lock.duration.ms": "15000", "group.share.delivery.count.limit": "10"}}
	chaos.Run(t, plan, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("jobs", 3)
		c.CreateTopic("dlq.jobs", 1, "errors.deadletterqueue.group.enable=true")
		var done []string
		service := c.Serve("workers", 2, func(ctx context.Context, me *chaos.Copy) error {
			client, err := me.Connect(ctx, kgo.FetchMaxWait(5*time.Second))
			if err != nil {
				return unlessEnded(ctx, err)
			}
			defer client.Close()
			queue := texts(client, "jobs").Queue("workers")
			queue.Grace = 10 * time.Second
			queue.Settings = map[string]string{"share.key.order.enable": "true", "share.retry.backoff.ms": "100",
				"errors.deadletterqueue.topic.name": "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true"}
			return queue.Work(ctx, func(ctx context.Context, job sdk.Record[string]) error {
				if err := prepareJob(ctx, job); err != nil {
					return err
				}
				return me.Do(func() { done = append(done, job.Value) })
			})
		})
		good, refused, keys := enqueueOrders(c, plan.During)
		c.Heal()
		var letters []string
		for end := time.Now().Add(3 * time.Minute); time.Now().Before(end); time.Sleep(2 * time.Second) {
			var all bool
			c.Do(func() { all = containsAll(done, good) })
			letters = embed.Values(c.ReadAll("dlq.jobs"))
			if all && containsAll(letters, refused) {
				break
			}
		}
		service.StopAll()
		chaos.NothingLost(t, good, done)
		chaos.NothingLost(t, refused, letters)
		chaos.OrderByKey(t, good, done, func(value string) string { return keys[value] })
		if !containsAll(refused, letters) {
			t.Errorf("a good job is among the dead letters %q", letters)
		}
	})
}

// enqueueOrders writes a few jobs at a time. It returns their values, and the key of each.
func enqueueOrders(c *chaos.Cluster, during time.Duration) (good, refused []string, keys map[string]string) {
	keys = map[string]string{}
	for end := time.Now().Add(during); time.Now().Before(end); time.Sleep(10 * time.Second) {
		var some []*kgo.Record
		for range 6 {
			n := len(keys)
			kind := orderKinds[n%len(orderKinds)]
			value := fmt.Sprint(kind, " ", n)
			keys[value] = fmt.Sprint("key ", n%4)
			some = append(some, kgo.KeyStringRecord(keys[value], value))
			if kind == "refused" {
				refused = append(refused, value)
			} else {
				good = append(good, value)
			}
		}
		c.Write("jobs", some...)
	}
	return good, refused, keys
}

// prepareJob is the part of a handler that is slow or fails.
func prepareJob(ctx context.Context, job sdk.Record[string]) error {
	switch kind, _, _ := strings.Cut(job.Value, " "); {
	case kind == "refused":
		return sdk.Final(errors.New("the card has expired"))
	case kind == "flaky" && job.Attempt < 3:
		return errors.New("the account is locked")
	case kind == "slow":
		return runFor(ctx, 4*time.Second)
	}
	return nil
}

func containsAll(values, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(value string) bool { return !slices.Contains(values, value) })
}
