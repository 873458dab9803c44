//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

// TestOldRecordsAreTiered switches tiering on for a topic that the second release has written. That
// is refused until every node is upgraded.
func TestOldRecordsAreTiered(t *testing.T) {
	const records, enable = 100, "topic alter orders --config remote.storage.enable=true --config local.retention.ms=1"
	c := newCluster(t, false, second, second, second)
	c.succeeds(1, "topic create orders --partitions 1 --config segment.bytes=4096")
	producer := c.client("", kgo.TransactionalID("old"), kgo.DefaultProduceTopic("orders"))
	for i := range 2 * records { // every second transaction is aborted
		must(t, producer.BeginTransaction())
		must(t, producer.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprint(i))).FirstErr())
		must(t, producer.EndTransaction(t.Context(), i%2 == 0))
	}

	store := t.TempDir()
	upgrade := func(node int32) {
		c.Node(node).Args = append(c.Node(node).Args, "--set=remote.storage.url=file://"+store,
			"--set=remote.storage.upload.interval.ms=200", "--set=log.retention.check.interval.ms=200", "--set=log.initial.task.delay.ms=0")
		c.replace(node, current, "")
	}
	a, b, leader := c.controllerLast()
	for _, node := range []int32{a, leader} {
		upgrade(node)
		// The request may reach an old node, which has a refusal of its own.
		refusal := regexp.MustCompile(fmt.Sprintf("(?s)needs feature level 3.*node %d[^:]* is older.*failed$", b))
		wait.Until(t, patience, "the refusal names the old node", func() bool {
			return refusal.MatchString(c.troupe(node, enable))
		})
	}
	upgrade(b)
	c.awaitLevels(1, newest, newest, newest, newest)
	c.succeeds(1, enable)
	admin := kadm.NewClient(c.client(""))
	wait.Until(t, patience, "the records have left all disks", func() bool {
		all, err := admin.DescribeAllLogDirs(t.Context(), kadm.TopicsSet{"orders": {0: {}}})
		return err == nil && len(all) == 3 && all[1].Size()+all[2].Size()+all[3].Size() == 0
	})

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	consumer := c.client("", kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for read := 0; read < records; {
		fetches := consumer.PollFetches(ctx)
		must(t, fetches.Err())
		for _, r := range fetches.Records() {
			if string(r.Value) != fmt.Sprint(2*read) {
				t.Fatalf("committed record %d is %s", read, r.Value)
			}
			read++
		}
	}
	c.checkLogs()
}
