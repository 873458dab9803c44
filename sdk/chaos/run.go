package chaos

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/internal/history"
	"github.com/troupe-broker/troupe/sim/bubble"
)

var (
	seedFlag   = flag.Uint64("chaos.seed", 0, "run chaos tests with this `seed` only")
	afterFlag  = flag.Uint64("chaos.after", 0, "begin after this `seed`, so that processes can share the seeds")
	seedsFlag  = flag.Int("chaos.seeds", 0, "run chaos tests with up to this `number` of seeds, whatever their plans have")
	strictFlag = flag.Bool("chaos.strict", false, "fail a chaos test if a seed is skipped")
	faultsFlag faultSet
	shrinkFlag time.Duration
)

func init() {
	flag.Var(when.Flag(&shrinkFlag, time.Minute), "chaos.shrink",
		"look for the faults that a failing seed needs for this `time`; 0 for none")
	flag.Var(&faultsFlag, "chaos.faults", "run only these `numbers` of the faults of -chaos.seed, such as 2,5 or none")
}

// oneAtATime is full while a world exists: the process can have one.
var oneAtATime = make(chan struct{}, 1)

// calls counts the calls of Run by each test that has not ended. oneAtATime guards it.
var calls = map[*testing.T]int{}

// Run runs a function with each seed of the plan. It stops at the first one with which the function
// fails. Tests that run at the same time take turns.
//
// To find the faults that a failure needs, Run starts the test program again, for this test alone
// and up to a hundred times. TestMain and the test's code around Run are then run again too. The
// flag -chaos.shrink limits the time for that, and 0 turns it off.
//
// A seed is skipped, and another one run for it, if a client waits for the cluster with a lock that
// its other goroutines want. The clock cannot move then. Skipped seeds are listed on the standard
// error, and fail the test with the flag -chaos.strict.
func Run(t *testing.T, p Plan, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	if ownBubble() != "" {
		t.Fatal("chaos.Run was called within a bubble, such as the function of another chaos.Run: " +
			"there is only one world at a time, so call them one after the other")
	}
	p.setDefaults()
	if err := p.check(); err != nil {
		t.Fatal(err)
	}
	if faultsFlag != nil && *seedFlag == 0 {
		t.Fatal("-chaos.faults numbers the faults of one seed: give -chaos.seed too")
	}
	oneAtATime <- struct{}{}
	defer func() { <-oneAtATime }()
	call := nameCall(t)
	if trialCall != "" && trialCall != call {
		return
	}
	// With one processor Go runs the function's goroutines in nearly the same order every time.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	var skipped []*seedRun
	want := cmp.Or(*seedsFlag, p.Seeds, 1)
	for n := 1; n <= want+len(skipped) && len(skipped) <= want+skippedMax && !t.Failed(); n++ {
		s := &seedRun{plan: &p, function: test, test: t.Name(), call: call, seed: cmp.Or(*seedFlag, *afterFlag+uint64(n))}
		t.Run(fmt.Sprintf("seed=%d", s.seed), s.run)
		if s.skipped != "" {
			skipped = append(skipped, s)
		}
		if *seedFlag != 0 {
			break
		}
	}
	switch {
	case len(skipped) > 0 && trialCall != "":
		if err := os.WriteFile(trialFile+skippedSuffix, nil, 0o600); err != nil {
			t.Error(err)
		}
	case len(skipped) > want+skippedMax:
		t.Fatal("too many seeds could not be run: " + describeSkipped(skipped))
	case len(skipped) > 0 && *strictFlag:
		t.Error(describeSkipped(skipped))
	case len(skipped) > 0: // the output of a test that passes is shown only with -v
		fmt.Fprintf(os.Stderr, "chaos: %s: %s\n", t.Name(), describeSkipped(skipped))
	}
}

// nameCall returns a name for this call of Run that is the same in a trial.
func nameCall(t *testing.T) string {
	if calls[t] == 0 {
		t.Cleanup(func() {
			oneAtATime <- struct{}{}
			delete(calls, t)
			<-oneAtATime
		})
	}
	calls[t]++
	return fmt.Sprint(t.Name(), " ", calls[t])
}

// skippedMax is how many seeds may be skipped, and others run for them, besides as many as are
// wanted.
const skippedMax = 3

// describeSkipped lists the seeds that were skipped for each reason.
func describeSkipped(skipped []*seedRun) string {
	var reasons []string
	seeds := map[string][]string{}
	for _, s := range skipped {
		if seeds[s.skipped] == nil {
			reasons = append(reasons, s.skipped)
		}
		seeds[s.skipped] = append(seeds[s.skipped], fmt.Sprint(s.seed))
	}
	for i, reason := range reasons {
		reasons[i] = fmt.Sprintf("skipped seed %s: %s",
			history.Clip(strings.Join(seeds[reason], ", "), history.TextMax), reason)
	}
	return strings.Join(reasons, "; ")
}

// seedRun is the run of a function with one seed.
type seedRun struct {
	plan     *Plan
	function func(t *testing.T, c *Cluster)
	// test is the name of the test that has called Run, and name that of the seed's subtest.
	test, name string
	// call is the result of nameCall.
	call string
	seed uint64
	// skipped is the reason why the seed was skipped; empty if it was not.
	skipped string
}

// run runs the function in a bubble of its own, and explains a failure.
func (s *seedRun) run(t *testing.T) {
	s.name = t.Name()
	// Libraries keep channels and timers in pools, and those of an earlier bubble cannot be used in
	// this one. The second collection empties the pools.
	runtime.GC()
	runtime.GC()
	r := newReport(s.plan.Nodes)
	r.marks = trialCall != ""
	running.Store(r)
	w := newWatchdog()
	ended := make(chan any, 1)
	go func() {
		defer func() { ended <- recover() }()
		synctest.Test(t, func(t *testing.T) { s.runInBubble(t, r, w) })
	}()
	go w.watch()
	var why problem
	select {
	case panicked := <-ended:
		// testing/synctest panics if goroutines are left. A test that fails may leave some.
		if panicked != nil && !t.Failed() && !t.Skipped() {
			why.text = w.leftBehind()
		}
	case why = <-w.stuck:
		w.abandon()
	}
	close(w.stop)
	running.Store(nil)
	failedBefore := t.Failed()
	switch {
	case failedBefore && why.text != "":
		fmt.Fprintln(t.Output(), "then "+why.text)
	case why.ofClient:
		s.skipped = why.text
		t.Skip(why.text)
	case why.text != "":
		fmt.Fprintln(t.Output(), why.text)
		t.Fail()
	case !failedBefore:
		if r.skipped() {
			s.skipped = "the function has called t.Skip"
		}
		return
	}
	h := r.snapshot()
	if !failedBefore {
		h.Failure = why.text
	}
	s.explain(t, h, !why.slow)
}

// closeGrace is how long the goroutines of clients may go on after the function has returned. Some
// clients do not wait for them when they close.
const closeGrace = time.Second

func (s *seedRun) runInBubble(t *testing.T, r *report, w *watchdog) {
	p := s.plan
	b, err := bubble.New(bubble.Options{Seed: s.seed, Nodes: p.Nodes, Settings: p.settings(), Log: r.logger(), Observe: r.observe})
	if err != nil {
		t.Fatal(err)
	}
	r.attach(t, b.Now)
	w.attach(b)
	limit := time.AfterFunc(p.Limit, func() {
		r.noticeFailure()
		w.report(problem{text: fmt.Sprintf("the function has not returned within %v: %s", p.Limit, w.testPosition())})
		bubble.Freeze()
	})
	// This is the last cleanup: clients may need the cluster to close.
	t.Cleanup(func() {
		limit.Stop()
		r.noticeFailure()
		time.Sleep(closeGrace)
		b.Close()
	})
	defer func() {
		if panicked := recover(); panicked != nil {
			t.Errorf("panic: %v\n%s", panicked, debug.Stack())
		}
		r.noticeFailure()
	}()
	c := newCluster(t, b, r, p, s.seed)
	c.schedule(faultsFlag.has)
	s.function(t, c)
}
