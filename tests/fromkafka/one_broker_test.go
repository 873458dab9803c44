//go:build integration

package fromkafka

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestOneBroker has the cases that only Kafka shows. They share one broker, which every mirror
// reaches with SCRAM and a JKS truststore. Each has topics and a Troupe of its own.
func TestOneBroker(t *testing.T) {
	long.Skip(t)
	k := startKafka(t, 1, "SASL_SSL")
	k.addUser(t, "mirror", mirrorRights...)
	t.Run("running", func(t *testing.T) {
		for name, test := range map[string]func(*testing.T, *kafka){
			"dry run":            testDryRun,
			"cleaned log":        testCleanedLog,
			"partial batches":    testPartialBatches,
			"M3 recreated":       testRecreated,
			"M3 deleted records": testDeletedRecords,
			"M11 tombstone":      testMissedTombstone,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(t, k)
			})
		}
	})
	t.Run("apply", func(t *testing.T) { testApply(t, k) })
	t.Run("killed", func(t *testing.T) { testOutage(t, k) })
}

// mirrorOf returns a new Troupe that copies some topics, and no groups.
func mirrorOf(t *testing.T, k *kafka, topics string, flags ...string) *target {
	t.Helper()
	to := startTarget(t)
	to.mirror("create", append([]string{"--from", k.properties(t, "mirror"), "--topics", topics, "--exclude-groups", "*"}, flags...)...)
	return to
}

func testDryRun(t *testing.T, k *kafka) {
	k.createTopic(t, "surveyed", 2, "leader.replication.throttled.replicas=0:1", "local.retention.ms=60000", "retention.ms=123456789")
	produce(t, k.client(t), numbered("surveyed", "a", 50)...)
	k.addUser(t, "guest", "topic surveyed describe")
	to, file := startTarget(t), k.properties(t, "mirror")
	plan := ask[protocol.MirrorPlan](to, "create", "--from", file, "--topics", "surveyed", "--dry-run")
	if len(plan.Topics) != 1 || plan.Topics[0].Partitions != 2 || plan.Topics[0].Records != 50 || plan.Topics[0].Bytes <= 0 || plan.ACLs == 0 || plan.HasCuts {
		t.Errorf("the plan is %+v", plan)
	}
	expectWords(t, strings.Join(plan.LeftBehind, "\n"), "leader.replication.throttled.replicas",
		"local.retention.ms", "passwords of", "guest")

	for _, flags := range [][]string{{"--dry-run"}, nil} {
		_, err := to.try("create", append(flags, "--from", k.properties(t, "guest"))...)
		expectWords(t, fmt.Sprint(err), "Read on the topic surveyed", "DescribeConfigs on the topic surveyed", "Describe on the cluster")
	}
	to.expectRefusal("refuses the login", "create", "--from", k.properties(t, "stranger"))
	untrusting := writeLines(t, "client.properties", append(loginOf("mirror"), "security.protocol=SASL_SSL")...)
	to.expectRefusal("certificate", "create", "--from", k.secured[0], "--from-config", untrusting)
	to.expectRefusal("there is no mirror old", "status")
	if topics, err := to.admin(t).ListTopics(bounded(t)); err != nil || len(topics) > 0 {
		t.Errorf("the topics %v exist without a mirror: %v", topics.Names(), err)
	}
}

// cleanedSoon are the settings of a topic that Kafka compacts whenever a later record arrives.
var cleanedSoon = []string{"cleanup.policy=compact", "segment.ms=50", "min.cleanable.dirty.ratio=0"}

// awaitCleaning writes records, at which Kafka starts new segments, until check returns nil.
func awaitCleaning(t *testing.T, k *kafka, topic string, check func() error) {
	t.Helper()
	client := k.client(t, kgo.DisableIdempotentWrite())
	wait.For(t, patience, "Kafka's cleaning of "+topic, func() error {
		produce(t, client, &kgo.Record{Topic: topic, Key: []byte("clock"), Value: []byte("tick")})
		return check()
	})
}

// testCleanedLog copies all shapes that Kafka's log cleaner leaves.
func testCleanedLog(t *testing.T, k *kafka) {
	topics := map[string]string{"cleaned": "delete.retention.ms=3600000", "cleaned-twice": "delete.retention.ms=100"}
	for topic, retention := range topics {
		k.createTopic(t, topic, 1, append(slices.Clone(cleanedSoon), retention)...)
		plain, transactional := k.client(t, kgo.DisableIdempotentWrite()), k.client(t, kgo.TransactionalID(topic))
		produce(t, plain, numbered(topic, "replaced", 5)...)
		// The last batch of an idempotent producer stays, without its records.
		produce(t, k.client(t), numbered(topic, "replaced", 5)...)
		produce(t, k.client(t, kgo.ProducerBatchCompression(kgo.ZstdCompression())), numbered(topic, "thinned", 50)...)
		transact(t, transactional, kgo.TryCommit, numbered(topic, "committed", 5)...)
		transact(t, transactional, kgo.TryAbort, numbered(topic, "aborted", 5)...)
		later := append(numbered(topic, "replaced", 5), &kgo.Record{Topic: topic, Key: []byte("thinned 0")}, numbered(topic, "thinned", 50)[49])
		produce(t, plain, later...)
	}
	awaitCleaning(t, k, "cleaned", func() error {
		return lacksShapes(k.batches(t, "cleaned"), "gap", "empty batch", "thinned batch", "delete horizon")
	})
	awaitCleaning(t, k, "cleaned-twice", func() error { return lacksShapes(k.batches(t, "cleaned-twice"), "empty marker") })

	to := mirrorOf(t, k, "cleaned*")
	for topic := range topics {
		to.awaitEnds(k, topic)
		here := to.read(t, topic)
		expectSame(t, "the copy of "+topic, tableOf(here), tableOf(k.read(t, topic)))
		if i := slices.IndexFunc(here, func(r *kgo.Record) bool { return string(r.Key) == "thinned 1" }); i < 0 || here[i].Offset != 11 {
			t.Errorf("%s lacks a record at its offset 11: %q", topic, described(here))
		}
	}
	to.mirror("verify")
	to.mirror("promote", "--yes", "--quiet-for", "100ms")
	for topic := range topics {
		next := numbered(topic, "promoted", 1)
		transact(t, to.client(t, kgo.TransactionalID(topic)), kgo.TryCommit, next...)
		expectSame(t, "the promoted "+topic, tableOf(to.read(t, topic)), tableOf(append(k.read(t, topic), next...)))
		if end := k.ends(t, topic)[0]; next[0].Offset != end {
			t.Errorf("%s goes on at offset %d, and its source ends at %d", topic, next[0].Offset, end)
		}
	}
}

// lacksShapes returns an error unless a log has all shapes.
func lacksShapes(batches []kmsg.RecordBatch, shapes ...string) error {
	const control, deleteHorizon = 1 << 5, 1 << 6
	has, next := map[string]bool{}, int64(0)
	for _, b := range batches {
		for shape, fits := range map[string]bool{
			"gap":            b.FirstOffset > next,
			"empty batch":    b.NumRecords == 0 && b.Attributes&control == 0,
			"empty marker":   b.NumRecords == 0 && b.Attributes&control != 0,
			"thinned batch":  b.NumRecords > 0 && b.NumRecords <= b.LastOffsetDelta,
			"delete horizon": b.Attributes&deleteHorizon != 0,
		} {
			has[shape] = has[shape] || fits
		}
		next = b.FirstOffset + int64(b.LastOffsetDelta) + 1
	}
	if i := slices.IndexFunc(shapes, func(shape string) bool { return !has[shape] }); i >= 0 {
		return errors.New("the log has no " + shapes[i])
	}
	return nil
}

// testPartialBatches has Kafka end its responses within a batch, which it does at any limit of a
// fetch. The rate lowers that limit to 256 KiB, and the last batch is larger.
func testPartialBatches(t *testing.T, k *kafka) {
	k.createTopic(t, "large", 1, "message.timestamp.type=LogAppendTime")
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for _, codec := range codecs {
		client := k.client(t, kgo.ProducerBatchCompression(codec))
		for range 3 {
			value := make([]byte, 110_000)
			rand.Read(value[:90_000])
			produce(t, client, &kgo.Record{Topic: "large", Value: value})
		}
	}
	produce(t, k.client(t, kgo.ProducerBatchCompression(kgo.NoCompression())), &kgo.Record{Topic: "large", Value: make([]byte, 400_000)})
	to := mirrorOf(t, k, "large", "--rate", "1MiB")
	to.expectCopies(k, "large")
	if v := ask[protocol.MirrorVerification](to, "verify"); v.Records != 16 {
		t.Errorf("the verification is %+v", v)
	}
}

// testRecreated also follows the remedy. The new topic is longer, so its end shows nothing.
func testRecreated(t *testing.T, k *kafka) {
	k.createTopic(t, "recreated", 1)
	produce(t, k.client(t), numbered("recreated", "first", 10)...)
	expectRecreationStops(t, k, mirrorOf(t, k, "recreated"), "recreated")
}

func expectRecreationStops(t *testing.T, k *kafka, to *target, topic string) {
	t.Helper()
	to.awaitEnds(k, topic)
	before := described(k.read(t, topic))
	k.deleteTopic(t, topic)
	to.awaitTopic(topic, func(s protocol.MirrorTopicStatus) bool { return s.State == protocol.MirrorSourceDeleted })
	k.createTopic(t, topic, 1)
	produce(t, k.client(t), numbered(topic, "second", 2*len(before))...)
	to.awaitStopped(topic, "")
	expectSame(t, "the stopped copy", described(to.read(t, topic)), before)
	to.expectRefusal("is stopped", "promote", "--yes")

	_, err := to.admin(t).DeleteTopic(bounded(t), topic)
	must(t, err)
	to.expectCopies(k, topic)
}

func testDeletedRecords(t *testing.T, k *kafka) {
	k.createTopic(t, "shortened", 1)
	to, client := mirrorOf(t, k, "shortened"), k.client(t)
	produce(t, client, numbered("shortened", "copied", 10)...)
	to.expectCopies(k, "shortened")
	to.pause()
	produce(t, client, numbered("shortened", "missed", 10)...)
	k.deleteRecords(t, "shortened", 15)
	to.mirror("resume")
	to.awaitStopped("shortened", "has deleted the offsets 10 to 14")
	expectSame(t, "the stopped copy", valuesOf(to.read(t, "shortened")), valuesOf(numbered("", "copied", 10)))
}

// testMissedTombstone has Kafka remove a tombstone that the paused mirror has never seen.
func testMissedTombstone(t *testing.T, k *kafka) {
	const topic = "forgetful"
	k.createTopic(t, topic, 1, append(slices.Clone(cleanedSoon), "delete.retention.ms=500")...)
	client := k.client(t)
	produce(t, client, numbered(topic, "key", 3)...)
	to := mirrorOf(t, k, topic)
	to.expectCopies(k, topic)
	to.pause()
	produce(t, client, &kgo.Record{Topic: topic, Key: []byte("key 1")})
	awaitCleaning(t, k, topic, func() error {
		if slices.ContainsFunc(k.read(t, topic), func(r *kgo.Record) bool { return string(r.Key) == "key 1" }) {
			return errors.New("the key or its tombstone is still there")
		}
		return nil
	})
	to.mirror("resume")
	to.awaitEnds(k, topic)
	expectSame(t, "the copy", tableOf(to.read(t, topic)), []string{"key 0=key 0", "key 2=key 2", "clock=tick"})
}
