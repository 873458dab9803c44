package consumer

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/persistence/index"
)

// store does what a stream does with a consumer's changes. It calls step after each value.
func store(k *Consumer, to *Stored, now time.Time, sequences uint64, step func()) {
	names := k.ChangedParts(now, sequences)
	slices.Sort(names)
	for _, name := range names {
		if k.HasPart(name) {
			to.Parts[name] = k.Part(name)
			step()
		}
	}
	to.Progress = k.Progress()
	step()
	for _, name := range names {
		if !k.HasPart(name) {
			delete(to.Parts, name)
			step()
		}
	}
}

// needed returns the messages that a consumer has yet to get an acknowledgement for.
func needed(k *Consumer, x *index.Index) (all []uint64) {
	for m, ok := x.Next(0, nil); ok; m, ok = x.Next(m.Sequence+1, nil) {
		if k.NeedsAck(m) {
			all = append(all, m.Sequence)
		}
	}
	return all
}

// act does something random with a consumer and its stream.
func act(t *rapid.T, k *Consumer, x *index.Index, now time.Time) {
	some := rapid.Uint64Range(1, x.NextSequence()).Draw(t, "sequence")
	switch rapid.IntRange(0, 12).Draw(t, "action") {
	case 0:
		k.Reset(some)
	case 1:
		if m, ok := x.Remove(some); ok {
			k.Removed(m)
		}
	case 2, 3:
		k.Added(x.Add(x.NextSequence(), "a.0", 10, now.UnixMilli(), index.Note{}))
	case 4, 5, 6:
		k.Expire(now, subscribed)
		k.Request(now, "x", []byte(`{"batch":5,"no_wait":true}`), subscribed)
		k.Deliver(now, subscribed)
	default:
		k.Ack(now, fmt.Sprintf("$JS.ACK.S.c.1.%d.1.0.0", some), "", nil, subscribed)
	}
}

// The stored parts restore the consumer. A failure while they are stored loses no message that the
// consumer needs both before and after.
func TestPartsAreRestored(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := index.New(1, index.Files{})
		for i := range uint64(20) {
			x.Add(i+1, fmt.Sprint("a.", i%13), 100, start.UnixMilli(), index.Note{})
		}
		from := rapid.SampledFrom([]server.DeliverPolicy{server.DeliverAll, server.DeliverLastPerSubject}).Draw(t, "start")
		k := New("S", server.ConsumerConfig{Name: "c", MaxWaiting: 10, AckPolicy: server.AckExplicit, AckWait: time.Second, DeliverPolicy: from, MaxDeliver: 2}, start, x, false)
		sequences, now := rapid.Uint64Range(1, 4).Draw(t, "range"), start
		stored := Stored{Definition: k.Definition(), Parts: map[string]string{}}
		store(k, &stored, now, sequences, func() {})
		restore := func() *Consumer {
			again, err := Restore("S", stored, now, x)
			if err != nil {
				t.Fatal(err)
			}
			return again
		}
		for range 30 {
			now = now.Add(400 * time.Millisecond)
			for range rapid.IntRange(1, 4).Draw(t, "actions") {
				act(t, k, x, now)
			}
			before, after := needed(restore(), x), needed(k, x)
			store(k, &stored, now, sequences, func() {
				between := needed(restore(), x)
				for _, sequence := range after {
					if slices.Contains(before, sequence) && !slices.Contains(between, sequence) {
						t.Fatalf("%d is lost between %v and %v", sequence, before, after)
					}
				}
			})
			again := restore()
			if got, want := again.trackedIn(0, 1000).encode(nil), k.trackedIn(0, 1000).encode(nil); !slices.Equal(got, want) || again.undelivered != k.undelivered {
				t.Fatalf("restored %v with %d undelivered, want %v with %d", got, again.undelivered, want, k.undelivered)
			}
			if got, want := slices.Sorted(maps.Keys(stored.Parts)), slices.Sorted(slices.Values(k.Parts())); !slices.Equal(got, want) {
				t.Fatalf("the parts %v are stored, and the consumer knows %v", got, want)
			}
			if rapid.IntRange(0, 5).Draw(t, "failover") == 0 {
				k = again
			}
		}
	})
}

func TestAnAckStoresOnePart(t *testing.T) {
	const messages = 100 * DefaultPartSequences
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Hour}, messages)
	k.Request(start, "x", fmt.Append(nil, messages), subscribed)
	deliverAll(k)
	k.ChangedParts(start, DefaultPartSequences)
	k.Ack(start, "$JS.ACK.S.c.1.5000.5000.0.0", "", nil, subscribed)
	names := k.ChangedParts(start, DefaultPartSequences)
	if len(names) != 1 || len(k.Part(names[0]))+len(k.Progress()) > 8*DefaultPartSequences {
		t.Errorf("%d parts and a progress of %d bytes", len(names), len(k.Progress()))
	}
}
