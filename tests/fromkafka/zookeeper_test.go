//go:build integration

package fromkafka

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// startOldKafka starts one broker of Kafka 2.8.0 and its ZooKeeper, without security.
func startOldKafka(t *testing.T) *kafka {
	jars := jarsOf(t, "testdata/old-kafka-pom.xml")
	zookeeper, quiet := freeAddrs(t, 1)[0], "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"
	host, port, _ := strings.Cut(zookeeper, ":")
	start(t, "ZooKeeper", java(jars, quiet, "org.apache.zookeeper.server.ZooKeeperServerMain",
		writeLines(t, "zoo.cfg", "clientPortAddress="+host, "clientPort="+port, "dataDir="+t.TempDir(), "admin.enableServer=false"))...)
	k := &kafka{cluster: cluster{addrs: freeAddrs(t, 1)}}
	file := writeLines(t, "server.properties", append([]string{"broker.id=1", "zookeeper.connect=" + zookeeper, "zookeeper.connection.timeout.ms=120000",
		"listeners=PLAINTEXT://" + k.addrs[0], "log.dirs=" + t.TempDir(), "offsets.topic.replication.factor=1",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1"}, frugal...)...)
	k.nodes = []*kafkaNode{{command: java(jars, quiet, "kafka.Kafka", file)}}
	k.startAll(t)
	return k
}

// TestOldestKafka moves plain topics, transactions and a group from Kafka 2.8.0 with ZooKeeper.
func TestOldestKafka(t *testing.T) {
	skipUnlessAll(t)
	k, to := startOldKafka(t), startTarget(t)
	k.createTopic(t, "orders", 3, "retention.ms=123456789", "message.downconversion.enable=false")
	k.createTopic(t, "recreated", 1)
	plain, transactional := k.client(t), k.client(t, kgo.TransactionalID("shop"))
	produce(t, plain, append(numbered("orders", "plain", 300), numbered("recreated", "first", 10)...)...)
	transact(t, transactional, kgo.TryAbort, numbered("orders", "aborted", 30)...)
	transact(t, transactional, kgo.TryCommit, numbered("orders", "committed", 30)...)
	billed := consumeInGroup(t, k.cluster, 100)

	plan := ask[protocol.MirrorPlan](to, "create", "--from", k.addrs[0])
	expectWords(t, strings.Join(plan.LeftBehind, "\n"), "message.downconversion.enable of the topic orders: Troupe does not have it")
	expectRecreationStops(t, k, to, "recreated")
	k.createTopic(t, "later", 2)
	produce(t, plain, numbered("later", "later", 30)...)
	transact(t, transactional, kgo.TryCommit, numbered("orders", "meanwhile", 30)...)
	billed = append(billed, consumeInGroup(t, k.cluster, 100)...)
	to.expectCopies(k, "orders", "later")
	to.mirror("verify")
	to.mirror("promote", "--yes")

	transact(t, to.client(t, kgo.TransactionalID("shop")), kgo.TryCommit, numbered("orders", "promoted", 30)...)
	want := append(valuesOf(k.read(t, "orders")), valuesOf(numbered("", "promoted", 30))...)
	expectSame(t, "the group", append(billed, consumeInGroup(t, to.cluster, 390-len(billed))...), want)
	out, err := troupe(t, "topic", "describe", "orders", "--json", "-b", to.connection)
	must(t, err)
	expectWords(t, out, "123456789")
}

// consumeInGroup reads and commits some orders as a member of billing, and leaves that group.
func consumeInGroup(t *testing.T, c cluster, count int) (values []string) {
	t.Helper()
	client := c.client(t, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	for ctx := bounded(t); len(values) < count; {
		fetches := client.PollRecords(ctx, count-len(values))
		must(t, errors.Join(fetches.Err(), client.CommitRecords(ctx, fetches.Records()...)))
		values = append(values, valuesOf(fetches.Records())...)
	}
	return values
}
