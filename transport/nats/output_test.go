package nats

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func randomMessage(r *rand.Rand, subject string) message.NATSMessage {
	m := message.NATSMessage{Subject: subject, Data: bytes.Repeat([]byte("a\r\n"), r.IntN(3)*r.IntN(100))}
	if r.IntN(2) == 0 {
		m.Reply = fmt.Sprint("reply.", r.Int())
	}
	if r.IntN(2) == 0 {
		m.Header = []byte("NATS/1.0\r\na: b\r\n\r\n")
	}
	return m
}

// The decoder gets what the encoder has written, wherever the buffers end.
func TestMessagesSurviveAnySplit(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		var out outbox
		var want, got []any
		for i := range 20 {
			if r.IntN(4) == 0 {
				out.ordered = append(out.ordered, outgoing{line: "LS+ a.b\r\n"})
				want = append(want, "LS+|a.b")
				continue
			}
			run := outgoing{queues: []string{"one", "two"}[:r.IntN(3)]}
			for range r.IntN(2 * overtakeAfter) {
				m := randomMessage(r, fmt.Sprint("subject.", i))
				run.messages = append(run.messages, m)
				want = append(want, m)
			}
			out.ordered = append(out.ordered, run)
		}
		d := decoder{
			onLine:    func(verb, args []byte) { got = append(got, string(verb)+"|"+string(args)) },
			onMessage: func(m message.NATSMessage) { got = append(got, m) },
		}
		var e encoder
		b := make([]byte, 1+r.IntN(1<<r.IntN(14)))
		for !out.empty() {
			e.refill(&out)
			for n := e.fill(b); n > 0; n = e.fill(b) {
				if err := d.write(b[:n]); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		}
		if !d.between() || !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: %d of %d lines and messages arrived, or other ones", seed, len(got), len(want))
		}
	}
}

// Neither the backlog of a consumer nor many answers hold the other kind back.
func TestAnswersOvertake(t *testing.T) {
	var out outbox
	out.addMessages(outgoing{messages: make([]message.NATSMessage, 10*overtakeAfter)})
	for range 10 {
		out.answers = append(out.answers, outgoing{line: "answer"})
		taken := out.take(nil)
		if len(taken) != 2 || taken[0].line != "answer" || len(taken[1].messages) != overtakeAfter {
			t.Fatalf("taken: %d parts, the first is %q", len(taken), taken[0].line)
		}
	}
	if !out.empty() || out.bytes != 0 {
		t.Error("something is left")
	}
}

func TestEncoderDoesNotAllocate(t *testing.T) {
	messages := slices.Repeat([]message.NATSMessage{{Subject: "a", Reply: "b", Data: make([]byte, 1000)}}, 1000)
	ordered, b := make([]outgoing, 1), make([]byte, 64<<10)
	var e encoder
	allocations := testing.AllocsPerRun(10, func() {
		ordered[0].messages = messages
		for out := (outbox{ordered: ordered}); !out.empty(); {
			e.refill(&out)
			for e.fill(b) > 0 {
			}
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
