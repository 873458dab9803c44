//go:build integration

package console

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// slipCommand runs a command, and wants texts in what it returns: "STATUS out:STDOUT err:STDERR".
func slipCommand(t *testing.T, n *node, line string, want ...string) string {
	t.Helper()
	var out, problems strings.Builder
	c := broker.Command(t, append(strings.Fields(line), "-b", n.Addr)...)
	c.Stdout = &out
	c.Stderr = &problems
	_ = c.Run()
	all := fmt.Sprintf("%d out:%s err:%s", c.ProcessState.ExitCode(), &out, &problems)
	for _, text := range want {
		if !strings.Contains(all, text) {
			t.Errorf("%s lacks %q: %s", line, text, all)
		}
	}
	return all
}

func TestProtectionHoldsOnEveryPath(t *testing.T) {
	t.Parallel()
	const why = "deletion.protection=true"
	n, ctx := startNode(t, nil, nil), t.Context()
	check := func(_ any, err error) { must(t, err) }
	conn, err := nats.Connect(n.NATS)
	must(t, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	must(t, err)
	s, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "S"})
	must(t, err)
	objects, err := js.CreateObjectStore(ctx, jetstream.ObjectStoreConfig{Bucket: "O"})
	must(t, err)
	check(js.Publish(ctx, "S", nil))
	check(s.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "d"}))
	slipCommand(t, n, "config set topic S "+why, "0 out:")
	slipCommand(t, n, "config set topic OBJ_O "+why, "0 out:")
	check(js.UpdateStream(ctx, jetstream.StreamConfig{Name: "S", MaxMsgs: 10}))
	for i, err := range []error{js.DeleteStream(ctx, "S"), s.Purge(ctx), s.Purge(ctx, jetstream.WithPurgeSubject("S")),
		js.DeleteObjectStore(ctx, "O")} {
		if !strings.Contains(fmt.Sprint(err), why) {
			t.Errorf("request %d gives %v", i, err)
		}
	}
	slipCommand(t, n, "topic delete S", "1 out:", why)
	slipCommand(t, n, "topic delete-records S=end", "1 out:", why)
	c := newPortClient(t, n.Console)
	c.expect(http.StatusConflict, "is protected", "/delete-topic?topic=S", "")
	c.expect(http.StatusConflict, "is protected", "/delete-records?topic=S", "offset=")
	must(t, s.DeleteMsg(ctx, 1))
	check(objects.PutString(ctx, "o", "text"))
	must(t, objects.Delete(ctx, "o"))
	slipCommand(t, n, "config set topic S deletion.protection=false", "0 out:")
	must(t, js.DeleteStream(ctx, "S"))

	registry, err := sr.NewClient(sr.URLs(n.Registry))
	must(t, err)
	check(registry.CreateSchema(ctx, "s", sr.Schema{Schema: `"int"`}))
	for _, line := range []string{"topic delete __stream_state --discard-schemas", "topic delete _schemas",
		"topic delete-records _schemas=end", "config unset topic __stream_state cleanup.policy"} {
		slipCommand(t, n, line, "1 out:", "own topic")
	}
	topics, err := n.Admin.ListTopics(ctx, "_schemas")
	must(t, err)
	byID := kmsg.NewPtrDeleteTopicsRequest()
	byID.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: topics["_schemas"].ID}}
	r, err := byID.RequestWith(ctx, n.Kafka)
	must(t, err)
	if err := kerr.ErrorForCode(r.Topics[0].ErrorCode); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("the deletion by ID gives %v", err)
	}
	slipCommand(t, n, "topic delete _schemas --discard-schemas", "0 out:")
}

func TestAChangeOfRetentionShowsWhatItDeletes(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil, nil)
	slipCommand(t, n, "topic create t -p 1 -c retention.ms=-1", "0 out:")
	for _, days := range []int{30, 20, 3, 1} {
		r := &kgo.Record{Topic: "t", Timestamp: time.Now().AddDate(0, 0, -days)}
		must(t, n.Kafka.ProduceSync(t.Context(), r).FirstErr())
	}
	topicsCommit(t, n, "billing", "t", 1)
	for line, want := range map[string][]string{
		"topic alter t -p 2 -c retention.ms=7":              {"to 7 milliseconds", "4 of 4 records, about"},
		"config unset topic t retention.ms":                 {"unlimited to 7 days", "2 of 4", "billing (1)"},
		"config unset topic t retention.ms --json":          {`"records": 2`, `"billing": 1`},
		"config set topic t cleanup.policy=compact":         {"Of 4 records, compaction"},
		"config set topic t retention.ms=soon":              {"1 out: err:"},
		"config set broker default log.retention.ms=7":      {"does not shorten"},
		"config set broker default log.retention.bytes=150": {"t: retention.bytes", "2 of 4"},
		"config set broker 1 log.retention.bytes=1":         {"4 of 4"},
	} {
		slipCommand(t, n, line+" --dry-run", want...)
	}
	slipCommand(t, n, "topic describe t --json", `"partitions": 1`, `"retention.ms": "-1"`)
	c := newPortClient(t, n.Console)
	c.expect(http.StatusOK, "billing (2)", "/set-topic-setting?setting=retention.ms&topic=t", "value=2d")
	c.expect(http.StatusOK, "2 of 4 records", "/reset-topic-setting?setting=retention.ms&topic=t", "")
	slipCommand(t, n, "config set topic t retention.ms=7", "0 out: err:t: retention.ms", "billing (3)")
	wait.Until(t, time.Minute, "the change is logged", func() bool {
		return strings.Contains(n.Log(), `keeps="7 milliseconds"`)
	})
}

func TestRecordsThatExpireOnArrivalAreReported(t *testing.T) {
	t.Parallel()
	// With the safeguards, a record's age counts from its arrival.
	n := startNode(t, nil, []string{"safeguards.enable=false"})
	slipCommand(t, n, "topic create t -p 1", "0 out:")
	producer, inSeconds := n.NewClient(t, kgo.ClientID("meter")), time.UnixMilli(time.Now().Unix())
	for _, at := range []time.Time{inSeconds, time.Now(), inSeconds} {
		must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Timestamp: at}).FirstErr())
	}
	slipCommand(t, n, "topic delete-records t=end", "0 out:")
	wait.Until(t, time.Minute, "the doctor names the client and the cause", func() bool {
		found := slipCommand(t, n, "doctor --json")
		return strings.Contains(found, `\"meter\"`) && strings.Contains(found, "not seconds")
	})
	newPortClient(t, n.Console).expect(http.StatusOK, `expired_on_arrival_records_total{topic="t"} 2`, "/metrics", "")
	wait.Equal(t, time.Minute, 1, func() int { return strings.Count(n.Log(), "records expire on arrival") })
	slipCommand(t, n, "config set topic t message.timestamp.type=LogAppendTime", "0 out:")
	wait.Until(t, time.Minute, "the remedy ends the finding", func() bool {
		return !strings.Contains(slipCommand(t, n, "doctor --json"), "expired-on-arrival")
	})
}
