//go:build integration

package jetstream

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// advisories is a stream's life with something of every kind that is reported.
func (c *client) advisories(ctx context.Context, t *testing.T) (all []string) {
	sub, err := c.conn.SubscribeSync("$JS.EVENT.>")
	if err != nil {
		t.Fatal(err)
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	exceeded, err := c.conn.SubscribeSync("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.>")
	check(err)
	check(c.conn.FlushWithContext(ctx))
	stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.*"}, AllowAtomicPublish: true})
	check(err)
	_, err = c.js.UpdateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.*"}, AllowAtomicPublish: true, MaxMsgs: 100})
	check(err)
	c.publishBatch(ctx, []*nats.Msg{part("gap", 1, ""), part("gap", 3, "1")})
	// No acknowledgement may be late, or the events would depend on the machine's speed.
	k, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "d", AckPolicy: jetstream.AckExplicitPolicy, AckWait: time.Hour,
		MaxDeliver: 2, SampleFrequency: "100%"})
	check(err)
	for range 3 {
		_, err = c.js.Publish(ctx, "s.1", nil)
		check(err)
	}
	next := func() jetstream.Msg {
		m, err := k.Next()
		check(err)
		return m
	}
	check(next().DoubleAck(ctx))
	check(next().TermWithReason("no use"))
	check(next().Nak())
	check(next().Nak()) // for the last time
	_, err = k.Fetch(1) // a NATS server notices that when it looks for a message to deliver
	check(err)
	_, err = exceeded.NextMsgWithContext(ctx)
	check(err)
	_, err = stream.PauseConsumer(ctx, "d", time.Now().Add(time.Hour))
	check(err)
	_, err = stream.ResumeConsumer(ctx, "d")
	check(err)
	check(stream.DeleteConsumer(ctx, "d"))
	check(c.js.DeleteStream(ctx, "S"))
	// A NATS server reports a request after its response, so the next request's reports can overtake.
	const events = 20
	for deleted := 0; deleted < 2 || len(all) < events; { // the request and the event
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			t.Fatalf("%v after %q", err, all)
		}
		all = append(all, describe(t, m))
		if strings.Contains(all[len(all)-1], "STREAM.DELETE") {
			deleted++
		}
	}
	return all
}

// describe returns an advisory without what differs from server to server.
func describe(t *testing.T, m *nats.Msg) string {
	var a map[string]any
	if err := json.Unmarshal(m.Data, &a); err != nil {
		t.Fatal(err)
	}
	if a["id"] == "" || a["timestamp"] == nil {
		t.Errorf("no id or time: %s", m.Data)
	}
	if response, ok := a["response"].(string); ok {
		var r struct{ Type string }
		if err := json.Unmarshal([]byte(response), &r); err != nil {
			t.Fatal(err)
		}
		a["response"] = r.Type
	}
	if a["ack_time"] == 0.0 {
		t.Errorf("no time: %s", m.Data)
	}
	for _, name := range []string{"ack_time", "id", "timestamp", "server", "client", "pause_until", "request"} {
		delete(a, name)
	}
	return fmt.Sprint(m.Subject, " ", a)
}

// Both servers report the same events, though not always in the same order.
func TestAdvisoriesAreThoseOfJetStream(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	want, got := connect(t, startReference(t)).advisories(ctx, t), connect(t, startTroupe(t)).advisories(ctx, t)
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(want, got) {
		t.Errorf("%s\n\nTroupe:\n%s", strings.Join(want, "\n"), strings.Join(got, "\n"))
	}
}

// A stream can have advisories, for example to find messages that nobody could handle.
func TestStreamsKeepAdvisories(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	c := connect(t, startTroupe(t))
	kept, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "ADVISORIES", Subjects: []string{"$JS.EVENT.ADVISORY.CONSUMER.>"}})
	if err != nil {
		t.Fatal(err)
	}
	c.advisories(ctx, t)
	for _, name := range []string{"MAX_DELIVERIES", "MSG_TERMINATED"} {
		if _, err := kept.GetLastMsgForSubject(ctx, "$JS.EVENT.ADVISORY.CONSUMER."+name+".S.d"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
