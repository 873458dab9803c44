package content

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The IDs move to files, expire and return, with pauses that empty the window.
func TestIDsInFilesAnswerLikeAMap(t *testing.T) {
	const window, allowed = 20 * time.Second, 64 << 10
	disk := vfs.Memory(vfs.MemoryOptions{})
	if err := disk.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	c := New(server.StreamConfig{Duplicates: window}, 1, index.Files{FS: disk, Dir: "d"})
	sortedFiles := func() int {
		for c.Fit(allowed, allowed); c.NeedsSaving(); {
			s := c.Save(index.SaveOptions{Epoch: func(uint64) int32 { return 1 }})
			if s.Run() != nil {
				t.Fatal("the save has failed")
			}
			c.Saved(s)
		}
		names, _ := disk.List("d")
		return strings.Count(strings.Join(names, " "), "stream-subjects-")
	}
	type stored struct {
		sequence uint64
		at       time.Time
	}
	random, now, all := rand.New(rand.NewPCG(1, 2)), time.UnixMilli(1e12), map[string]stored{}
	mostFiles, duplicates := 0, 0
	for step := range 100_000 {
		now = now.Add(time.Duration(random.IntN(4)) * time.Millisecond)
		if step%40_000 == 39_999 {
			now = now.Add(2 * window)
		}
		n := random.IntN(30_000)
		id := fmt.Sprint(n, strings.Repeat("-", n%30))
		got, found := c.Duplicate(id, now)
		want, age := all[id].sequence, now.Sub(all[id].at)
		if (found && (got != want || age > window+window/1000)) || (!found && age <= window) {
			t.Fatalf("step %d: %q is at %d (%v), and was stored at %d, %v ago", step, id, got, found, want, age)
		}
		if found {
			duplicates++
			continue
		}
		all[id] = stored{c.NextSequence(), now}
		c.Apply(&Record{Sequence: c.NextSequence(), Subject: "s", Time: now.UnixMilli(),
			Headers: []record.Header{{Key: []byte(server.JSMsgId), Value: []byte(id)}}}, Discard)
		if step%50 == 0 {
			mostFiles = max(mostFiles, sortedFiles())
		}
		if bytes := c.MovableBytes(true); bytes > 2*allowed || len(c.idRuns) > 2*exactRunsMax+100 {
			t.Fatalf("step %d: %d bytes, and %d runs", step, bytes, len(c.idRuns))
		}
	}
	c.ForgetIDs(now.Add(2 * window))
	if left := sortedFiles(); mostFiles < 3 || duplicates < 1000 || left > 0 || c.IDFilterBytes() > 0 {
		t.Errorf("at most %d files, %d at the end, and %d duplicates", mostFiles, left, duplicates)
	}
}
