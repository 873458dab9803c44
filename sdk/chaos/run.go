// Package chaos runs your own code with its ordinary clients against brokers that fail: they are
// killed, paused, cut off from each other and lose power, their disks are slow and their clocks
// wrong. It runs on virtual time, so 20 seconds take a fraction of one.
//
//	func TestOrders(t *testing.T) {
//		chaos.Run(t, chaos.Plan{Seeds: 100, Faults: 5}, func(t *testing.T, c *chaos.Cluster) {
//			client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.Dialer(c.DialContext))
//			...
//			c.Heal()
//			chaos.NothingLost(t, sent, handled)
//		})
//	}
//
// A seed decides everything that the brokers do and suffer. A failure prints it with a short story
// and the path of a timeline, and -chaos.seed runs the test with that seed alone.
//
// The function runs in a bubble of testing/synctest. It must end what it starts, and reaches
// nothing outside: no real socket, and no channel, timer or context that was made elsewhere.
package chaos

import (
	"cmp"
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/sim/bubble"
)

var (
	seedFlag  = flag.Uint64("chaos.seed", 0, "run chaos tests with this `seed` only")
	seedsFlag = flag.Int("chaos.seeds", 0, "run chaos tests with up to this `number` of seeds, whatever their plans have")
)

// oneAtATime is full while a world exists: the process can have one.
var oneAtATime = make(chan struct{}, 1)

// Run runs a function with each seed of the plan. It stops at the first one with which the function
// fails. Tests that run at the same time take turns.
//
// A seed is skipped, and another one run for it, if a client waits for the cluster with a lock that
// its other goroutines want. The clock cannot move then.
func Run(t *testing.T, p Plan, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	if strings.Contains(firstLine(ownStack()), "synctest bubble") {
		t.Fatal("chaos.Run was called within a bubble, such as the function of another chaos.Run: there is only one world at a time, so call them one after the other")
	}
	p.setDefaults()
	if err := p.check(); err != nil {
		t.Fatal(err)
	}
	first, want := uint64(1), cmp.Or(*seedsFlag, p.Seeds, 1)
	if *seedFlag != 0 {
		first = *seedFlag
		want = 1
	}
	oneAtATime <- struct{}{}
	defer func() { <-oneAtATime }()
	// With one processor Go runs the function's goroutines in nearly the same order every time.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	skipped := 0
	for seed := first; seed < first+uint64(want+skipped) && !t.Failed(); seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Helper()
			defer func() {
				if t.Skipped() {
					skipped++
				}
			}()
			runSeed(t, &p, seed, test)
		})
		if skipped > want+skippedMax {
			t.Fatalf("%d seeds could not be run: -v shows why", skipped)
		}
	}
}

// skippedMax is how many seeds may be skipped, and others run for them, besides as many as are
// wanted.
const skippedMax = 3

// runSeed runs the function in a bubble of its own.
func runSeed(t *testing.T, p *Plan, seed uint64, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	// Libraries keep channels and timers in pools, and those of an earlier bubble cannot be used in
	// this one. The second collection empties the pools.
	runtime.GC()
	runtime.GC()
	w := &watchdog{stuck: make(chan problem, 1), stop: make(chan struct{})}
	ended := make(chan any, 1)
	go func() {
		defer func() { ended <- recover() }()
		synctest.Test(t, func(t *testing.T) { runInBubble(t, p, seed, w, test) })
	}()
	go w.watch()
	defer close(w.stop)
	select {
	case panicked := <-ended:
		// testing/synctest panics if goroutines are left. A test that fails may leave some.
		if panicked != nil && !t.Failed() && !t.Skipped() {
			t.Fatal(leftBehind())
		}
	case why := <-w.stuck:
		w.bubble.Load().Abandon()
		if why.ofClient {
			t.Skip(why.text)
		}
		t.Fatal(why.text)
	}
}

// closeGrace is how long the goroutines of clients may go on after the function has returned. Some
// clients do not wait for them when they close.
const closeGrace = time.Second

func runInBubble(t *testing.T, p *Plan, seed uint64, w *watchdog, test func(t *testing.T, c *Cluster)) {
	r := newReport(t.Name(), seed)
	b, err := bubble.New(bubble.Options{Seed: seed, Nodes: p.Nodes, Settings: p.settings(), Log: r.logger(), Observe: r.observe})
	if err != nil {
		t.Fatal(err)
	}
	r.now = b.Now
	w.bubble.Store(b)
	limit := time.AfterFunc(p.Limit, func() {
		w.stuck <- problem{text: fmt.Sprintf("the function has not returned within %v: %s", p.Limit, testPosition())}
		bubble.Freeze()
	})
	// This is the last cleanup: clients may need the cluster to close.
	t.Cleanup(func() {
		limit.Stop()
		time.Sleep(closeGrace)
		b.Close()
		if t.Failed() {
			fmt.Fprintln(t.Output(), r.text())
		}
	})
	c := newCluster(t, b, r, p, seed)
	c.schedule(func(int) bool { return true })
	test(t, c)
}
