//go:build integration

package restore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestEachFileOfAbortsAndDeletions has the kinds of files that loseEachFile's topic lacks. Without
// them a replica could serve aborted or deleted records.
func TestEachFileOfAbortsAndDeletions(t *testing.T) {
	c := newCluster(t, "node.probation.enable=false", "log.retention.check.interval.ms=100",
		"log.initial.task.delay.ms=0")
	at := c.Node(1).Addr
	c.troupe("config", "set", "topic", "orders", "segment.ms=1", "file.delete.delay.ms=0", "-b", at)
	c.troupe("partition", "move", "orders/0", "--to", "3,1,2", "--wait", "-b", at)
	find := func(pattern string) []string {
		files, err := filepath.Glob(filepath.Join(c.Node(3).Data, "topics/*/0", pattern))
		c.must(err)
		return files
	}
	for _, lose := range []func(string) error{os.Remove, emptyFile, halveFile} {
		for _, kind := range []string{"*.txnindex", "start"} {
			want := c.replaceByTransactions()
			wait.Until(t, patience, kind, func() bool { return len(find(kind)) > 0 })
			c.stop(3)
			for _, file := range find(kind) {
				c.must(lose(file))
			}
			c.Node(3).Start()
			c.elect(3)
			if got := c.readCommitted(want[len(want)-1]); !slices.Equal(got, want) {
				t.Fatalf("without %s a consumer gets %q, want %q", kind, got, want)
			}
		}
	}
}

// replaceByTransactions commits and aborts transactions in turn, and deletes all earlier records.
// It returns the committed values.
func (c *cluster) replaceByTransactions() (committed []string) {
	client := c.NewClient(c.t, kgo.TransactionalID("writer"))
	defer client.Close()
	deleted := kadm.Offsets{}
	for i := range 7 {
		c.produced++
		r, commits := &kgo.Record{Topic: "orders", Value: fmt.Append(nil, c.produced)}, i%2 == 0
		c.must(errors.Join(client.BeginTransaction(), client.ProduceSync(c.context(), r).FirstErr(),
			client.EndTransaction(c.context(), kgo.TransactionEndTry(commits))))
		if i == 2 {
			deleted.AddOffset("orders", 0, r.Offset, -1)
		}
		if commits && i >= 2 {
			committed = append(committed, string(r.Value))
		}
	}
	answers, err := kadm.NewClient(client).DeleteRecords(c.context(), deleted)
	c.must(errors.Join(err, answers.Error()))
	return committed
}

// readCommitted returns the committed values of orders, up to the given value.
func (c *cluster) readCommitted(last string) (values []string) {
	client := c.NewClient(c.t, broker.FromStart("orders", 1), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	for ctx := c.context(); !slices.Contains(values, last); {
		fetches := client.PollFetches(ctx)
		c.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}
