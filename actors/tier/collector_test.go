package tier

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/actors/tier/garbage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// collectorRig is a collector with its store, its node's image and its controller.
type collectorRig struct {
	logview.Store
	t       *testing.T
	actor   *stagetest.Actor
	image   *image.Image
	objects map[string][]byte
	nonce   uint64
	// value is that of the records that are written next.
	value  []byte
	logged bytes.Buffer
	// requests counts those of the collector. They fail while down is set.
	requests int
	down     bool
	// atBarrier runs before the controller answers, and reports whether it does.
	atBarrier func() bool
}

type imageContext struct {
	stage.Context
	image *image.Image
}

func (c imageContext) Published(message.Address) any { return c.image }

func newCollectorRig(t *testing.T) *collectorRig {
	r := &collectorRig{t: t, image: image.Empty().WithLeader(1), objects: map[string][]byte{}, atBarrier: func() bool { return true }}
	interval := "2000"
	r.apply(&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceBroker}, Key: "remote.storage.collect.interval.ms",
		Value: &interval})
	k := NewCollector(r, setting.Values{})
	receive := stage.ActorFunc(func(c stage.Context) { k.Receive(imageContext{loggingContext{c, &r.logged}, r.image}) })
	r.actor = stagetest.New(message.CollectorAt(1), receive, nil, 1)
	r.actor.Handle(&stage.Started{})
	return r
}

func (r *collectorRig) request() error {
	r.requests++
	if r.down {
		return errors.New("the store is down")
	}
	return nil
}

func (r *collectorRig) ReadAt(name string, into []byte, position int64) error {
	if r.objects[name] == nil {
		return logview.ErrNoObject
	}
	copy(into, r.objects[name][position:])
	return r.request()
}

func (r *collectorRig) Stat(name string) (logview.Object, error) {
	return logview.Object{Name: name, Size: int64(len(r.objects[name]))}, r.request()
}

func (r *collectorRig) List(prefix string, each func(logview.Object) error) error {
	err := r.request()
	for name, data := range r.objects {
		if err == nil && strings.HasPrefix(name, prefix) {
			err = each(logview.Object{Name: name, Size: int64(len(data))})
		}
	}
	return err
}

func (r *collectorRig) Delete(name string) error {
	err := r.request()
	if err == nil {
		delete(r.objects, name)
	}
	return err
}

func (r *collectorRig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *collectorRig) apply(records ...message.MetadataRecord) {
	next, _, err := r.image.Apply(r.image.Index+1, records...)
	r.check(err)
	r.image = next
}

func (r *collectorRig) createTopic(name string) message.PartitionID {
	var id message.PartitionID
	copy(id.Topic[:], name)
	on := "true"
	r.apply(&message.TopicRecord{Name: name, ID: id.Topic}, &message.PartitionRecord{Partition: id},
		&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: name}, Key: "remote.storage.enable", Value: &on})
	return id
}

func (r *collectorRig) tier(id message.PartitionID) logview.Tier {
	_, p := r.image.Partition(id)
	return p.Tier.OrZero()
}

// write puts the partition's next object, and commits nothing.
func (r *collectorRig) write(id message.PartitionID) logview.Tier {
	_, p := r.image.Partition(id)
	before := r.tier(id)
	records := record.NewBuilder(before.End)
	records.Add(1, nil, r.value)
	batch, err := records.Build(nil)
	r.check(err)
	earlier, err := remote.ReadManifest(r, &before)
	r.check(err)
	b := remote.Builder{PageEntries: 2}
	r.check(b.Add(batch))
	r.nonce++
	name := remote.Name{Partition: id, Base: before.End, LeaderEpoch: p.LeaderEpoch, Version: before.Version + 1, Nonce: r.nonce}
	object, after, _, err := b.Finish(name, &before, earlier, before.End, nil, r.actor.Time)
	r.check(err)
	r.objects[name.String()] = object
	return after
}

func (r *collectorRig) commit(id message.PartitionID, t logview.Tier) string {
	r.apply(&message.TierRecord{Partition: id, Tier: t})
	return t.Manifest.Object
}

func (r *collectorRig) upload(id message.PartitionID) string { return r.commit(id, r.write(id)) }

func (r *collectorRig) expire(id message.PartitionID, start int64) {
	before := r.tier(id)
	after, _, err := remote.Expire(r, &before, nil, remote.Limits{Start: start, BeforeMillis: -1, KeepBytes: -1})
	r.check(err)
	r.commit(id, after)
}

func (r *collectorRig) pin(t logview.Tier) string {
	r.objects[remote.PinPrefix+"b"] = remote.EncodePin(remote.Pin{Tiers: []logview.Tier{t}})
	return remote.PinPrefix + "b"
}

func (r *collectorRig) run(rounds int) {
	for range rounds {
		r.actor.Advance(2 * time.Second)
		r.actor.Run()
		for len(r.actor.Sent) > 0 {
			if r.atBarrier() {
				stagetest.Reply[*message.ReadBarrier](r.actor, &message.ReadBarrierReached{})
			} else {
				stagetest.Reply[*message.ReadBarrier](r.actor, &stage.TimedOut{})
			}
			stagetest.Take[*probeOffset](r.actor)
		}
	}
}

// leaves runs some rounds, and checks which objects remain.
func (r *collectorRig) leaves(rounds int, want ...string) {
	r.t.Helper()
	r.run(rounds)
	if got := slices.Sorted(maps.Keys(r.objects)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		r.t.Fatalf("the store has %q, want %q", got, want)
	}
}

// T1 and T2.
func TestCollectorDeletesAnUploadOnlyWhenItCannotBeCommitted(t *testing.T) {
	r := newCollectorRig(t)
	id := r.createTopic("a")
	unknown := remote.PrefixOf(id) + "notes.txt"
	r.objects[unknown] = nil
	first, failed := r.upload(id), r.write(id).Manifest.Object
	r.leaves(5, unknown, first, failed)
	second, deposed := r.upload(id), r.write(id).Manifest.Object
	r.leaves(1, unknown, first, second, failed, deposed) // the grace
	r.leaves(1, unknown, first, second, deposed)
	r.apply(&message.PartitionRecord{Partition: id, LeaderEpoch: 1})
	r.leaves(3, unknown, first, second, deposed) // the tier lacks its records
	third, late := r.upload(id), r.objects[deposed]
	r.leaves(3, unknown, first, second, third)
	r.objects[deposed] = late
	r.leaves(garbage.FullRounds+2, unknown, first, second, third)
	if strings.Contains(r.logged.String(), "WARN") {
		t.Error(&r.logged)
	}
}

// T1.
func TestCollectorDeletesATopicThatWasDeletedDuringAnOutage(t *testing.T) {
	r := newCollectorRig(t)
	r.run(2)
	id := r.createTopic("a")
	object := r.upload(id)
	r.down = true
	r.apply(&message.TopicRemoved{ID: id.Topic})
	r.leaves(5, object)
	r.down = false
	r.leaves(3)
}

func TestCollectorKeepsWhatBackupsAndRestoredTopicsReferTo(t *testing.T) {
	r := newCollectorRig(t)
	id := r.createTopic("a")
	a, b, c := r.upload(id), r.upload(id), r.upload(id)
	saved := r.tier(id)
	pin := r.pin(saved)
	r.upload(id)
	r.apply(&message.TopicRemoved{ID: id.Topic})
	r.leaves(4, pin, a, b, c)
	restored := r.createTopic("restored")
	r.commit(restored, saved)
	delete(r.objects, pin)
	r.leaves(4, a, b, c)
	r.expire(restored, 2)
	r.leaves(3, c)
}

func TestCollectorSeesABackupThatEndsDuringItsPass(t *testing.T) {
	r := newCollectorRig(t)
	id := r.createTopic("a")
	object, saved := r.upload(id), r.tier(id)
	r.expire(id, 1)
	r.leaves(1, object)
	r.atBarrier = func() bool { return r.pin(saved) != "" }
	r.leaves(3, object, remote.PinPrefix+"b")
}

func TestCollectorDeletesNothingWithoutProof(t *testing.T) {
	for name, obstacle := range map[string]func(r *collectorRig, manifest string) (remove func()){
		"no barrier": func(r *collectorRig, _ string) func() {
			r.atBarrier = func() bool { return false }
			return func() { r.atBarrier = func() bool { return true } }
		},
		"another leader": func(r *collectorRig, _ string) func() {
			r.image = r.image.WithLeader(2)
			return func() { r.image = r.image.WithLeader(1) }
		},
		"abandoned hold": func(r *collectorRig, _ string) func() {
			r.objects[remote.HoldPrefix+"b"] = nil
			return func() { r.actor.Time = r.actor.Time.Add(remote.HoldLifetime) }
		},
		"missing pin": func(r *collectorRig, _ string) func() {
			const catalog = "backups/20261201-030000-000-00beef"
			r.objects[catalog] = nil
			return func() { delete(r.objects, catalog) }
		},
		"damaged pin": func(r *collectorRig, _ string) func() {
			r.objects[remote.PinPrefix+"b"] = []byte("damaged")
			return func() { delete(r.objects, remote.PinPrefix+"b") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newCollectorRig(t)
			live, deleted := r.upload(r.createTopic("a")), r.createTopic("b")
			r.upload(deleted)
			r.apply(&message.TopicRemoved{ID: deleted.Topic})
			remove := obstacle(r, live)
			r.leaves(30, slices.Collect(maps.Keys(r.objects))...)
			remove()
			r.leaves(5, live)
		})
	}
}

func TestCollectorKeepsWhatARecoveryHasForgotten(t *testing.T) {
	r := newCollectorRig(t)
	id := r.createTopic("a")
	known, older := r.upload(id), r.image
	lost, lostTopic := r.upload(id), r.upload(r.createTopic("b"))
	r.image = older
	r.image.Index = image.RecoveryIndexStep
	r.apply(&message.PartitionRecord{Partition: id, LeaderEpoch: image.RecoveryEpochStep})
	r.write(id)
	r.leaves(4, known, lost, lostTopic, r.upload(id))
	r.expire(id, 2)
	r.leaves(4, lost, lostTopic)
	r.apply(&message.TopicRemoved{ID: id.Topic})
	r.leaves(4, lostTopic)
}

// The metadata of a node that is alone shows no sign of being an older copy.
func TestCollectorKeepsWhatAnOlderCopyOfTheMetadataLacks(t *testing.T) {
	for lostUploads := 1; lostUploads <= 3; lostUploads++ {
		r := newCollectorRig(t)
		id := r.createTopic("a")
		known := r.upload(id)
		older := r.image
		lostTopic := r.upload(r.createTopic("b"))
		kept := []string{known, lostTopic}
		for range lostUploads {
			kept = append(kept, r.upload(id))
		}
		r.image = older
		r.value = []byte("another history")
		r.apply(&message.PartitionRecord{Partition: id, LeaderEpoch: 1})
		r.leaves(4, kept...)
		for range 4 {
			kept = append(kept, r.upload(id))
			r.leaves(4, kept...)
		}
		if want := fmt.Sprintf("has lost\" objects=%d first=%s", lostUploads, kept[2]); !strings.Contains(r.logged.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, &r.logged)
		}
		r.expire(id, 4)
		r.leaves(4, lostTopic, kept[len(kept)-1])
	}
}

func TestCollectorDeletesWhatATopicGivesUpWithTiering(t *testing.T) {
	r := newCollectorRig(t)
	id := r.createTopic("a")
	r.upload(id)
	r.leaves(2, r.tier(id).Manifest.Object)
	r.write(id)
	r.apply(&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "a"}, Key: "remote.storage.enable"})
	r.commit(id, logview.Tier{Version: 2, LastEpoch: -1})
	r.leaves(4)
}

func TestCollectorDeletesTheObjectsOfAnotherClusterOnceTheyExpire(t *testing.T) {
	r := newCollectorRig(t)
	empty := r.image
	id := r.createTopic("a")
	a, b := r.upload(id), r.upload(id)
	saved := r.tier(id)
	afterBackup := r.upload(id)
	r.image = empty
	restored := r.createTopic("restored")
	r.commit(restored, saved)
	r.leaves(4, a, b, afterBackup)
	r.expire(restored, 2)
	r.leaves(4, afterBackup)
}

func TestDamagedManifestKeepsOnlyWhatItMayReferTo(t *testing.T) {
	for _, isRestored := range []bool{false, true} {
		r := newCollectorRig(t)
		id, deleted := r.createTopic("a"), r.createTopic("b")
		otherNumber := message.PartitionID{Topic: deleted.Topic, Index: 1}
		r.apply(&message.PartitionRecord{Partition: otherNumber})
		r.upload(otherNumber)
		sameNumber := r.upload(deleted)
		if isRestored {
			r.apply(&message.PartitionRecord{Partition: id, LeaderEpoch: image.RecoveryEpochStep})
		}
		expired, live, last := r.upload(id), r.upload(id), r.upload(id)
		r.expire(id, 1)
		r.apply(&message.TopicRemoved{ID: deleted.Topic})
		data := r.objects[last]
		delete(r.objects, last)
		kept := []string{expired, live}
		if isRestored {
			kept = append(kept, sameNumber)
		}
		r.leaves(30, kept...)
		if !strings.Contains(r.logged.String(), last) {
			t.Errorf("the log does not name the object:\n%s", &r.logged)
		}
		r.objects[last] = data
		r.leaves(4, live, last)
	}
}

func TestIdleCollectorDeletesTheObjectsOfAPrunedBackup(t *testing.T) {
	r := newCollectorRig(t)
	r.run(2 * garbage.FullRounds)
	r.objects[remote.Name{Partition: message.PartitionID{Topic: message.TopicID{1}}}.String()] = nil
	r.apply(&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceBroker}, Key: setting.LastBackup, Value: new("{}")})
	r.leaves(3)
}

func TestCollectorMakesRequestsOnlyForChanges(t *testing.T) {
	r := newCollectorRig(t)
	var id message.PartitionID
	for i := range 200 {
		id = r.createTopic("t" + string(rune(1000+i)))
		r.upload(id)
	}
	r.run(2 * garbage.FullRounds)
	r.requests = 0
	r.run(5 * garbage.FullRounds)
	if r.requests != 0 {
		t.Errorf("an idle cluster makes %d requests", r.requests)
	}
	r.upload(id)
	r.run(3)
	if r.requests > 8 {
		t.Errorf("one upload leads to %d requests", r.requests)
	}
}
