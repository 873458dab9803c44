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

// tieredTo returns the settings of a node that moves records to a directory without delay.
func tieredTo(store string) []string {
	return []string{"remote.storage.url=file://" + store, "remote.storage.upload.interval.ms=100",
		"log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0"}
}

// TestTier reads transactions that only the object store has, and adds an object to its manifest.
func TestTier(t *testing.T) {
	start := func(t *testing.T, program, dir string) (*broker.Broker, clients) {
		b := startBroker(t, program, filepath.Join(dir, "data"), tieredTo(filepath.Join(dir, "store"))...)
		return b, b.NewClient
	}
	write := func(t *testing.T, _ release, dir string) {
		b, c := start(t, *recordProgram, dir)
		c.createTopic(t, "orders", 1, "remote.storage.enable", "true", "local.retention.ms", "1", "segment.bytes", "1024")
		producer := c(t, kgo.TransactionalID("orders"))
		for i := range 30 {
			transact(t, producer, i%3 != 0, numbered("orders", 2*i), numbered("orders", 2*i+1))
			if i%10 == 9 {
				c.awaitEmptyDisk(t, "orders")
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
		c.awaitEmptyDisk(t, "orders")
		equal(t, "after another upload", c.values(t, "orders"), want)
		checkLog(t, b.Log())
	})
}

// TestOldRecordsAreTiered moves the transactions of releases without tiers to an object store.
func TestOldRecordsAreTiered(t *testing.T) {
	withFixtureOf(t, "node", []release{releaseOf(1), releaseOf(2)}, nil, func(t *testing.T, r release, dir string) {
		n := startNode(t, thisProgram, filepath.Join(dir, "stopped"), r.level, tieredTo(t.TempDir())...)
		n.awaitLevel(t, newestLevel)
		n.troupe(t, "topic alter payments --config remote.storage.enable=true --config local.retention.ms=1")
		n.awaitEmptyDisk(t, "payments")
		lists, expected := map[string][]string{}, loadExpected(t, dir)
		n.describeTopic(t, "payments", lists)
		for name, got := range lists {
			equal(t, name, got, expected[name])
		}
		checkLog(t, n.Log())
	})
}

// awaitEmptyDisk waits until the records of a topic are only in the object store.
func (c clients) awaitEmptyDisk(t *testing.T, topic string) {
	admin := kadm.NewClient(c(t))
	await(t, "local retention", func() string {
		dirs, err := admin.DescribeBrokerLogDirs(t.Context(), 1, kadm.TopicsSet{topic: {0: {}, 1: {}}})
		if err != nil || dirs.Size() > 0 {
			return fmt.Sprintf("%d bytes are on disk: %v", dirs.Size(), err)
		}
		return ""
	})
}
