//go:build integration

package releases

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func (n *node) jetStream(t *testing.T) jetstream.JetStream {
	conn, err := nats.Connect(n.NATS, nats.UserInfo("admin", password), nats.NoReconnect())
	must(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	must(t, err)
	return js
}

// fillStreams publishes ten messages and deletes the eighth. A durable consumer gets the first
// five, and acknowledges all but the third. A bucket gets a key with a history, and a deleted one.
func (n *node) fillStreams(t *testing.T) {
	ctx, js := t.Context(), n.jetStream(t)
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "events", Subjects: []string{"events.>"},
		Description: "a stream", MaxMsgs: 1000, Replicas: n.streamReplicas})
	must(t, err)
	for i := 1; i <= 10; i++ {
		_, err := js.PublishMsg(ctx, &nats.Msg{Subject: fmt.Sprint("events.", i%3), Data: fmt.Append(nil, i), Header: nats.Header{"Number": {fmt.Sprint(i)}}})
		must(t, err)
	}
	must(t, stream.DeleteMsg(ctx, 8))
	consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "workers", AckWait: 2 * time.Second})
	must(t, err)
	batch, err := consumer.Fetch(5)
	must(t, err)
	for m := range batch.Messages() {
		if string(m.Data()) != "3" {
			must(t, m.DoubleAck(ctx))
		}
	}
	bucket, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "users", History: 2,
		Replicas: n.streamReplicas})
	must(t, err)
	for i, key := range []string{"anna", "ben", "anna", "anna", "cleo"} {
		_, err := bucket.PutString(ctx, key, fmt.Sprint("value-", i))
		must(t, err)
	}
	must(t, bucket.Delete(ctx, "ben"))
}

func (n *node) describeStreams(t *testing.T, lists map[string][]string) {
	ctx, js := t.Context(), n.jetStream(t)
	for _, name := range []string{"events", "KV_users"} {
		stream, err := js.Stream(ctx, name)
		must(t, err)
		config, state := stream.CachedInfo().Config, stream.CachedInfo().State
		lines := []string{fmt.Sprintf("%q %q, at most %d messages and %d of a subject", config.Description, config.Subjects,
			config.MaxMsgs, config.MaxMsgsPerSubject),
			fmt.Sprintf("%d messages from %d to %d, %d subjects", state.Msgs, state.FirstSeq, state.LastSeq, state.NumSubjects)}
		for sequence := uint64(1); sequence <= state.LastSeq; sequence++ {
			m, err := stream.GetMsg(ctx, sequence)
			if !errors.Is(err, jetstream.ErrMsgNotFound) {
				must(t, err)
				lines = append(lines, fmt.Sprintf("%d at %d: %s %q %q %q", sequence, m.Time.UnixNano(), m.Subject, m.Data,
					m.Header.Get("Number"), m.Header.Get("KV-Operation")))
			}
		}
		lists["stream "+name] = lines
	}
	consumer, err := js.Consumer(ctx, "events", "workers")
	must(t, err)
	info := consumer.CachedInfo()
	lists["consumer"] = []string{fmt.Sprintf("waits %v; delivered up to %d, acknowledged up to %d, %d unacknowledged, %d pending", info.Config.AckWait,
		info.Delivered.Stream, info.AckFloor.Stream, info.NumAckPending, info.NumPending)}
}

// checkStreamsWork checks that the consumer gets just what it has not acknowledged, and that the
// bucket's revisions go on.
func (n *node) checkStreamsWork(t *testing.T) {
	ctx, js := t.Context(), n.jetStream(t)
	_, err := js.Publish(ctx, "events.0", []byte("11"))
	must(t, err)
	consumer, err := js.Consumer(ctx, "events", "workers")
	must(t, err)
	var got []string
	await(t, "the consumer's messages", func() string {
		batch, err := consumer.FetchNoWait(10)
		must(t, err)
		for m := range batch.Messages() {
			got = append(got, string(m.Data()))
			must(t, m.DoubleAck(ctx))
		}
		return difference(slices.Sorted(slices.Values(got)), []string{"10", "11", "3", "6", "7", "9"})
	})
	bucket, err := js.KeyValue(ctx, "users")
	must(t, err)
	if _, err := bucket.Get(ctx, "ben"); !errors.Is(err, jetstream.ErrKeyNotFound) {
		t.Errorf("a deleted key: got %v", err)
	}
	if revision, err := bucket.Update(ctx, "anna", []byte("new"), 4); revision != 7 {
		t.Errorf("an update of revision 4: got revision %d, %v; want 7", revision, err)
	}
}
