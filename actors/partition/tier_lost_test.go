package partition

import (
	"bytes"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/remote"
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
