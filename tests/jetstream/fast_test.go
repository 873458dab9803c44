//go:build integration

package jetstream

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/long"
)

// drawFastBatch draws the messages of a fast batch and how each is numbered. In most batches, one
// message is not as it should be.
func drawFastBatch(r *rand.Rand) (gaps string, all []*nats.Msg, numbers []string) {
	gaps = []string{"ok", "fail"}[r.IntN(2)]
	number, count := 0, 1+r.IntN(30)
	odd := r.IntN(count + 3)
	for i := range count {
		m := nats.NewMsg(fmt.Sprintf("s.%d", r.IntN(4)))
		m.Data = make([]byte, r.IntN(50))
		operation := 1
		switch {
		case i == count-1:
			operation = 2 + r.IntN(2)
		case i == 0:
			operation = 0
		}
		number++
		kind := r.IntN(5)
		if i != odd {
			kind = -1
		}
		switch kind {
		case 0:
			number += 2 // messages are missing
		case 1:
			number-- // the message before comes again
		case 2:
			m.Header.Set("Nats-Expected-Last-Sequence", "1000000")
		case 3:
			m.Header.Set("Nats-Msg-Id", fmt.Sprint(r.IntN(2)))
		case 4:
			m.Header.Set("Nats-Expected-Stream", "other")
		}
		all = append(all, m)
		numbers = append(numbers, fmt.Sprintf("%d.%d", number, operation))
	}
	return gaps, all, numbers
}

// publishFast publishes a fast batch and returns the answers, without the acknowledgements before
// the last one.
func (c *client) publishFast(ctx context.Context, t *testing.T, id, gaps string, all []*nats.Msg, numbers []string) (answers []string) {
	inbox := c.conn.NewInbox()
	sub, err := c.conn.SubscribeSync(inbox + ".>")
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Unsubscribe()
	for i, m := range all {
		m.Reply = fmt.Sprintf("%s.%s.10.%s.%s.$FI", inbox, id, gaps, numbers[i])
		if err := c.conn.PublishMsg(m); err != nil {
			t.Fatal(err)
		}
	}
	for {
		m, err := sub.NextMsg(500 * time.Millisecond)
		if err != nil {
			return answers
		}
		var a struct {
			Type   string `json:"type"`
			Stream string `json:"stream"`
		}
		if err := json.Unmarshal(m.Data, &a); err != nil {
			t.Fatalf("%s: %v", m.Data, err)
		}
		if a.Type == "ack" {
			continue
		}
		answers = append(answers, string(m.Data))
		if a.Stream != "" {
			return answers
		}
	}
}

// Fast batches have the same answers as on a NATS server, and leave the same messages.
func TestFastBatches(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 120*time.Second)
	defer cancel()
	names := []string{"nats-server", "Troupe"}
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for _, c := range servers {
		if _, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.*"}, AllowBatchPublish: true}); err != nil {
			t.Fatal(err)
		}
	}
	for seed := range long.Rounds[uint64](t, 200, 20) {
		var got [2][]string
		for i, c := range servers {
			gaps, all, numbers := drawFastBatch(rand.New(rand.NewPCG(seed, 0)))
			got[i] = c.publishFast(ctx, t, fmt.Sprint("batch", seed), gaps, all, numbers)
			// A batch can go on after an error. This message is stored after all of it.
			if _, err := c.js.Publish(ctx, "s.end", nil); err != nil {
				t.Fatal(err)
			}
			stream, err := c.js.Stream(ctx, "S")
			if err != nil {
				t.Fatal(err)
			}
			s := stream.CachedInfo().State
			got[i] = append(got[i], fmt.Sprint(s.Msgs, s.Bytes, s.LastSeq), gaps, fmt.Sprint(numbers))
		}
		if !slices.Equal(got[0], got[1]) {
			t.Fatalf("seed %d\n%s: %q\n%s: %q", seed, names[0], got[0], names[1], got[1])
		}
	}
}

// sendFast sends a fast batch as clients do, which wait after two intervals without an
// acknowledgement. It calls halfway in the middle.
func (c *client) sendFast(t *testing.T, count uint64, halfway func()) {
	inbox := c.conn.NewInbox()
	sub, err := c.conn.SubscribeSync(inbox + ".>")
	if err != nil {
		t.Fatal(err)
	}
	acked, interval := uint64(0), uint64(500)
	read := func() (done bool) {
		m, err := sub.NextMsg(time.Second)
		if err != nil {
			t.Fatalf("%d messages of %d are acknowledged, and the interval is %d: %v", acked, count, interval, err)
		}
		var a struct {
			Sequence uint64 `json:"seq"`
			Messages uint64 `json:"msgs"`
			Count    uint64 `json:"count"`
		}
		if err := json.Unmarshal(m.Data, &a); err != nil {
			t.Fatal(err)
		}
		if a.Count == 0 {
			acked = a.Sequence
			interval = a.Messages
		}
		return a.Count > 0
	}
	for number := uint64(1); number <= count; number++ {
		operation := 1
		switch number {
		case 1:
			operation = 0
		case count / 2:
			halfway()
		case count:
			operation = 2
		}
		if err := c.conn.PublishRequest("s.1", fmt.Sprintf("%s.500.fail.%d.%d.$FI", inbox, number, operation), nil); err != nil {
			t.Fatal(err)
		}
		for number == 1 && interval == 500 || acked+2*interval <= number {
			read()
		}
	}
	for !read() {
	}
}

// A client is slowed down while others send batches, and sped up when they have ended. It never
// waits for an acknowledgement that does not come.
func TestFastBatchesShareAStream(t *testing.T) {
	t.Parallel()
	c := connect(t, startTroupe(t))
	if _, err := c.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"s.*"}, AllowBatchPublish: true}); err != nil {
		t.Fatal(err)
	}
	var others []string
	each := func(number string) {
		for _, id := range others {
			if err := c.conn.PublishRequest("s.2", id+".500.fail."+number+".$FI", nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.conn.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	for range 9 {
		others = append(others, c.conn.NewInbox())
	}
	each("1.0")
	c.sendFast(t, 2000, func() { each("2.3") })
}
