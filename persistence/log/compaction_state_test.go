package log

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// A follower learns of its leader's gaps in the middle of its own first swap, and then crashes.
func TestAllowingGapsKeepsTheSwapOfARunningPass(t *testing.T) {
	var l *Log
	var fs, crashed *vfs.MemoryFS
	interrupted := false
	fs = vfs.Memory(vfs.MemoryOptions{Trace: func(op vfs.Op, path string, _ int64, _ int, _ error) {
		if interrupted || op != vfs.OpRename || !strings.Contains(path, logExt) {
			return
		}
		interrupted = true
		if err := l.AllowGaps(); err != nil || !l.Gaps() {
			t.Errorf("gaps are not allowed: %v", err)
		}
		if err := fs.SyncDir(dir); err != nil {
			t.Error(err)
		}
		crashed = fs.CrashClone(rand.New(rand.NewPCG(1, 1)))
	}})
	l, _ = mustOpen(t, keyed(fs, 900))
	d := newDiary(t, l, 1)
	d.write(40)
	mustSync(t, l.UnsyncedFiles())
	d.clean(d.options())

	again, r := mustOpen(t, keyed(crashed, 900))
	if r.Quarantine != nil || again.Start() != 0 || again.End() != l.End() || again.RewrittenBelow() == 0 {
		t.Fatalf("the log is from %d to %d, rewritten below %d: %+v", again.Start(), again.End(), again.RewrittenBelow(), r)
	}
	d.check(again, "after the crash", false)
}

func TestAllowingGapsWaitsForAPassThatWritesItsState(t *testing.T) {
	var l *Log
	var allowErr error
	allowed := make(chan struct{})
	interrupted := false
	fs := vfs.Memory(vfs.MemoryOptions{Trace: func(op vfs.Op, path string, _ int64, _ int, _ error) {
		if interrupted || op != vfs.OpSync || !strings.HasPrefix(path, dir+"/"+cleanedName) {
			return
		}
		interrupted = true
		go func() {
			defer close(allowed)
			allowErr = l.AllowGaps()
		}()
		select {
		case <-allowed:
			t.Error("AllowGaps has returned before the file is durable")
		case <-time.After(50 * time.Millisecond):
		}
	}})
	l, _ = mustOpen(t, keyed(fs, 900))
	d := newDiary(t, l, 1)
	d.write(40)
	c, _ := l.StartCompaction(d.options())
	if _, _, err := c.Step(1 << 30); err != nil || !c.Ready() {
		t.Fatalf("no segment is ready: %v", err)
	}
	if err := c.Swap(); err != nil || !interrupted {
		t.Fatalf("the swap has not written the file: %v", err)
	}
	<-allowed
	l.ReplaceSegments(c)
	again, _ := mustOpen(t, keyed(fs, 900))
	if allowErr != nil || again.compaction != l.compaction {
		t.Fatalf("the file has %+v, and the log %+v: %v", again.compaction, l.compaction, allowErr)
	}
}

// The owner does not take over the state of a pass that it has canceled during the last step.
func TestATruncationLowersWhatACanceledPassHasSaved(t *testing.T) {
	fs := vfs.Memory(vfs.MemoryOptions{})
	l, _ := mustOpen(t, keyed(fs, 900))
	d := newDiary(t, l, 1)
	for range 4 {
		d.append(filler(l.End()))
	}
	saved := compactionState{exists: true, firstDirty: l.SealedEnd(), swap: noSwap}
	if err := l.dir.saveCompactionState(saved); err != nil {
		t.Fatal(err)
	}
	if err := l.Truncate(1); err != nil {
		t.Fatal(err)
	}
	if again, _ := mustOpen(t, keyed(fs, 900)); again.FirstDirty() > 1 {
		t.Fatalf("the log was truncated at 1, and counts as compacted up to %d", again.FirstDirty())
	}
}
