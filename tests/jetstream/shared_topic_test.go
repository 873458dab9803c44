//go:build integration

package jetstream

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
)

// bothClients are a NATS client and a Kafka client of one broker, for the topic T.
type bothClients struct {
	*client
	kafka *kgo.Client
	admin *kadm.Client
}

func startBoth(t *testing.T) *bothClients {
	t.Parallel()
	kafka, address := broker.ServeNATS(t)
	k, err := kgo.NewClient(kgo.SeedBrokers(kafka), kgo.DefaultProduceTopic("T"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return &bothClients{connect(t, "nats://"+address), k, kadm.NewClient(k)}
}

// createTopic creates T with settings that are written NAME=VALUE.
func (b *bothClients) createTopic(t *testing.T, partitions int32, settings ...string) {
	t.Helper()
	configs := map[string]*string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	if _, err := b.admin.CreateTopic(t.Context(), partitions, 1, configs, "T"); err != nil {
		t.Fatal(err)
	}
}

// set changes a setting of T. An empty value removes it.
func (b *bothClients) set(t *testing.T, name, value string) {
	t.Helper()
	change := kadm.AlterConfig{Name: name, Value: &value}
	if value == "" {
		change.Op = kadm.DeleteConfig
	}
	r, err := b.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{change}, "T")
	if err != nil || r[0].Err != nil {
		t.Fatal(r, err)
	}
}

// settings returns the overrides of T other than those of its stream.
func (b *bothClients) settings(t *testing.T) map[string]string {
	t.Helper()
	r, err := b.admin.DescribeTopicConfigs(t.Context(), "T")
	if err != nil || r[0].Err != nil {
		t.Fatal(r, err)
	}
	own := map[string]string{}
	for _, c := range r[0].Configs {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig && !strings.HasPrefix(c.Key, "nats.") {
			own[c.Key] = c.MaybeValue()
		}
	}
	return own
}

// wantRefusal requires an error with a text in its description.
func (b *bothClients) wantRefusal(t *testing.T, subject, request, text string) {
	t.Helper()
	m, err := b.conn.Request("$JS.API."+subject, []byte(request), 20*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	var r server.ApiResponse
	if json.Unmarshal(m.Data, &r) != nil || r.Error == nil || !strings.Contains(r.Error.Description, text) {
		t.Errorf("%s: %s, want an error with %q", subject, m.Data, text)
	}
}

// awaitSubjects waits until the stream T has subjects, and takes their messages.
func (b *bothClients) awaitSubjects(t *testing.T, want ...string) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		s, err := b.js.Stream(t.Context(), "T")
		if err == nil && slices.Equal(s.CachedInfo().Config.Subjects, want) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the stream does not get the subjects %q: %v", want, err)
		}
	}
}

func (b *bothClients) wantProduceError(t *testing.T, topic, key string, want error) {
	t.Helper()
	if err := b.kafka.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte(key)}).FirstErr(); !errors.Is(err, want) {
		t.Errorf("the key %q in %s: %v, want %v", key, topic, err, want)
	}
}

func TestRequestsLeaveKafkaTopicAlone(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 1, "nats.subjects=t.>", "retention.ms=86400000")
	before := b.settings(t)
	produce(t, b.kafka, kgo.KeyStringRecord("a", ""), kgo.KeyStringRecord("b", ""), kgo.KeyStringRecord("c", ""))
	b.runScript(t, `
		messages T => 1:t.a 2:t.b 3:t.c
		update T "subjects":["t.>","u.>"],"max_msgs":2,"max_msgs_per_subject":1
		messages T => 2:t.b 3:t.c
		api STREAM.PURGE.T {"filter":"t.b"}
		update T "subjects":["t.>"]
		sleep 1500ms`) // a stream that owns its log has moved the log start by now
	b.wantRefusal(t, "STREAM.UPDATE.T", `{"name":"T","subjects":["t.>"],"sealed":true}`, "Kafka client")
	b.wantRefusal(t, "STREAM.DELETE.T", "", "troupe topic delete T")
	// Another prefix has the stream read its log again.
	b.set(t, "nats.prefix", "x.")
	b.runScript(t, "messages T => 3:x.c")
	if after := b.settings(t); !maps.Equal(after, before) {
		t.Errorf("the topic's settings were %v and are %v", before, after)
	}
	starts, err := b.admin.ListStartOffsets(t.Context(), "T")
	if err != nil || starts["T"][0].Offset != 0 {
		t.Errorf("the log starts at %v: %v", starts, err)
	}
}

func TestUpdateKeepsSettingsOfOperator(t *testing.T) {
	b := startBoth(t)
	b.runScript(t, `create T "subjects":["t.>"]`)
	b.set(t, "retention.bytes", "1000000000")
	b.set(t, "max.message.bytes", "50000")
	want := b.settings(t)
	want["cleanup.policy"] = "compact,delete"
	b.runScript(t, `update T "subjects":["t.>"],"description":"d","max_msgs_per_subject":1`)
	if got := b.settings(t); !maps.Equal(got, want) {
		t.Errorf("the topic's settings are %v, want %v", got, want)
	}
}

func TestRequestForOnePartitionSparesOthers(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 2, "nats.subjects=t.>")
	b.wantRefusal(t, "STREAM.DELETE.T:1", "", "one of 2 partitions")
	b.wantRefusal(t, "STREAM.UPDATE.T:1", `{"name":"T:1","subjects":["t.>"],"max_msgs":1}`, "one configuration")
	b.wantRefusal(t, "STREAM.CREATE.T", `{"name":"T","subjects":["t.>"]}`, "T:0")
	b.runScript(t, `
		update T:1 "subjects":["t.>"],"allow_direct":true
		update T "subjects":["t.>"],"max_msgs":1`)
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		s, err := b.js.Stream(t.Context(), "T:1")
		if err == nil && s.CachedInfo().Config.MaxMsgs == 1 {
			break
		}
		if time.Now().After(end) {
			t.Fatal("an update by the topic's name does not reach the second partition:", err)
		}
	}
}

func TestNewStreamNamesTopicInItsWay(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 1)
	b.wantRefusal(t, "STREAM.CREATE.T", `{"name":"T"}`, "nats.subjects")
	b.wantRefusal(t, "STREAM.RESTORE.T", `{"config":{"name":"T"}}`, "the Kafka topic T exists")
}

func TestOtherSubjectsRenameNoMessage(t *testing.T) {
	for name, subjects := range map[string][]string{
		"more":         {"t.>", "t.>,u.>"},
		"fewer":        {"t.>,u.>", "t.>"},
		"wider":        {"t.a.*", "t.>"},
		"after a stop": {"t.>,u.>", "", "t.>"},
	} {
		t.Run(name, func(t *testing.T) {
			b := startBoth(t)
			b.createTopic(t, 1, "nats.subjects="+subjects[0])
			b.awaitSubjects(t, strings.Split(subjects[0], ",")...)
			b.runScript(t, "publish t.a.1 1 => 1")
			for _, next := range subjects[1:] {
				b.set(t, "nats.subjects", next)
			}
			b.awaitSubjects(t, strings.Split(subjects[len(subjects)-1], ",")...)
			b.runScript(t, "messages T => 1:t.a.1")
		})
	}
}

func TestStreamsRefuseKafkaRecords(t *testing.T) {
	b := startBoth(t)
	b.runScript(t, `
		create T "subjects":["t.created","t.paid.*"]
		create M "mirror":{"name":"T"}
		api STREAM.RESTORE.R {"config":{"name":"R"}}`)
	b.wantProduceError(t, "R", "a", kerr.PolicyViolation)
	b.wantProduceError(t, "M", "a", kerr.PolicyViolation)
	b.wantProduceError(t, "T", "17", kerr.InvalidRecord)
	b.wantProduceError(t, "T", "paid.1.2", kerr.InvalidRecord)
	b.wantProduceError(t, "T", "paid.1", nil)
	b.runScript(t, `
		messages M => 1:t.paid.1
		update T "subjects":["t.created","t.paid.*"],"sealed":true`)
	b.wantProduceError(t, "T", "created", kerr.PolicyViolation)
	for _, topic := range []string{"T", "M"} {
		r, err := b.admin.UpdatePartitions(t.Context(), 2, topic)
		if err != nil || !errors.Is(r[topic].Err, kerr.InvalidPartitions) {
			t.Errorf("%s gets a partition that the mirror lacks: %v, %v", topic, r, err)
		}
	}
}

func TestSubjectsOfKafkaTopicMatchEveryRecord(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 1, "nats.subjects=t.created")
	produce(t, b.kafka, kgo.KeyStringRecord("17", ""))
	b.runScript(t, `consumer T "filter_subject":"t.created","ack_policy":"explicit"`)
	produce(t, b.kafka, kgo.StringRecord("no key"))
	b.runScript(t, `
		messages T => 1:t.17 2:t.%-
		pull T {"batch":3,"expires":500000000} => 1 2 status 408`)
}

func TestLargeConfigurationIsRefused(t *testing.T) {
	b := startBoth(t)
	b.wantRefusal(t, "STREAM.CREATE.T", fmt.Sprintf(`{"name":"T","sources":[%s{}]}`, strings.Repeat("{},", 1<<20)), "at most")
}

func TestUnusualSubjects(t *testing.T) {
	runScripts(t, map[string]string{
		"comma": `
			create S "subjects":["geo.52,13.>","geo.a,"]
			publish geo.52,13.bus 1 => 1
			publish geo.a, 1 => 2
			messages S => 1:geo.52,13.bus 2:geo.a,`,
		"percent": `
			create S "subjects":["s.>"]
			publish s.%2Fhome%2Fanna 1 => 1
			publish s.%C3%A4.x 1 => 2
			publish s.%41 1 => 3
			messages S => 1:s.%2Fhome%2Fanna 2:s.%C3%A4.x 3:s.%41`,
		"wildcard first": `
			create S "subjects":["*.API.CONSUMER.MSG.>"],"no_ack":true
			create O "subjects":["o"]
			consumer O "ack_policy":"explicit"
			publish o 1 => 1
			pull O {"batch":2,"expires":300000000} => 1 status 408`,
	})
}
