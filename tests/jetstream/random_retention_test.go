//go:build integration

package jetstream

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// worker is a client with several consumers of one stream.
type worker struct {
	*client
	// unacked are the replies of deliveries, by consumer and sequence.
	unacked map[string]string
}

// A change is something that a worker does. It returns the result.
type change func(ctx context.Context, t *testing.T, w *worker) string

var (
	limitFields  = fields{"max_msgs": {"3", "8"}, "max_msgs_per_subject": {"1", "2"}, "max_bytes": {"200"}}
	workerFields = fields{"max_ack_pending": {"2", "5"}}
)

// drawChange returns a random change of a stream or of its consumers. Retention policy and filters
// stay: after such a change, a NATS server's result depends on how far it has looked ahead.
func drawChange(r *rand.Rand, retention string, filters map[string]string) (name string, do change) {
	request := func(subject, body string) (string, change) {
		return subject + body, func(_ context.Context, t *testing.T, w *worker) string { return w.configure(t, subject, body) }
	}
	consumer := []string{"k", "l", "m"}[r.IntN(3)]
	switch n := r.IntN(20); {
	case n < 6:
		subject := "s." + string(rune('a'+r.IntN(3)))
		return subject, func(ctx context.Context, _ *testing.T, w *worker) string {
			_, err := w.js.Publish(ctx, subject, nil)
			return outcome(err, "fine")
		}
	case n < 9:
		return request("CONSUMER.CREATE.S."+consumer, fmt.Sprintf(`{"stream_name":"S","config":{"durable_name":%q,"ack_policy":"explicit","ack_wait":3600000000000,"filter_subject":%q%s}}`, consumer, filters[consumer], workerFields.draw(r, 2)))
	case n < 13:
		return "fetch " + consumer, func(_ context.Context, t *testing.T, w *worker) string { return w.fetch(t, consumer) }
	case n < 17:
		verb, which := []string{"+ACK", "+ACK", "+TERM", "+WPI"}[r.IntN(4)], r.IntN(100)
		return fmt.Sprint(verb, which), func(_ context.Context, _ *testing.T, w *worker) string { return w.answer(verb, which) }
	case n == 17:
		return "delete " + consumer, func(_ context.Context, t *testing.T, w *worker) string {
			maps.DeleteFunc(w.unacked, func(key, _ string) bool { return key[:1] == consumer })
			return w.configure(t, "CONSUMER.DELETE.S."+consumer, "")
		}
	case n == 18:
		return request("STREAM.MSG.DELETE.S", fmt.Sprintf(`{"seq":%d}`, 1+r.IntN(10)))
	}
	return request("STREAM.UPDATE.S", fmt.Sprintf(`{"name":"S","subjects":["s.*"],"retention":%q%s}`, retention, limitFields.draw(r, 1)))
}

// fetch takes one message of a consumer.
func (w *worker) fetch(t *testing.T, consumer string) string {
	k, err := w.js.Consumer(t.Context(), "S", consumer)
	if err != nil {
		return "no consumer"
	}
	wait := 10 * time.Millisecond
	if i := k.CachedInfo(); i.NumPending > 0 && i.NumAckPending < i.Config.MaxAckPending {
		wait = 5 * time.Second
	}
	m, err := w.conn.Request("$JS.API.CONSUMER.MSG.NEXT.S."+consumer, fmt.Appendf(nil, `{"expires":%d}`, wait), 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	place, err := m.Metadata()
	if err != nil {
		return "none"
	}
	w.unacked[fmt.Sprint(consumer, place.Sequence.Stream)] = m.Reply
	return fmt.Sprint(m.Subject, place.Sequence.Stream)
}

// answer responds to one of the unacknowledged deliveries.
func (w *worker) answer(verb string, which int) string {
	keys := slices.Sorted(maps.Keys(w.unacked))
	if len(keys) == 0 {
		return "none"
	}
	key := keys[which%len(keys)]
	_, err := w.conn.RequestMsg(&nats.Msg{Subject: w.unacked[key], Data: []byte(verb)}, 5*time.Second)
	if verb != "+WPI" {
		delete(w.unacked, key)
	}
	return outcome(err, "%s", key)
}

// show describes the stream's messages, and what its consumers have to do.
func (w *worker) show(ctx context.Context, t *testing.T) string {
	s, err := w.js.Stream(ctx, "S")
	if err != nil {
		t.Fatal(err)
	}
	info, err := s.Info(ctx, jetstream.WithDeletedDetails(true))
	if err != nil {
		t.Fatal(err)
	}
	var messages []uint64
	for sequence := info.State.FirstSeq; sequence <= info.State.LastSeq && info.State.Msgs > 0; sequence++ {
		if !slices.Contains(info.State.Deleted, sequence) {
			messages = append(messages, sequence)
		}
	}
	consumers := map[string][2]int{}
	for k := range s.ListConsumers(ctx).Info() {
		consumers[k.Name] = [2]int{int(k.NumPending), k.NumAckPending}
	}
	text, _ := json.Marshal(consumers) // it has only numbers
	return fmt.Sprint(messages, string(text))
}

// TestRandomRetention changes a stream and its consumers while they work. Both servers must keep
// the same messages.
func TestRandomRetention(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for seed := range configRounds(t) / 20 {
		r := rand.New(rand.NewPCG(seed, 3))
		history := []string{"limits", "interest", "workqueue"}[seed%3]
		retention, filters := history, map[string]string{}
		for _, consumer := range []string{"k", "l", "m"} {
			filters[consumer] = []string{"", "s.a", "s.b", "s.c", "s.*"}[r.IntN(5)]
		}
		history += fmt.Sprint(filters)
		var workers []*worker
		for _, c := range servers {
			c.configure(t, "STREAM.DELETE.S", "")
			c.configure(t, "STREAM.CREATE.S", fmt.Sprintf(`{"name":"S","subjects":["s.*"],"retention":%q}`, retention))
			workers = append(workers, &worker{c, map[string]string{}})
		}
		for range 50 {
			name, do := drawChange(r, retention, filters)
			want, got := do(ctx, t, workers[0]), do(ctx, t, workers[1])
			history += " > " + name + "=" + want[:min(len(want), 5)]
			// A NATS server removes messages after it has answered.
			for end := time.Now().Add(10 * time.Second); want == got; want = got {
				want, got = workers[0].show(ctx, t), workers[1].show(ctx, t)
				if want == got || time.Now().After(end) {
					break
				}
				time.Sleep(time.Millisecond)
			}
			if want != got {
				t.Errorf("%s: %s, on Troupe %s", history, want, got)
				break
			}
		}
	}
}

// A change of the configuration can end the interest in messages.
func TestInterestEndsWithAChange(t *testing.T) {
	t.Parallel()
	filtered := `{"stream_name":"S","config":{"durable_name":"k","ack_policy":"explicit","filter_subject":%q}}`
	w := &worker{client: connect(t, startTroupe(t))}
	w.configure(t, "STREAM.CREATE.S", `{"name":"S","subjects":["s.*"]}`)
	for _, subject := range []string{"s.a", "s.b", "s.a"} {
		if _, err := w.js.Publish(t.Context(), subject, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range [][3]string{
		{"CONSUMER.CREATE.S.k", fmt.Sprintf(filtered, "s.a"), `[1 2 3]{"k":[2,0]}`},
		{"STREAM.UPDATE.S", `{"name":"S","subjects":["s.*"],"retention":"interest"}`, `[1 3]{"k":[2,0]}`},
		{"CONSUMER.CREATE.S.k", fmt.Sprintf(filtered, "s.b"), `[]{"k":[0,0]}`},
	} {
		w.configure(t, step[0], step[1])
		if got := w.show(t.Context(), t); got != step[2] {
			t.Fatalf("after %s: %s, want %s", step[1], got, step[2])
		}
	}
}

// A message that nobody wants takes no room from one that somebody does.
func TestUnwantedMessagesDisplaceNone(t *testing.T) {
	t.Parallel()
	w := &worker{client: connect(t, startTroupe(t))}
	w.configure(t, "STREAM.CREATE.S", `{"name":"S","subjects":["s.*"],"retention":"interest","max_msgs":2}`)
	w.configure(t, "CONSUMER.CREATE.S.k", `{"stream_name":"S","config":{"durable_name":"k","ack_policy":"explicit","filter_subject":"s.a"}}`)
	w.publishSome(t, "s.a", 2)
	w.publishSome(t, "s.b", 2)
	if got, want := w.show(t.Context(), t), `[1 2]{"k":[2,0]}`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
