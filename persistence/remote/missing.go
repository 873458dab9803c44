package remote

import (
	"errors"
	"path"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// statsPerListing is about how many requests for a size cost as much as a listing.
const statsPerListing = 12

// FindMissing returns the first offset of each missing or short object that begins at the offsets
// from first up to below. It reads no records. Objects that no manifest leads to count as missing.
func FindMissing(store logview.Store, t *logview.Tier, historyEpoch int32,
	first, below int64) (missing []int64, err error) {
	first = max(first, t.Start)
	m, err := SalvageManifest(store, t, historyEpoch, time.Time{})
	var entries []Entry
	if m != nil {
		entries, err = m.entriesBetween(store, first, below)
	}
	unlisted, isDamaged := errors.AsType[*Damaged](err)
	if err != nil && !isDamaged {
		return nil, err
	}
	sizes, err := listSizes(store, entries)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if e.CheckSize(sizes[e.Section.Object]) == nil {
			continue
		}
		o, err := store.Stat(e.Section.Object)
		if err != nil && !errors.Is(err, logview.ErrNoObject) {
			return nil, err
		}
		if e.CheckSize(o.Size) != nil {
			missing = append(missing, max(e.Base, first))
		}
	}
	if isDamaged {
		missing = append(missing, max(unlisted.First, first))
	}
	return missing, nil
}

func (m *Manifest) entriesBetween(store logview.Store, first, below int64) (entries []Entry, err error) {
	err = m.visit(store, first, func(e Entry) (open bool, err error) {
		if n, _ := ParseName(e.Section.Object); !e.IsPage() && n.Base >= first && e.Base < below {
			entries = append(entries, e)
		}
		return e.Base < below, nil
	})
	return entries, err
}

// listSizes returns the sizes of objects by name; nil if separate requests are cheaper. Names begin
// with their offsets, so the listing has few other objects.
func listSizes(store logview.Store, entries []Entry) (map[string]int64, error) {
	if len(entries) <= statsPerListing {
		return nil, nil
	}
	first, last := entries[0].Section.Object, entries[len(entries)-1].Section.Object
	if path.Dir(first) != path.Dir(last) {
		return nil, nil
	}
	sizes := map[string]int64{}
	return sizes, store.List(first[:sharedPrefix(first, last)], func(o logview.Object) error {
		sizes[o.Name] = o.Size
		return nil
	})
}
