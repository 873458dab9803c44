package mutant

import (
	"flag"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var mirrorSeeds = flag.Int("mirror-seeds", 0, "look for each planted bug of mirrors with at most so many seeds")

// mirrorBugs are found by sim/mirrors, which is a test because it needs testing/synctest. In an
// edit, BUG is true while the process runs with that bug.
var mirrorBugs = []struct {
	name string
	edit
}{
	{"readers-pass-the-cut", edit{"actors/partition/mirror.go", `case m != nil && m.Limited:`, `case m != nil && m.Limited && !BUG:`}},
	{"cut-precedes-copies", edit{"apps/mirror/cuts.go", `v = max(v, ahead)`, `if !BUG { v = max(v, ahead) }`}},
	{"failover-rewinds-nothing", edit{"actors/controller/metadata/mirror_topics.go", `next.Rewind = rewindToCut(next)`,
		`if !BUG { next.Rewind = rewindToCut(next) }`}},
	{"failover-skips-offsets", edit{"apps/mirror/failover.go", `return t == nil ||`, `return BUG || t == nil ||`}},
	{"failover-aborts-nothing", edit{"actors/partition/mirror.go", `return x.TxnStart < 0 ||`, `return BUG || x.TxnStart < 0 ||`}},
	{"producers-keep-ids", edit{"transport/kafka/restoring/batches.go", `case b.ProducerID() < 0:`, `case b.ProducerID() < 0, BUG:`}},
	{"failback-splits-transaction", edit{"actors/partition/mirror.go", `p.producers.InAnyTransaction(own)`, `p.producers.InAnyTransaction(own) && !BUG`}},
	{"failback-keeps-tail", edit{"actors/controller/metadata/mirror_topics.go", `if t.Diverged {`, `if t.Diverged && !BUG {`}},
	{"failback-drops-tail", edit{"actors/partition/removal/removal.go", `t.SetAside = t.From < s.End`,
		`t.SetAside = t.From < s.End && !BUG`}},
	{"failback-keeps-offsets", edit{"apps/mirror/adopt.go", `key.topic != t.Name`, `BUG || key.topic != t.Name`}},
	{"failback-trusts-lengths", edit{"apps/mirror/adopt.go", `return c.commonEnd, nil`, `if BUG { return to, nil }; return c.commonEnd, nil`}},
	{"start-passes-the-cut", edit{"apps/mirror/partition_copy.go", `source = p.rules.partition.Start`,
		`if !BUG { source = p.rules.partition.Start }`}},
	{"promotion-waits-for-nothing", edit{"apps/mirror/promotion/decide.go", `obstacles := s.obstacles(f)`,
		`if BUG { s.Step = Finish; return Decision{Verdict: Promote} }; obstacles := s.obstacles(f)`}},
}

func (e edit) selectedBy(bug string) edit {
	e.new = strings.ReplaceAll(e.new, "BUG", "planted.Is("+strconv.Quote(bug)+")")
	return e
}

func mirrorEdits() (all []edit) {
	for _, bug := range mirrorBugs {
		all = append(all, bug.selectedBy(bug.name))
	}
	return all
}

// TestMirrorBugsAreFound builds sim/mirrors with all bugs, and runs its seeds with each.
func TestMirrorBugsAreFound(t *testing.T) {
	if *mirrorSeeds == 0 {
		t.Skip("it builds the brokers again: run it with -mirror-seeds 100")
	}
	source, err := findSource(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(t.TempDir(), "mirrors.test")
	overlay, err := writeOverlay(source, t.TempDir(), mirrorEdits())
	if err == nil {
		_, err = goTool(t.Context(), source, "test", "-c", "-vet=off", "-tags", "synctests", "-overlay", overlay, "-o", program, "./sim/mirrors")
	}
	if err != nil {
		t.Fatal(err)
	}
	violation := regexp.MustCompile(`(?s)FAIL: \S+/(seed=\d+).*?(\S+ is violated[^\n]*)`)
	for _, bug := range mirrorBugs {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			out, err := exec.CommandContext(t.Context(), program, "-test.failfast", "-bug", bug.name, "-seeds", strconv.Itoa(*mirrorSeeds)).CombinedOutput()
			found := violation.FindSubmatch(out)
			if found == nil {
				t.Fatalf("no invariant is violated (%v):\n%s", err, out)
			}
			t.Logf("%s: %s", found[1], found[2])
		})
	}
}
