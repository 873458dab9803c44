package disk

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// A backlog goes through the journal in several rounds, each with its own answer. Direct syncs take
// it at once.
func TestOnlyJournalRoundsAreLimited(t *testing.T) {
	for journal, want := range map[bool][]int64{true: {2, 4, 6}, false: {6}} {
		w := newWorld(t, 1)
		w.prefer(journal)
		for range 6 {
			w.append(w.replicas[0], int(small.RoundBytes/2), true)
		}
		w.fake.runAll(false)
		var ends []int64
		for _, sent := range w.fake.Sent {
			if m, ok := sent.Message.(*message.Synced); ok {
				ends = append(ends, m.End)
			}
		}
		if !slices.Equal(ends, want) {
			t.Errorf("journal %v: the rounds end at %v, want %v", journal, ends, want)
		}
	}
}

// ways runs everything that is pending, and returns the bytes that took each way meanwhile.
func (w *world) ways() (direct, journal int64) {
	d := w.fake.Instance.(*Disk)
	before := d.stats.Stats
	w.drain()
	return int64(d.stats.Direct.Bytes - before.Direct.Bytes), int64(d.stats.Journal.Bytes - before.Journal.Bytes)
}

// A backlog is written once, although a time of low traffic has shown the journal to be cheaper,
// and although each of its batches is small. Low traffic returns to the journal.
func TestABacklogIsWrittenOnce(t *testing.T) {
	w := newWorld(t, 1)
	w.fake.Instance.(*Disk).opts.BulkBytes = 3 * small.RoundBytes
	for range 3 {
		w.fake.Time = w.fake.Time.Add(2 * time.Second)
		w.prefer(true)
		w.append(w.replicas[0], 100, true)
		if direct, journal := w.ways(); direct > 0 || journal == 0 {
			t.Fatalf("low traffic: %d bytes were synced directly, and %d in the journal", direct, journal)
		}
		for _, batches := range []int{60, 3, 60} {
			w.prefer(true)
			for i := range batches {
				w.append(w.replicas[i%len(w.replicas)], 500, true)
			}
			if direct, journal := w.ways(); journal > direct/10 {
				t.Fatalf("%d batches: %d bytes were synced directly, and %d in the journal", batches, direct, journal)
			}
		}
	}
}

// Commits that wait for a paced round need no further message to be answered.
func TestAPacedRoundBeginsByItself(t *testing.T) {
	w := newWorld(t, 1)
	d := w.fake.Instance.(*Disk)
	d.pace.Interval = 100 * time.Millisecond
	w.fake.Time = time.Unix(2000, 0)
	for !d.paused {
		if w.fake.Time.After(time.Unix(2002, 0)) {
			t.Fatal("no round waits")
		}
		for _, r := range w.replicas {
			w.append(r, 10, true)
		}
		w.fake.runAll(false)
		w.read()
	}
	w.fake.Time = w.fake.Time.Add(d.pace.Interval)
	w.fake.runAll(true)
	w.read()
	for _, r := range w.replicas {
		if len(r.sent) > 0 {
			t.Errorf("%s: %d commits have no answer", r.path, len(r.sent))
		}
	}
}
