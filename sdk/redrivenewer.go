package sdk

import (
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// newestValues knows the last record of each key that a round returns to a compacted partition. A
// returned record would replace that for every reader, for good.
//
// A letter returns only if the log shows that its record is the last of its key. A missing original
// within the log counts as superseded: compaction has removed it for a later record, which can be a
// tombstone that is gone by now. If retention has deleted all records of the key, the last can have
// been a tombstone too. Nothing shows that, so the letter stays for the user to decide.
//
// An import or a copy shifts offsets. If the log cannot have had the record at a letter's offset,
// the letter is compared with the last value of its key.
//
// A key moves when its topic gets partitions. Offsets of two partitions cannot be compared, so a
// different value in another partition supersedes a letter unless its timestamp is older.
type newestValues struct {
	// originals has the markOf the key at the offset of each letter, or 0 if the log has no record
	// there. first is the lowest of these offsets.
	originals map[int64]uint64
	first     int64
	byKey     map[digest]keyHistory
	// unstable has the offsets of letters that were found beyond the last stable offset.
	unstable map[int64]bool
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

// markOf returns a short form of a key that is not 0.
func markOf(key digest) uint64 { return key[0] | 1 }

func newNewestValues() *newestValues {
	return &newestValues{originals: map[int64]uint64{}, byKey: map[digest]keyHistory{},
		oldestMillis: math.MaxInt64, elsewhere: map[digest]timedValue{}, unstable: map[int64]bool{}}
}

// expect adds a letter, before the partition is read. Its offset can be -1.
func (v *newestValues) expect(key []byte, offset int64) {
	if len(v.originals) == 0 || offset < v.first {
		v.first = offset
	}
	v.originals[offset] = 0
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
		v.originals[r.Offset] = markOf(key)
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
	for offset, mark := range v.originals {
		if mark == 0 && !v.isCompactedAway(offset) {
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
	return v.start <= offset && offset < v.next && v.originals[offset] == 0
}

var (
	errKeyGone = errors.New("its compacted topic has no record of its key any more, so the key may have been " +
		"deleted: --replace-newer returns it anyway")
	errShifted = errors.New("the offsets of its compacted topic have shifted, and its key has another value " +
		"there, which may be newer: --replace-newer returns it anyway")
)

// supersedes reports whether the key of a letter's record has a newer value, or returns why that is
// unknown. Unless isVerbatim is set, the record may be its original in another serialization.
func (v *newestValues) supersedes(record *kgo.Record, offset int64, isVerbatim bool) (bool, error) {
	key, value := digestOf(record.Key), digestOf(record.Value)
	history, isKnown := v.byKey[key]
	other, hasMoved := v.elsewhere[key]
	hasOtherKey := v.originals[offset] != 0 && v.originals[offset] != markOf(key)
	switch isShifted := hasOtherKey || history.last < offset; {
	case !isKnown:
		return v.isCompactedAway(offset), nil
	case hasMoved && other.value != value && other.millis >= history.lastValue.millis:
		return true, nil
	case history.last < 0 && (offset < history.lastLetter || v.isCompactedAway(offset)):
		return true, nil
	case history.last < 0 && (hasMoved || v.unstable[offset]):
		return false, nil
	case history.last < 0:
		return false, errKeyGone
	case isShifted && !isVerbatim && history.lastValue.value != value:
		return false, errShifted
	case isShifted, offset < 0:
		return history.lastValue.value != value, nil
	}
	return history.last != offset, nil
}
