//go:build integration

package backups

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/persistence/remote"
)

// inheritDamage makes a whole backup, and two that share an object which is damaged between them.
func inheritDamage(h *harness) (whole, damaged Created) {
	h.CreateTopic("t", 1)
	h.write("t", "a", "b")
	whole, _ = h.create(CreateOptions{})
	_, c := h.create(CreateOptions{Full: true})
	h.store.Damage(c.Topic("t").Partitions[0].Tier.Manifest.Object, func(data []byte) []byte {
		data[70] ^= 1
		return data
	})
	h.write("t", "c")
	damaged, err := Create(h.t.Context(), h.client, h.store, CreateOptions{})
	h.check(err)
	return whole, damaged
}

func TestAPruneFindsDamageAndTheNextBackupReplacesIt(t *testing.T) {
	h := start(t)
	whole, _ := inheritDamage(h)
	for marks, isDry := range []bool{true, false} {
		got, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1, DryRun: isDry})
		if !strings.Contains(fmt.Sprint(err), "is not whole") || len(got.Backups) > 0 || len(h.verify(whole.ID)) > 0 {
			t.Fatalf("a prune gives %+v, %v", got, err)
		}
		if got := h.store.Objects(damagedPrefix); len(got) != marks {
			t.Fatalf("the marks are %v", got)
		}
	}
	_, c := h.create(CreateOptions{})
	got, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1})
	if err != nil || got.Kept != 1 || len(h.store.Objects(damagedPrefix)) > 0 {
		t.Errorf("a prune gives %+v, %v, and leaves %v", got, err, h.store.Objects(""))
	}
	h.expect(c, "t", "a", "b", "c")
}

func TestABackupReplacesWhatAVerificationHasFound(t *testing.T) {
	h := start(t)
	_, damaged := inheritDamage(h)
	if damage := h.verify(damaged.ID); len(damage) != 1 {
		t.Fatalf("the damage is %v", damage)
	}
	_, c := h.create(CreateOptions{})
	h.expect(c, "t", "a", "b", "c")
}

func TestAPruneReadsAllNewObjectsAndSomeSharedOnes(t *testing.T) {
	var all []verifiedObject
	shared := map[string]bool{}
	for i := range 10 {
		e := remote.Entry{Bytes: 100}
		e.Section.Object = fmt.Sprint(i)
		all = append(all, verifiedObject{entry: e})
		shared[e.Section.Object] = i < 6
	}
	counts := map[bool]int{}
	for _, o := range objectsToRead(all, shared, 200) {
		counts[shared[o.entry.Section.Object]]++
	}
	if counts[false] != 4 || counts[true] != 2 {
		t.Errorf("%d new and %d shared objects are read", counts[false], counts[true])
	}
}
