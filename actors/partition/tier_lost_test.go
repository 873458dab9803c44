package partition

import (
	"bytes"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestAFollowerUploadsALostObjectAgain(t *testing.T) {
	w := newWithTail(t) // its first object has an aborted transaction
	w.replace(w.nodes[1])
	w.lead(w.nodes[1])
	reader := message.RemoteReaderAt(2)
	w.leader().stage.Spawn(reader, func() stage.Actor {
		return stage.ActorFunc(func(c stage.Context) {
			if m, ok := c.Message().(*message.RepairFetch); ok {
				c.Send(message.PartitionAt(1, here), m)
				c.Send(message.PartitionAt(2, here), m)
			}
		})
	})
	for _, o := range w.Objects(remote.Prefix) {
		original, _ := w.Bytes(o.Name)
		if err := w.Delete(o.Name); err != nil {
			t.Fatal(err)
		}
		n, _ := remote.ParseName(o.Name)
		repair := &message.RepairFetch{LeaderEpoch: w.leadership.LeaderEpoch, From: n.Base + 1, Next: n.Base + 2}
		before := w.puts
		for range 2 {
			w.leader().stage.Send(reader, repair)
			w.world.RunFor(time.Second)
		}
		if again, _ := w.Bytes(o.Name); !bytes.Equal(again, original) || w.puts != before+1 {
			t.Errorf("after %d uploads %s has %d bytes, and had %d", w.puts-before, o.Name, len(again), len(original))
		}
	}
}

func TestUploadsAndRetentionGoOnWithoutTheNewestObject(t *testing.T) {
	w := newTieredCluster(t, 1, 1)
	defer w.close()
	w.appendAcked(60)
	w.world.RunFor(time.Minute)
	w.sweep()
	had := w.leadership.Tier
	if err := w.Delete(had.Manifest.Object); err != nil {
		t.Fatal(err)
	}
	w.leadership.Config.RetentionBytes = had.Bytes / 2
	w.sendLeadership()
	w.world.RunFor(time.Second)
	w.sweep()
	if start := w.leadership.Tier.Start; start == 0 || start == had.End {
		t.Errorf("retention leaves %+v of %+v", w.leadership.Tier, had)
	}
	w.appendAcked(20)
	w.world.RunFor(time.Minute)
	_, b := w.read(w.leader())
	scan := func(from int64) error { return remote.Scan(w, b.Tier, from, func([]byte) error { return nil }) }
	if b.Tier.End != b.LogEnd || !remote.IsDamaged(scan(0)) || scan(had.End) != nil {
		t.Errorf("%+v with %+v: the lost records give %v, and later ones %v", b, b.Tier, scan(0), scan(had.End))
	}
}

// takeAway removes an object, and returns the function that puts it back.
func (w *tieredCluster) takeAway(name string) (putBack func()) {
	saved, _ := w.Bytes(name)
	if err := w.Delete(name); err != nil {
		w.t.Fatal(err)
	}
	return func() {
		if err := w.Memory.Put(name, saved); err != nil {
			w.t.Fatal(err)
		}
	}
}

// newUploaded returns a cluster whose records are in both tiers until the next sweep.
func newUploaded(t *testing.T, nodes int) *tieredCluster {
	w := newTieredCluster(t, 1, nodes)
	t.Cleanup(w.close)
	w.appendAcked(60)
	w.world.RunFor(time.Minute)
	return w
}

// wantStartsAfterSweep checks that each disk begins within a range of offsets.
func (w *tieredCluster) wantStartsAfterSweep(lowest, highest int64) {
	w.t.Helper()
	w.sweep()
	for _, m := range w.nodes {
		if _, b := w.read(m); b.LogStart < lowest || b.LogStart > highest {
			w.t.Errorf("the disk of node %d begins at %d, want %d to %d", m.id, b.LogStart, lowest, highest)
		}
	}
}

func TestLocalRetentionKeepsTheRecordsOfALostObject(t *testing.T) {
	for newer := range 3 {
		w := newUploaded(t, 2)
		objects := w.Objects(remote.Prefix)
		lost, _ := remote.ParseName(objects[len(objects)-1-newer].Name)
		putBack := w.takeAway(lost.String())
		w.wantStartsAfterSweep(1, lost.Base)
		w.wantStartsAfterSweep(1, lost.Base)
		putBack()
		w.wantStartsAfterSweep(w.leadership.Tier.End, w.leadership.Tier.End)
	}
}

func TestOnlyAFullDiskWithoutAKnownLossDeletesWhileTheStoreFails(t *testing.T) {
	for _, isLost := range []bool{false, true} {
		w := newUploaded(t, 1)
		want := w.leadership.Tier.End
		if isLost {
			want = 0
			w.takeAway(w.Objects(remote.Prefix)[0].Name)
			w.sweep()
		}
		w.SetFaults(func(objstore.Op, string) objstore.Fault { return objstore.Fault{Err: objstore.ErrInjected} })
		w.wantStartsAfterSweep(0, 0)
		m := w.leader()
		m.files.SetCapacity(64 << 20)
		other, err := m.files.Create("other")
		if err != nil || other.Truncate(59<<20) != nil {
			t.Fatal("the disk cannot be filled", err)
		}
		vfs.KeepSpace(m.cached, vfs.SpaceOptions{Reserve: -1, Now: m.stage.Now})
		w.wantStartsAfterSweep(want, want)
	}
}

func TestAReplicaUploadsManyLostObjectsAgain(t *testing.T) {
	for _, uploadsFirst := range []bool{false, true} {
		w := newUploaded(t, 1)
		objects := w.Objects(remote.Prefix)
		lost, _ := remote.ParseName(objects[len(objects)-3].Name)
		for _, o := range objects[len(objects)-3:] {
			w.takeAway(o.Name)
		}
		if uploadsFirst {
			w.appendAcked(20)
			w.world.RunFor(time.Minute)
		}
		w.wantStartsAfterSweep(1, lost.Base)
		reader, repair := message.RemoteReaderAt(1), &message.RepairFetch{From: lost.Base, Next: lost.Base + 1}
		repair.LeaderEpoch = w.leadership.LeaderEpoch
		w.leader().stage.Spawn(reader, func() stage.Actor {
			return stage.ActorFunc(func(c stage.Context) { c.Send(message.PartitionAt(1, here), repair) })
		})
		w.world.RunFor(time.Second)
		w.wantStartsAfterSweep(w.leadership.Tier.End, w.leadership.Tier.End)
		w.wantAllUploaded()
	}
}
