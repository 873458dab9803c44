package sdk_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/sdk"
)

// redriven is a topic, its dead-letter topic and its group, which has the topic's name.
type redriven struct {
	*testing.T
	topic, letters string
	kafka          *kgo.Client
	sdk            *sdk.Client
}

var redrivenTopics atomic.Int64

func newRedriven(t *testing.T, policy string) *redriven {
	topic := fmt.Sprint("redriven-", redrivenTopics.Add(1))
	r := &redriven{T: t, topic: topic, letters: topic + "-dlt", sdk: client}
	var err error
	r.kafka, err = kgo.NewClient(kgo.SeedBrokers(os.Getenv("TROUPE_BOOTSTRAP")),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	r.must(err)
	t.Cleanup(r.kafka.Close)
	_, err = kadm.NewClient(r.kafka).CreateTopic(ctx, 3, 1, map[string]*string{"cleanup.policy": &policy}, topic)
	r.must(err)
	_, err = kadm.NewClient(r.kafka).CreateTopic(ctx, 2, 1, nil, r.letters)
	r.must(err)
	return r
}

func (r *redriven) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *redriven) write(records ...*kgo.Record) []*kgo.Record {
	r.must(r.kafka.ProduceSync(ctx, records...).FirstErr())
	return records
}

// put writes KEY:VALUE, or a tombstone for KEY.
func (r *redriven) put(pair string) *kgo.Record {
	key, value, hasValue := strings.Cut(pair, ":")
	record := &kgo.Record{Topic: r.topic, Key: []byte(key)}
	if hasValue {
		record.Value = []byte(value)
	}
	return r.write(record)[0]
}

// The prefixes of the headers that name a letter's record.
const (
	ofGo      = "dead-letter-"
	ofSpring  = "kafka_original-"
	ofStreams = "__streams.errors."
	ofConnect = "__connect.errors."
)

// letter returns a letter for a partition of the dead-letter topic.
func (r *redriven) letter(prefix string, of *kgo.Record, partition int32) *kgo.Record {
	letter := &kgo.Record{Topic: r.letters, Partition: partition, Key: of.Key, Value: of.Value}
	for name, value := range map[string]any{"topic": of.Topic, "partition": of.Partition, "offset": of.Offset,
		"timestamp": of.Timestamp.UnixMilli(), "group": r.topic} {
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: prefix + name, Value: fmt.Append(nil, value)})
	}
	return letter
}

// redrive checks the numbers of returned, repeated, superseded and failed letters, which a dry run
// must predict.
func (r *redriven) redrive(options sdk.RedriveOptions, want ...int) {
	r.Helper()
	options.DeadLetters = []string{r.letters}
	options.Connector = "sink"
	for _, options.DryRun = range []bool{true, false} {
		got := make([]int, 4)
		options.Report = func(l sdk.Letter) {
			if l.Err != nil {
				got[3]++
			}
		}
		options.Skipped = func(l sdk.Letter) {
			if l.Repeated {
				got[1]++
			} else {
				got[2]++
			}
		}
		var err error
		got[0], err = r.sdk.Redrive(ctx, r.topic, options)
		if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			r.Fatalf("with DryRun %v: %v, want %v: %v", options.DryRun, got, want, err)
		}
	}
}

func TestFailedRecordReturnsOnce(t *testing.T) {
	for _, prefix := range []string{ofGo, ofSpring, ofStreams, ofConnect} {
		r := newRedriven(t, "delete")
		a, b, twin := r.put("a:1"), r.put("b:1"), r.put("a:1")
		r.write(r.letter(prefix, a, 0), r.letter(prefix, b, 0), r.letter(prefix, a, 0), r.letter(prefix, a, 1))
		r.redrive(sdk.RedriveOptions{}, 2, 2, 0, 0)
		again := r.letter(prefix, b, 1)
		if prefix == ofSpring { // its serializer adds quotes each time
			again.Value = []byte(`"1"`)
		}
		r.write(again)
		r.redrive(sdk.RedriveOptions{}, 0, 1, 0, 0)
		r.write(r.letter(prefix, twin, 0))
		r.redrive(sdk.RedriveOptions{}, 1, 0, 0, 0)
	}
}

func TestRepeatsAreFoundAcrossRounds(t *testing.T) {
	defer sdk.SetRoundRecords(sdk.SetRoundRecords(3))
	r := newRedriven(t, "compact")
	var originals []*kgo.Record
	for i := range 10 {
		originals = append(originals, r.put(fmt.Sprint(i, ":old")))
	}
	r.put("9:new")
	for i := range 30 {
		r.write(r.letter(ofGo, originals[i%10], int32(i/7%2)))
	}
	r.redrive(sdk.RedriveOptions{}, 9, 20, 1, 0)
	r.redrive(sdk.RedriveOptions{}, 0, 0, 0, 0)
}

// The first letter stays, so its repeats must not count as returned.
func TestRecordWithRepeatsReturnsAfterARefusal(t *testing.T) {
	r := newRedriven(t, "delete")
	limit := func(to string) {
		change := []kadm.AlterConfig{{Name: "max.message.bytes", Value: &to}}
		_, err := kadm.NewClient(r.kafka).AlterTopicConfigs(ctx, change, r.topic)
		r.must(err)
	}
	var value []byte
	for i := range 1000 {
		value = fmt.Append(value, i*i*i)
	}
	large := r.put("a:" + string(value))
	r.write(r.letter(ofGo, large, 0), r.letter(ofGo, large, 1))
	limit("1000")
	returned, err := client.Redrive(ctx, r.topic, sdk.RedriveOptions{DeadLetters: []string{r.letters}})
	if err != nil || returned != 0 {
		t.Fatal(returned, err)
	}
	limit("100000")
	r.redrive(sdk.RedriveOptions{}, 1, 0, 0, 0)
	r.redrive(sdk.RedriveOptions{}, 0, 0, 0, 0)
}

func TestEqualRecordOfARecreatedTopicIsNoRepeat(t *testing.T) {
	r := newRedriven(t, "delete")
	former := r.letter(ofGo, &kgo.Record{Topic: r.topic, Key: []byte("a"), Value: []byte("1")}, 0)
	former.Timestamp = time.Now().Add(-time.Hour)
	r.write(former, r.letter(ofGo, r.put("a:1"), 0), r.letter(ofGo, r.put("b:1"), 0))
	r.redrive(sdk.RedriveOptions{}, 3, 0, 0, 0)
}

func TestRedriveSparesNewerValues(t *testing.T) {
	for _, prefix := range []string{ofGo, ofSpring, ofStreams} {
		r := newRedriven(t, "compact")
		for _, pair := range []string{"replaced:1", "deleted:1", "last:1", "twice:1", "twice:2"} {
			r.write(r.letter(prefix, r.put(pair), 0))
		}
		r.put("replaced:2")
		r.put("deleted")
		r.redrive(sdk.RedriveOptions{}, 2, 0, 3, 0)
		r.write(r.letter(prefix, r.put("forced:1"), 0))
		r.put("forced:2")
		r.redrive(sdk.RedriveOptions{ReplaceNewer: true}, 1, 0, 0, 0)
	}
}

func TestRedriveOfOriginalsThatTheCompactedLogLacks(t *testing.T) {
	r := newRedriven(t, "compact,delete")
	r.write(r.letter(ofGo, r.put("expired:1"), 0), r.letter(ofGo, r.put("expired:2"), 0),
		r.letter(ofGo, r.put("replaced:1"), 0))
	_, err := kadm.NewClient(r.kafka).DeleteRecords(ctx, kadm.OffsetsFromRecords(*r.put("other:1")))
	r.must(err)
	r.put("replaced:2")
	r.redrive(sdk.RedriveOptions{}, 0, 0, 2, 1) // a tombstone can have expired after the second value
	r.redrive(sdk.RedriveOptions{ReplaceNewer: true}, 1, 0, 0, 0)

	// A marker has offset 6, as if compaction had removed a record and then its tombstone.
	r.put("recreated:2")
	r.put("last:1")
	r.write(r.letter(ofGo, &kgo.Record{Topic: r.topic, Key: []byte("deleted"), Offset: 6}, 0))
	r.redrive(sdk.RedriveOptions{}, 0, 0, 1, 0)
	r.write(r.letter(ofGo, &kgo.Record{Topic: r.topic, Key: []byte("recreated"), Offset: 500}, 0))
	r.redrive(sdk.RedriveOptions{}, 0, 0, 1, 0)
}

func TestRedriveComparesValuesIfOffsetsHaveShifted(t *testing.T) {
	for _, prefix := range []string{ofGo, ofSpring} {
		r := newRedriven(t, "compact")
		back, changed := r.put("back:1"), r.put("changed:2")
		r.put("other:1")
		forth := r.put("forth:1")
		changed.Value = []byte("1")
		for _, original := range []*kgo.Record{back, changed, forth} {
			original.Offset = 2
			original.Timestamp = original.Timestamp.Add(time.Duration(original.Key[0]) * time.Hour)
			r.write(r.letter(prefix, original, 0))
		}
		if prefix == ofSpring { // the other value may be the same one, serialized anew
			r.redrive(sdk.RedriveOptions{}, 2, 0, 0, 1)
			r.redrive(sdk.RedriveOptions{ReplaceNewer: true}, 1, 0, 0, 0)
		} else {
			r.redrive(sdk.RedriveOptions{}, 2, 0, 1, 0)
		}
	}
}

func TestRedriveNotesDeletedLetters(t *testing.T) {
	r := newRedriven(t, "delete")
	r.write(r.letter(ofGo, r.put("a:1"), 0))
	r.redrive(sdk.RedriveOptions{}, 1, 0, 0, 0)
	lost := r.write(r.letter(ofGo, r.put("b:1"), 0))[0]
	_, err := kadm.NewClient(r.kafka).DeleteRecords(ctx, kadm.OffsetsFromRecords(*lost))
	r.must(err)
	notes := ""
	r.redrive(sdk.RedriveOptions{Note: func(note string) { notes += note }}, 0, 0, 0, 0)
	if !strings.Contains(notes, "has lost 1 offset that no redrive") {
		t.Errorf("the notes are %q", notes)
	}
}

func TestRedriveSparesNewerValuesInOtherPartitions(t *testing.T) {
	r := newRedriven(t, "compact")
	at := time.Now().Add(-time.Minute)
	put := func(partition int32, key, value string) *kgo.Record {
		at = at.Add(time.Second)
		return r.write(&kgo.Record{Topic: r.topic, Partition: partition, Key: []byte(key), Value: []byte(value),
			Timestamp: at})[0]
	}
	put(2, "came", "1")
	r.write(r.letter(ofGo, put(0, "left", "1"), 0), r.letter(ofGo, put(0, "came", "2"), 0),
		r.letter(ofGo, put(0, "both", "1"), 0), r.letter(ofGo, put(1, "both", "2"), 1),
		r.letter(ofGo, put(0, "copied", "1"), 0))
	put(2, "left", "2")
	put(2, "copied", "1")
	r.redrive(sdk.RedriveOptions{}, 3, 0, 2, 0)
	r.expectValues(0, "left:1", "came:2", "both:1", "copied:1", "came:2", "copied:1")
	r.expectValues(1, "both:2", "both:2")
}

// expectValues checks the committed KEY:VALUE pairs of a partition.
func (r *redriven) expectValues(partition int32, want ...string) {
	r.Helper()
	ends, err := kadm.NewClient(r.kafka).ListEndOffsets(ctx, r.topic)
	r.must(err)
	span := logscan.Span{Partition: partition, End: ends[r.topic][partition].Offset}
	var got []string
	r.must(logscan.Read(ctx, r.kafka, logscan.Request{Topic: r.topic, Committed: true, Spans: []logscan.Span{span}},
		func(record *kgo.Record) error {
			got = append(got, fmt.Sprintf("%s:%s", record.Key, record.Value))
			return nil
		}))
	if !slices.Equal(got, want) {
		r.Errorf("partition %d has %q, want %q", partition, got, want)
	}
}

// beforeProduce is a hook that is called before a client sends a record.
type beforeProduce func()

func (f beforeProduce) OnProduceRecordBuffered(*kgo.Record) { f() }

func TestRedriveSparesAValueThatArrivesDuringItsTransaction(t *testing.T) {
	r := newRedriven(t, "compact")
	r.write(r.letter(ofGo, r.put("a:1"), 0), r.letter(ofGo, r.put("b:1"), 0))
	overtake := sync.OnceFunc(func() {
		newer := &kgo.Record{Topic: r.topic, Key: []byte("a"), Value: []byte("2")}
		if err := r.kafka.ProduceSync(ctx, newer).FirstErr(); err != nil {
			t.Error(err)
		}
	})
	racing, err := sdk.Connect(ctx, "", kgo.WithHooks(beforeProduce(overtake)))
	r.must(err)
	defer racing.Close()
	var skipped []string
	returned, err := racing.Redrive(ctx, r.topic, sdk.RedriveOptions{DeadLetters: []string{r.letters},
		Skipped: func(l sdk.Letter) { skipped = append(skipped, l.Key) }})
	if err != nil || returned != 1 || fmt.Sprint(skipped) != "[a]" {
		t.Fatalf("%d letters have returned, and %q are skipped: %v", returned, skipped, err)
	}
	r.expectValues(0, "a:1", "b:1", "a:2", "b:1")
	r.redrive(sdk.RedriveOptions{}, 0, 0, 0, 0)
}

func TestLetterWaitsForAnOpenTransactionWithItsKey(t *testing.T) {
	r := newRedriven(t, "compact")
	r.write(r.letter(ofGo, r.put("a:1"), 0))
	writer, err := kgo.NewClient(append(r.kafka.Opts(), kgo.TransactionalID(r.topic))...)
	r.must(err)
	defer writer.Close()
	r.must(writer.BeginTransaction())
	r.must(writer.ProduceSync(ctx, &kgo.Record{Topic: r.topic, Key: []byte("a")}).FirstErr())
	r.redrive(sdk.RedriveOptions{}, 0, 0, 0, 1)
}

func TestEmptyLetterOfKafkaStreamsIsNoTombstone(t *testing.T) {
	r := newRedriven(t, "delete")
	original := r.put("a:1")
	for offset := range int64(2) {
		letter := r.letter(ofStreams, &kgo.Record{Topic: r.topic, Offset: offset * 100}, 0)
		letter.Timestamp = original.Timestamp
		r.write(letter)
	}
	r.redrive(sdk.RedriveOptions{}, 1, 0, 0, 1)
}

// commitCounter counts the requests that commit offsets in a transaction.
type commitCounter struct{ atomic.Int64 }

func (c *commitCounter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.TxnOffsetCommit.Int16() {
		c.Add(1)
	}
}

func TestIdleRedriveKeepsItsProgressFromExpiring(t *testing.T) {
	r := newRedriven(t, "delete")
	r.write(r.letter(ofGo, r.put("a:1"), 0), r.letter(ofGo, r.put("b:1"), 1))
	r.redrive(sdk.RedriveOptions{}, 2, 0, 0, 0)
	var commits commitCounter
	counted, err := sdk.Connect(ctx, "", kgo.WithHooks(&commits))
	r.must(err)
	defer counted.Close()
	r.sdk = counted
	r.redrive(sdk.RedriveOptions{}, 0, 0, 0, 0)
	if commits.Load() == 0 {
		t.Error("the progress was not committed again")
	}
	r.redrive(sdk.RedriveOptions{}, 0, 0, 0, 0)
}

// fetchCounter counts the bytes of the responses to fetches.
type fetchCounter struct{ atomic.Int64 }

func (c *fetchCounter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() {
		c.Add(int64(bytes))
	}
}

func TestRedriveFetchesEachBatchOnce(t *testing.T) {
	r := newRedriven(t, "delete")
	var originals, letters []*kgo.Record
	for i := range 900 {
		originals = append(originals, &kgo.Record{Topic: r.topic, Partition: int32(i % 3), Value: fmt.Append(nil, i)})
	}
	for _, original := range r.write(originals...) {
		letters = append(letters, r.letter(ofSpring, original, 0))
	}
	r.write(letters...)
	var fetched fetchCounter
	counted, err := sdk.Connect(ctx, "", kgo.WithHooks(&fetched))
	r.must(err)
	defer counted.Close()
	r.sdk = counted
	r.redrive(sdk.RedriveOptions{}, 900, 0, 0, 0)
	if fetched.Load() > 300_000 {
		t.Errorf("two redrives have fetched %d bytes", fetched.Load())
	}
}
