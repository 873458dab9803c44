//go:build integration

package queues

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// The manual's page on Spring Boot redrives a letter that Spring itself has written.
func TestRedriveOfSpringAndConnect(t *testing.T) {
	const place = "@original-topic=$|@original-partition=\x00\x00\x00\x01|" +
		"@original-offset=\x00\x00\x00\x00\x00\x00\x01\xff"
	spring := func(prefix, more string) string { return strings.ReplaceAll(place+"|"+more, "@", prefix) }
	const (
		ofSink   = "__connect.errors.topic=$|__connect.errors.partition=1|__connect.errors.offset=7|"
		named    = ofSink + "__connect.errors.connector.name=lake"
		returned = `1 "YmFk" [{trace 7}]`
	)
	s := startNode(t)
	for name, c := range map[string]struct{ letters, headers, args, prints, want string }{
		"error handler": {"$-dlt", spring("kafka_dlt-", "@original-consumer-group=g|@exception-message=No stock"),
			"g --reason stock", "Error: No stock", returned},
		"wrapped cause": {"$-dlt", spring("kafka_dlt-", "@exception-stacktrace=Failed\nCaused by: SocketTimeout"),
			"g --reason SocketTimeout", "", returned},
		"retry topics": {"$-dlt", spring("kafka_", "kafka_dlt-original-consumer-group=g|retry_topic-attempts=4"),
			"g", "1 returned", returned},
		"cloud stream": {"error.$.g", spring("x-", "x-original-url=/"),
			"g", "", `1 "YmFk" [{trace 7} {x-original-url /}]`},
		"bytes as JSON": {"$.DLT", spring("kafka_dlt-", "__TypeId__=[B|springDeserializerExceptionValue=x"),
			"g", "", "1 bad [{trace 7}]"},
		"another group": {"$-dlt", spring("kafka_dlt-", "@original-consumer-group=h"), "g", "letters of h", ""},
		"another topic": {"$-dlt", spring("kafka_dlt-", "@original-topic=salaries"),
			"g", "no offsets for salaries", ""},
		"negative": {"$-dlt", spring("kafka_dlt-", "@original-partition=\xff\xff\xff\xff"),
			"g", "do not name", ""},
		"sink":         {"$-d", named, "connect-lake --dead-letters $-d", "", returned},
		"another sink": {"$-d", named, "connect-sea --dead-letters $-d", "letters of lake", ""},
		"sink's group": {"$-d", named, "g --dead-letters $-d --connector lake", "", returned},
		"unnamed sink": {"$-d", named, "g --dead-letters $-d", "name the connector", ""},
		"only a topic": {"$-d", "__connect.errors.topic=$", "connect-lake --dead-letters $-d", "", "0" + returned[1:]},
		"no headers":   {"$-d", "a=b", "connect-lake --dead-letters $-d", "context.headers.enable=true", ""},
	} {
		t.Run(name, func(t *testing.T) {
			q := s.nameQueue(t)
			expand := strings.NewReplacer("$", q.topic).Replace
			args := strings.Fields(expand(c.args))
			// The key belongs in partition 0.
			letter := job("a", strings.Split("trace=7|"+expand(c.headers), "|")...)
			letter.Topic = expand(c.letters)
			letter.Value = []byte(`"YmFk"`)
			q.createTopic(q.topic, 2)
			q.createTopic(letter.Topic, 1)
			defer q.admin.DeleteTopic(q.limited(), letter.Topic)
			offsets := kadm.OffsetsFromRecords(kgo.Record{Topic: q.topic})
			q.must(q.admin.CommitAllOffsets(q.limited(), args[0], offsets))
			q.produce(letter)
			args = append([]string{"group", "redrive", "-b", q.Node(1).Addr}, args...)
			out, _ := broker.Command(t, args...).CombinedOutput()
			broker.Command(t, args...).Run() // returns nothing again
			ends, err := q.admin.ListEndOffsets(q.limited(), q.topic)
			q.must(err)
			got := ""
			if n := ends[q.topic][0].Offset + ends[q.topic][1].Offset; n > 2 { // a record and a marker
				t.Errorf("%d offsets are used", n)
			} else if n > 0 {
				r := q.NewClient(t, broker.FromStart(q.topic, 2)).PollFetches(q.limited()).Records()[0]
				got = fmt.Sprintf("%d %s %s", r.Partition, r.Value, withoutAddress(r))
			}
			if got != c.want || !strings.Contains(string(out), c.prints) {
				t.Errorf("the topic has %q after\n%s", got, out)
			}
		})
	}
}

func TestRedriveReturnsTheOriginalOfSpringsLetter(t *testing.T) {
	s := startNode(t)
	for name, c := range map[string]struct {
		original, letter, class string
		// older is how many milliseconds the letter's original precedes the record at its offset.
		older        int64
		want, prints string
	}{
		"bytes":           {"bad", `"YmFk"`, "[B", 0, "k bad [{__TypeId__ Order}]", "differ"},
		"unknown field":   {`{"a":1,"b":2}`, `{"a":1}`, "Old", 0, `k {"a":1,"b":2} [{__TypeId__ Order}]`, "differ"},
		"changed field":   {`{"a":1,"b":2}`, `{"a":5}`, "Old", 0, `k {"a":1,"b":2} [{__TypeId__ Order}]`, "differ"},
		"recreated topic": {"{}", "[]", "Old", 1, `"k" [] [{__Key_TypeId__ String} {__TypeId__ Old}]`, "are gone"},
	} {
		t.Run(name, func(t *testing.T) {
			q := s.nameQueue(t)
			original := job("k", "__TypeId__=Order")
			original.Value = []byte(c.original)
			original.Timestamp = time.Now()
			millis := binary.BigEndian.AppendUint64(nil, uint64(original.Timestamp.UnixMilli()-c.older))
			const prefix = "kafka_dlt-original-"
			letter := job(`"k"`, "__Key_TypeId__=String", "__TypeId__="+c.class, prefix+"topic="+q.topic,
				prefix+"partition=0", prefix+"offset=0", prefix+"timestamp="+string(millis))
			letter.Topic = q.topic + "-dlt"
			letter.Value = []byte(c.letter)
			q.createTopic(q.topic, 1)
			q.createTopic(letter.Topic, 1)
			q.produce(original, letter)
			redrive := broker.Command(t, "group", "redrive", "g", "--dead-letters", letter.Topic, "-b", q.Node(1).Addr)
			out, err := redrive.CombinedOutput()
			q.must(err)
			r := q.firstJobs(2)[1]
			got := fmt.Sprintf("%s %s %s", r.Key, r.Value, withoutAddress(r))
			if got != c.want || !strings.Contains(string(out), c.prints) {
				t.Errorf("the topic has %s after\n%s", got, out)
			}
		})
	}
}

// All records have the same timestamp, and the letter names offset 2. The serializer has respelled
// its time, and its class lacks a field.
func TestRedriveTellsSpringsOriginalFromItsNeighbours(t *testing.T) {
	s := startNode(t)
	const original, serialized = `{"n":%c,"at":"10:00Z","more":%d}`, `{"n":3,"at":"10:00:00Z"}`
	third := fmt.Sprintf(original, '3', 2)
	for name, c := range map[string]struct{ keys, numbers, want, prints string }{
		"in its place":       {"kkkkk", "12345", third, "differ"},
		"same in other keys": {"abkde", "33333", third, "differ"},
		"shifted down":       {"kkkkk", "34567", "", "could be at offset 2 or 1"},
		"shifted up":         {"abkdk", "01223", "", "could be at offset 2 or 4"},
		"shifted and gone":   {"kkkkk", "45678", "", "could be at offset 2 or 1"},
		"another key":        {"kbcde", "34567", serialized, "other keys"},
	} {
		t.Run(name, func(t *testing.T) {
			q := s.nameQueue(t)
			now := time.Now()
			var records []*kgo.Record
			for i, key := range c.keys {
				r := job(string(key))
				r.Value = fmt.Appendf(nil, original, c.numbers[i], i)
				r.Timestamp = now
				records = append(records, r)
			}
			const prefix = "kafka_dlt-original-"
			letter := job("k", prefix+"topic="+q.topic, prefix+"partition=0", prefix+"offset=2",
				fmt.Sprint(prefix, "timestamp=", now.UnixMilli()))
			letter.Topic = q.topic + "-dlt"
			letter.Value = []byte(serialized)
			q.createTopic(q.topic, 1)
			q.createTopic(letter.Topic, 1)
			q.produce(append(records, letter)...)
			redrive := broker.Command(t, "group", "redrive", "g", "--dead-letters", letter.Topic, "-b", q.Node(1).Addr)
			out, refusal := redrive.CombinedOutput()
			ends, err := q.admin.ListEndOffsets(q.limited(), q.topic)
			q.must(err)
			got := ""
			if n := len(records); ends[q.topic][0].Offset > int64(n) {
				got = string(q.firstJobs(n + 1)[n].Value)
			}
			if got != c.want || (refusal != nil) != (c.want == "") || !strings.Contains(string(out), c.prints) {
				t.Errorf("%q was returned, with %v after\n%s", got, refusal, out)
			}
		})
	}
}
