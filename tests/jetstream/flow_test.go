//go:build integration

package jetstream

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// consumeAcked reads the messages of a push consumer whose acknowledgements are the answers to flow
// control, and returns the final state of the consumer and its stream.
func (c *client) consumeAcked(ctx context.Context, t *testing.T, count int) (lines []string) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}, Retention: jetstream.InterestPolicy})
	check(err)
	sub, err := c.conn.SubscribeSync("deliver")
	check(err)
	answer, err := c.conn.RequestWithContext(ctx, "$JS.API.CONSUMER.CREATE.S.k", []byte(`{"stream_name":"S","config":{"name":"k","durable_name":"k","deliver_subject":"deliver","ack_policy":"flow_control","max_ack_pending":10}}`))
	check(err)
	refuseError(t, answer.Data)
	for range count {
		_, err := c.js.Publish(ctx, "s", nil)
		check(err)
	}
	last := nats.Header{"Nats-Last-Consumer": {"0"}, "Nats-Last-Stream": {"0"}}
	for received, acked := 0, false; received < count || !acked; {
		m, err := sub.NextMsg(5 * time.Second)
		if err != nil {
			t.Fatalf("after %d messages: %v", received, err)
		}
		switch {
		case m.Header.Get("Status") == "":
			received++
			meta, err := m.Metadata()
			check(err)
			last.Set("Nats-Last-Consumer", fmt.Sprint(meta.Sequence.Consumer))
			last.Set("Nats-Last-Stream", fmt.Sprint(meta.Sequence.Stream))
		case m.Reply != "":
			acked = received == count
			check(m.RespondMsg(&nats.Msg{Header: last}))
		}
	}
	check(c.conn.Flush())
	var state jetstream.StreamState
	for range 100 { // the last acknowledgement is on its way
		info, err := stream.Info(ctx)
		check(err)
		state = info.State
		if state.Msgs == 0 {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	var k struct {
		Config struct {
			Heartbeat time.Duration `json:"idle_heartbeat"`
			Control   bool          `json:"flow_control"`
		} `json:"config"`
		Floor struct {
			Consumer uint64 `json:"consumer_seq"`
			Stream   uint64 `json:"stream_seq"`
		} `json:"ack_floor"`
		Unacked int `json:"num_ack_pending"`
	}
	answer, err = c.conn.RequestWithContext(ctx, "$JS.API.CONSUMER.INFO.S.k", nil)
	check(err)
	check(json.Unmarshal(answer.Data, &k))
	return append(lines, fmt.Sprintf("%+v", k), fmt.Sprint(state.Msgs, state.FirstSeq, state.LastSeq))
}

// Consumers can be acknowledged by the answers to flow control, as servers do that copy a stream.
func TestAcksByFlowControl(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	want := connect(t, startReference(t)).consumeAcked(ctx, t, 35)
	if got := connect(t, startTroupe(t)).consumeAcked(ctx, t, 35); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// One request for a whole stream gets all of it, although it is served in turns.
func TestOneRequestForEverything(t *testing.T) {
	t.Parallel()
	const messages = 200
	c := connect(t, startTroupe(t))
	c.configure(t, "STREAM.CREATE.S", `{"name":"S"}`)
	for range messages {
		if _, err := c.js.Publish(t.Context(), "S", make([]byte, 100<<10)); err != nil {
			t.Fatal(err)
		}
	}
	k, err := c.js.CreateConsumer(t.Context(), "S", jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy})
	if err != nil {
		t.Fatal(err)
	}
	batch, err := k.FetchNoWait(messages)
	if err != nil {
		t.Fatal(err)
	}
	got := 0
	for range batch.Messages() {
		got++
	}
	if got != messages {
		t.Errorf("%d of %d messages: %v", got, messages, batch.Error())
	}
}
