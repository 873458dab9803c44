//go:build integration

package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// TestTier reads transactions that only the object store has, and adds an object to its manifest.
func TestTier(t *testing.T) {
	start := func(t *testing.T, program, dir string) (*broker.Broker, clients) {
		b := startBroker(t, program, filepath.Join(dir, "data"), "remote.storage.url=file://"+filepath.Join(dir, "store"),
			"remote.storage.upload.interval.ms=100", "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0")
		return b, b.NewClient
	}
	write := func(t *testing.T, _ release, dir string) {
		b, c := start(t, *recordProgram, dir)
		c.createTopic(t, "orders", 1, "remote.storage.enable", "true", "local.retention.ms", "1", "segment.bytes", "1024")
		producer := c(t, kgo.TransactionalID("orders"))
		for i := range 30 {
			transact(t, producer, i%3 != 0, numbered("orders", 2*i), numbered("orders", 2*i+1))
			if i%10 == 9 {
				c.awaitEmptyDisk(t)
			}
		}
		lists := map[string][]string{}
		c.describeTopic(t, "orders", lists)
		saveExpected(t, dir, lists)
		stop(t, b)
		// This file has the store's path. A node without it accepts any.
		must(t, os.Remove(filepath.Join(b.Data, "store.url")))
	}
	withFixture(t, "tier", 3, write, func(t *testing.T, _ release, dir string) {
		b, c := start(t, thisProgram, dir)
		lists := map[string][]string{}
		c.describeTopic(t, "orders", lists)
		checkLists(t, lists, loadExpected(t, dir))

		want := append(c.values(t, "orders"), "value-1000")
		produce(t, c(t), numbered("orders", 1000))
		c.awaitEmptyDisk(t)
		equal(t, "after another upload", c.values(t, "orders"), want)
		checkLog(t, b.Log())
	})
}

// awaitEmptyDisk waits until the records of the topic "orders" are only in the object store.
func (c clients) awaitEmptyDisk(t *testing.T) {
	admin := kadm.NewClient(c(t))
	await(t, "local retention", func() string {
		dirs, err := admin.DescribeBrokerLogDirs(t.Context(), 1, kadm.TopicsSet{"orders": {0: {}}})
		if err != nil || dirs.Size() > 0 {
			return fmt.Sprintf("%d bytes are on disk: %v", dirs.Size(), err)
		}
		return ""
	})
}
