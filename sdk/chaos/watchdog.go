package chaos

import (
	"cmp"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/history"
	"github.com/troupe-broker/troupe/sim/bubble"
)

// stuckAfter is how long the world may stand still. It does while a goroutine of the test works, or
// waits for something that is not in the bubble. Only time in which the process has a processor, or
// needs none, counts: a loaded machine must not fail a test.
var stuckAfter = 10 * time.Second

const (
	// looksMax is how often the watchdog looks at the goroutines within stuckAfter.
	looksMax = 50
	// deadlockLooks is how often in a row it must find that nothing can release a wanted lock.
	deadlockLooks = 2
	// syscallFactor extends stuckAfter for a system call, which a busy disk can hold up.
	syscallFactor = 6
)

// watchdog finds a test that never ends. It runs outside of the bubble.
type watchdog struct {
	watched atomic.Pointer[watchedBubble]
	stuck   chan problem
	stop    chan struct{}
}

type watchedBubble struct {
	*bubble.Bubble
	// id is its number in stack traces. Earlier bubbles may have left goroutines behind.
	id string
}

// problem is the reason why a test cannot end.
type problem struct {
	text string
	// ofClient is set if the reason is a client's own lock, which the test cannot avoid.
	ofClient bool
	// slow is set if it took stuckAfter to find. Such a seed is not run again.
	slow bool
}

func newWatchdog() *watchdog {
	return &watchdog{stuck: make(chan problem, 1), stop: make(chan struct{})}
}

// attach begins to watch the caller's bubble.
func (w *watchdog) attach(b *bubble.Bubble) {
	w.watched.Store(&watchedBubble{Bubble: b, id: ownBubble()})
}

// abandon ends the world of a test that is stuck.
func (w *watchdog) abandon() { w.watched.Load().Abandon() }

// report gives up the test, unless that has happened already.
func (w *watchdog) report(why problem) {
	select {
	case w.stuck <- why:
	default:
	}
}

func (w *watchdog) watch() {
	interval := stuckAfter / looksMax
	var still standstill
	for {
		select {
		case <-w.stop:
			return
		case <-time.After(interval):
		}
		b := w.watched.Load()
		if b == nil {
			continue
		}
		if rounds := b.Rounds(); rounds != still.rounds || still.cpuBefore == 0 {
			still = standstill{rounds: rounds, cpuBefore: cpuTime()}
			continue
		}
		why, stuck := still.judge(goroutines(), b.id, cpuTime())
		if stuck && b.Rounds() == still.rounds {
			w.report(why)
			return
		}
	}
}

// standstill is a time in which the bubble's clock has not moved.
type standstill struct {
	rounds uint64
	// cpuBefore is the process's CPU time at its begin.
	cpuBefore time.Duration
	// waiting counts the looks in a row at which no goroutine of the bubble could run, and
	// deadlocked those at which one wanted a lock and none of the process could run.
	waiting, deadlocked int
}

// judge decides from one more look at the goroutines whether the test is stuck, and why.
func (s *standstill) judge(all []goroutine, bubbleID string, cpu time.Duration) (why problem, stuck bool) {
	var working, lock, other *goroutine
	outsiderWorks := false
	for _, g := range all {
		switch {
		case g.bubble != bubbleID:
			outsiderWorks = outsiderWorks || g.works() || g.state == "syscall" && !strings.Contains(g.trace, "os/signal.")
		case g.durable || strings.HasPrefix(g.state, "synctest"):
		case g.works():
			working = &g
		case strings.HasPrefix(g.state, "sync."):
			lock = &g
		default:
			other = &g
		}
	}
	s.waiting++
	s.deadlocked++
	if lock == nil || working != nil || other != nil || outsiderWorks {
		s.deadlocked = 0
	}
	cause := cmp.Or(working, other, lock)
	switch {
	case cause == nil:
		return problem{text: "the clock stands still, and no goroutine shows why", slow: true}, s.waiting >= looksMax
	case cause == working:
		s.waiting = 0
		stuck = cpu-s.cpuBefore > stuckAfter
	case cause.state == "syscall":
		stuck = s.waiting >= syscallFactor*looksMax
	default:
		stuck = s.waiting >= looksMax || s.deadlocked >= deadlockLooks
	}
	if at := cause.positionInModule(); cause == lock && at != "" {
		if strings.Contains(at, "twmb/franz-go") {
			at += "; run the test with -tags synctests, which gives franz-go locks that let the clock move"
		}
		return problem{text: "a client wants a lock that it has while it waits for the cluster: " + at, ofClient: true}, stuck
	}
	return problem{text: "the clock stands still because " + cause.reason() + ": " + cause.position(), slow: cause != lock}, stuck
}

// goroutine is one in a stack trace.
type goroutine struct {
	// state is for example "IO wait".
	state string
	// bubble is the number of its bubble; empty if it is in none.
	bubble string
	// durable is set if it waits for others of its bubble or for the bubble's clock.
	durable bool
	trace   string
}

// works reports whether a goroutine needs only a processor, or the garbage collector, to go on.
func (g *goroutine) works() bool {
	state := strings.TrimSuffix(g.state, " (scan)")
	return slices.Contains([]string{"running", "runnable", "preempted", "copystack", "semacquire"}, state) ||
		strings.Contains(state, "GC") || strings.HasPrefix(state, "garbage collection")
}

var (
	goroutineHeader = regexp.MustCompile(`^goroutine \d+ (?:gp=\S+ m=\S+ (?:mp=\S+ )?)?\[([^],]+)(.*)\]:`)
	bubbleInHeader  = regexp.MustCompile(`synctest bubble (\d+)`)
)

// goroutines returns all goroutines but the caller's.
func goroutines() []goroutine {
	for size := 1 << 20; ; size *= 2 {
		b := make([]byte, size)
		if n := runtime.Stack(b, true); n < size {
			return parseGoroutines(string(b[:n]))[1:]
		}
	}
}

func parseGoroutines(traces string) (all []goroutine) {
	for trace := range strings.SplitSeq(traces, "\n\n") {
		m := goroutineHeader.FindStringSubmatch(trace)
		if m == nil {
			continue
		}
		g := goroutine{trace: trace}
		g.state, g.durable = strings.CutSuffix(m[1], " (durable)")
		if id := bubbleInHeader.FindStringSubmatch(m[2]); id != nil {
			g.bubble = id[1]
		}
		all = append(all, g)
	}
	return all
}

// bubbled returns the goroutines of the watched bubble.
func (w *watchdog) bubbled() []goroutine {
	id := w.watched.Load().id
	return slices.DeleteFunc(goroutines(), func(g goroutine) bool { return g.bubble != id })
}

// ownBubble returns the number of the caller's bubble; empty if it is in none.
func ownBubble() string {
	b := make([]byte, 1<<10)
	if id := bubbleInHeader.FindStringSubmatch(history.FirstLine(string(b[:runtime.Stack(b, false)]))); id != nil {
		return id[1]
	}
	return ""
}

// reason describes what a goroutine does that keeps the clock from moving.
func (g *goroutine) reason() string {
	state := g.state
	switch {
	case state == "IO wait" || state == "syscall":
		return "a goroutine waits for a real socket or file; give the client the cluster's dialer, as in kgo.Dialer(c.DialContext)"
	case strings.HasPrefix(state, "chan") || state == "select":
		return "a goroutine waits for a channel, timer or context from outside of the function; make it inside"
	case strings.HasPrefix(state, "sync."):
		return "a goroutine waits for a lock whose owner waits for the cluster"
	case g.works():
		return "a goroutine works without a pause"
	}
	return fmt.Sprintf("a goroutine waits (%s) for something outside of the function", state)
}

// frameFile matches the line of a stack trace with the position of a call.
var frameFile = regexp.MustCompile(`(?m)^\t(.+\.go):(\d+)`)

// position returns the innermost position in the trace that is neither in a library nor in this
// package. If there is none, it is the innermost one outside of Go's own packages.
func (g *goroutine) position() string {
	for _, m := range frameFile.FindAllStringSubmatch(g.trace, -1) {
		if file, line := m[1], m[2]; !isLibrary(file) {
			return filepath.Base(file) + ":" + line
		}
	}
	return cmp.Or(g.positionInModule(), "its position is unknown")
}

// positionInModule returns the innermost position outside of Go's own packages if that is in a
// module that was downloaded.
func (g *goroutine) positionInModule() string {
	for _, m := range frameFile.FindAllStringSubmatch(g.trace, -1) {
		file, line := m[1], m[2]
		if path, ok := downloadedPath(file); ok {
			return path + ":" + line
		}
		if !isGoFile(file) {
			return ""
		}
	}
	return ""
}

// isLibrary reports whether a source file belongs to Go, to a module that was downloaded, or to the
// code that runs the test.
func isLibrary(file string) bool {
	if strings.HasSuffix(file, "_test.go") {
		return false
	}
	_, downloaded := downloadedPath(file)
	return downloaded || ownFiles.MatchString(file) || isGoFile(file)
}

// downloadedPath returns the path of a downloaded module's file, from the module's name on.
func downloadedPath(file string) (path string, ok bool) {
	if goFiles == "" {
		return file, strings.Contains(file, "@")
	}
	_, path, ok = strings.Cut(file, "/pkg/mod/")
	return path, ok
}

// isGoFile reports whether a source file belongs to Go. With -trimpath, a file is named by its
// import path, and those of Go begin without a domain.
func isGoFile(file string) bool {
	if goFiles != "" {
		return strings.HasPrefix(file, goFiles)
	}
	first, _, _ := strings.Cut(file, "/")
	build, ok := debug.ReadBuildInfo()
	return !strings.Contains(first, ".") && !(ok && strings.HasPrefix(file, build.Main.Path+"/"))
}

var ownFiles = regexp.MustCompile(`/(sdk/chaos|sdk/embed|sim/bubble)/[^/]*$`)

// goFiles is the folder of Go's own source files; empty if the test was built without paths.
var goFiles = func() string {
	sprint := runtime.FuncForPC(reflect.ValueOf(fmt.Sprint).Pointer())
	file, _ := sprint.FileLine(sprint.Entry())
	return strings.TrimSuffix(file, "fmt/print.go")
}()

// testPosition returns where the test's own goroutine is.
func (w *watchdog) testPosition() string {
	for _, g := range w.bubbled() {
		if strings.Contains(g.trace, ".runInBubble(") {
			return "it is at " + g.position()
		}
	}
	return "it has ended, and its cleanups have not"
}

// leftBehind lists the goroutines that a function has not ended.
func (w *watchdog) leftBehind() string {
	var at []string
	for _, g := range w.bubbled() {
		if p := g.position(); !slices.Contains(at, p) {
			at = append(at, p)
		}
	}
	return "the function has returned and left goroutines behind, so close its clients and wait for what it has started: " +
		strings.Join(at, ", ")
}
