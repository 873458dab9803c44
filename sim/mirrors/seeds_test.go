package mirrors

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sim/bubble"
	"github.com/troupe-broker/troupe/sim/planted"
	"github.com/troupe-broker/troupe/sim/world"
)

var (
	seedsFlag = flag.Uint64("seeds", 10, "the number of seeds")
	firstFlag = flag.Uint64("first-seed", 0, "the first seed")
	traceFlag = flag.Bool("trace", false, "a failure also shows what the nodes have logged at the level INFO")
	bugFlag   = flag.String("bug", "", "the planted bug, in the program that sim/mutant builds")
)

// The invariants.
const (
	accountsAddUp      = "accounts-add-up"
	transactionIsWhole = "transaction-is-whole"
	offsetsMatch       = "offsets-match"
	seenIsKept         = "seen-is-kept"
	ackedIsKept        = "acked-is-kept"
	unexpiredIsKept    = "unexpired-is-kept"
	tailIsSetAside     = "tail-is-set-aside"
	replicasAgree      = "replicas-agree"
	clustersAgree      = "clusters-agree"
	producerGoesOn     = "producer-goes-on"
	mirrorGoesOn       = "mirror-goes-on"
	nodeLives          = "node-lives"
)

// TestFailoverAndFailback runs the story with each seed, and counts the cases that occur.
func TestFailoverAndFailback(t *testing.T) {
	if !hasDurableLocks() {
		t.Skip("the locks of franz-go stop the virtual clock: run it with -tags synctests")
	}
	planted.Select(*bugFlag)
	// With one processor Go runs the goroutines in nearly the same order every time.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	cases, ran, simulated := map[string]int{}, 0, time.Duration(0)
	for seed := *firstFlag; seed < *firstFlag+*seedsFlag; seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			// The second collection empties the pools, whose channels belong to an earlier bubble.
			runtime.GC()
			runtime.GC()
			r := &run{seed: seed, cases: map[string]bool{}}
			synctest.Test(t, r.inBubble)
			ran++
			simulated += r.took
			for name := range r.cases {
				cases[name]++
			}
		})
	}
	t.Logf("%d seeds, %v of virtual time", ran, simulated.Round(time.Second))
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		t.Logf("%5d %s", cases[name], name)
	}
}

func hasDurableLocks() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool { return s.Key == "-tags" && strings.Contains(s.Value, "synctests") })
}

// run is that of one seed.
type run struct {
	seed uint64
	plan
	// ctx ends with the first failure.
	ctx    context.Context
	cancel func()
	bubble *bubble.Bubble
	took   time.Duration
	regions
	history       history
	hasFailedOver bool

	// mu guards the fields below.
	mu      sync.Mutex
	failure string
	lines   []string
	// cases has those that have occurred.
	cases map[string]bool
}

func (r *run) inBubble(t *testing.T) {
	r.plan = drawPlan(r.stream("plan"))
	r.ctx, r.cancel = context.WithCancel(context.Background())
	if err := r.openRegions(); err != nil {
		t.Fatal(err)
	}
	r.note("%+v", r.plan)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		r.tell()
	}()
	<-ended
	r.took = r.bubble.Now()
	r.cancel()
	r.closeRegions()
	if r.failure != "" {
		t.Errorf("%s\n%s", r.failure, strings.Join(r.lines, "\n"))
	}
}

func (r *run) stream(name string) *rand.Rand { return stage.Stream(r.seed, "mirrors: "+name) }

// note adds a line to the report of a failure.
func (r *run) note(format string, values ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() == nil {
		r.lines = append(r.lines, fmt.Sprintf("%7.3f ", time.Since(world.Start).Seconds())+fmt.Sprintf(format, values...))
	}
}

// count notes that a case has occurred.
func (r *run) count(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cases[name] = true
}

// fail ends the run. Only the first failure counts.
func (r *run) fail(invariant, format string, values ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() == nil {
		r.failure = fmt.Sprintf("%s is violated at %.3f s: ", invariant, time.Since(world.Start).Seconds()) + fmt.Sprintf(format, values...)
		r.cancel()
	}
}

// sleep ends the calling goroutine if the run has failed.
func (r *run) sleep(d time.Duration) {
	if !delay.For(r.ctx, d) {
		runtime.Goexit()
	}
}

// patience is how long a step may take. Faults are over within a few seconds.
const patience = time.Minute

// insist repeats a step until it succeeds. It ends the calling goroutine if the run has failed.
func (r *run) insist(what string, step func(context.Context) error) {
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	var last error
	for failures := 1; ; failures++ {
		err := step(ctx)
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			r.fail(mirrorGoesOn, "%s takes more than %v: %v; before that: %v", what, patience, err, last)
		}
		last = err
		r.sleep(delay.Backoff{Min: 10 * time.Millisecond, Max: 200 * time.Millisecond}.After(failures))
	}
}

// Write takes a line of the nodes' log.
func (r *run) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if *traceFlag || !strings.Contains(text, "committed records set aside") {
		r.note("    %s", text)
	}
	switch {
	case strings.Contains(text, "panic"):
		r.fail(nodeLives, "%s", text)
	case strings.Contains(text, "a topic is no longer copied"):
		r.fail(mirrorGoesOn, "%s", text)
	}
	return len(line), nil
}

func (r *run) logger() *slog.Logger {
	level := slog.LevelWarn
	if *traceFlag {
		level = slog.LevelInfo
	}
	return slog.New(slog.NewTextHandler(r, &slog.HandlerOptions{Level: level, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
}

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func upTo(random *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(most) + 1))
}
