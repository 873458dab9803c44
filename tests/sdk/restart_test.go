//go:build integration

package sdk_test

import (
	"context"
	"crypto/rand"
	"flag"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

var (
	brokerFlag  = flag.String("broker", "", "the `address` of a real broker, such as Apache Kafka")
	restartFlag = flag.String("restart", "", "a shell `command` that kills that broker and starts it again")
)

// TestRestartOfARealBroker runs a producer, Transact, Consume and a table in a row.
func TestRestartOfARealBroker(t *testing.T) {
	if *brokerFlag == "" || *restartFlag == "" {
		t.Skip("it needs -broker and -restart")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	client, err := sdk.Connect(ctx, *brokerFlag, kgo.WithLogger(silent{}))
	succeeds(t, err)
	t.Cleanup(func() { client.Close() })
	orders, bills, handled := texts(client, rand.Text()), texts(client, rand.Text()), &calls{}
	succeeds(t, orders.Ensure(ctx, sdk.TopicSpec{Partitions: 3}))
	succeeds(t, bills.Ensure(ctx, sdk.TopicSpec{Partitions: 3}))
	table, err := bills.Table(ctx)
	succeeds(t, err)
	members := []*task{consume(t, bills.Group(bills.Name()), handled.handle)}
	for range 2 {
		members = append(members, background(t, func(ctx context.Context) error {
			return orders.Group(orders.Name()).Transact(ctx, func(tx context.Context, r sdk.Record[string]) error {
				time.Sleep(time.Duration(r.Offset%5) * 20 * time.Millisecond)
				return bills.Produce(tx, r.Value, r.Value)
			})
		}))
	}
	var sent, got []string
	write := func() {
		value := strconv.Itoa(len(sent))
		succeeds(t, orders.Produce(ctx, strconv.Itoa(len(sent)%20), value))
		sent = append(sent, value)
		time.Sleep(20 * time.Millisecond)
	}
	for len(handled.all()) < 100 {
		write()
	}
	restart := background(t, func(ctx context.Context) error { return exec.CommandContext(ctx, "sh", "-c", *restartFlag).Run() })
	for restart.result(time.Millisecond) == errStillRuns {
		write()
	}
	succeeds(t, restart.err)
	for range 100 {
		write()
	}
	eventually(t, 3*time.Minute, "the table has all bills", func() bool { return table.Len() == len(sent) })
	eventually(t, time.Minute, "the group has all bills", func() bool {
		values := map[string]bool{}
		for _, value := range handled.all() {
			values[value] = true
		}
		return len(values) == len(sent)
	})
	for _, member := range members {
		succeeds(t, member.stop())
	}
	for r, err := range bills.Read(ctx, sdk.ReadOptions{UntilEnd: true}) {
		succeeds(t, err)
		got = append(got, r.Value)
	}
	chaos.NothingLost(t, sent, got)
	chaos.NothingTwice(t, got)
	t.Logf("%d orders; Consume was called %d times", len(sent), len(handled.all()))
}
