//go:build integration

package fromkafka

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestWayBack runs MirrorMaker 2 after a promotion, with the file from the manual. Kafka must
// get each new committed record, and no old one again.
func TestWayBack(t *testing.T) {
	skipUnlessAll(t)
	// MirrorMaker is of an older release than the broker, so its own jars come first.
	jars := jarsOf(t, "testdata/mirrormaker-pom.xml") + string(os.PathListSeparator) + kafkaJars(t)
	k, to := startKafka(t, 1, "SASL_PLAINTEXT"), startTarget(t)
	k.createTopic(t, "orders", 3)
	produce(t, k.client(t), numbered("orders", "old", 30)...)
	to.mirror("create", "--from", k.addrs[0])
	to.mirror("promote", "--yes")

	file := writeLines(t, "mm2.properties", documentedMirrorMaker(t, k, to), "offset.storage.replication.factor=1", "offset.storage.partitions=1",
		"config.storage.replication.factor=1", "status.storage.replication.factor=1", "offset-syncs.topic.replication.factor=1", "plugin.discovery=service_load")
	start(t, "MirrorMaker 2", java(jars, "-Dlog4j2.level=WARN", "org.apache.kafka.connect.mirror.MirrorMaker", file)...)
	probes := to.client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	wait.For(t, patience, "the test records", func() error {
		arrived := map[int32]bool{}
		for p := range int32(3) {
			produce(t, probes, &kgo.Record{Topic: "orders", Partition: p, Value: []byte("test")})
		}
		for _, r := range k.read(t, "orders") {
			if string(r.Value) == "test" {
				arrived[r.Partition] = true
			}
		}
		if len(arrived) < 3 {
			return fmt.Errorf("they have arrived in the partitions %v", arrived)
		}
		return nil
	})

	shop := to.client(t, kgo.TransactionalID("shop"))
	transact(t, shop, kgo.TryAbort, numbered("orders", "aborted", 30)...)
	transact(t, shop, kgo.TryCommit, numbered("orders", "new", 30)...)
	var inKafka []string
	wait.For(t, patience, "the new records", func() error {
		inKafka = slices.DeleteFunc(valuesOf(k.read(t, "orders")), func(value string) bool { return value == "test" })
		if len(inKafka) < 60 {
			return errors.New("some are missing")
		}
		return nil
	})
	expectSame(t, "Kafka", inKafka, valuesOf(append(numbered("", "old", 30), numbered("", "new", 30)...)))
	to.awaitTopic("orders", func(s protocol.MirrorTopicStatus) bool { return s.LateRecords > 30 })
	to.expectRefusal("promoted without", "verify")
}

// documentedMirrorMaker returns the manual's mm2.properties, with the addresses of a test.
func documentedMirrorMaker(t *testing.T, k *kafka, to *target) string {
	page, err := os.ReadFile("../../docs/operate/from-kafka-reference.md")
	must(t, err)
	_, block, _ := strings.Cut(string(page), "# mm2.properties\n")
	block, _, _ = strings.Cut(block, "```")
	block = strings.NewReplacer("=localhost:9092\n", "="+k.addrs[0]+"\n", "=localhost:19092\n", "="+to.addrs[0]+"\n").Replace(block)
	if strings.Count(block, "bootstrap.servers=127.0.0.1:") != 2 || strings.Contains(block, "localhost") {
		t.Fatalf("the manual's file has other addresses:\n%s", block)
	}
	return block
}
