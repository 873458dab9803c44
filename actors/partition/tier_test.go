package partition

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/tier"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// tieredCluster is a cluster with an object store and the real uploader.
type tieredCluster struct {
	*cluster
	objstore.Memory
	storeDown bool
	// puts counts the uploads, and reads the other requests of the uploader.
	puts, reads int
}

// Put fails after it has taken effect while the store is down, as a request that times out can.
func (w *tieredCluster) Put(name string, data []byte) error {
	w.puts++
	err := w.Memory.Put(name, data)
	if w.storeDown {
		return errors.New("timeout")
	}
	return err
}

func (w *tieredCluster) ReadAt(name string, into []byte, position int64) error {
	w.reads++
	return w.Memory.ReadAt(name, into, position)
}

func newTieredCluster(t *testing.T, seed uint64, nodes int) *tieredCluster {
	w := &tieredCluster{cluster: newClusterWith(t, seed, nodes, func(c *cluster) {
		l := &c.leadership
		l.Config.CleanupDelete = true
		l.Config.RetentionMillis = -1
		l.Config.RetentionBytes = -1
		l.Config.Remote = setting.Remote{Enabled: true, Copy: true, LocalRetentionMillis: -1, ObjectBytes: 700,
			UploadInterval: 2 * time.Second, CopyTailOnly: true}
	})}
	for _, m := range w.nodes {
		w.startTier(m)
	}
	return w
}

func (w *tieredCluster) startTier(m *member) {
	m.stage.Spawn(message.UploaderAt(m.id), func() stage.Actor { return tier.NewUploader(w, setting.Values{}) })
	m.stage.Spawn(message.ControllerAt(m.id), func() stage.Actor { return w })
}

// Receive is the controller.
func (w *tieredCluster) Receive(c stage.Context) {
	m, ok := c.Message().(*message.CommitTier)
	switch {
	case !ok:
	case w.noController:
		c.Answer(c.Caller(), &message.TierCommitted{Code: message.NotController})
	case m.LeaderEpoch != w.leadership.LeaderEpoch || m.Tier.Version != w.leadership.Tier.OrZero().Version+1:
		c.Answer(c.Caller(), &message.TierCommitted{Code: message.FencedLeaderEpoch})
	default:
		w.leadership.Tier = new(m.Tier)
		w.sendLeadership()
		c.Answer(c.Caller(), &message.TierCommitted{})
	}
}

func (w *tieredCluster) revive(m *member) {
	w.restart(m)
	w.startTier(m)
}

// configure changes how the topic uses the store.
func (w *tieredCluster) configure(change func(*setting.Remote)) {
	change(&w.leadership.Config.Remote)
	w.sendLeadership()
	w.world.RunFor(10 * time.Millisecond)
}

func (w *tieredCluster) leader() *member { return w.nodes[w.leadership.Leader-1] }

func (w *tieredCluster) sweep() {
	for _, m := range w.nodes {
		if !m.down {
			m.stage.Send(message.PartitionAt(m.id, here), &message.Sweep{})
		}
	}
	w.world.RunFor(100 * time.Millisecond)
}

// wantAllUploaded checks that the store has each sequence once, in order, and where it was
// acknowledged.
func (w *tieredCluster) wantAllUploaded() {
	w.t.Helper()
	sequence, acked := int32(0), 0
	err := remote.Scan(w, w.leadership.Tier, 0, func(batches []byte) error {
		for len(batches) > 0 {
			b, err := record.Check(batches)
			if err != nil || b.BaseSequence() != sequence {
				return errors.Join(err, errors.New("a gap or an overlap"))
			}
			if w.acked[b.BaseOffset()] == (pending{sequence, int(b.Count())}) {
				acked++
			}
			sequence, batches = sequence+b.Count(), batches[len(b):]
		}
		return nil
	})
	if err != nil || acked != len(w.acked) {
		w.t.Fatalf("seed %d: %d of %d acknowledged batches are in %+v: %v", w.seed, acked, len(w.acked), w.leadership.Tier, err)
	}
}

// T2, T3, T4, T6 and T7.
func TestUploadsOutlastCrashesElectionsAndOutages(t *testing.T) {
	for seed := range uint64(40) {
		w := newTieredCluster(t, seed, 3)
		for range 12 {
			w.appendAcked(1 + w.r.IntN(20))
			w.storeDown = w.r.IntN(4) == 0
			w.world.RunFor(time.Duration(w.r.IntN(1500)) * time.Millisecond)
			w.sweep()
			if _, b := w.read(w.leader()); b.Start() != 0 || b.LogStart > w.leadership.Tier.OrZero().End {
				t.Fatalf("seed %d: %+v with %+v", seed, b, w.leadership.Tier)
			}
			m := w.nodes[w.r.IntN(3)]
			w.kill(m)
			w.fence()
			if !slices.Contains(w.leadership.ISR, m.id) && w.r.IntN(2) == 0 {
				m.files = vfs.Memory(vfs.MemoryOptions{})
			}
			w.revive(m)
		}
		w.storeDown = false
		w.world.RunFor(time.Minute)
		w.sweep()
		w.wantAllUploaded()
		if _, b := w.read(w.leader()); b.LogStart != b.LogEnd {
			t.Errorf("seed %d: uploaded records stay on the disk: %+v", seed, b)
		}
		w.close()
	}
}

func TestDeleteRecordsAndRetentionCoverBothTiers(t *testing.T) {
	w := newTieredCluster(t, 1, 2)
	defer w.close()
	w.appendAcked(80)
	w.world.RunFor(time.Minute)
	deleted := w.ask(w.leader(), &message.DeleteRecords{Offset: 21}).(*message.RecordsDeleted)
	if _, b := w.read(w.leader()); deleted.Code != message.OK || deleted.LowWatermark != 21 || b.Start() != 21 {
		t.Fatalf("%+v, and the log has %+v", deleted, b)
	}
	// T5: all records are in both tiers, and count once.
	const limit = 2000
	w.leadership.Config.RetentionBytes = limit
	w.leadership.Config.Remote.LocalRetentionBytes = limit
	w.sendLeadership()
	w.world.RunFor(time.Second)
	w.sweep()
	w.world.RunFor(5 * time.Second)
	if kept := w.leadership.Tier.Bytes; kept < limit || kept >= limit+700 {
		t.Errorf("the tier keeps %d bytes, want %d and less than one more object", kept, limit)
	}
}

func TestALeaderWithAnEmptyDiskStartsWhereTheTierEnds(t *testing.T) {
	w := newTieredCluster(t, 1, 1)
	defer w.close()
	w.appendAcked(30)
	w.world.RunFor(time.Minute)
	end, m := w.leadership.Tier.End, w.nodes[0]
	w.kill(m)
	m.files = vfs.Memory(vfs.MemoryOptions{})
	w.revive(m)
	w.appendAcked(10)
	w.world.RunFor(time.Minute)
	if _, b := w.read(m); b.Start() != 0 || b.LogStart != end {
		t.Errorf("the log has %+v, want its disk to begin at %d", b, end)
	}
	w.wantAllUploaded()
}

func TestAnIdlePartitionIsUploadedInTimeAndThenLeftAlone(t *testing.T) {
	w := newTieredCluster(t, 1, 2)
	defer w.close()
	const interval = 20 * time.Second
	w.configure(func(r *setting.Remote) { r.UploadInterval = interval })
	w.appendAcked(1)
	w.world.RunFor(interval / 2)
	w.appendAcked(12) // they fill an object, and some are left over
	w.world.RunFor(interval/2 + 2*tierCheckInterval)
	w.wantAllUploaded()
	w.leadership.Config.RetentionMillis = time.Hour.Milliseconds()
	w.leadership.Config.RetentionBytes = 1 << 20
	w.sendLeadership()
	w.sweep() // local retention checks the objects once
	before := w.puts + w.reads
	for range 5 {
		w.world.RunFor(time.Minute)
		w.sweep()
	}
	if n := w.puts + w.reads - before; n != 0 {
		t.Errorf("an idle partition has sent %d requests", n)
	}
}

func TestAnObjectIsUploadedOnceWhileThereIsNoController(t *testing.T) {
	w := newTieredCluster(t, 1, 1)
	defer w.close()
	w.noController = true
	w.appendAcked(2)
	w.world.RunFor(time.Minute)
	w.noController = false
	w.world.RunFor(time.Minute)
	w.wantAllUploaded()
	if w.puts != 1 {
		t.Errorf("%d uploads", w.puts)
	}
}

func TestAnOpenTransactionHoldsUploadsBack(t *testing.T) {
	w := newTieredCluster(t, 1, 1)
	defer w.close()
	m := w.leader()
	w.appendPlain(m, 2)
	w.ask(m, epochal(1, 9, 0, 0, false))
	w.appendPlain(m, 30)
	w.sweep()
	if _, b := w.read(m); b.Tier.End != 2 || b.LogStart > 2 {
		t.Fatalf("%+v with %+v, but a transaction is open at 2", b, b.Tier)
	}
	w.ask(m, &message.WriteTxnMarker{ProducerID: 9})
	w.world.RunFor(time.Minute)
	if _, b := w.read(m); b.Tier.End != b.LogEnd {
		t.Errorf("%+v with %+v after the marker", b, b.Tier)
	}
}

func TestCopyingIsDisabledAndEnabledAgain(t *testing.T) {
	w := newTieredCluster(t, 1, 2)
	defer w.close()
	w.appendAcked(30)
	w.world.RunFor(time.Minute)
	before := w.leadership.Tier
	w.configure(func(r *setting.Remote) { r.Copy = false })
	w.appendAcked(30)
	w.world.RunFor(time.Minute)
	w.sweep()
	if _, b := w.read(w.leader()); b.Tier != before || b.Start() != 0 || b.LogStart > before.End {
		t.Fatalf("%+v with %+v, want the tier %+v", b, b.Tier, before)
	}
	w.configure(func(r *setting.Remote) { r.Copy = true })
	w.world.RunFor(time.Minute)
	w.wantAllUploaded()
}

func TestTieringIsSwitchedOffAndOn(t *testing.T) {
	w := newTieredCluster(t, 1, 2)
	defer w.close()
	w.appendAcked(30)
	w.world.RunFor(time.Minute)
	w.ask(w.leader(), &message.Sweep{}) // the follower keeps all records on its disk
	_, had := w.read(w.leader())
	on := w.leadership.Config.Remote
	w.leadership.Tier = &logview.Tier{Version: had.Tier.Version + 1, LastEpoch: -1}
	w.configure(func(r *setting.Remote) { *r = setting.Remote{} })
	w.world.RunFor(time.Second)
	for _, m := range w.nodes {
		if _, b := w.read(m); b.Start() != had.LogStart || b.Start() == 0 {
			t.Errorf("node %d has %+v, want the start of the leader's disk, %d", m.id, b, had.LogStart)
		}
	}
	w.appendAcked(30)
	w.configure(func(r *setting.Remote) { *r = on })
	w.world.RunFor(time.Minute)
	if _, b := w.read(w.leader()); b.Tier.Start != had.LogStart || b.Tier.End != b.LogEnd {
		t.Errorf("%+v with %+v, want a tier from %d on", b, b.Tier, had.LogStart)
	}
}

// T8: the gaps of an earlier compaction stay gaps.
func TestALogThatWasCompactedIsTiered(t *testing.T) {
	w := newTieredCluster(t, 1, 2)
	defer w.close()
	tiered, m := w.leadership.Config, w.leader()
	compacted(nil, &w.leadership)
	m.stage.Send(message.DiskAt(m.id), &message.CleanerConfig{Enabled: true, Threads: 1, DedupeBufferBytes: 1 << 12,
		DedupeBufferLoadFactor: 0.9, IOBufferBytes: 300, BytesPerSecond: 5e6})
	w.configure(func(r *setting.Remote) { *r = setting.Remote{} })
	w.appendPlain(m, 60) // all have one key
	w.sweep()
	w.world.RunFor(time.Minute)
	local, had := w.read(m)
	w.leadership.Config = tiered
	w.sendLeadership()
	w.world.RunFor(time.Minute)
	var uploaded []byte
	err := remote.Scan(w, w.leadership.Tier, 0, func(batches []byte) error {
		uploaded = append(uploaded, batches...)
		return nil
	})
	if err != nil || !bytes.Equal(uploaded, local) || len(local) > 30*len(plain(1).Batch) {
		t.Errorf("%d bytes are uploaded of %d in %+v, which must be compacted: %v", len(uploaded), len(local), had, err)
	}
}

func TestViewStartsWithTheTierBeforeTheDiskDoes(t *testing.T) {
	w := newTieredCluster(t, 1, 1)
	w.appendAcked(20)
	w.world.RunFor(5 * time.Second)
	w.leadership.Tier = new(*w.leadership.Tier)
	w.leadership.Tier.Start = 5
	w.configure(func(*setting.Remote) {})
	p := w.leader().stage.Actor(message.PartitionAt(w.leader().id, here)).(*Partition)
	if _, b := w.read(w.leader()); b.LogStart != 5 || p.published.LogStart != 5 {
		t.Errorf("readers see the start %d, and watches are compared with %d", b.LogStart, p.published.LogStart)
	}
}
