package tier

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// imageOf returns metadata in which a partition has the rig's tier.
func (r *readerRig) imageOf(id message.PartitionID) *image.Image {
	img, _, err := image.Empty().Apply(1, &message.TopicRecord{Name: "orders", ID: id.Topic},
		&message.PartitionRecord{Partition: id}, &message.TierRecord{Partition: id, Tier: *r.tier})
	r.check(err)
	return img
}

// lose deletes an object, and returns a function that puts it back.
func (r *readerRig) lose(name string) (restore func()) {
	stored, err := r.store.Stat(name)
	r.check(err)
	object := make([]byte, stored.Size)
	r.check(r.store.ReadAt(name, object, 0))
	r.check(r.store.Delete(name))
	return func() { r.check(r.store.Put(name, object)) }
}

func TestReaderPublishesDamageUntilItIsMended(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 2, 10)
	r.upload(2, 4, 10)
	id := message.PartitionID{Topic: message.TopicID{1}}
	img := r.imageOf(id)
	r.Instance = stage.ActorFunc(func(c stage.Context) { r.reader.Receive(imageContext{c, img}) })
	read := func(offset int64) {
		r.Request(message.ConnectionAt(1, 1), &message.ReadRemote{Partition: id, Tier: r.tier, Offset: offset, Limit: 4,
			MaxBytes: 1, OneAtLeast: true})
	}
	expect := func(when string, ranges int) {
		t.Helper()
		if got := r.Views[len(r.Views)-1].(ReaderStats).Damaged; len(got) != ranges {
			t.Fatalf("%s: %v", when, got)
		}
	}
	restore := r.lose(r.objects[0])
	read(0)
	r.Advance(3 * damageRecheck)
	expect("while the object is missing", 1)
	restore()
	r.Advance(damageRecheck)
	expect("when it is back", 0)

	r.lose(r.objects[0])
	read(1)
	expect("when it is missing again", 1)
	img = image.Empty()
	r.Advance(damageRecheck)
	expect("when the topic is deleted", 0)
	if len(r.Timers) > 0 {
		t.Errorf("timers remain: %v", r.Timers)
	}
}

// Local retention deletes a segment as soon as its lost object is back.
func TestDamageThatAProbeHasFoundFailsNoReadAfterTheRepair(t *testing.T) {
	for lost := range 3 {
		r := newReaderRig(t, "")
		for base := range int64(3) {
			r.upload(base, base+1, 10)
		}
		id := message.PartitionID{Topic: message.TopicID{1}}
		img := r.imageOf(id)
		r.Instance = stage.ActorFunc(func(c stage.Context) { r.reader.Receive(imageContext{c, img}) })
		restore := r.lose(r.objects[lost])

		r.Request(message.UploaderAt(1), &probeOffset{id, int64(lost)})
		before := r.requests()
		r.Request(message.UploaderAt(1), &probeOffset{id, int64(lost)})
		if len(r.reader.stats.Damaged) != 1 || r.requests() != before {
			t.Fatalf("two probes find %v, the second with %d requests", r.reader.stats.Damaged, r.requests()-before)
		}
		restore()
		r.expect(int64(lost), message.OK)
	}
}
