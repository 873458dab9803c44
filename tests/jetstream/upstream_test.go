//go:build integration

package jetstream

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
)

// copyFrom makes streams that copy another one from its third message on, before that exists, and
// returns their messages.
func (c *client) copyFrom(ctx context.Context, t *testing.T) (lines []string) {
	from := &jetstream.StreamSource{Name: "S", OptStartSeq: 3}
	for _, config := range []jetstream.StreamConfig{{Name: "S", Subjects: []string{"s"}}, {Name: "MIRROR", Mirror: from}, {Name: "SOURCED", Sources: []*jetstream.StreamSource{from}}} {
		if _, err := c.js.CreateStream(ctx, config); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(200 * time.Millisecond) // they look for messages
	for i := range 5 {
		if _, err := c.js.Publish(ctx, "s", fmt.Append(nil, i+1)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"MIRROR", "SOURCED"} {
		stream, err := c.js.Stream(ctx, name)
		if err != nil {
			t.Fatal(err)
		}
		k, err := stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})
		if err != nil {
			t.Fatal(err)
		}
		for range 3 {
			m, err := k.Next(jetstream.FetchMaxWait(5 * time.Second))
			if err != nil {
				t.Fatal(err)
			}
			at, err := m.Metadata()
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, fmt.Sprintf("%s %d %s", name, at.Sequence.Stream, m.Data()))
		}
	}
	return lines
}

func TestCopiesBeginWhereTheyShould(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	want := connect(t, startReference(t)).copyFrom(ctx, t)
	if got := connect(t, startTroupe(t)).copyFrom(ctx, t); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// A stream of another domain is not the one with its name here. Troupe reports that it cannot copy
// it.
func TestForeignStreamsAreNotCopied(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	c := connect(t, startTroupe(t))
	c.configure(t, "STREAM.CREATE.A", `{"name":"A"}`)
	if _, err := c.js.Publish(ctx, "A", nil); err != nil {
		t.Fatal(err)
	}
	c.configure(t, "STREAM.CREATE.F", `{"name":"F","mirror":{"name":"A","external":{"api":"$JS.other.API"}}}`)
	c.configure(t, "STREAM.CREATE.L", `{"name":"L","mirror":{"name":"A","external":{"api":"$JS.troupe.API"}}}`)
	info := func(name string) (r server.JSApiStreamInfoResponse) {
		m, err := c.conn.RequestWithContext(ctx, "$JS.API.STREAM.INFO."+name, nil)
		if err != nil || json.Unmarshal(m.Data, &r) != nil || r.StreamInfo == nil {
			t.Fatalf("%s: %v", name, err)
		}
		return r
	}
	for info("L").State.Msgs == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	if r := info("F"); r.State.Msgs > 0 || r.Mirror.Error == nil {
		t.Errorf("%d messages, and the error %v", r.State.Msgs, r.Mirror.Error)
	}
}

// A stream would store its own messages without end.
func TestRepublishingNeedsOtherSubjects(t *testing.T) {
	t.Parallel()
	c := connect(t, startTroupe(t))
	if got := c.configure(t, "STREAM.CREATE.A", `{"name":"A","republish":{"src":">"}}`); got != fmt.Sprint(server.JSStreamInvalidConfigF) {
		t.Error(got)
	}
}

// awaitMessages waits until a stream has so many messages.
func (c *client) awaitMessages(t *testing.T, name string, want uint64) {
	t.Helper()
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		s, err := c.js.Stream(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		got := s.CachedInfo().State.Msgs
		if got == want {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%s has %d messages, want %d", name, got, want)
		}
	}
}

func (c *client) publishSome(t *testing.T, subject string, count int) {
	t.Helper()
	for range count {
		if _, err := c.js.Publish(t.Context(), subject, nil); err != nil {
			t.Fatal(err)
		}
	}
}

// Messages that are removed once they are acknowledged, or that no consumer wants, are copied
// first.
func TestCopiesPrecedeRemoval(t *testing.T) {
	t.Parallel()
	c := connect(t, startTroupe(t))
	for retention, unwanted := range map[string]uint64{"interest": 0, "workqueue": 5} {
		c.configure(t, "STREAM.CREATE.A", `{"name":"A","retention":"`+retention+`"}`)
		c.configure(t, "STREAM.CREATE.M", `{"name":"M","mirror":{"name":"A"}}`)
		c.configure(t, "STREAM.CREATE.S", `{"name":"S","sources":[{"name":"A","subject_transforms":[{"dest":"s.>"}]}]}`)
		await := func(copies, left uint64) {
			t.Helper()
			c.awaitMessages(t, "M", copies)
			c.awaitMessages(t, "S", copies)
			c.awaitMessages(t, "A", left)
		}
		c.publishSome(t, "A", 5)
		await(5, unwanted)
		k, err := c.js.CreateConsumer(t.Context(), "A", jetstream.ConsumerConfig{Durable: "k"})
		if err != nil {
			t.Fatal(err)
		}
		running, err := k.Consume(func(m jetstream.Msg) { _ = m.Ack() })
		if err != nil {
			t.Fatal(err)
		}
		c.publishSome(t, "A", 20)
		await(25, 0)
		c.publishSome(t, "A", 5)
		c.configure(t, "STREAM.DELETE.M", "")
		c.configure(t, "STREAM.DELETE.S", "")
		c.awaitMessages(t, "A", 0)
		running.Stop()
		c.configure(t, "STREAM.DELETE.A", "")
	}
}

// The sequences of a source begin again when it is deleted and created.
func TestSourceIsCreatedAgain(t *testing.T) {
	t.Parallel()
	c := connect(t, startTroupe(t))
	c.configure(t, "STREAM.CREATE.S", `{"name":"S","sources":[{"name":"A"}]}`)
	for i := range uint64(3) {
		c.configure(t, "STREAM.CREATE.A", `{"name":"A"}`)
		c.publishSome(t, "A", 5)
		c.awaitMessages(t, "S", 5*(i+1))
		c.configure(t, "STREAM.DELETE.A", "")
	}
}

// An update of a stream may come while copies are on their way to its log.
func TestUpdatesRepeatNoCopies(t *testing.T) {
	t.Parallel()
	c := connect(t, startTroupe(t))
	c.configure(t, "STREAM.CREATE.A", `{"name":"A"}`)
	const count = 400
	for range count {
		if _, err := c.js.Publish(t.Context(), "A", make([]byte, 100_000)); err != nil {
			t.Fatal(err)
		}
	}
	for name, from := range map[string]string{"S": `"sources":[{"name":"A"}]`, "M": `"mirror":{"name":"A"}`} {
		c.configure(t, "STREAM.CREATE."+name, fmt.Sprintf(`{"name":%q,%s}`, name, from))
		for i := range 30 {
			c.configure(t, "STREAM.UPDATE."+name, fmt.Sprintf(`{"name":%q,%s,"description":"%d"}`, name, from, i))
		}
	}
	c.publishSome(t, "A", 1)
	for _, name := range []string{"S", "M"} {
		c.awaitMessages(t, name, count+1)
		s, err := c.js.Stream(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		if last, err := s.GetMsg(t.Context(), count+1); err != nil || len(last.Data) > 0 {
			t.Errorf("%s does not end with the last message: %v", name, err)
		}
	}
}
