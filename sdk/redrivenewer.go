package sdk

import (
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// newestValues knows the last record of each key that a round returns to a compacted partition. A
// returned record would replace that for every reader, for good.
//
// A letter is superseded unless its original is the last record of its key, or retention has
// deleted all records of the key. A missing original within the log counts as superseded too:
// compaction has removed it for a later record, which can be a tombstone that is gone by now.
//
// A key moves when its topic gets partitions. Offsets of two partitions cannot be compared, so a
// different value in another partition supersedes a letter unless its timestamp is older.
type newestValues struct {
	// originals has an entry for the offset of each letter, which is true if the log has a record
	// there. first is the lowest of these offsets.
	originals map[int64]bool
	first     int64
	byKey     map[digest]keyHistory
	// start is the log start offset. The offsets from first until before next are read.
	start, next int64
	// oldestMillis is the lowest timestamp of the originals that were found.
	oldestMillis int64
	// elsewhere has each key's latest record in the other partitions.
	elsewhere map[digest]timedValue
}

// keyHistory is what is known of a key. Its offsets are -1 if there is no such record.
type keyHistory struct {
	// lastLetter is the highest offset that a letter of the key names.
	lastLetter int64
	last       int64
	lastValue  timedValue
}

// timedValue stands for a record's timestamp and value.
type timedValue struct {
	millis int64
	value  digest
}

func timedValueOf(r *kgo.Record) timedValue {
	return timedValue{r.Timestamp.UnixMilli(), digestOf(r.Value)}
}

func newNewestValues() *newestValues {
	return &newestValues{originals: map[int64]bool{}, byKey: map[digest]keyHistory{},
		oldestMillis: math.MaxInt64, elsewhere: map[digest]timedValue{}}
}

// expect adds a letter, before the partition is read. Its offset can be -1.
func (v *newestValues) expect(key []byte, offset int64) {
	if len(v.originals) == 0 || offset < v.first {
		v.first = offset
	}
	v.originals[offset] = false
	history, isKnown := v.byKey[digestOf(key)]
	if !isKnown || offset > history.lastLetter {
		v.byKey[digestOf(key)] = keyHistory{lastLetter: offset, last: -1}
	}
}

// observe takes a committed record. An original shows its key, which its letter may lack.
func (v *newestValues) observe(r *kgo.Record) error {
	key := digestOf(r.Key)
	history, isWanted := v.byKey[key]
	if _, isOriginal := v.originals[r.Offset]; isOriginal {
		v.originals[r.Offset] = true
		v.oldestMillis = min(v.oldestMillis, r.Timestamp.UnixMilli())
		isWanted = true
	}
	if isWanted && r.Offset >= history.last {
		history.last = r.Offset
		history.lastValue = timedValueOf(r)
		v.byKey[key] = history
	}
	return nil
}

// observeElsewhere takes a committed record of another partition.
func (v *newestValues) observeElsewhere(key digest, r *kgo.Record) {
	if latest, exists := v.elsewhere[key]; !exists || r.Timestamp.UnixMilli() >= latest.millis {
		v.elsewhere[key] = timedValueOf(r)
	}
}

// relevantMillis returns the time from which on other partitions can supersede a letter.
func (v *newestValues) relevantMillis() int64 {
	for offset, isFound := range v.originals {
		if !isFound && !v.isCompactedAway(offset) {
			return 0
		}
	}
	return v.oldestMillis
}

// lacksOriginals reports whether a letter's key was not found at or after its offset. The topic may
// then have been created again, and have the key at any offset.
func (v *newestValues) lacksOriginals() bool {
	for _, history := range v.byKey {
		if history.last < 0 {
			return true
		}
	}
	return false
}

// isCompactedAway reports whether the log lacks a letter's original for no other reason.
func (v *newestValues) isCompactedAway(offset int64) bool {
	return v.start <= offset && offset < v.next && !v.originals[offset]
}

// supersedes reports whether the key of a letter's record has a newer value.
func (v *newestValues) supersedes(record *kgo.Record, offset int64) bool {
	history, isKnown := v.byKey[digestOf(record.Key)]
	other, hasMoved := v.elsewhere[digestOf(record.Key)]
	switch {
	case !isKnown:
		return false
	case hasMoved && other.value != digestOf(record.Value) && other.millis >= history.lastValue.millis:
		return true
	case history.last < 0:
		return offset < history.lastLetter
	case offset < 0:
		return history.lastValue.value != digestOf(record.Value)
	}
	return history.last != offset
}
