package partition

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/tier"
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
}

// Put fails after it has taken effect while the store is down, as a request that times out can.
func (w *tieredCluster) Put(name string, data []byte) error {
	err := w.Memory.Put(name, data)
	if w.storeDown {
		return errors.New("timeout")
	}
	return err
}

func newTieredCluster(t *testing.T, seed uint64, nodes int) *tieredCluster {
	w := &tieredCluster{cluster: newCluster(t, seed, nodes, func(l *message.Leadership) {
		l.Config.CleanupDelete = true
		l.Config.RetentionMillis = -1
		l.Config.RetentionBytes = -1
		l.Config.Remote = setting.Remote{Enabled: true, Copy: true, LocalRetentionMillis: -1, ObjectBytes: 700, UploadInterval: 2 * time.Second}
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
	case m.LeaderEpoch != w.leadership.LeaderEpoch || m.Tier.Version != w.leadership.Tier.OrZero().Version+1:
		c.Answer(c.Caller(), &message.TierCommitted{Code: message.FencedLeaderEpoch})
	default:
		w.leadership.Tier = new(m.Tier)
		w.sendLeadership()
		c.Answer(c.Caller(), &message.TierCommitted{})
	}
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
			w.restart(m)
			w.startTier(m)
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
	w.restart(m)
	w.startTier(m)
	w.appendAcked(10)
	w.world.RunFor(time.Minute)
	if _, b := w.read(m); b.Start() != 0 || b.LogStart != end {
		t.Errorf("the log has %+v, want its disk to begin at %d", b, end)
	}
	w.wantAllUploaded()
}
