//go:build integration

package undelete

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

// startWithOldRecords has quick retention checks, and a record of five hours ago in orders.
func startWithOldRecords(t *testing.T, settings ...string) cluster {
	c := start(t, 1, append(settings, "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0")...)
	c.run("topic create orders -p 1")
	c.writeOld("orders")
	return c
}

func (c cluster) writeOld(topic string) {
	r := &kgo.Record{Topic: topic, Value: []byte("v"), Timestamp: time.Now().Add(-5 * time.Hour)}
	c.must(c.NewClient(c.t).ProduceSync(c.ctx(), r).FirstErr())
}

func (c cluster) awaitEmpty(topic string) {
	c.t.Helper()
	a := c.kadm()
	wait.Until(c.t, patience, "retention empties "+topic, func() bool {
		starts, _ := a.ListStartOffsets(c.ctx(), topic)
		return starts[topic][0].Offset == 1
	})
}

func TestRestoredRecordsAgeFromTheirRestore(t *testing.T) {
	c, store := startWithOldRecords(t), t.TempDir()
	c.run("backup create " + store)
	out, err := c.try("restore " + store + " --topic orders=kept -c retention.ms=3600000 --allow-expiry")
	if err != nil || strings.Contains(out, "older than") {
		t.Errorf("the restore gives %v: %s", err, out)
	}
	c.run("topic create brief -p 1 -c retention.ms=1000")
	c.writeOld("brief")
	c.awaitEmpty("brief") // retention has run
	c.wantValues("kept", "v")
}

func TestOldRecordsStayAfterTheirReturn(t *testing.T) {
	c, store := startWithOldRecords(t, "safeguards.enable=false"), t.TempDir()
	c.run("backup create " + store)
	c.run("topic delete orders")
	c.run("topic undelete orders -c retention.ms=3600000", "1 of 1 record, but none for its age before 20")
	c.run("restore "+store+" --topic orders=kept -c retention.ms=3600000", "that begins 1 hour after the restore")
	c.restart()
	c.run("restore " + store + " --topic orders=expired -c retention.ms=3600000 --allow-expiry")
	c.awaitEmpty("expired")
	c.wantValues("orders", "v")
	c.wantValues("kept", "v")

	c.refused("config set topic kept retention.paused.until=tomorrow", "a time with a zone")
	c.run("config set topic kept retention.paused.until=" + time.Now().Add(2*time.Second).Format(time.RFC3339))
	c.awaitEmpty("kept")
	c.run("config unset topic orders retention.paused.until")
	c.awaitEmpty("orders")
}

// A group may not have read a tombstone before the topic went away.
func TestOldTombstonesStayAfterTheirReturn(t *testing.T) {
	c, store := start(t, 1, "log.cleaner.backoff.ms=50"), t.TempDir()
	c.run("topic create users -p 1 -c cleanup.policy=compact -c segment.ms=1 -c delete.retention.ms=1 " +
		"-c min.cleanable.dirty.ratio=0")
	client := c.NewClient(t)
	put := func(topic, key string, value []byte) {
		c.must(client.ProduceSync(c.ctx(), &kgo.Record{Topic: topic, Key: []byte(key), Value: value}).FirstErr())
	}
	put("users", "anna", nil)
	c.run("backup create " + store)
	c.run("topic delete users")
	c.run("topic undelete users --as undeleted")
	c.run("restore " + store + " --topic users=restored")
	c.run("restore " + store + " --topic users=unprotected --allow-expiry")
	topics := []string{"undeleted", "restored", "unprotected"}
	hasTombstone := func(topic string) bool {
		reader := c.NewClient(t, kgo.ConsumeTopics(topic))
		defer reader.Close()
		return reader.PollRecords(c.ctx(), 1).Records()[0].Value == nil
	}
	for range 2 { // the topics are compacted in no particular order
		wait.Until(t, patience, "compaction removes the unprotected tombstone", func() bool {
			for _, topic := range topics {
				put(topic, "ben", []byte("v"))
			}
			return !hasTombstone("unprotected")
		})
		time.Sleep(300 * time.Millisecond)
	}
	if !hasTombstone("undeleted") || !hasTombstone("restored") {
		t.Error("a tombstone is gone")
	}
}

func TestOnlyABucketReturnsWithoutAPause(t *testing.T) {
	c := startWithOldRecords(t)
	c.run("topic create KV_orders -p 1")
	c.run("topic create KV_locks -p 1 -c nats.subjects=$KV.locks.>")
	c.writeOld("KV_orders")
	c.writeOld("KV_locks")
	c.run("topic delete KV_orders KV_locks")
	c.run("topic undelete KV_orders -c retention.ms=3600000", "1 of 1 record, but none for its age")
	c.run("topic undelete KV_locks -c retention.ms=3600000", "1 of 1 record; ")
}
