package sim

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sim/workload"
)

// ObjectMissing removes an object of the topic with the index Amount for good. Times is the number
// of newer objects that stay, if there are enough. A world has at most one such fault.
const ObjectMissing FaultKind = "object-missing"

// drawMissingObject lets half of the worlds lose an object of the tiered topic, mostly the newest.
func (s swarm) drawMissingObject(r *rand.Rand) {
	if r.IntN(2) == 0 {
		return
	}
	reader := slices.IndexFunc(s.Clients, func(c workload.Spec) bool { return c.Name == "tiered-reader" })
	s.Faults = append(s.Faults, Fault{Kind: ObjectMissing, AtMillis: r.IntN(s.Millis),
		Amount: s.Clients[reader].Topic, Times: pickInt(r, 0, 0, 0, 1, 3)})
}

// loseObject waits until the partition has an object.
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
	if len(entries) == 0 {
		n.trial.After(100*time.Millisecond, func() {
			if !n.over {
				n.loseObject(f)
			}
		})
		return
	}
	e := entries[max(len(entries)-1-f.Times, 0)]
	n.trial.Note("store: %s is lost, with the offsets from %d up to %d", e.Section.Object, e.Base, e.Next)
	expected.ObjectLost(e.Base, e.Next)
	k.store.lose(e)
}

// intactStore is the bucket as the checker reads it: it still has the lost object.
type intactStore struct {
	*objstore.Memory
	lost remote.Entry
	kept objstore.Memory
}

func (s *intactStore) lose(e remote.Entry) {
	s.lost = e
	data, _ := s.Bytes(e.Section.Object)
	_ = s.kept.Put(e.Section.Object, data) // neither store has faults
	_ = s.Delete(e.Section.Object)
}

func (s *intactStore) holderOf(name string) *objstore.Memory {
	if name == s.lost.Section.Object {
		return &s.kept
	}
	return s.Memory
}

// ReadAt is part of logview.Store.
func (s *intactStore) ReadAt(name string, into []byte, position int64) error {
	return s.holderOf(name).ReadAt(name, into, position)
}

// Stat is part of logview.Store.
func (s *intactStore) Stat(name string) (logview.Object, error) { return s.holderOf(name).Stat(name) }

// isChangedBy reports whether a write changes an object. The lost object must get back its batches
// and its index.
func (s *intactStore) isChangedBy(name string, data []byte) bool {
	old, exists := s.holderOf(name).Bytes(name)
	if index := s.lost.Section; name == index.Object {
		return !bytes.HasPrefix(data, old[:index.Position+index.Length])
	}
	return exists && !bytes.Equal(old, data)
}

// mayKeep reports whether the loss can keep the collector from proving an orphan a duplicate. It
// compares nothing without the manifest, and nothing after a comparison that has failed.
func (s *intactStore) mayKeep(orphan remote.Name) bool {
	lost, ok := remote.ParseName(s.lost.Section.Object)
	return ok && lost.Partition == orphan.Partition
}
