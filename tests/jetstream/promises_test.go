//go:build integration

package jetstream

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestKafkaRecordReplacesNoMessageOfFullSubject(t *testing.T) {
	b := startBoth(t)
	const config = `"subjects":["t.>"],"discard":"new","max_msgs_per_subject":1`
	b.runScript(t, `
		create T `+config+`,"discard_new_per_subject":true
		publish t.a 1 => 1`)
	b.wantProduceError(t, "T", "a", kerr.PolicyViolation)
	b.runScript(t, `
		messages T => 1:t.a
		update T `+config)
	b.wantProduceError(t, "T", "a", nil)
}

func TestStreamWithRecordsKeepsItsPartitions(t *testing.T) {
	for policy, harm := range map[string]string{"delete": "stored twice", "compact": "deleted keys would return"} {
		t.Run(policy, func(t *testing.T) {
			b := startBoth(t)
			b.createTopic(t, 1, "nats.subjects=t.>", "cleanup.policy="+policy)
			grow := func(partitions int) kadm.CreatePartitionsResponse {
				r, err := b.admin.UpdatePartitions(t.Context(), partitions, "T")
				if err != nil {
					t.Fatal(err)
				}
				return r["T"]
			}
			if r := grow(2); r.Err != nil {
				t.Fatalf("an empty stream does not grow: %+v", r)
			}
			produce(t, b.kafka, kgo.KeyStringRecord("a", "1"))
			if r := grow(3); !errors.Is(r.Err, kerr.PolicyViolation) || !strings.Contains(r.ErrMessage, harm) {
				t.Errorf("a stream with a record: %+v", r)
			}
			b.set(t, "partitions.fixed", "false")
			if r := grow(3); r.Err != nil {
				t.Errorf("the remedy does not work: %+v", r)
			}
		})
	}
}

func TestCompactedStreamKeepsItsPolicy(t *testing.T) {
	b := startBoth(t)
	b.createTopic(t, 1, "nats.subjects=t.>", "cleanup.policy=compact")
	for _, change := range []kadm.AlterConfig{
		{Name: "cleanup.policy", Value: new("delete")},
		{Name: "cleanup.policy", Op: kadm.DeleteConfig},
	} {
		r, err := b.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{change}, "T")
		if err != nil || !errors.Is(r[0].Err, kerr.InvalidConfig) {
			t.Errorf("%+v: %v, %v", change, r, err)
		}
	}
	b.set(t, "cleanup.policy", "compact,delete")
	b.set(t, "nats.subjects", "")
	b.set(t, "cleanup.policy", "delete")
	b.set(t, "nats.subjects", "t.>")
}
