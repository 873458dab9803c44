package remote

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

var salvagedAt = time.UnixMilli(5000)

// numbered returns the only batch of the object at an offset. Its timestamp is that offset.
func numbered(offset int64) []byte { return batchOf(offset, 0, offset) }

// newNumbered returns a tier with pages of two entries, and the names of its objects.
func newNumbered(objects int64, isLinked bool) (p *partition, names []string) {
	p = newPartition(0, 2)
	if isLinked {
		p.rename = func(n Name) Name { return n.After(&p.tier) }
	}
	for offset := range objects {
		names = append(names, p.upload(offset, numbered(offset)))
	}
	return p, names
}

func (p *partition) salvage() *Manifest {
	return must(SalvageManifest(p.store, &p.tier, 0, salvagedAt))
}

func (p *partition) expire(l Limits) {
	after, _, err := Expire(p.store, &p.tier, p.salvage(), l)
	p.tier = must(after, err)
}

// wantAllBut checks that only the object at the offset lost is unreadable; -1: none.
func (p *partition) wantAllBut(t *testing.T, lost int64) {
	t.Helper()
	offset, size := p.tier.Start, int64(0)
	err := p.salvage().Walk(p.store, offset, func(e Entry) error {
		object, _, err := ReadObject(p.store, e, nil)
		d, isDamaged := errors.AsType[*Damaged](err)
		isRight := bytes.HasPrefix(object, numbered(offset))
		if offset == lost {
			isRight = isDamaged && d.First == lost && d.Next == lost+1
		}
		if !isRight {
			t.Fatalf("%+v without object %d: offset %d gives %v", p.tier, lost, offset, err)
		}
		offset++
		size += e.Bytes
		return nil
	})
	if err != nil || offset != p.tier.End || size != p.tier.Bytes {
		t.Fatalf("%+v without object %d: %d bytes up to offset %d: %v", p.tier, lost, size, offset, err)
	}
}

// eachLoss removes, shortens or changes each object of small tiers, of which a part has expired.
func eachLoss(test func(p *partition, lost int64, name string, original []byte)) {
	for _, objects := range []int64{1, 2, 3, 5, 9} {
		for lost := range objects {
			for variant := range int64(9) {
				p, names := newNumbered(objects, true)
				p.expire(Limits{Start: lost * (variant / 3) / 2, BeforeMillis: -1, KeepBytes: -1})
				for _, expired := range names[:p.tier.Start] {
					delete(p.store.objects, expired)
				}
				name := names[lost]
				original := slices.Clone(p.store.objects[name])
				switch variant % 3 {
				case 0:
					delete(p.store.objects, name)
				case 1:
					p.store.objects[name] = original[:30]
				default:
					p.store.objects[name][30]++
				}
				test(p, lost, name, original)
			}
		}
	}
}

func (p *partition) uploadMore(objects int) {
	for range objects {
		p.manifest = p.salvage()
		p.upload(p.tier.End, numbered(p.tier.End))
	}
}

func TestALostObjectCostsOnlyItsRecords(t *testing.T) {
	eachLoss(func(p *partition, lost int64, name string, original []byte) {
		p.wantAllBut(t, lost)
		p.uploadMore(3)
		p.wantAllBut(t, lost)
		if at, _, err := p.manifest.OffsetForTime(p.store, p.tier.Start, lost); !IsDamaged(err) {
			t.Fatalf("a search passes the lost object %d: %v, %v", lost, at, err)
		}
		p.store.objects[name] = original
		p.wantAllBut(t, -1)
		if at, _, err := p.manifest.MaxTimestamp(p.store, p.tier.Start); err != nil || at.Offset != p.tier.End-1 {
			t.Fatalf("with object %d back, the largest timestamp is %v, %v", lost, at, err)
		}
	})
}

func TestALostObjectIsRebuiltOnlyFromItsBatches(t *testing.T) {
	for uploads := range 3 {
		eachLoss(func(p *partition, offset int64, name string, _ []byte) {
			p.uploadMore(uploads)
			lost, b := must(FindLost(p.store, &p.tier, 0, offset, salvagedAt)), Builder{PageEntries: 2}
			must(0, b.Add(batchOf(offset, 1, offset)))
			if _, err := b.Rebuild(lost, nil); err == nil {
				t.Fatalf("%s is rebuilt from the batch of another leader", name)
			}
			b.Reset()
			must(0, b.Add(numbered(offset)))
			p.store.objects[name] = must(b.Rebuild(lost, nil))
			p.wantAllBut(t, -1)
			if _, err := p.scan(0); err != nil || must(FindLost(p.store, &p.tier, 0, offset, salvagedAt)) != nil {
				t.Fatalf("%s still counts as lost: %v", name, err)
			}
		})
	}
}

func TestRetentionPassesALostObjectOnlyInItsTime(t *testing.T) {
	p, names := newNumbered(5, true)
	delete(p.store.objects, names[4])
	for _, step := range []struct{ before, start int64 }{{2, 2}, {4000, 4}, {5000, 4}, {5001, 5}} {
		p.expire(Limits{BeforeMillis: step.before, KeepBytes: -1})
		if p.tier.Start != step.start {
			t.Errorf("%+v leaves %+v", step, p.tier)
		}
	}
}

// addOrphan adds an object of another history. Only its nonce and its timestamp are different.
func (p *partition) addOrphan(offset int64) {
	other, _ := newNumbered(offset, p.rename != nil)
	other.rename = func(n Name) Name {
		n.Nonce = 1
		return n
	}
	other.upload(offset, batchOf(offset, 0, offset-1))
	maps.Copy(p.store.objects, other.store.objects)
}

func TestAnOrphanOfAnotherHistoryNeverReplacesThePredecessor(t *testing.T) {
	for _, isLinked := range []bool{true, false} {
		p, names := newNumbered(4, isLinked)
		p.addOrphan(2)
		delete(p.store.objects, names[3])
		if isLinked {
			p.wantAllBut(t, 3)
		}
		delete(p.store.objects, names[2])
		listed, damage := p.listReadable(must(SalvageManifest(p.store, &p.tier, 3, salvagedAt)))
		if !errors.Is(damage, logview.ErrNoObject) || len(listed) > 2 || !slices.Equal(listed, names[:len(listed)]) {
			t.Errorf("with links %v, the manifest is guessed: %q, %v", isLinked, listed, damage)
		}

		p, names = newNumbered(4, isLinked)
		p.addOrphan(1)
		delete(p.store.objects, names[2]) // it has a page
		p.wantAllBut(t, 2)
	}
}

func TestTheFirstObjectAfterARestoreIsLost(t *testing.T) {
	p, _ := newNumbered(3, true)
	p.rename = func(n Name) Name {
		n.Partition.Topic[0]++
		return n.After(&p.tier)
	}
	delete(p.store.objects, p.upload(3, numbered(3)))
	p.wantAllBut(t, 3)
}

func TestALossAmongUnlinkedNamesCostsOnlyItsRecordsAfterTheNextUpload(t *testing.T) {
	for lost := range int64(5) {
		p, names := newNumbered(4, false)
		p.rename = func(n Name) Name { return n.After(&p.tier) }
		names = append(names, p.upload(4, numbered(4)))
		delete(p.store.objects, names[lost])
		p.wantAllBut(t, lost)
	}
}

func TestOnlyLinkedObjectsOfAnEarlierHistoryAreRead(t *testing.T) {
	for _, isLinked := range []bool{true, false} {
		p, names := newNumbered(6, isLinked)
		p.addOrphan(3)
		p.addOrphan(4)
		delete(p.store.objects, names[5])
		delete(p.store.objects, names[4])
		if isLinked {
			listed, d := p.listReadable(must(SalvageManifest(p.store, &p.tier, 3, salvagedAt)))
			if d.First != 4 || !slices.Equal(listed, names[:4]) {
				t.Errorf("readers get %q, and then %v", listed, d)
			}
			delete(p.store.objects, names[3])
		}
		if listed, _ := p.listReadable(must(SalvageManifest(p.store, &p.tier, 3, salvagedAt))); listed != nil {
			t.Errorf("with links %v, the manifest is guessed: %q", isLinked, listed)
		}
	}
}

// sizeCounter counts the requests for sizes.
type sizeCounter struct {
	*bucket
	stats int
}

func (s *sizeCounter) Stat(name string) (logview.Object, error) {
	s.stats++
	return s.bucket.Stat(name)
}

func TestFindMissing(t *testing.T) {
	p, names := newNumbered(40, true)
	delete(p.store.objects, names[5])
	p.store.objects[names[7]] = p.store.objects[names[7]][:30]
	for _, c := range []struct {
		first, below int64
		stats        int
		want         []int64
	}{{0, 5, 5, nil}, {5, 6, 1, []int64{5}}, {6, 8, 2, []int64{7}}, {0, 40, 2, []int64{5, 7}}, {8, 40, 0, nil}} {
		store := &sizeCounter{bucket: p.store}
		got := must(FindMissing(store, &p.tier, 0, c.first, c.below))
		if !slices.Equal(got, c.want) || store.stats != c.stats {
			t.Errorf("%+v: %v after %d requests", c, got, store.stats)
		}
	}
}
