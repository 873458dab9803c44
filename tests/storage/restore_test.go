//go:build integration

package storage

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// bank books each transfer as a debit and a credit, in one transaction with its group's offset. A
// transfer's value is its number, which is also its amount.
type bank struct {
	client                     *sdk.Client
	transfers, debits, credits *sdk.Topic[int]
	booked                     atomic.Int64
}

func openBank(t *testing.T, c *cluster) *bank {
	client, err := sdk.Connect(t.Context(), strings.Join(c.Addrs(), ","))
	must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	topic := func(name string) *sdk.Topic[int] { return sdk.NewTopic(client, name, sdk.JSON[int]()) }
	return &bank{client: client, transfers: topic("transfers"), debits: topic("debits"), credits: topic("credits")}
}

func (b *bank) book(ctx context.Context) error {
	return b.transfers.Group("bank").Transact(ctx, func(tx context.Context, r sdk.Record[int]) error {
		b.booked.Add(1)
		if err := b.debits.Produce(tx, r.Key, r.Value); err != nil {
			return err
		}
		return b.credits.Produce(tx, strconv.Itoa(r.Value%7), r.Value)
	})
}

// amounts returns the committed values of a topic, sorted.
func amounts(t *testing.T, topic *sdk.Topic[int]) (all []int) {
	t.Helper()
	for r, err := range topic.Read(t.Context(), sdk.ReadOptions{UntilEnd: true}) {
		must(t, err)
		all = append(all, r.Value)
	}
	return slices.Sorted(slices.Values(all))
}

func (c *cluster) troupeJSON(into any, args ...string) {
	c.t.Helper()
	out, code := c.troupe(append(args, "--json")...)
	if err := json.Unmarshal([]byte(out), into); err != nil || code != 0 {
		c.t.Fatalf("%q ends with %d: %s", args, code, out)
	}
}

func TestTransfersOutliveTheLossOfAllDisks(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	s3 := servers.StartS3(t)
	url := urlOf(s3, "bank")
	old := startTiered(t, 3, s3, "bank")
	old.createTiered("debits", 3)
	_, err := old.kadm.CreateTopics(t.Context(), 3, -1, nil, "transfers", "credits")
	must(t, err)

	b := openBank(t, old)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { _ = b.book(ctx) }) // the counts below show whether it works
	running.Go(func() {
		for n := 1; ctx.Err() == nil; n++ {
			_ = b.transfers.Produce(ctx, strconv.Itoa(n%11), n)
			time.Sleep(5 * time.Millisecond)
		}
	})
	var backup struct{ ID, Cluster string }
	for range 2 { // the second continues the first
		before := b.booked.Load()
		wait.NoError(t, patience, func() error {
			if b.booked.Load() < before+50 || old.offset("debits", 0, latestTiered) < 0 {
				return fmt.Errorf("%d transfers are booked", b.booked.Load())
			}
			return nil
		})
		old.troupeJSON(&backup, "backup", "create", url)
	}
	stop()
	running.Wait()
	must(t, b.client.Close())
	for _, n := range old.Nodes {
		n.Kill()
		must(t, os.RemoveAll(n.Data))
	}

	c := startTiered(t, 2, s3, "bank", "remote.storage.take.over.from="+backup.Cluster)
	var restored struct {
		Topics []struct{ Name, Method string }
	}
	c.troupeJSON(&restored, "restore", url)
	if got := fmt.Sprint(restored.Topics); got != "[{credits copy} {debits attach} {transfers copy}]" {
		t.Errorf("the topics are %s", got)
	}
	wait.NoError(t, patience, func() error {
		return lacks(c.Node(1).Log()+c.Node(2).Log(), `change="take over the object store"`)
	})
	c.checkLogsLack("does not hold the object store")
	b = openBank(t, c)
	transfers, debits, credits := amounts(t, b.transfers), amounts(t, b.debits), amounts(t, b.credits)
	if !slices.Equal(debits, credits) || len(debits) == 0 {
		t.Fatalf("the debits are %v, and the credits %v", debits, credits)
	}

	must(t, b.transfers.Produce(t.Context(), "new", 1e9))
	transfers = append(transfers, 1e9)
	ctx, stop = context.WithCancel(t.Context())
	defer stop()
	running.Go(func() { _ = b.book(ctx) })
	wait.NoError(t, patience, func() error {
		if n := len(slices.Compact(amounts(t, b.credits))); n < len(transfers) {
			return fmt.Errorf("%d of %d transfers are booked", n, len(transfers))
		}
		return nil
	})
	stop()
	running.Wait()
	if debits, credits := amounts(t, b.debits), amounts(t, b.credits); !slices.Equal(debits, transfers) || !slices.Equal(credits, transfers) {
		t.Errorf("the transfers are %v, the debits %v, and the credits %v", transfers, debits, credits)
	}
}
