package stage

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// stageTest is a stage under test. run runs it until done returns true, or fails after a time
// limit.
type stageTest struct {
	Stage
	t   *testing.T
	run func(done func() bool)
}

// onBothStages runs a test on the real and on the simulated stage.
func onBothStages(t *testing.T, test func(p *stageTest)) {
	t.Run("real", func(t *testing.T) {
		s := NewReal(Options{Node: 1, Seed: 7, RestartDelay: time.Microsecond, ShortageDelay: time.Microsecond})
		defer s.Close()
		test(&stageTest{Stage: s, t: t, run: func(done func() bool) {
			for deadline := time.Now().Add(10 * time.Second); !done(); runtime.Gosched() {
				if time.Now().After(deadline) {
					t.Fatal("timed out")
				}
			}
		}})
	})
	t.Run("simulated", func(t *testing.T) {
		w := NewScheduler(7, time.Unix(1e9, 0))
		s := NewSimulated(w, Options{Node: 1}, 1)
		defer s.Close()
		test(&stageTest{Stage: s, t: t, run: func(done func() bool) {
			for !done() {
				if !w.Step() || w.Elapsed() > time.Hour {
					t.Fatal("timed out")
				}
			}
		}})
	})
}

func at(n uint64) message.Address {
	return message.Address{Node: 1, Kind: message.KindOther, Number: n}
}

// transcript collects lines that actors write for the test.
type transcript struct {
	mu      sync.Mutex
	entries []string
}

func (h *transcript) add(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.entries = append(h.entries, fmt.Sprintf(format, args...))
}

func (h *transcript) lines() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.entries)
}

// expect runs the stage until there are as many lines as wanted, and compares them.
func (h *transcript) expect(p *stageTest, want ...string) {
	p.t.Helper()
	p.run(func() bool { return len(h.lines()) >= len(want) })
	if got := h.lines(); !slices.Equal(got, want) {
		p.t.Fatalf("got %q, want %q", got, want)
	}
}

// nth is a request's number among those of its actor.
func nth(id RequestID) uint32 { return uint32(id) }

func receiver(f func(c Context)) func() Actor {
	return func() Actor { return ActorFunc(f) }
}

func TestMessagesArriveInOrderAndStoppingIsLast(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		p.Spawn(at(1), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				h.add("started")
			case *Stopping:
				h.add("stopping")
			case int:
				h.add("%d", m)
			}
		}))
		for i := range 3 {
			p.Send(at(1), i)
		}
		p.Stop(at(1))
		p.Send(at(1), 9)
		h.expect(p, "started", "0", "1", "2", "stopping")
		p.run(func() bool { return p.Spawn(at(1), receiver(func(Context) {})) })
		if p.Spawn(at(1), receiver(func(Context) {})) {
			t.Error("two actors at one address")
		}
	})
}

func TestARequestIsAnsweredOnce(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		var kept Caller
		p.Spawn(at(1), receiver(func(c Context) {
			if m, ok := c.Message().(string); ok {
				switch m {
				case "keep":
					kept = c.Caller()
				case "free":
					c.Answer(kept, "late")
					c.Answer(kept, "twice")
				default:
					c.Answer(c.Caller(), m+"!")
				}
			}
		}))
		p.Spawn(at(2), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				h.add("ask %d", nth(c.Ask(at(1), "keep", time.Minute)))
				h.add("ask %d", nth(c.Ask(at(1), "b", time.Minute)))
				c.Send(at(1), "free")
			case string:
				h.add("%d %s from %d", nth(c.Answers()), m, c.Caller().Address.Number)
				if m == "late" {
					c.After(10*time.Millisecond, 7)
				}
			case int:
				h.add("end")
			}
		}))
		h.expect(p, "ask 1", "ask 2", "2 b! from 1", "1 late from 1", "end")
	})
}

func TestARequestTimesOutOrIsDown(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		var silent Caller
		p.Spawn(at(1), receiver(func(c Context) {
			if c.Message() == "now" {
				c.Answer(silent, "too late")
			}
			silent = c.Caller()
		}))
		p.Spawn(at(2), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				c.Ask(at(1), "x", 100*time.Millisecond)
				c.Ask(at(1), "y", 10*time.Millisecond)
				c.Ask(at(9), "z", time.Minute)
			case *TimedOut:
				h.add("%d timed out at %d", nth(c.Answers()), m.To.Number)
				if nth(c.Answers()) == 1 {
					c.Send(at(1), "now")
					c.After(5*time.Millisecond, "end")
				}
			case *Down:
				h.add("%d down at %d", nth(c.Answers()), m.To.Number)
			default:
				h.add("%v %v", m, nth(c.Answers()))
			}
		}))
		h.expect(p, "3 down at 9", "2 timed out at 1", "1 timed out at 1", "end 0")
	})
}

func TestTimers(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		p.Spawn(at(1), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				c.After(400*time.Millisecond, "c")
				c.After(10*time.Millisecond, "a")
				stopped := c.After(150*time.Millisecond, "stopped")
				c.After(150*time.Millisecond, "b")
				stopped.Stop()
				stopped.Stop()
				Timer{}.Stop()
			case string:
				h.add("%s", m)
			}
		}))
		h.expect(p, "a", "b", "c")
	})
}

// The timer is stopped while its message is in the mailbox already.
func TestAStoppedTimerDoesNotFireFromTheMailbox(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		var timers [2]Timer
		p.Spawn(at(1), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				timers[0] = c.After(time.Millisecond, 0)
				timers[1] = c.After(time.Millisecond, 1)
				for end := time.Now().Add(3 * time.Millisecond); time.Now().Before(end); {
				}
			case int:
				timers[1-m].Stop()
				h.add("one")
				c.After(5*time.Millisecond, "end")
			case string:
				h.add("%s", m)
			}
		}))
		h.expect(p, "one", "end")
	})
}

func TestAFailedActorRestartsAndKeepsItsMailbox(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		incarnations := 0
		p.Spawn(at(1), func() Actor {
			incarnations++
			mine := incarnations
			return ActorFunc(func(c Context) {
				switch m := c.Message().(type) {
				case *Started:
					h.add("start %d", mine)
					c.After(20*time.Millisecond, fmt.Sprint("timer of ", mine))
				case string:
					h.add("%d: %s", mine, m)
					switch m {
					case "fail":
						c.Fail(errors.New("no"))
					case "panic":
						panic("no")
					}
				}
			})
		})
		p.Spawn(at(2), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				c.Ask(at(1), "keep", time.Minute)
				c.Ask(at(1), "fail", time.Minute)
				c.Ask(at(1), "panic", time.Minute)
				c.Send(at(1), "mail")
			case *Down:
				h.add("down %d", nth(c.Answers()))
			default:
				h.add("%v", m)
			}
		}))
		p.run(func() bool { return slices.Contains(h.lines(), "3: timer of 3") })
		got := h.lines()
		for _, want := range []string{"down 1", "down 2", "down 3"} {
			i := slices.Index(got, want)
			if i < 0 {
				t.Fatalf("%q is missing: %q", want, got)
			}
			got = slices.Delete(got, i, i+1)
		}
		want := []string{"start 1", "1: keep", "1: fail", "start 2", "2: panic", "start 3", "3: mail", "3: timer of 3"}
		if !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

func TestAnActorThatFailsTooOftenStaysDown(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		starts := 0
		p.Spawn(at(1), func() Actor {
			starts++
			return ActorFunc(func(c Context) {
				switch c.Message() {
				case "publish":
					c.Publish("view")
				case "fail":
					c.Fail(errors.New("the disk is broken"))
				}
			})
		})
		p.Send(at(1), "publish")
		p.run(func() bool { return p.Published(at(1)) == "view" })
		p.Spawn(at(2), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				c.Watch(at(1))
				for range 6 {
					c.Send(at(1), "fail")
				}
				c.Ask(at(1), "pending", time.Hour)
			case *Terminated:
				h.add("gone")
				if m.Err == nil || starts != 6 || c.Published(at(1)) != nil {
					h.add("failed %v, %d starts, published %v", m.Err, starts, c.Published(at(1)))
				}
				c.Ask(at(1), "later", time.Hour)
			case *Down:
				h.add("down %d", nth(c.Answers()))
			}
		}))
		p.run(func() bool { return len(h.lines()) == 3 })
		got := h.lines()
		slices.Sort(got)
		if want := []string{"down 1", "down 2", "gone"}; !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

// A shortage is temporary, so it never keeps an actor down, however often it causes a failure.
func TestAShortageKeepsNoActorDown(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		p.Spawn(at(1), receiver(func(c Context) {
			switch c.Message() {
			case "open":
				c.Fail(fmt.Errorf("open the log: %w", vfs.ErrExhausted))
			case "serve":
				h.add("served")
			}
		}))
		for range 20 {
			p.Send(at(1), "open")
		}
		p.Send(at(1), "serve")
		h.expect(p, "served")
	})
}

func TestAFailureWhileStartingOrStopping(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		starts := 0
		p.Spawn(at(1), func() Actor {
			if starts++; starts == 1 {
				panic("cannot be made")
			}
			return ActorFunc(func(c Context) {
				switch c.Message().(type) {
				case *Started:
					if starts == 2 {
						panic("cannot start")
					}
				case *Stopping:
					panic("cannot stop")
				}
			})
		})
		p.Spawn(at(2), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				c.Watch(at(1))
				c.Watch(at(1))
				c.Watch(at(8))
				c.Stop(at(1))
			case *Terminated:
				h.add("gone %d %v", m.Address.Number, m.Err)
			}
		}))
		h.expect(p, "gone 8 <nil>", "gone 1 panic: cannot stop")
		if starts != 3 {
			t.Errorf("%d starts", starts)
		}
	})
}

func TestOffload(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		var running, most atomic.Int32
		work := func() any {
			most.Store(max(most.Load(), running.Add(1)))
			defer running.Add(-1)
			return 5
		}
		failed := false
		sum := 0
		p.Spawn(at(1), receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				if failed {
					h.add("again")
					return
				}
				for range 100 {
					c.Offload(time.Millisecond, work)
				}
			case int:
				sum += m
				if sum == 500 {
					h.add("all %d", nth(c.Answers()))
					failed = true
					c.Offload(time.Millisecond, func() any { panic("out there") })
				}
			}
		}))
		p.run(func() bool { return len(h.lines()) == 2 })
		if h.lines()[1] != "again" {
			t.Errorf("got %q", h.lines())
		}
		if most.Load() > 32 {
			t.Errorf("%d at once", most.Load())
		}
	})
}

func TestAskFromOutside(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		p.Spawn(at(1), receiver(func(c Context) {
			if c.Message() == "hello" {
				c.Answer(c.Caller(), "hello yourself")
			}
		}))
		say := func(answer any) { h.add("%v", answer) }
		p.Ask(at(1), "hello", time.Minute, say)
		p.run(func() bool { return len(h.lines()) == 1 })
		p.Ask(at(1), "silence", time.Millisecond, say)
		p.run(func() bool { return len(h.lines()) == 2 })
		p.Ask(at(7), "anybody", time.Minute, say)
		p.run(func() bool { return len(h.lines()) == 3 })
		p.Ask(at(1), "silence", time.Minute, say)
		p.Close()
		p.run(func() bool { return len(h.lines()) == 4 })
		p.Ask(at(1), "hello", time.Minute, say)
		to := at(1)
		want := []string{"hello yourself", fmt.Sprint(&TimedOut{to}), fmt.Sprint(&Down{at(7)}), fmt.Sprint(&Down{to}), fmt.Sprint(&Down{to})}
		if got := h.lines(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestCloseStopsTheLastSpawnedFirst(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		kinds := []message.Kind{message.KindDisk, message.KindBroker, message.KindPartition}
		for i, k := range kinds {
			p.Spawn(message.Address{Node: 1, Kind: k}, receiver(func(c Context) {
				if _, ok := c.Message().(*Stopping); ok {
					h.add("%v", k)
					for _, older := range kinds[:i] {
						c.Send(message.Address{Node: 1, Kind: older}, k)
					}
				}
				if m, ok := c.Message().(message.Kind); ok {
					h.add("%v hears %v", k, m)
				}
			}))
		}
		p.Close()
		got := h.lines()
		order := slices.DeleteFunc(slices.Clone(got), func(s string) bool { return len(s) > 9 })
		if !slices.Equal(order, []string{"partition", "broker", "disk"}) || len(got) != 6 {
			t.Errorf("got %q", got)
		}
	})
}

func TestRandomStreamsDoNotDependOnEachOther(t *testing.T) {
	draws := func(others int) (x uint64) {
		w := NewScheduler(1, time.Unix(0, 0))
		s := NewSimulated(w, Options{Node: 1}, 1)
		for i := range others {
			s.Spawn(at(uint64(i+10)), receiver(func(c Context) { c.Rand().Uint64() }))
		}
		s.Spawn(at(1), receiver(func(c Context) { x = c.Rand().Uint64() }))
		s.Close()
		return x
	}
	if draws(0) != draws(5) {
		t.Error("an actor's stream depends on other actors")
	}
}

// An answer for an actor that is gone does not go to the next one at its address.
func TestAnAnswerIsOnlyForTheActorThatAsked(t *testing.T) {
	onBothStages(t, func(p *stageTest) {
		var h transcript
		var kept Caller
		p.Spawn(at(1), receiver(func(c Context) {
			switch c.Message() {
			case "keep":
				kept = c.Caller()
				h.add("kept")
			case "answer":
				c.Answer(kept, "for the first")
				c.Answer(c.Caller(), "for the second")
			}
		}))
		p.Spawn(at(2), receiver(func(c Context) {
			if _, ok := c.Message().(*Started); ok {
				c.Ask(at(1), "keep", time.Minute)
			}
		}))
		p.run(func() bool { return len(h.lines()) == 1 })
		p.Stop(at(2))
		second := receiver(func(c Context) {
			switch m := c.Message().(type) {
			case *Started:
				c.Ask(at(1), "answer", time.Minute)
			case string:
				h.add("%s", m)
			}
		})
		p.run(func() bool { return p.Spawn(at(2), second) })
		h.expect(p, "kept", "for the second")
	})
}
