package remote

import (
	"errors"
	"maps"
	"slices"
	"testing"
)

// listReadable returns the objects of a manifest up to its first lost range, and that damage.
func (p *partition) listReadable(m *Manifest) (listed []string, damage *Damaged) {
	err := m.Walk(p.store, p.tier.Start, func(e Entry) error {
		listed = append(listed, e.Section.Object)
		return nil
	})
	damage, _ = errors.AsType[*Damaged](err)
	return listed, damage
}

// eachLostRange removes the newest objects of small tiers, from the one at the offset first on.
// Some tiers have expired objects, and some get further uploads.
func eachLostRange(test func(p *partition, first int64, names []string, saved map[string][]byte)) {
	for _, objects := range []int64{2, 4, 9} {
		for first := range objects - 1 {
			for variant := range int64(4) {
				p, names := newNumbered(objects, true)
				p.expire(Limits{Start: first * (variant % 2) / 2, BeforeMillis: -1, KeepBytes: -1})
				saved := maps.Clone(p.store.objects)
				for _, name := range slices.Concat(names[:p.tier.Start], names[first:]) {
					delete(p.store.objects, name)
				}
				p.uploadMore(int(variant / 2 * 3))
				test(p, first, names, saved)
			}
		}
	}
}

func TestManyLostObjectsCostOnlyTheirRecords(t *testing.T) {
	eachLostRange(func(p *partition, first int64, names []string, saved map[string][]byte) {
		m, next := p.salvage(), int64(len(names))
		listed, d := p.listReadable(m)
		if !slices.Equal(listed, names[p.tier.Start:first]) || d == nil || d.First != first || d.Next != next {
			t.Fatalf("%+v without the objects from %d on: %q, and then %v", p.tier, first, listed, d)
		}
		if err := m.Walk(p.store, next, func(Entry) error { return nil }); err != nil {
			t.Fatalf("later uploads give %v", err)
		}
		if at, _, err := m.OffsetForTime(p.store, p.tier.Start, first); !IsDamaged(err) {
			t.Fatalf("a search passes the lost objects: %v, %v", at, err)
		}
		if got := must(FindMissing(p.store, &p.tier, 0, 0, p.tier.End)); !slices.Equal(got, []int64{first}) {
			t.Fatalf("missing are %v, want %d", got, first)
		}
		for _, name := range names[first : next-1] {
			p.store.objects[name] = saved[name]
		}
		p.wantAllBut(t, next-1)
		p.store.objects[names[next-1]] = saved[names[next-1]]
		p.wantAllBut(t, -1)
	})
}

func TestALostRangeIsRebuiltAsOneObject(t *testing.T) {
	eachLostRange(func(p *partition, first int64, names []string, _ map[string][]byte) {
		for range 2 { // the new object is lost too
			lost, b := must(FindLost(p.store, &p.tier, 0, first, salvagedAt)), Builder{PageEntries: 2}
			for offset := lost.From; offset < int64(len(names)); offset++ {
				if _, err := b.Rebuild(lost, nil); b.Len() > 0 && err == nil {
					t.Fatalf("%+v is rebuilt from the batches below %d", lost.Entry, offset)
				}
				must(0, b.Add(numbered(offset)))
			}
			p.store.objects[lost.Name.String()] = must(b.Rebuild(lost, nil))
			p.uploadMore(1)
			if _, err := p.scan(0); err != nil || must(FindLost(p.store, &p.tier, 0, first, salvagedAt)) != nil {
				t.Fatalf("%+v still lacks the offset %d: %v", p.tier, first, err)
			}
			delete(p.store.objects, lost.Name.String())
		}
	})
}

func TestRetentionPassesALostRangeOnlyInItsTime(t *testing.T) {
	p, names := newNumbered(7, true)
	for _, name := range names[3:] {
		delete(p.store.objects, name)
	}
	fromFour := Limits{Start: 4, BeforeMillis: -1, KeepBytes: -1}
	if _, _, err := Expire(p.store, &p.tier, p.salvage(), fromFour); !IsDamaged(err) {
		t.Errorf("a start within the range gives %v", err)
	}
	p.uploadMore(1)
	for _, step := range []struct{ before, start int64 }{{2, 2}, {5000, 3}, {5001, 8}} {
		p.expire(Limits{BeforeMillis: step.before, KeepBytes: -1})
		if p.tier.Start != step.start {
			t.Errorf("%+v leaves %+v", step, p.tier)
		}
	}
}

func TestARestoredTopicReadsNoOrphanOfItsOriginal(t *testing.T) {
	p, names := newNumbered(2, true)
	p.addOrphan(2) // the original has written it after its backup
	p.rename = func(n Name) Name {
		n.LeaderEpoch += 10_000
		return n.After(&p.tier)
	}
	for offset := int64(2); offset < 6; offset++ {
		names = append(names, p.upload(offset, numbered(offset)))
	}
	for _, name := range names[2:] {
		delete(p.store.objects, name)
	}
	if listed, _ := p.listReadable(p.salvage()); listed != nil {
		t.Errorf("the manifest is guessed: %q", listed)
	}
}

func TestAnOrphanOfTheSameHistoryLeadsToTheEarlierObjects(t *testing.T) {
	p, names := newNumbered(7, true)
	p.addOrphan(3)
	for _, name := range names[3:] {
		delete(p.store.objects, name)
	}
	listed, d := p.listReadable(p.salvage())
	if len(listed) != 4 || !slices.Equal(listed[:3], names[:3]) || d == nil || d.First != 4 {
		t.Errorf("readers get %q, and then %v", listed, d)
	}
}
