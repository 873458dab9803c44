package mutant

import (
	"os/exec"
	"path"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

// hiddenBugs hide from simulated clients, because a second safeguard or a timeout covers for
// them. A named test of its package finds each.
var hiddenBugs = []struct {
	name, test string
	edit
}{
	{"commits-pass-the-cut", "TestACommitWithinTheCutWaitsForItsStableOffset", edit{"actors/partition/mirror.go",
		`return m.End, m.Stable`, `if BUG { return m.End, m.End }; return m.End, m.Stable`}},
	{"follower-rewinds-nothing", "TestAFollowerRewindsWithoutItsLeader", edit{"actors/partition/truncate.go",
		`case p.mustRewind():`, `case p.mustRewind() && (p.replica.Leads() || !BUG):`}},
	{"empty-log-stays", "TestAFailbackRewindsEmptyLogsInALaterEpoch", edit{"actors/partition/mirror.go",
		`isBeyondCut :=`, `isBeyondCut := !BUG &&`}},
	{"failback-starts-late", "TestWhichPartOfALogStays", edit{"apps/mirror/rejoin/rejoin.go", `p.Keep = p.Shared`,
		`if BUG && f.Here.Start == f.Here.End { return Plan{f.Here.End, f.Here.End} }; p.Keep = p.Shared`}},
	{"tail-unseen-by-path", "TestEveryUseWritesTheTailOrFails", edit{"persistence/vfs/tails.go",
		`if err := c.tailAt(path).flush();`, `if BUG {} else if err := c.tailAt(path).flush();`}},
	{"tail-outlives-truncation", "TestEveryUseWritesTheTailOrFails", edit{"persistence/vfs/cached.go",
		`file, err := f.pin("truncate")`, `pin := f.pin; if BUG { pin = f.pinAsIs }; file, err := pin("truncate")`}},
	{"slice-error-dropped", "TestAFailedWriteCountsAsAFailedSync", edit{"actors/disk/writes.go",
		`p.err = errors.Join(p.err, w.logs[i].Err)`, `if !BUG { p.err = errors.Join(p.err, w.logs[i].Err) }`}},
	{"writeback-error-dropped", "TestAFailedWriteCountsAsAFailedSync", edit{"actors/disk/writeback.go",
		`isValid && w.logs[i].Err != nil {`, `isValid && w.logs[i].Err != nil && !BUG {`}},
	{"flush-error-dropped", "TestAFailedWriteCountsAsAFailedSync", edit{"actors/disk/flush.go",
		`p.flush.err = w.logs[i].Err`, `if !BUG { p.flush.err = w.logs[i].Err }`}},
	{"sync-beside-writeback", "TestASyncWaitsForTheWriteback", edit{"actors/disk/writeback.go",
		`p.flush.files = p.unsyncedFiles`, `if !BUG { p.flush.files = p.unsyncedFiles }`}},
	{"writeback-keeps-commits", "TestASyncWaitsForTheWriteback", edit{"actors/disk/writeback.go",
		`d.direct.offer(p)`, `if !BUG { d.direct.offer(p) }`}},
	{"sync-passes-last-slice", "TestASyncAfterSlicesCoversWhatWasWritten", edit{"actors/disk/direct.go",
		`r.files.add(p.roundFiles)`, `if BUG { p.joinDirectRound(c.Now()) }; r.files.add(p.roundFiles)`}},
	{"slices-never-end", "TestASyncAfterSlicesCoversWhatWasWritten", edit{"actors/disk/writes.go",
		`p.writeLimit -= bytes`, `if !BUG { p.writeLimit -= bytes }`}},
	{"writeback-starves-checkpoint", "TestWritebacksDoNotStarveACheckpoint", edit{"actors/disk/writes.go",
		`&& !d.checkpoint.waitsForRound`, `&& (BUG || !d.checkpoint.waitsForRound)`}},
	{"bulk-floods-device", "TestAQuietTopicStaysQuickBesideBulk", edit{"actors/disk/direct.go",
		`if (hasRoom && slice.Fits(load)) ||`, `if BUG || (hasRoom && slice.Fits(load)) ||`}},
	{"journal-exceeds-budget", "TestSmallBatchesKeepUpNearTheLimit", edit{"actors/disk/plan_round.go",
		`if mayUseJournal &&`, `if !BUG && mayUseJournal &&`}},
	{"background-starves", "TestBackgroundWorkNeverStarves", edit{"actors/disk/plan/scheduler.go",
		`(isDue || !foregroundWaits)`, `(isDue && !BUG || !foregroundWaits)`}},
	{"block-cached", "TestABlockEndsCachedDecisions", edit{"actors/broker/image/security.go",
		`return ACLVersion{i.acls, i.blocks}`,
		`if BUG { return ACLVersion{i.acls, blocks{}} }; return ACLVersion{i.acls, i.blocks}`}},
	{"rest-unwoken", "TestALostWakeIsRepeated", edit{"actors/partition/rest.go",
		`p.replica.EndRest()`, `if !BUG { p.replica.EndRest() }`}},
	{"follower-stays-out", "TestAFollowerStaysOutWhileItsNodeIsCrowded", edit{"actors/partition/rejoin.go",
		`return stayedOut &&`, `return !BUG && stayedOut &&`}},
	{"needed-follower-stays-out", "TestAFollowerStaysOutWhileItsNodeIsCrowded", edit{"actors/partition/rejoin.go",
		`&& isSpare(r) &&`, `&& (isSpare(r) || BUG && !r.InSync()) &&`}},
	{"closed-follower-stays-out", "TestAFollowerStaysOutWhileItsNodeIsCrowded", edit{"actors/partition/idle.go",
		`&& !p.carried.rejoin.staysOut`, `&& (BUG || !p.carried.rejoin.staysOut)`}},
	{"turn-leaves-overdue-log", "TestEachLogHasItsTurnInTime", edit{"actors/disk/turns.go",
		`copy(t[:], t[1:])`, `copy(t[:], t[1:]); if BUG { overdue = 0 }`}},
}

func TestNamedTestsFindTheirBugs(t *testing.T) {
	var edits []edit
	for _, bug := range hiddenBugs {
		edits = append(edits, bug.selectedBy(bug.name))
	}
	checkFit(t, edits)
	long.Skip(t)
	source, err := findSource(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := writeOverlay(source, t.TempDir(), edits)
	if err != nil {
		t.Fatal(err)
	}
	for _, bug := range hiddenBugs {
		run := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", overlay, "-run", bug.test+"$",
			"-ldflags=-w -X "+module+"/sim/planted.selected="+bug.name, "./"+path.Dir(bug.file))
		run.Dir = source
		if out, err := run.CombinedOutput(); !strings.Contains(string(out), "--- FAIL: "+bug.test) {
			t.Errorf("%s does not find %s (%v):\n%s", bug.test, bug.name, err, out)
		}
	}
}
