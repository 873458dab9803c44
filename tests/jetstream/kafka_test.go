//go:build integration

package jetstream

import (
	"bytes"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// startShared starts Troupe with the stream S, and connects a client of each kind.
func startShared(t *testing.T, fields string, opts ...kgo.Opt) (*client, *kgo.Client) {
	kafka, address := broker.ServeNATS(t)
	c := connect(t, "nats://"+address)
	c.runScript(t, `create S "subjects":["s.>"],`+fields)
	k, err := kgo.NewClient(append(opts, kgo.SeedBrokers(kafka), kgo.DefaultProduceTopic("S"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return c, k
}

func produce(t *testing.T, k *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	if err := k.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// The records of a transaction become messages only when it commits, even if a NATS client
// publishes after them. Aborted ones replace no value.
func TestTransactionsAreReadCommitted(t *testing.T) {
	t.Parallel()
	for end, want := range map[kgo.TransactionEndTry]string{kgo.TryAbort: "1:s.a 3:s.b", kgo.TryCommit: "2:s.a 3:s.b"} {
		c, k := startShared(t, `"max_msgs_per_subject":1`, kgo.TransactionalID("t"))
		c.runScript(t, "publish s.a 1 => 1")
		if err := k.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		produce(t, k, kgo.KeyStringRecord("a", "open"))
		published, err := c.js.PublishAsync("s.b", nil)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond) // it reaches the log
		if err := k.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
		select {
		case a := <-published.Ok():
			if a.Sequence != 3 { // on a slow machine, the marker came first
				want = want[:len("1:s.a ")] + "4:s.b"
			}
		case <-time.After(8 * time.Second):
			t.Fatal("the message after the transaction is not acknowledged")
		}
		c.runScript(t, "messages S => "+want)
	}
}

// A key can be too long for a line of NATS's protocol. Only its own message is left out.
func TestLongKeysStopNoDelivery(t *testing.T) {
	t.Parallel()
	c, k := startShared(t, `"storage":"file"`)
	produce(t, k, &kgo.Record{Key: bytes.Repeat([]byte("k"), 100_000)}, &kgo.Record{Key: bytes.Repeat([]byte{0}, 300_000)}, kgo.KeyStringRecord("short", ""))
	consumer, err := c.js.CreateConsumer(t.Context(), "S", jetstream.ConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	batch, err := consumer.Fetch(10, jetstream.FetchMaxWait(2*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	var lengths []int
	for m := range batch.Messages() {
		lengths = append(lengths, len(m.Subject()))
	}
	if len(lengths) != 2 || lengths[0] != len("s.")+100_000 || lengths[1] != len("s.short") {
		t.Errorf("the subjects have the lengths %v", lengths)
	}
}

func TestRecordsRollUpOnlyWithPermission(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]string{`"deny_purge":true`: "1:s.a 2:s.b", `"allow_rollup_hdrs":true`: "2:s.b"} {
		c, k := startShared(t, fields)
		produce(t, k, kgo.KeyStringRecord("a", ""), &kgo.Record{Key: []byte("b"), Headers: []kgo.RecordHeader{{Key: "Nats-Rollup", Value: []byte("all")}}})
		c.runScript(t, "messages S => "+want)
	}
}

// A stream reads compressed batches in parts, since few bytes of the log can hold very many.
func TestCompressedRecordsAreReadInParts(t *testing.T) {
	t.Parallel()
	const count, size = 160, 500_000
	c, k := startShared(t, `"storage":"file"`, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(30*size))
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Key: []byte("k"), Value: make([]byte, size)}
	}
	produce(t, k, records...)
	c.awaitMessages(t, "S", count)
	consumer, err := c.js.OrderedConsumer(t.Context(), "S", jetstream.OrderedConsumerConfig{HeadersOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	batch, err := consumer.Fetch(count, jetstream.FetchMaxWait(20*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	got := 0
	for range batch.Messages() {
		got++
	}
	if got != count {
		t.Errorf("%d of %d messages", got, count)
	}
}
