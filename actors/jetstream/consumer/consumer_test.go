package consumer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/persistence/index"
)

var start = time.UnixMilli(1_700_000_000_000)

func subscribed(string) bool { return true }

func newConsumer(c server.ConsumerConfig, messages int) (*Consumer, *index.Index) {
	x := index.New(1, index.Files{})
	for i := range messages {
		x.Add(uint64(i+1), fmt.Sprintf("a.%d", i%3), 100, start.UnixMilli(), index.Note{})
	}
	c.Name = "c"
	if c.MaxWaiting == 0 {
		c.MaxWaiting = 10
	}
	return New("S", c, start, x, false), x
}

// deliverAll returns the deliveries of all turns.
func deliverAll(k *Consumer) []Delivery {
	all := k.Deliver(start, subscribed)
	for k.TurnEnded() {
		all = append(all, k.Deliver(start, subscribed)...)
	}
	return all
}

// show writes deliveries as "to:sequence" and "to!status".
func show(all []Delivery) string {
	var s []string
	for _, d := range all {
		if d.Sequence > 0 {
			s = append(s, fmt.Sprintf("%s:%d", d.To, d.Sequence))
		} else {
			code, _, _ := strings.Cut(strings.TrimPrefix(d.Header, "NATS/1.0 "), " ")
			s = append(s, d.To+"!"+code)
		}
	}
	return strings.Join(s, " ")
}

func TestRequestsShareMessages(t *testing.T) {
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Second, MaxAckPending: 5}, 6)
	k.Request(start, "x", []byte(`{"batch":3}`), subscribed)
	k.Request(start, "y", []byte(`2`), subscribed)
	if got := show(k.Deliver(start, subscribed)); got != "x:1 y:2 x:3 y:4 x:5" {
		t.Errorf("delivered %s", got)
	}
	k.Request(start, "z", nil, subscribed)
	if got := show(k.Deliver(start, subscribed)); got != "" {
		t.Errorf("more than MaxAckPending: %s", got)
	}
	k.Ack(start, "$JS.ACK.S.c.1.2.2.0.0", "", nil, subscribed)
	if got := show(k.Deliver(start, subscribed)); got != "z:6" {
		t.Errorf("after an ack: %s", got)
	}
}

// A request that takes what there is does not wait longer than until the next heartbeat for
// messages that need an acknowledgement before.
func TestOneShotsEndAtHeartbeats(t *testing.T) {
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Hour, MaxAckPending: 2}, 6)
	k.Request(start, "x", []byte(`{"batch":4,"no_wait":true,"expires":2000000000,"idle_heartbeat":100000000}`), subscribed)
	for _, step := range []struct {
		millis int
		want   string
	}{{0, "x:1 x:2"}, {99, ""}, {100, "x!404"}} {
		now := start.Add(time.Duration(step.millis) * time.Millisecond)
		got := show(k.Deliver(now, subscribed))
		if expired, _ := k.Expire(now, subscribed); len(expired) > 0 {
			got += show(expired)
		}
		if got != step.want {
			t.Errorf("after %d ms: %q, want %q", step.millis, got, step.want)
		}
	}
}

// TestUnknownDeliveriesAreNotConfirmed checks the acknowledgement of a message that an earlier
// leader has delivered. This consumer will deliver it again.
func TestUnknownDeliveriesAreNotConfirmed(t *testing.T) {
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Second}, 3)
	k.Request(start, "x", nil, subscribed)
	k.Deliver(start, subscribed)
	for sequence, want := range map[int]bool{1: true, 2: false} {
		if a := k.Ack(start, fmt.Sprintf("$JS.ACK.S.c.1.%d.%d.0.0", sequence, sequence), "", nil, subscribed); a.Answer != want || a.Changed != want {
			t.Errorf("message %d: %+v", sequence, a)
		}
	}
}

func TestLateMessagesAreDeliveredAgain(t *testing.T) {
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Second, MaxDeliver: 2, MaxAckPending: 100}, 2)
	ask := func(at time.Time) string {
		all, _ := k.Expire(at, subscribed)
		k.Request(at, "x", []byte(`{"batch":5,"no_wait":true}`), subscribed)
		return show(append(all, k.Deliver(at, subscribed)...))
	}
	if got := ask(start); got != "x:1 x:2 x!404" {
		t.Errorf("first %s", got)
	}
	k.Ack(start, "$JS.ACK.S.c.1.2.2.0.0", "", []byte("-NAK"), subscribed)
	if got := ask(start.Add(time.Millisecond)); got != "x:2 x!404" {
		t.Errorf("after a refusal %s", got)
	}
	if got := ask(start.Add(1100 * time.Millisecond)); got != "x:1 x!404" {
		t.Errorf("after AckWait %s", got)
	}
	if got := ask(start.Add(time.Hour)); got != "" {
		t.Errorf("more than MaxDeliver: %s", got)
	}
}

// A restored consumer goes on as the one that was stored.
func TestProgressIsRestored(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		policy := rapid.SampledFrom([]server.AckPolicy{server.AckExplicit, server.AckAll, server.AckNone}).Draw(t, "policy")
		from := rapid.SampledFrom([]server.DeliverPolicy{server.DeliverAll, server.DeliverLastPerSubject, server.DeliverNew}).Draw(t, "start")
		k, x := newConsumer(server.ConsumerConfig{AckPolicy: policy, AckWait: time.Second, DeliverPolicy: from, MaxDeliver: 3, FilterSubject: "a.*"}, 20)
		now := start
		for range rapid.IntRange(0, 20).Draw(t, "steps") {
			now = now.Add(rapid.SampledFrom([]time.Duration{0, 600 * time.Millisecond}).Draw(t, "passed"))
			k.Expire(now, subscribed)
			k.Request(now, "x", []byte(`{"batch":2,"no_wait":true}`), subscribed)
			for _, d := range k.Deliver(now, subscribed) {
				if d.Sequence > 0 && rapid.Bool().Draw(t, "acked") {
					k.Ack(now, d.Reply, "", nil, subscribed)
				}
			}
			k.Added(x.Add(x.NextSequence(), "a.0", 10, now.UnixMilli(), index.Note{}))
		}
		again, err := Restore("S", Stored{Definition: k.Definition(), Progress: k.Progress()}, now, x)
		if err != nil {
			t.Fatal(err)
		}
		k.requests = nil
		before, after := k.Info(now, subscribed), again.Info(now, subscribed)
		before.Delivered.Last = nil
		before.AckFloor.Last = nil
		if fmt.Sprintf("%+v", *before.Config) != fmt.Sprintf("%+v", *after.Config) {
			t.Fatalf("another configuration: %+v, %+v", before.Config, after.Config)
		}
		before.Config = nil
		after.Config = nil
		if fmt.Sprintf("%+v", before) != fmt.Sprintf("%+v", after) {
			t.Fatalf("\nbefore %+v\nafter  %+v", before, after)
		}
	})
}

func FuzzRestore(f *testing.F) {
	k, x := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit}, 5)
	k.Request(start, "x", []byte("3"), subscribed)
	k.Deliver(start, subscribed)
	f.Add(k.Progress(), "", "")
	name := k.ChangedParts(start, 1)[0]
	f.Add(k.Progress(), name, k.Part(name))
	f.Fuzz(func(t *testing.T, progress, name, part string) {
		k, err := Restore("S", Stored{k.Definition(), progress, map[string]string{name: part}}, start, x)
		if err == nil {
			k.ChangedParts(start, 1)
		}
	})
}

// A request for a whole stream is served in turns of limited cost, and so is a push consumer.
func TestDeliveriesComeInTurns(t *testing.T) {
	const messages = 50_000
	for _, to := range []string{"", "pushed"} {
		k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckNone, DeliverSubject: to}, messages)
		k.Request(start, "x", []byte("100000000"), subscribed)
		delivered := 0
		for more := true; more; more = k.TurnEnded() {
			turn := len(k.Deliver(start, subscribed))
			if turn > TurnCost/deliveryBytes {
				t.Fatalf("%d deliveries at once", turn)
			}
			delivered += turn
		}
		if delivered != messages {
			t.Errorf("%d of %d messages were delivered", delivered, messages)
		}
	}
}

// A consumer does not search messages again that its filter has not matched, unless that changes.
func TestSearchesContinue(t *testing.T) {
	k, x := newConsumer(server.ConsumerConfig{AckPolicy: server.AckNone, FilterSubject: "b.*"}, 3)
	k.Request(start, "x", []byte("5"), subscribed)
	if got := show(k.Deliver(start, subscribed)); got != "" || k.searched != 4 {
		t.Errorf("delivered %q, and searched up to %d", got, k.searched)
	}
	c := k.Config
	c.FilterSubject = "*.1"
	k.SetConfig(c)
	first := show(k.Deliver(start, subscribed))
	k.Added(x.Add(4, "b.1", 100, start.UnixMilli(), index.Note{}))
	if second := show(k.Deliver(start, subscribed)); first != "x:2" || second != "x:4" {
		t.Errorf("delivered %q and %q", first, second)
	}
}

func TestShorterAckWaitAppliesAtOnce(t *testing.T) {
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Hour}, 1)
	k.Request(start, "x", nil, subscribed)
	k.Deliver(start, subscribed)
	c := k.Config
	c.AckWait = time.Second
	k.SetConfig(c)
	if due := k.Due(start).Sub(start); due != time.Second {
		t.Errorf("the message is due after %v", due)
	}
}

// A consumer reaches its rate limit although timers are coarser than its messages.
func TestRateLimitIsReached(t *testing.T) {
	const bytesPerSecond = 2_000_000
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckNone, DeliverSubject: "x", RateLimit: 8 * bytesPerSecond}, 20_000)
	sent := 0
	for now := start; now.Sub(start) < time.Second; now = now.Add(time.Millisecond) {
		for _, d := range k.Deliver(now, subscribed) {
			sent += 100 + strings.Index(d.Reply, "@")
		}
	}
	if sent < bytesPerSecond*0.95 || sent > bytesPerSecond*1.05 {
		t.Errorf("%d bytes in a second", sent)
	}
}

// A client without room gets nothing and loses nothing, and other clients go on.
func TestSlowReadersWait(t *testing.T) {
	onlyY := func(to string) int { return map[string]int{"y": TurnCost}[to] }
	pull, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckNone}, 3)
	pull.Request(start, "x", []byte("5"), subscribed)
	pull.Request(start, "y", []byte("2"), subscribed)
	push, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckNone, DeliverSubject: "x"}, 2)
	for k, want := range map[*Consumer]string{pull: "y:1 y:2, then x:3", push: ", then x:1 x:2"} {
		k.Room = onlyY
		first := show(k.Deliver(start, subscribed))
		if due := k.Due(start); !due.After(start) || due.Sub(start) > slowReaderCheck {
			t.Errorf("%s: the consumer looks again at %v", want, due)
		}
		k.Room = nil
		if got := first + ", then " + show(k.Deliver(start, subscribed)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRequestsOfClientsWithoutTheRightEnd(t *testing.T) {
	k, _ := newConsumer(server.ConsumerConfig{AckPolicy: server.AckExplicit, AckWait: time.Second}, 1)
	for _, to := range []string{"gone", "denied", "reader"} {
		k.Request(start, to, nil, subscribed)
	}
	withheld := func(to string) bool { return to == "denied" }
	all := k.Deliver(start, func(to string) bool { return to == "reader" })
	if got := show(append(all, k.EndAbandoned(withheld)...)); got != "reader:1 denied!409" {
		t.Errorf("delivered %s", got)
	}
	if got := show(k.EndAbandoned(withheld)); got != "" {
		t.Errorf("sent again: %s", got)
	}
}
