package consumer

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/tests/long"
)

// The cost of an acknowledgement must not depend on how many others are missing.
func TestManyUnackedMessagesInTime(t *testing.T) {
	const messages = 100_000
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Minute, MaxAckPending: -1}, messages)
	k.Request(start, "x", []byte(fmt.Sprint(messages)), subscribed)
	all := deliverAll(k)
	if len(all) != messages {
		t.Fatalf("%d deliveries", len(all))
	}
	rand.Shuffle(messages, func(i, j int) { all[i], all[j] = all[j], all[i] })
	began := time.Now()
	for _, d := range all {
		k.Ack(start, d.Reply, "", nil, subscribed)
		k.Expire(start, subscribed)
		k.Deliver(start, subscribed)
		k.Due(start)
	}
	// It takes a fraction of a second, and many minutes if something visits all messages.
	long.Within(t, "acknowledging", time.Since(began), 5*time.Second)
	if n := k.unacked.len(); n > 0 {
		t.Errorf("%d messages are not acknowledged", n)
	}
}

// The set does the same as a list that is searched.
func TestUnackedSet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newUnackedSet()
		var list, queue []uint64 // by sequence, and in the order of the queue
		due, times := map[uint64]time.Time{}, map[uint64]int{}
		without := func(all []uint64, sequence uint64) []uint64 {
			return slices.DeleteFunc(all, func(o uint64) bool { return o == sequence })
		}
		for step := range rapid.IntRange(0, 50).Draw(t, "steps") {
			sequence := uint64(step + 1)
			at := start.Add(time.Duration(rapid.IntRange(0, 9).Draw(t, "due")))
			do := rapid.SampledFrom([]string{"deliver", "deliver", "again", "queue", "queue", "remove", "wait", "due"}).Draw(t, "do")
			if do != "deliver" && len(list) > 0 {
				sequence = rapid.SampledFrom(list).Draw(t, "message")
			}
			switch u := s.get(sequence); {
			case do == "deliver", do == "again":
				if u == nil {
					list = append(list, sequence)
				}
				times[sequence]++
				s.delivered(sequence, sequence, times[sequence], at)
				queue = without(queue, sequence)
			case u == nil:
				continue
			case do == "queue":
				s.queue(u)
				queue = append(without(queue, sequence), sequence)
				at = due[sequence]
			case do == "remove":
				s.remove(sequence)
				list = without(list, sequence)
				queue = without(queue, sequence)
				delete(times, sequence)
			case do == "wait":
				s.wait(u, at)
				queue = without(queue, sequence)
			case do == "due":
				s.setDue(u, at)
			}
			due[sequence] = at

			waiting := slices.DeleteFunc(slices.Clone(list), func(o uint64) bool { return slices.Contains(queue, o) })
			slices.SortStableFunc(waiting, func(a, b uint64) int { return due[a].Compare(due[b]) })
			var got []uint64
			for o := range s.inOrder() {
				got = append(got, o)
			}
			if want := slices.Concat(waiting, queue); !slices.Equal(got, want) {
				t.Fatalf("after %s %d: in order %v, want %v and then %v", do, sequence, got, waiting, queue)
			}
			next, repeated, late := uint64(0), 0, false
			if u := s.nextQueued(); u != nil {
				next = u.sequence
			}
			for _, o := range list {
				late = late || due[o].After(at)
				if times[o] > 1 {
					repeated++
				}
			}
			if len(queue) > 0 && next != queue[0] || len(queue) == 0 && next != 0 {
				t.Fatalf("after %s %d: %d is the next of the queue %v", do, sequence, next, queue)
			}
			if len(list) != s.len() || len(list) > 0 && s.first().sequence != list[0] || s.repeated != repeated || s.dueAfter(at) != late {
				t.Fatalf("after %s %d: %+v, want %v, %d repeated, due after %v: %v", do, sequence, s, list, repeated, at, late)
			}
		}
	})
}
