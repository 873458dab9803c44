package disk

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// noopSyncer is a file whose sync costs nothing.
type noopSyncer struct{ number int }

func (*noopSyncer) Sync() error { return nil }

// BenchmarkCommit measures the cost of a commit in the actor itself, in rounds of different sizes.
// Syncs cost nothing.
func BenchmarkCommit(b *testing.B) {
	for _, partitions := range []int{1, 12, 1000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			fake := newFakeStage(vfs.Memory(vfs.MemoryOptions{}), 1, Options{Parallel: 1})
			fake.runAll(false)
			commits := make([]*message.Commit, partitions)
			dir := &noopSyncer{-1}
			for i := range commits {
				commits[i] = &message.Commit{Partition: id(i), Incarnation: 1, Files: []logsync.Syncer{&noopSyncer{i}}}
				if i%2 == 0 {
					commits[i].Files = append(commits[i].Files, dir)
				}
			}
			b.ReportAllocs()
			b.ResetTimer()
			for n := 0; n < b.N; n += partitions {
				for _, m := range commits {
					m.LogEnd++
					fake.Handled = stagetest.Envelope{To: diskAddress, Message: m}
					fake.Instance.Receive(fake)
				}
				for len(fake.Work) > 0 {
					fake.finishWork()
					fake.Receive()
				}
				fake.Sent = fake.Sent[:0]
				fake.Timers = fake.Timers[:0]
			}
		})
	}
}

// BenchmarkRound measures a round on this machine's disk, and reports which way the plan chose. It
// uses TMPDIR, or TROUPE_BENCH_DIR if that is set.
func BenchmarkRound(b *testing.B) {
	for _, c := range []struct{ partitions, bytes int }{{1, 100}, {12, 4 << 10}, {12, 128 << 10}, {12, 1 << 20}, {300, 1 << 10}, {300, 2 << 10}, {1000, 1 << 10}} {
		b.Run(fmt.Sprintf("%dx%d", c.partitions, c.bytes), func(b *testing.B) {
			dir := b.TempDir()
			if at := os.Getenv("TROUPE_BENCH_DIR"); at != "" {
				var err error
				dir, err = os.MkdirTemp(at, "round")
				if err != nil {
					b.Fatal(err)
				}
				defer func() { _ = os.RemoveAll(dir) }()
			}
			benchmarkRound(b, dir, c.partitions, c.bytes)
		})
	}
}

func benchmarkRound(b *testing.B, dir string, partitions, size int) {
	files, err := vfs.OS(dir)
	if err != nil {
		b.Fatal(err)
	}
	fake := newFakeStage(files, 1, Options{})
	fake.Clock = time.Now
	fake.runAll(false)
	logs := make([]vfs.File, partitions)
	for i := range logs {
		logs[i], err = files.Create(fmt.Sprintf("log%d", i))
		if err != nil {
			b.Fatal(err)
		}
		defer func() { _ = logs[i].Close() }()
	}
	batch := make([]byte, size)
	at, d := int64(0), fake.Instance.(*Disk)
	ways := [3]int{}
	b.SetBytes(int64(partitions * size))
	for b.Loop() {
		for i, f := range logs {
			if _, err := f.WriteAt(batch, at%(64<<20)); err != nil {
				b.Fatal(err)
			}
			fake.deliver(message.PartitionAt(1, id(i)), &message.Commit{Partition: id(i), Incarnation: 1, BaseOffset: at,
				LogEnd: at + 1, Batch: batch, Files: []logsync.Syncer{f}})
		}
		at += int64(size)
		for len(fake.Inbox)+len(fake.Work) > 0 {
			for len(fake.Inbox) > 0 {
				fake.Receive()
			}
			if d.round.running {
				for _, p := range d.round.partitions {
					ways[p.way]++
				}
			}
			for len(fake.Work) > 0 {
				fake.finishWork()
			}
		}
		fake.Sent = fake.Sent[:0]
		fake.Timers = fake.Timers[:0]
	}
	b.ReportMetric(100*float64(ways[plan.Journal])/float64(max(1, ways[plan.Journal]+ways[plan.Direct])), "%journal")
	b.ReportMetric(float64(b.Elapsed().Microseconds())/1000/float64(b.N), "ms/round")
}
