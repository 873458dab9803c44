package partition

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// crashTest runs a partition with an idempotent producer that retries. The disk commits through the
// journal or through the files, loses power and fails to sync.
type crashTest struct {
	*harness
	r       *rand.Rand
	seed    uint64
	journal []logsync.JournalEntry
	dirty   []logsync.Syncer
	point   int64 // synced in the files up to here

	next    int32
	pending []sending
	acked   map[int64]int32 // base offset to sequence
	high    int64
}

type sending struct {
	sequence int32
	count    int
	id       stage.RequestID
}

func TestAcknowledgedRecordsSurviveOnce(t *testing.T) {
	for seed := range uint64(300) {
		o := &crashTest{harness: newHarness(t, segments(1<<(8+seed%9))), seed: seed, r: rand.New(rand.NewPCG(seed, 3)), acked: map[int64]int32{}}
		for range 120 {
			o.step()
		}
		for range 8 { // now without faults
			o.round()
			o.retry()
		}
		if len(o.pending) > 0 {
			t.Fatalf("seed %d: %+v was never acknowledged", seed, o.pending[0])
		}
		o.ask(&message.WatchLog{HighWatermark: -1})
		o.checkLog(seed)
	}
}

// segments makes the log roll early.
func segments(bytes int64) func(*harness, *message.Leadership) {
	return func(_ *harness, l *message.Leadership) { l.Config.SegmentBytes = bytes }
}

func (o *crashTest) step() {
	switch d := o.r.IntN(100); {
	case d < 55 && len(o.pending) < 5:
		n := 1 + o.r.IntN(3)
		o.pending = append(o.pending, sending{o.next, n, o.ask(batch(n, 7, o.next))})
		o.next += int32(n)
	case d < 85:
		o.round()
	case d < 92:
		o.fs = o.fs.Crash(o.r)
		o.mailbox = nil
		o.dirty = nil
		o.down()
		o.restart(message.Recovered{RecoveryPoint: o.point, Entries: o.entries()})
	case d < 96 && len(o.commits()) > 0:
		last := o.commits()[0]
		o.recovered = message.Recovered{RecoveryPoint: o.point, Entries: o.entries(), Suspect: true}
		o.disk = nil
		o.dirty = nil
		o.send(&message.SyncFailed{Incarnation: last.Incarnation, Err: syscall.EIO})
		o.restarts--
	}
	if o.restarts != 0 {
		o.t.Fatalf("seed %d: it failed: %v", o.seed, o.failed)
	}
	o.retry()
}

func (o *crashTest) entries() []logsync.JournalEntry {
	out := slices.Clone(o.journal)
	for i := range out {
		out[i].Batch = slices.Clone(out[i].Batch)
	}
	return out
}

// round makes everything durable that the disk was sent, as the disk actor would.
func (o *crashTest) round() {
	sent := o.disk
	o.disk = nil
	var commits []*message.Commit
	direct := o.r.IntN(3) == 0
	for _, m := range sent {
		switch m := m.(type) {
		case *message.Replayed:
			o.dirty = append(o.dirty, m.Files...)
		case *message.Commit:
			commits = append(commits, m)
			o.dirty = append(o.dirty, m.Files...)
			direct = direct || m.Batch == nil
		}
	}
	if len(commits) == 0 {
		return
	}
	last := commits[len(commits)-1]
	if direct {
		for _, f := range o.dirty {
			if err := f.Sync(); err != nil {
				o.t.Fatal(err)
			}
		}
		o.dirty = nil
		o.journal = nil
		o.point = last.LogEnd
	} else {
		for _, m := range commits {
			o.journal = append(o.journal, logsync.JournalEntry{LeaderEpoch: m.LeaderEpoch, BaseOffset: m.BaseOffset, Batch: slices.Clone(m.Batch)})
		}
	}
	o.send(&message.Synced{Incarnation: last.Incarnation, End: last.LogEnd, Commits: len(commits)})
}

// retry collects the answers. After a batch that was refused or lost it sends that batch and all
// later ones again, in order.
func (o *crashTest) retry() {
	for len(o.pending) > 0 {
		a, ok := o.answers[o.pending[0].id].(*message.Appended)
		if !ok || a.Code != message.OK {
			break
		}
		o.acked[a.BaseOffset] = o.pending[0].sequence
		o.pending = o.pending[1:]
	}
	if len(o.pending) > 0 && o.answers[o.pending[0].id] != nil {
		for i := range o.pending {
			p := &o.pending[i]
			p.id = o.ask(batch(p.count, 7, p.sequence))
		}
	}
	if v, ok := o.published.(logview.View); ok {
		if high := v.Bounds().HighWatermark; high < o.high {
			o.t.Fatalf("the high watermark fell from %d to %d", o.high, high)
		} else {
			o.high = high
		}
	}
}

// checkLog checks that every sequence is in the log once, in order, and where it was acknowledged.
func (o *crashTest) checkLog(seed uint64) {
	o.t.Helper()
	sequence, end := int32(0), int64(0)
	each := func(b record.Batch) bool {
		if b.BaseSequence() != sequence || b.BaseOffset() != end {
			o.t.Fatalf("seed %d: offset %d has sequence %d, must be offset %d and sequence %d", seed, b.BaseOffset(), b.BaseSequence(), end, sequence)
		}
		if acked, ok := o.acked[end]; !ok || acked != sequence {
			o.t.Fatalf("seed %d: sequence %d at offset %d was acknowledged as %d", seed, sequence, end, acked)
		}
		delete(o.acked, end)
		sequence, end = sequence+b.Count(), b.NextOffset()
		return true
	}
	if err := o.actor.(*Partition).log.Scan(0, each); err != nil || sequence != o.next || len(o.acked) > 0 {
		o.t.Fatalf("seed %d: %d of %d records are there, %d acknowledged batches are not: %v", seed, sequence, o.next, len(o.acked), err)
	}
}
