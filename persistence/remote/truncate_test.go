package remote

import (
	"testing"

	"github.com/troupe-broker/troupe/persistence/logview"
)

func TestATruncatedTierIsTheOneThatItsLastObjectHadAdded(t *testing.T) {
	p, earlier := newPartition(0, 2), []logview.Tier{{LastEpoch: -1}}
	for base := int64(0); base < 18; base += 2 {
		p.upload(base, batchOf(base, int32(base), 5, 6))
		earlier = append(earlier, p.tier)
	}
	for end := range int64(19) {
		want := earlier[end/2]
		want.Version = p.tier.Version + 1
		if got := must(Truncate(p.store, &p.tier, end)); got != want {
			t.Errorf("up to %d the tier is %+v, want %+v", end, got, want)
		}
	}
	expired, _, _ := Expire(p.store, &p.tier, nil, Limits{Start: 5, BeforeMillis: -1, KeepBytes: -1})
	if got := must(Truncate(p.store, &expired, 9)); got.Start != 5 || got.End != 8 || got.Bytes != earlier[2].Bytes {
		t.Errorf("after an expiry the tier is %+v", got)
	}
	manifest := earlier[3].Manifest
	p.store.objects[manifest.Object][manifest.Position+manifest.Length-1]++
	if _, err := Truncate(p.store, &p.tier, 6); !IsDamaged(err) {
		t.Errorf("a damaged manifest gives %v", err)
	}
}
