package partition

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// newWithTail returns two nodes whose disks keep everything. The tier has a batch of producer 8 at
// offset 0, a transaction of producer 9 that has ended in epoch 1, and more. A tail follows it.
func newWithTail(t *testing.T) *tieredCluster {
	w := newTieredCluster(t, 1, 2)
	t.Cleanup(w.close)
	w.configure(func(r *setting.Remote) { r.LocalRetentionBytes = -1 })
	w.ask(w.leader(), batch(1, 8, 0))
	w.ask(w.leader(), epochal(1, 9, 0, 0, false))
	w.ask(w.leader(), &message.WriteTxnMarker{ProducerID: 9, ProducerEpoch: 1, CoordinatorEpoch: 3})
	w.appendAcked(30)
	w.world.RunFor(time.Minute)
	w.configure(func(r *setting.Remote) { r.UploadInterval = time.Hour })
	w.appendAcked(2)
	return w
}

// replace gives a follower an empty disk, and waits until it is in sync.
func (w *tieredCluster) replace(m *member) {
	w.t.Helper()
	w.kill(m)
	w.fence()
	m.files = vfs.Memory(vfs.MemoryOptions{})
	w.revive(m)
	w.world.RunFor(5 * time.Second)
	if !slices.Contains(w.leadership.ISR, m.id) {
		w.t.Fatalf("in sync are %v", w.leadership.ISR)
	}
}

func (w *tieredCluster) lead(m *member) {
	w.leadership.Leader = m.id
	w.leadership.LeaderEpoch++
	w.sendLeadership()
	w.world.RunFor(5 * time.Second)
}

// wantProducersKnown checks that the leader knows the producers of newWithTail.
func (w *tieredCluster) wantProducersKnown() {
	w.t.Helper()
	if a := w.ask(w.leader(), batch(1, 8, 0)).(*message.Appended); a.Code != message.OK || a.BaseOffset != 0 {
		w.t.Errorf("a retry of the batch at offset 0: %+v", a)
	}
	if a := w.ask(w.leader(), epochal(1, 9, 0, 1, false)).(*message.Appended); a.Code != message.InvalidProducerEpoch {
		w.t.Errorf("a batch of a fenced producer: %+v", a)
	}
	late := &message.WriteTxnMarker{ProducerID: 9, ProducerEpoch: 1, CoordinatorEpoch: 2}
	if a := w.ask(w.leader(), late).(*message.TxnMarkerWritten); a.Code != message.TransactionCoordinatorFenced {
		w.t.Errorf("a marker of a fenced coordinator: %+v", a)
	}
}

func TestANewReplicaCopiesOnlyTheTail(t *testing.T) {
	for name, change := range map[string]func(*tieredCluster){
		"as it is":                  func(*tieredCluster) {},
		"with an empty tail":        func(w *tieredCluster) { w.configure(func(r *setting.Remote) { r.UploadInterval = time.Second }) },
		"after an unclean election": func(w *tieredCluster) { w.leadership.UncleanEpoch = w.leadership.LeaderEpoch + 1 },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWithTail(t)
			old, added := w.nodes[0], w.nodes[1]
			change(w)
			w.lead(old)
			w.replace(added)
			if _, b := w.read(added); b.LogStart != b.Tier.End || b.Start() != 0 {
				t.Fatalf("the new replica has %+v with %+v", b, b.Tier)
			}
			w.kill(added)
			w.revive(added)
			w.world.RunFor(5 * time.Second)
			w.lead(added)
			w.wantProducersKnown()
			w.appendAcked(20)
			if _, b := w.read(old); b.LogStart != 0 || b.LogEnd != int64(w.next)+3 {
				t.Errorf("the old replica has %+v, want all records", b)
			}
			w.world.RunFor(2 * time.Hour)
			if end := w.leadership.Tier.End; end != int64(w.next)+3 {
				t.Errorf("the tier ends at %d", end)
			}
		})
	}
}

func TestANewReplicaCanCopyTheLeadersWholeDisk(t *testing.T) {
	w := newWithTail(t)
	w.configure(func(r *setting.Remote) {
		r.CopyTailOnly = false
		r.LocalRetentionBytes = 1000
	})
	w.sweep()
	w.replace(w.nodes[1])
	_, want := w.read(w.nodes[0])
	if _, b := w.read(w.nodes[1]); b.LogStart != want.LogStart || b.LogStart == 0 || b.LogStart >= b.Tier.End {
		t.Fatalf("the new replica has %+v with %+v, the leader %+v", b, b.Tier, want)
	}
	w.lead(w.nodes[1])
	w.wantProducersKnown()
}

func TestAFollowerSkipsOnlyWhatTheLeadersDiskLacks(t *testing.T) {
	for _, localBytes := range []int64{-1, 1000} {
		w := newWithTail(t)
		m := w.nodes[1]
		w.kill(m)
		w.fence()
		w.appendAcked(60)
		w.world.RunFor(time.Minute)
		w.configure(func(r *setting.Remote) { r.LocalRetentionBytes = localBytes })
		w.sweep()
		w.revive(m)
		w.world.RunFor(5 * time.Second)
		want := w.leadership.Tier.End
		if localBytes < 0 {
			want = 0
		}
		if _, b := w.read(m); b.LogStart != want || len(w.leadership.ISR) != 2 {
			t.Fatalf("local.retention.bytes=%d: %+v, want it in sync from %d on", localBytes, b, want)
		}
		w.lead(m)
		w.wantProducersKnown()
	}
}

func TestProducersOfUploadedBatchesOutlastTheLossOfTheSnapshot(t *testing.T) {
	w := newWithTail(t)
	m := w.leader()
	w.configure(func(r *setting.Remote) { r.LocalRetentionBytes = 0 })
	w.sweep()
	w.kill(m)
	if err := removeSnapshot(m.files, here.Dir(), snapshotName); err != nil {
		t.Fatal(err)
	}
	w.revive(m)
	if _, b := w.read(m); b.LogStart < 3 {
		t.Fatalf("the disk has %+v", b)
	}
	w.wantProducersKnown()
}

func TestALeaderSetsAsideWhatTheTierHasReplaced(t *testing.T) {
	w := newTieredCluster(t, 1, 2)
	defer w.close()
	w.configure(func(r *setting.Remote) { r.UploadInterval = time.Hour })
	had, old := w.loseTail(), w.nodes[0]
	w.configure(func(r *setting.Remote) { r.UploadInterval = time.Second })
	w.appendAcked(30)
	w.world.RunFor(time.Minute)
	w.kill(w.nodes[1])
	w.leadership.ISR = []message.NodeID{old.id}
	w.elect()
	w.leadership.UncleanEpoch = w.leadership.LeaderEpoch
	w.reconnect(old)
	w.world.RunFor(time.Second)
	files, err := aside.List(old.files)
	if err != nil || len(files) != 1 || files[0].First > had.LogEnd-10 || files[0].Next != had.LogEnd {
		t.Errorf("set aside: %+v, %v; want the 10 records before %d", files, err, had.LogEnd)
	}
	w.appendAcked(3)
	w.world.RunFor(time.Minute)
	w.wantAllUploaded()
}

func TestALeaderThatOnlyLagsBehindTheTierSetsNothingAside(t *testing.T) {
	w := newWithTail(t)
	stale := w.nodes[1]
	w.disconnect(stale)
	w.fence()
	w.appendAcked(30)
	w.world.RunFor(2 * time.Hour)
	w.kill(w.nodes[0])
	w.leadership.ISR = []message.NodeID{stale.id}
	w.elect()
	w.leadership.UncleanEpoch = w.leadership.LeaderEpoch
	w.reconnect(stale)
	_, b := w.read(stale)
	if files, err := aside.List(stale.files); err != nil || len(files) != 0 || b.LogStart != b.Tier.End {
		t.Errorf("set aside: %+v, %v; the log has %+v", files, err, b)
	}
}

// Below min.insync.replicas the leader's disk keeps its start until a follower is in sync again.
func TestAFollowerReturnsFromBelowTheStartOfTheTier(t *testing.T) {
	w := newWithTail(t)
	m := w.nodes[1]
	w.kill(m)
	w.fence()
	w.appendAcked(60)
	w.world.RunFor(time.Minute)
	w.leadership.Config.MinInsyncReplicas = 2
	w.leadership.Tier = new(*w.leadership.Tier)
	w.leadership.Tier.Start = w.leadership.Tier.End - 1
	w.configure(func(*setting.Remote) {})
	w.revive(m)
	w.world.RunFor(5 * time.Second)
	if len(w.leadership.ISR) != 2 {
		t.Fatalf("in sync are %v", w.leadership.ISR)
	}
}
