package tier

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// uploaderRig is an uploader whose node leads one partition in epoch 1. Its log has one batch.
type uploaderRig struct {
	*stagetest.Actor
	store  objstore.Memory
	upload message.Upload
}

const uploadedBatchBytes = 10_000

func newUploaderRig(t *testing.T, static map[string]string) *uploaderRig {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	id := message.PartitionID{Topic: message.TopicID{1}}
	img, _, err := image.Empty().Apply(1, &message.TopicRecord{Name: "t", ID: id.Topic},
		&message.PartitionRecord{Partition: id, LeaderEpoch: 1})
	check(err)
	l, _, err := log.Open(log.Options{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: "t", Config: log.Config{SegmentBytes: 1 << 20}}, time.Time{})
	check(err)
	t.Cleanup(func() { check(l.Close()) })
	records := record.NewBuilder(0)
	records.Add(1, nil, make([]byte, uploadedBatchBytes))
	batch, err := records.Build(nil)
	check(err)
	check(l.Append(batch, time.Time{}))
	r := &uploaderRig{upload: message.Upload{Partition: id, LeaderEpoch: 1, View: l.View(logview.Bounds{}), Limit: 1, MaxBytes: 1 << 20}}
	u := NewUploader(&r.store, setting.NewValues(static))
	r.Actor = stagetest.New(message.UploaderAt(1), stage.ActorFunc(func(c stage.Context) { u.Receive(imageContext{c, img}) }), nil, 1)
	return r
}

func (r *uploaderRig) objects() (n int) {
	_ = r.store.List("", func(logview.Object) error { // neither can fail
		n++
		return nil
	})
	return n
}

func TestObjectsFitTheMemoryUnlessTheirSizeIsSet(t *testing.T) {
	settings := map[int]map[string]string{1000: nil, 1 << 20: {"remote.storage.object.bytes": "1048576"}}
	for want, static := range settings {
		u, got := NewUploader(nil, setting.NewValues(static)), 0
		u.LimitMemory(uploaderJobs * 1000)
		actor := stagetest.New(message.UploaderAt(1), stage.ActorFunc(func(c stage.Context) {
			if m, ok := c.Message().(*message.Upload); ok {
				got = u.fitMemory(imageContext{c, image.Empty()}, m).MaxBytes
			}
		}), nil, 1)
		actor.Deliver(stage.Caller{}, &newUploaderRig(t, nil).upload)
		actor.Run()
		if got != want {
			t.Errorf("with %v an object has %d bytes, want %d", static, got, want)
		}
	}
}

func TestUploadsKeepToTheRate(t *testing.T) {
	r := newUploaderRig(t, map[string]string{"remote.log.manager.copy.max.bytes.per.second": "1000"})
	for range 20 {
		r.Deliver(stage.Caller{}, new(r.upload))
	}
	r.Run()
	for range 100 {
		r.Advance(time.Second)
		r.Run()
	}
	if n := r.objects(); n < 9 || n > 10+uploaderJobs {
		t.Errorf("%d objects of %d bytes after 100 s at 1,000 bytes a second", n, uploadedBatchBytes)
	}
}

// T1 and T2.
func TestNothingIsUploadedForADeposedLeaderOrADeletedTopic(t *testing.T) {
	r := newUploaderRig(t, nil)
	deposed, deleted := r.upload, r.upload
	deposed.LeaderEpoch = 0
	deleted.Partition.Topic = message.TopicID{2}
	for i, m := range []*message.Upload{&deposed, &deleted, &r.upload} {
		prepared := r.Request(message.PartitionAt(1, m.Partition), m).(*message.TierPrepared)
		if want := i / 2; prepared.Err != nil || (prepared.Tier != nil) != (want == 1) || r.objects() != want {
			t.Errorf("upload %d: %+v, and the store has %d objects", i, prepared, r.objects())
		}
	}
}
