package catalog

import (
	"bytes"
	"slices"

	"github.com/troupe-broker/troupe/internal/sorted"
)

// upkeepMax limits the records that one call of Upkeep returns.
const upkeepMax = 1000

// Upkeep returns records without which the topic would say something else after compaction: the
// highest id of a context that no version has any more, and tombstones for other spellings of
// deleted keys. They change nothing that clients see. The leader writes them with each change, and
// after it has read records of others, until there are none.
func (c *Catalog) Upkeep() (records []Record) {
	c.unsavedIDs.Ascend("", func(context string, _ struct{}) bool {
		records = append(records, lastIDRecord(context, c.LastID(context)))
		return len(records) < upkeepMax
	})
	c.spellings.leftovers.Ascend("", func(_ string, keys []string) bool {
		for _, k := range keys {
			records = append(records, Record{Key: []byte(k)})
		}
		return len(records) < upkeepMax
	})
	return records
}

// KeepLastID returns the record that must precede the tombstones of versions if one of them has the
// highest id of its context, so that the id is not used again whichever records are written.
func (c *Catalog) KeepLastID(leaving []*Version) []Record {
	for _, v := range leaving {
		if context := Context(v.Subject); v.ID == c.LastID(context) {
			return []Record{lastIDRecord(context, v.ID)}
		}
	}
	return nil
}

// spellings tracks keys that mean the same as the usual key but have other bytes, such as those of
// old registries and of Redpanda. A tombstone removes only its own bytes from the topic, so a value
// under another spelling would return once the tombstone is compacted away.
//
// Both maps are by the usual key, and have the spellings whose last record may be a value.
type spellings struct {
	live      sorted.Map[[]string]
	leftovers sorted.Map[[]string] // of what is deleted
}

func newSpellings() spellings {
	return spellings{sorted.NewMap[[]string](), sorted.NewMap[[]string]()}
}

func (s spellings) clone() spellings { return spellings{s.live.Copy(), s.leftovers.Copy()} }

// note records that r has been applied.
func (s spellings) note(usual []byte, r Record) {
	isUsual := bytes.Equal(usual, r.Key)
	if isUsual && s.live.Len()+s.leftovers.Len() == 0 {
		return
	}
	name, spelling := string(usual), string(r.Key)
	live, wasLive := s.live.Delete(name)
	left, wasLeft := s.leftovers.Delete(name)
	keys := slices.Concat(live, left)
	switch {
	case wasLive || wasLeft:
	case isUsual:
		return
	default:
		keys = []string{name} // usual keys are not tracked, so this one may have a value
	}
	keys = slices.DeleteFunc(keys, func(k string) bool { return k == spelling })
	if r.Value != nil {
		s.live.Set(name, append(keys, spelling))
	} else if len(keys) > 0 {
		s.leftovers.Set(name, keys)
	}
}
