package kafka

import (
	"bytes"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// awaitPause waits until the actor of the only connection has seen so many requests, and reads no
// more. The harness's clock stands still, so that lasts.
func awaitPause(t *testing.T, l *Listener, s *socketStage, requests uint64) {
	t.Helper()
	awaitIntake(t, l, "the connection pauses and holds nothing", func(i *intake) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.all) == 0 || !s.all[0].busy.TryLock() {
			return false
		}
		defer s.all[0].busy.Unlock()
		r := s.all[0].actor.(*connection).reading
		return r.permit.mode == readNothing && r.received.all == requests && i.used == 0
	})
}

func TestRequestsThatCannotStartStayInTheirSocket(t *testing.T) {
	frame := largeProduce(3000)
	for name, first := range map[string][]byte{
		"throttled":      frame,
		"behind a fetch": framed(request(fetchOf(60_000, 1, "t", 0), 12, 1)),
	} {
		t.Run(name, func(t *testing.T) {
			l, s := open(t, Limits{QueuedBytes: int64(2 * len(frame))}, func(h *harness) {
				h.views[address("t", 0)] = newLog()
				if name == "throttled" {
					h.views[message.BrokerAt(me)] = with(h.image(), quotaOf("user=*", "producer_byte_rate", 10))
				}
			})
			go dial(t, l).Write(append(bytes.Clone(first), bytes.Repeat(frame, 20)...))
			awaitPause(t, l, s, 1)
			other := dial(t, l)
			go other.Write(frame)
			receive(t, other, kmsg.NewPtrProduceResponse(), 9, 1)
			awaitPause(t, l, s, 1)
		})
	}
}

func TestAParkedFetchReturnsItsFrame(t *testing.T) {
	h := newHarness(t, cluster(map[string]int{"t": 1}))
	h.views[address("t", 0)] = newLog()
	q := fetchOf(60_000, 1, "t", 0)
	q.UnknownTags.Set(99, make([]byte, headBytes))
	frame, isReturned := request(q, 12, 1), false
	h.tell(&Frame{Bytes: frame, Done: func(bool) {
		isReturned = true
		clear(frame)
	}})
	h.silent()
	if !isReturned {
		t.Error("the fetch holds its frame while it waits")
	}
	h.sleep(time.Minute)
	if r := read(h, kmsg.NewPtrFetchResponse(), 12, 1); len(r.Topics) != 1 || r.Topics[0].Topic != "t" {
		t.Errorf("the response has %+v", r.Topics)
	}
}

func TestALongPauseForAQuotaEndsAsIdle(t *testing.T) {
	l, _ := open(t, Limits{Idle: 100 * time.Millisecond}, func(h *harness) {
		h.views[message.BrokerAt(me)] = with(h.image(), quotaOf("user=*", "producer_byte_rate", 10))
	})
	conn := dial(t, l)
	go conn.Write(bytes.Repeat(largeProduce(3000), 2))
	hungUp(t, conn)
}

func TestAConnectionReadsOnWhenItsNextRequestCanStart(t *testing.T) {
	h := newHarness(t, cluster(map[string]int{"t": 1}))
	k := h.actor.(*connection)
	expect := func(when string, want readMode) {
		t.Helper()
		if got := k.readMode(); got != want {
			t.Errorf("%s: mode %d, want %d", when, got, want)
		}
	}
	expect("before the first request", readStepwise)
	h.ask(produceOf(-1, "t", batch(1)), 9, 1)
	expect("beside an append", readAhead)
	h.ask(kmsg.NewPtrApiVersionsRequest(), 0, 2)
	expect("while a request waits for the append", readNothing)
	h.answer(h.asks[0], &message.Appended{})
	expect("after the append", readAhead)

	h.reply = func(message.Address, any) any { return &message.Appended{} }
	h.views[message.BrokerAt(me)] = with(h.image(), quotaOf("user=*", "producer_byte_rate", 1000))
	h.ask(produceOf(-1, "t", batch(1)), 9, 3)
	expect("within a quota", readStepwise)
	h.ask(produceOf(-1, "t", batch(1000)), 9, 4)
	expect("above a quota", readNothing)
	h.sleep(adminTimeout)
	expect("after the delay", readStepwise)

	k.othersInFlight++
	k.setHeldHeartbeat(address("t", 0), "g", "m")
	expect("while a heartbeat is held", readStepwise)
}
