package sim

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// ObjectMissing removes an object of the topic with the index Amount for good. Times is the number
// of newer objects that stay, if there are enough. If it is negative, so many more objects before
// the newest are removed too. A world has at most one such fault.
const ObjectMissing FaultKind = "object-missing"

// drawMissingObject lets half of the worlds lose an object of the tiered topic, mostly the newest.
// Some lose the objects before the newest too.
func (s swarm) drawMissingObject(r *rand.Rand) {
	if r.IntN(2) == 0 {
		return
	}
	reader := slices.IndexFunc(s.Clients, func(c workload.Spec) bool { return c.Name == "tiered-reader" })
	f := Fault{Kind: ObjectMissing, AtMillis: r.IntN(s.Millis),
		Amount: s.Clients[reader].Topic, Times: pickInt(r, 0, 0, 0, 1, 3)}
	if f.Times == 0 {
		f.Times = []int{0, 0, 0, -1, -2, -4}[f.AtMillis%6]
	}
	s.Faults = append(s.Faults, f)
}

// loseObject waits until the partition has enough objects. An older one outlasts a loss of several.
func (n *nemesis) loseObject(f Fault) {
	k, expected := n.trial.tiers, n.trial.topics[f.Amount].Partitions[0]
	k.readMetadata()
	var entries []remote.Entry
	if _, p := k.image.Partition(expected.ID()); p != nil {
		_ = remote.Walk(k.store, p.Tier, func(e remote.Entry) error { // checkTier reports errors
			entries = append(entries, e)
			return nil
		})
	}
	if len(entries) == 0 || (f.Times < 0 && len(entries) <= 1-f.Times) {
		n.trial.After(100*time.Millisecond, func() {
			if !n.over {
				n.loseObject(f)
			}
		})
		return
	}
	last := max(len(entries)-1-max(f.Times, 0), 0)
	lost := entries[last+min(f.Times, 0) : last+1]
	for _, e := range lost {
		n.trial.Note("store: %s is lost, with the offsets from %d up to %d", e.Section.Object, e.Base, e.Next)
		k.store.lose(e)
	}
	expected.ObjectLost(lost[0].Base, lost[len(lost)-1].Next)
	_, p := k.image.Partition(expected.ID())
	k.store.noteHistory(expected, p)
}

// intactStore is the bucket as the checker reads it: it still has the lost objects.
type intactStore struct {
	*objstore.Memory
	// lost are in the order of their offsets.
	lost []remote.Entry
	kept objstore.Memory
}

func (s *intactStore) lose(e remote.Entry) {
	s.lost = append(s.lost, e)
	data, _ := s.Bytes(e.Section.Object)
	_ = s.kept.Put(e.Section.Object, data) // neither store has faults
	_ = s.Delete(e.Section.Object)
}

func (s *intactStore) indexOf(name string) int {
	return slices.IndexFunc(s.lost, func(e remote.Entry) bool { return e.Section.Object == name })
}

func (s *intactStore) holderOf(name string) *objstore.Memory {
	if s.indexOf(name) >= 0 {
		return &s.kept
	}
	return s.Memory
}

func (s *intactStore) hasLost(id message.PartitionID) bool {
	return slices.ContainsFunc(s.lost, func(e remote.Entry) bool {
		n, _ := remote.ParseName(e.Section.Object)
		return n.Partition == id
	})
}

// hasLostMany reports whether a partition has lost several objects. A replica with only some of
// their records keeps those on its disk.
func (s *intactStore) hasLostMany(id message.PartitionID) bool {
	return len(s.lost) > 1 && s.hasLost(id)
}

// noteHistory allows for the objects that a listing must not trust after an unclean election.
func (s *intactStore) noteHistory(expected *check.Partition, p *image.Partition) {
	if s.hasLostMany(expected.ID()) && p.HistoryEpoch() > 0 {
		expected.ObjectLost(0, s.lost[len(s.lost)-1].Next)
	}
}

// continues reports whether an object can follow one that ends at an offset. A listing may have
// found an orphan that ends within a lost object.
func (s *intactStore) continues(e remote.Entry, end int64) bool {
	return e.Base == end || (e.Base < end && len(s.lost) > 1 && s.indexOf(e.Section.Object) >= 0)
}

// mayBeReplaced reports whether an object that uploads the lost records again may also cover those
// of an earlier object, or list an orphan in its place.
func (s *intactStore) mayBeReplaced(name string) bool {
	n, _ := remote.ParseName(name)
	if !s.hasLostMany(n.Partition) {
		return false
	}
	_, isRebuilt := s.Bytes(s.lost[len(s.lost)-1].Section.Object)
	return isRebuilt && n.Base < s.lost[0].Base
}

// ReadAt is part of logview.Store.
func (s *intactStore) ReadAt(name string, into []byte, position int64) error {
	return s.holderOf(name).ReadAt(name, into, position)
}

// Stat is part of logview.Store.
func (s *intactStore) Stat(name string) (logview.Object, error) { return s.holderOf(name).Stat(name) }

// isChangedBy reports whether a write changes an object. A lost object must get back its batches
// and its index. Several lost objects return as one, and readers check its records.
func (s *intactStore) isChangedBy(name string, data []byte) bool {
	old, exists := s.holderOf(name).Bytes(name)
	if at := s.indexOf(name); at >= 0 {
		index := s.lost[at].Section
		return len(s.lost) == 1 && !bytes.HasPrefix(data, old[:index.Position+index.Length])
	}
	return exists && !bytes.Equal(old, data)
}

// mayKeep reports whether the loss can keep the collector from proving an orphan a duplicate. It
// compares nothing without the manifest, and nothing after a comparison that has failed.
func (s *intactStore) mayKeep(orphan remote.Name) bool { return s.hasLost(orphan.Partition) }
