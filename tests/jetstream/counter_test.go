//go:build integration

package jetstream

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// increment returns a message that adds to a counter.
func increment(subject, by string) *nats.Msg {
	m := nats.NewMsg(subject)
	m.Header.Set("Nats-Incr", by)
	return m
}

// drawIncrements draws a message, or a batch, for a stream of counters. Some are refused.
func drawIncrements(r *rand.Rand) []*nats.Msg {
	draw := func() *nats.Msg {
		return increment(fmt.Sprintf("a.%d", r.IntN(3)), []string{"1", "+2", "-5", "0", "98765432109876543210"}[r.IntN(5)])
	}
	m := draw()
	switch r.IntN(12) {
	case 0:
		m.Header.Set("Nats-Incr", "many")
	case 1:
		m.Header.Del("Nats-Incr")
	case 2:
		m.Data = []byte("1")
	case 3:
		m.Header.Set("Nats-Expected-Last-Sequence", "1")
	case 4, 5, 6:
		all := []*nats.Msg{draw(), draw(), m}
		id := fmt.Sprint(r.Uint32())
		for i, m := range all {
			m.Header.Set("Nats-Batch-Id", id)
			m.Header.Set("Nats-Batch-Sequence", fmt.Sprint(i+1))
		}
		m.Header.Set("Nats-Batch-Commit", "1")
		if r.IntN(4) == 0 {
			all[1].Header.Set("Nats-Incr", "x")
		}
		return all
	}
	return []*nats.Msg{m}
}

// Counters have the same totals on Troupe and on a NATS server, also in a stream that adds up the
// counters of two others.
func TestCountersCountLikeJetStream(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for _, c := range servers {
		c.createCounters(ctx, t)
	}
	r := rand.New(rand.NewPCG(1, 14))
	for range 200 {
		all := drawIncrements(r)
		if r.IntN(20) == 0 {
			for _, c := range servers { // the counter goes back
				if m, err := c.stream.GetLastMsgForSubject(ctx, all[0].Subject); err == nil {
					if err := c.stream.DeleteMsg(ctx, m.Sequence); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
		want, got := servers[0].publishBatch(ctx, all), servers[1].publishBatch(ctx, all)
		if got != want {
			t.Fatalf("%v: %s\nTroupe: %s", all, want, got)
		}
	}
	for _, c := range servers {
		if answer := c.publishBatch(ctx, []*nats.Msg{increment("b.0", "1000")}); answer != "{Sequence:1 Count:0 Value:1000 Error:{Code:0}} " {
			t.Fatal(answer)
		}
	}
	for i := range 3 {
		subject := fmt.Sprint("sum.", i)
		want, got := servers[0].sumOf(ctx, t, subject), servers[1].sumOf(ctx, t, subject)
		if want != got {
			t.Errorf("%s: %s\nTroupe: %s", subject, want, got)
		}
	}
}

// createCounters makes the streams A and B, and SUM that adds up their counters.
func (c *client) createCounters(ctx context.Context, t *testing.T) {
	var sources []*jetstream.StreamSource
	for _, name := range []string{"a", "b"} {
		stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name + ".*"}, AllowMsgCounter: true, AllowAtomicPublish: true})
		if err != nil {
			t.Fatal(err)
		}
		if name == "a" {
			c.stream = stream
		}
		sources = append(sources, &jetstream.StreamSource{Name: name, SubjectTransforms: []jetstream.SubjectTransformConfig{{Source: name + ".*", Destination: "sum.{{wildcard(1)}}"}}})
	}
	if _, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "SUM", Sources: sources, AllowMsgCounter: true, AllowDirect: true}); err != nil {
		t.Fatal(err)
	}
}

// sumOf returns the last message of a counter in SUM, when it has everything from both streams.
func (c *client) sumOf(ctx context.Context, t *testing.T, subject string) string {
	want := map[string]string{}
	for _, name := range []string{"a", "b"} {
		stream, err := c.js.Stream(ctx, name)
		if err != nil {
			t.Fatal(err)
		}
		own := name + subject[len("sum"):]
		if m, err := stream.GetLastMsgForSubject(ctx, own); err == nil {
			var v struct{ Val string }
			if err := json.Unmarshal(m.Data, &v); err != nil {
				t.Fatal(err)
			}
			want[name] = v.Val
		}
	}
	sum, err := c.js.Stream(ctx, "SUM")
	if err != nil {
		t.Fatal(err)
	}
	for {
		m, err := sum.GetLastMsgForSubject(ctx, subject)
		if err == nil {
			var sources map[string]map[string]string
			if err := json.Unmarshal([]byte(m.Header.Get("Nats-Counter-Sources")), &sources); err != nil {
				t.Fatal(err)
			}
			complete := true
			for name, total := range want {
				complete = complete && sources[name][name+subject[len("sum"):]] == total
			}
			if complete {
				return fmt.Sprint(string(m.Data), sources)
			}
		}
		if ctx.Err() != nil {
			t.Fatalf("%s is not complete: %v", subject, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
