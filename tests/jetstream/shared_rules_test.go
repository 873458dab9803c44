//go:build integration

package jetstream

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

func TestStreamsThatNeedOnePartition(t *testing.T) {
	b := startBoth(t)
	b.runScript(t, `
		create KV_b "subjects":["$KV.b.>"]
		create OBJ_o "subjects":["$O.o.C.>","$O.o.M.>"]
		create I "retention":"interest"
		create W "retention":"workqueue"
		create C "allow_msg_counter":true
		create KV_plain "subjects":["p.>"]`)
	refused := kerr.InvalidPartitions
	for topic, want := range map[string]error{"KV_b": refused, "OBJ_o": refused, "I": refused, "W": refused, "C": refused, "KV_plain": nil} {
		if r, err := b.admin.UpdatePartitions(t.Context(), 2, topic); err != nil || !errors.Is(r[topic].Err, want) {
			t.Errorf("a second partition of %s: %v, %v, want %v", topic, r, err, want)
		}
	}
	b.createTopic(t, 2, "nats.subjects=t.>")
	b.wantRefusal(t, "STREAM.UPDATE.T", `{"name":"T","subjects":["t.>"],"retention":"interest"}`, "with 2 partitions")
	b.wantRefusal(t, "STREAM.SNAPSHOT.T:0", `{"deliver_subject":"to"}`, "one of 2 partitions")
	_, err := b.admin.CreateTopic(t.Context(), 2, 1, map[string]*string{"nats.subjects": new("$KV.c.>")}, "KV_c")
	if !errors.Is(err, kerr.InvalidConfig) {
		t.Errorf("a new bucket with two partitions: %v", err)
	}
}

func TestKeysStayWithinSubjects(t *testing.T) {
	b := startBoth(t)
	b.runScript(t, `
		create T "subjects":["t.>"]
		create X "subjects":["in.>"],"subject_transform":{"src":"in.*","dest":"out.{{wildcard(1)}}"}
		create S "subjects":["s.*"],"subject_transform":{"src":"s.*","dest":"s.x.{{split(1,-)}}"}`)
	for _, key := range [][2]string{{"T", ".env"}, {"X", "a"}, {"X", ".env"}, {"S", "a-b"}} {
		b.wantProduceError(t, key[0], key[1], kerr.InvalidRecord)
	}
	for _, key := range [][2]string{{"T", "a"}, {"T", "..a"}, {"X", ".out.a"}, {"X", "a.b"}, {"S", "x.a.b"}} {
		b.wantProduceError(t, key[0], key[1], nil)
	}
	b.runScript(t, `
		messages T => 1:t.a 2:t.%%2E%2Ea
		messages X => 1:out.a 2:in.a.b`)
}

func TestConsumerGetsEveryRecordOfKafkaTopic(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 1, "nats.subjects=t.>", "cleanup.policy=compact", "min.compaction.lag.ms=86400000")
	produce(t, b.kafka, kgo.KeyStringRecord(".env", "1"), kgo.KeyStringRecord("a", "2"), &kgo.Record{Key: []byte("a")})
	b.runScript(t, `
		messages T => 1:env 2:t.a 3:t.a
		header T 3 KV-Operation => DEL
		consumer T "filter_subject":"t.>","ack_policy":"explicit"
		pull T {"batch":4,"expires":500000000} => 1 2 3 status 408`)
}

func TestReplacingSettingsKeepsStream(t *testing.T) {
	b := startBoth(t)
	b.runScript(t, `
		create T "subjects":["t.>"],"max_msgs_per_subject":1
		publish t.a 1 => 1`)
	want := b.settings(t)
	want["retention.bytes"] = "1000000000"
	b.set(t, "segment.ms", "1000000")
	r, err := b.admin.AlterTopicConfigsState(t.Context(), []kadm.AlterConfig{{Name: "retention.bytes", Value: new("1000000000")}}, "T")
	if err != nil || r[0].Err != nil {
		t.Fatal(r, err)
	}
	if got := b.settings(t); !maps.Equal(got, want) {
		t.Errorf("the topic's settings are %v, want %v", got, want)
	}
	b.runScript(t, `
		publish t.a 1 => 2
		messages T => 2:t.a`)
}

func TestSettingsThatContradictStreamAreRefused(t *testing.T) {
	b := startBoth(t)
	b.runScript(t, `
		create All "subjects":["all.>"]
		create History "subjects":["history.>"],"max_msgs_per_subject":5
		create Last "subjects":["last.>"],"max_msgs_per_subject":1
		create Limits "subjects":["limits.>"],"max_age":3600000000000,"max_bytes":5000
		create Sealed "subjects":["sealed.>"]
		update Sealed "subjects":["sealed.>"],"sealed":true`)
	refused := kerr.InvalidConfig
	for _, c := range []struct {
		topic, name, value string
		want               error
	}{
		{"All", "cleanup.policy", "compact", refused},
		{"History", "cleanup.policy", "compact,delete", refused},
		{"Last", "cleanup.policy", "compact", nil},
		{"Limits", "retention.ms", "3599999", refused},
		{"Limits", "retention.ms", "3600000", nil},
		{"Limits", "retention.bytes", "4999", refused},
		{"Limits", "retention.bytes", "5000", nil},
		{"Sealed", "retention.ms", "3600000", refused},
	} {
		r, err := b.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: c.name, Value: &c.value}}, c.topic)
		if err != nil || !errors.Is(r[0].Err, c.want) {
			t.Errorf("%s=%s for %s: %v, %v, want %v", c.name, c.value, c.topic, r, err, c.want)
		}
	}
	b.wantRefusal(t, "STREAM.UPDATE.Limits", `{"name":"Limits","subjects":["limits.>"],"max_age":7200000000000}`, "retention.ms")
	b.wantRefusal(t, "STREAM.UPDATE.Limits", `{"name":"Limits","subjects":["limits.>"],"max_bytes":6000}`, "retention.bytes")
	b.runScript(t, `update Last "subjects":["last.>"],"max_msgs_per_subject":5`)
}

func TestCompactedKafkaTopicGetsNoHistory(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 1, "nats.subjects=t.>", "cleanup.policy=compact")
	b.awaitSubjects(t, "t.>")
	for _, history := range []string{"5", "-1"} {
		b.wantRefusal(t, "STREAM.UPDATE.T", `{"name":"T","subjects":["t.>"],"max_msgs_per_subject":`+history+`}`, "cleanup.policy")
	}
	b.runScript(t, `
		update T "subjects":["t.>"],"description":"d"
		publish t.a 1 => 1
		publish t.a 1 => 2
		messages T => 2:t.a`)
}

func TestKafkaTopicIsRestored(t *testing.T) {
	b := startBoth(t)
	ctx := t.Context()
	const topic, stream = "a.b", "a%2Eb"
	if _, err := b.admin.CreateTopic(ctx, 1, 1, map[string]*string{"nats.subjects": new("t.>")}, topic); err != nil {
		t.Fatal(err)
	}
	produce(t, b.kafka, &kgo.Record{Topic: topic, Key: []byte("null")}, &kgo.Record{Topic: topic, Key: []byte("empty"), Value: []byte{}})
	b.runScript(t, "messages "+stream+" => 1:t.null 2:t.empty")
	backup := b.backUp(ctx, t, stream)
	if _, err := b.admin.DeleteTopic(ctx, topic); err != nil {
		t.Fatal(err)
	}
	refuseError(t, b.restore(ctx, t, stream, backup))
	b.kafka.PurgeTopicsFromClient(topic)
	b.kafka.AddConsumeTopics(topic)
	for read := 0; read < 2; {
		fetches := b.kafka.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for r := range fetches.RecordsAll() {
			read++
			if (r.Value == nil) != (string(r.Key) == "null") || len(r.Headers) > 0 {
				t.Errorf("the record %s has the value %#v and the headers %v", r.Key, r.Value, r.Headers)
			}
		}
	}
}

func TestFullStreamRefusesKafkaProducers(t *testing.T) {
	b := startBoth(t)
	b.runScript(t, `
		create T "subjects":["t.>"],"discard":"new","max_msgs":2
		create B "subjects":["b.>"],"discard":"new","max_bytes":40
		publish b.a 1 => 1
		publish t.a 1 => 1`)
	b.wantProduceError(t, "T", "b", nil)
	b.runScript(t, `messages T => 1:t.a 2:t.b`)
	b.wantProduceError(t, "T", "c", kerr.PolicyViolation)
	b.wantProduceError(t, "B", "too-long", kerr.PolicyViolation)
	command := broker.Command(t, "produce", "T", "-b", b.kafka.OptValue(kgo.SeedBrokers).([]string)[0])
	command.Stdin = strings.NewReader("c\n")
	if out, err := command.CombinedOutput(); err == nil || !strings.Contains(string(out), "discards new messages") {
		t.Errorf("the command does not name the cause: %v: %s", err, out)
	}
	b.runScript(t, `
		messages T => 1:t.a 2:t.b
		api STREAM.PURGE.T {"filter":"t.a"}
		messages T => 2:t.b`)
	b.wantProduceError(t, "T", "d", nil)
	b.runScript(t, `messages T => 2:t.b 3:t.d`)
}

func TestKafkaRecordsDisplaceNothingWithDiscardNew(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 1, "nats.subjects=t.>")
	b.awaitSubjects(t, "t.>")
	b.runScript(t, `update T "subjects":["t.>"],"discard":"new","max_msgs":2`)
	produce(t, b.kafka, kgo.KeyStringRecord("a", ""), kgo.KeyStringRecord("b", ""), kgo.KeyStringRecord("c", ""))
	b.runScript(t, `
		messages T => 1:t.a 2:t.b 3:t.c
		update T "subjects":["t.>"],"discard":"new","max_msgs":2,"description":"d"
		messages T => 1:t.a 2:t.b 3:t.c
		update T "subjects":["t.>"],"discard":"new","max_msgs":1
		messages T => 3:t.c`)
}

func TestDefaultsThatContradictStreamAreRefused(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 1, "nats.subjects=t.>")
	b.awaitSubjects(t, "t.>")
	b.runScript(t, `
		create Own "subjects":["own.>"],"max_age":7200000000000
		update T "subjects":["t.>"],"max_age":3600000000000`)
	for value, want := range map[string]error{"3599999": kerr.InvalidRequest, "3600000": nil} {
		r, err := b.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "log.retention.ms", Value: &value}})
		if err != nil || !errors.Is(r[0].Err, want) {
			t.Errorf("log.retention.ms=%s: %v, %v, want %v", value, r, err, want)
		}
	}
}
