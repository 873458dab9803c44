//go:build integration

package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

// The tests in this file run the last release's commands against nodes of this program. They hold
// Troupe's own requests, whose two sides could otherwise change together.

// newNodeWithOldCommands starts a node of this program, which gets the last release's commands.
func newNodeWithOldCommands(t *testing.T, secured bool) *cluster {
	c := newCluster(t, secured, current)
	c.commands = lastRelease
	return c
}

// prints runs a command that must succeed with an output.
func (c *cluster) prints(line, pattern string) {
	c.t.Helper()
	if out := c.troupe(1, line); strings.HasSuffix(out, "failed") || !regexp.MustCompile(pattern).MatchString(out) {
		c.t.Fatalf("troupe %s: no success with %q: %s", line, pattern, out)
	}
}

// awaitOutput repeats a command until it has an output, whatever its exit code is.
func (c *cluster) awaitOutput(line, pattern string) {
	c.t.Helper()
	wait.For(c.t, patience, "troupe "+line, func() error {
		if out := c.troupe(1, line); !regexp.MustCompile(pattern).MatchString(out) {
			return fmt.Errorf("%q is not in %s", pattern, out)
		}
		return nil
	})
}

func (c *cluster) produce(topic string, values ...string) {
	c.t.Helper()
	producer := c.client("admin", kgo.DefaultProduceTopic(topic))
	defer producer.Close()
	for _, value := range values {
		must(c.t, producer.ProduceSync(c.t.Context(), kgo.StringRecord(value)).FirstErr())
	}
}

// fillOrders writes three records. A consumer group reads two, and a share group accepts one.
func (c *cluster) fillOrders() {
	c.succeeds(1, "topic create orders --partitions 1")
	c.produce("orders", "one", "two", "three")
	c.succeeds(1, "consume orders --group billing --from start --count 2")
	c.succeeds(1, "queue reset workers --topic orders --to start")
	c.succeeds(1, "consume orders --queue workers --count 1")
}

// checkOrders checks that a cluster has the records and groups of fillOrders.
func (c *cluster) checkOrders() {
	c.t.Helper()
	c.prints("consume orders --from start --until-end", `^one\ntwo\nthree\n$`)
	c.prints("group describe billing", `orders +0 +2 +3 `)
	c.prints("consume orders --queue workers --count 1", `(?m)^two$`)
}

// awaitFinding waits until the doctor has run every check, and has a kind of finding.
func (c *cluster) awaitFinding(kind string) {
	c.t.Helper()
	c.awaitOutput("doctor --json", `(?s)"kind": "`+kind+`".*"not_checked": \[\]`)
}

func TestReleasedCommandsReadVitals(t *testing.T) {
	c := newNodeWithOldCommands(t, true)
	c.fillOrders()
	c.awaitLevels(1, newest, newest)
	c.awaitOutput("cluster status", "under-replicated 0  without a leader 0")
	c.prints("node list --json", `"version": "v?\d`)
	c.prints("queue peek workers", `orders +0 +1 +ready`)
	c.succeeds(1, "config set group workers errors.deadletterqueue.topic.name=")
	c.succeeds(1, "consume orders --queue workers --count 1 --ack reject")
	c.awaitFinding("no-dead-letter-topic")
	c.checkLogs()
}

func TestReleasedCommandsBackUpAndRestore(t *testing.T) {
	c, store := newNodeWithOldCommands(t, true), t.TempDir()
	c.succeeds(1, "user add anna")
	c.succeeds(1, "acl allow anna write topic orders")
	c.succeeds(1, "topic create stream --config nats.subjects=stream.>")
	js := c.connectNATS("admin")
	_, err := js.CreateConsumer(t.Context(), "stream", jetstream.ConsumerConfig{Durable: "reader"})
	must(t, err)
	c.succeeds(1, "backup create "+store)
	c.fillOrders()
	c.succeeds(1, "backup create "+store)

	restored := newNodeWithOldCommands(t, true)
	restored.succeeds(1, "restore --dry-run "+store)
	restored.succeeds(1, "restore "+store)
	restored.checkOrders()
	must(t, restored.client("anna").ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	js = restored.connectNATS("admin")
	wait.Until(t, patience, "the NATS consumer is restored", func() bool {
		_, err := js.Consumer(t.Context(), "stream", "reader")
		return err == nil
	})
	c.succeeds(1, "restore --topic orders=again "+store)
	c.prints("consume again --from start --until-end", `^one\ntwo\nthree\n$`)
	c.checkLogs()
	restored.checkLogs()
}

func TestReleasedCommandsBackUpARenamedTopic(t *testing.T) {
	c, store := newNodeWithOldCommands(t, false), t.TempDir()
	c.succeeds(1, "topic create first --partitions 1")
	c.produce("first", "one", "two")
	c.succeeds(1, "topic delete first")
	c.succeeds(1, "topic undelete first --as second")
	c.succeeds(1, "backup create "+store)
	c.succeeds(1, "restore --topic second=again "+store)
	c.prints("consume again --from start --until-end", `^one\ntwo\n$`)
}

// TestReleasedCommandsFailOverAndBack follows docs/operate/disaster-recovery.md. With a standby of
// the release, each program also copies from the other.
func TestReleasedCommandsFailOverAndBack(t *testing.T) {
	for _, standby := range []string{current, lastRelease} {
		t.Run(cmp.Or(standby, "current"), func(t *testing.T) {
			east, west := newNodeWithOldCommands(t, false), newCluster(t, false, standby)
			west.commands = lastRelease
			failOverAndBack(east, west)
		})
	}
}

func failOverAndBack(east, west *cluster) {
	east.fillOrders()
	create := "mirror create east --from " + east.Node(1).Addr
	west.prints(create+" --dry-run", `orders +1 +3 .* new`)
	west.prints(create+" --json", `"has_cuts": true`)
	west.awaitOutput("mirror status east", `(?s)orders +copying +1 +0 .*billing +copying`)
	west.awaitOutput("mirror verify east", " 3 records equal, 0 not copied yet, 0 differences")
	west.awaitShareState("workers")
	west.succeeds(1, "mirror update east --rate 10MiB")
	west.succeeds(1, "mirror pause east")
	west.awaitOutput("mirror list", `east +paused`)
	west.succeeds(1, "mirror resume east")
	west.awaitOutput("mirror list", `east +copying`)
	west.refuses(1, "produce orders", "read-only copy of the mirror east")

	east.Node(1).Kill()
	west.prints("mirror failover east --dry-run", `Would become writable: .*orders`)
	west.prints("mirror failover east --yes", `Writable now: .*orders`)
	west.checkOrders()
	west.produce("orders", "west")

	east.Node(1).Start()
	east.produce("orders", "set aside")
	east.succeeds(1, "mirror failback west --yes --from "+west.Node(1).Addr)
	east.awaitOutput("mirror verify west", " 4 records equal, 0 not copied yet, 0 differences")
	// Only the vitals of the node report this.
	east.awaitFinding("records-set-aside")
	east.prints("mirror promote west --quiet-for 100ms --timeout 1m --yes", `Writable now: .*orders`)
	east.produce("orders", "east")
	east.prints("consume orders --from start --until-end", `^one\ntwo\nthree\nwest\neast\n$`)
	east.prints("consume orders --queue workers --count 1", `(?m)^three$`)
	east.succeeds(1, "mirror delete west")
	east.refuses(1, "mirror status west", "there is no mirror west")
	east.checkLogs()
	west.checkLogs()
}

// awaitShareState waits until a mirror has stored the state of a share group. That happens after
// the records are copied, and a failover does not wait for it.
func (c *cluster) awaitShareState(group string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	consumer := c.client("admin", kgo.ConsumeTopics("__share_group_state"), kgo.MetadataMaxAge(time.Second))
	defer consumer.Close()
	isOfGroup := func(r *kgo.Record) bool { return strings.Contains(string(r.Key), group) }
	for !slices.ContainsFunc(consumer.PollFetches(ctx).Records(), isOfGroup) {
		if ctx.Err() != nil {
			c.t.Fatalf("the state of %s is not stored within a minute", group)
		}
	}
}
