package tier

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

func TestReaderServesAllButTheLostNewestObject(t *testing.T) {
	r := newReaderRig(t, "")
	for base := range int64(5) {
		r.upload(base, base+1, 10)
	}
	r.check(r.store.Delete(r.objects[4]))
	for offset := range int64(4) {
		r.expect(offset, message.OK)
	}
	r.expect(4, message.CorruptMessage)
	if all := r.reader.stats.Damaged; len(all) != 1 || all[0].Err.First != 4 || all[0].Err.Object != r.objects[4] {
		t.Errorf("the reader reports %v", all)
	}
}

func TestReaderAsksAllReplicasWhileAnObjectIsLost(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 2, 10)
	id := message.PartitionID{Topic: message.TopicID{1}}
	img, _, err := image.Empty().Apply(1, &message.TopicRecord{Name: "orders", ID: id.Topic},
		&message.PartitionRecord{Partition: id, Replicas: []message.NodeID{1, 2}},
		&message.TierRecord{Partition: id, Tier: *r.tier})
	r.check(err)
	r.Instance = stage.ActorFunc(func(c stage.Context) { r.reader.Receive(imageContext{c, img}) })
	r.check(r.store.Delete(r.objects[0]))
	r.Request(message.ConnectionAt(1, 1), readOfOne(id, r.tier, 0))
	for round := range 2 {
		if sent := stagetest.Take[*message.RepairFetch](r.Actor); len(sent) != 2 {
			t.Errorf("round %d: %+v", round, sent)
		}
		r.Advance(damageRecheck)
	}
}

func TestReaderServesAllButTheTwoNewestObjectsUntilEitherIsBack(t *testing.T) {
	for back := int64(3); back <= 4; back++ {
		r := newReaderRig(t, "")
		for base := range int64(5) {
			r.upload(base, base+1, 10)
		}
		saved, _ := r.store.Bytes(r.objects[back])
		r.check(r.store.Delete(r.objects[3]))
		r.check(r.store.Delete(r.objects[4]))
		for offset := range int64(3) {
			r.expect(offset, message.OK)
		}
		r.expect(3, message.CorruptMessage)
		r.expect(4, message.CorruptMessage)
		r.check(r.store.Put(r.objects[back], saved))
		r.Advance(damageRecheck)
		r.expect(back, message.OK)
	}
}

func TestReaderServesTheObjectsBeforeManyLostObjects(t *testing.T) {
	r := newReaderRig(t, "")
	for base := range int64(6) {
		r.upload(base, base+1, 10)
	}
	img, _, err := image.Empty().Apply(1, &message.TopicRecord{Name: "orders"}, &message.PartitionRecord{})
	r.check(err)
	r.Instance = stage.ActorFunc(func(c stage.Context) { r.reader.Receive(imageContext{c, img}) })
	for _, name := range r.objects[2:] {
		r.check(r.store.Delete(name))
	}
	for offset, want := range []message.Code{message.OK, message.OK, message.CorruptMessage} {
		r.expect(int64(offset), want)
	}
}
