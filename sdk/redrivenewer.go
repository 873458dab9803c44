package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

// newestValues knows the last record of each key that a round returns to a compacted partition. A
// returned record would replace that for every reader, for good.
//
// A letter is superseded unless its original is the last record of its key, or retention has
// deleted all records of the key. A missing original within the log counts as superseded too:
// compaction has removed it for a later record, which can be a tombstone that is gone by now.
type newestValues struct {
	// originals has an entry for the offset of each letter, which is true if the log has a record
	// there. first is the lowest of these offsets.
	originals map[int64]bool
	first     int64
	byKey     map[digest]keyHistory
	// start is the log start offset. The offsets from first until before next are read.
	start, next int64
	isRead      bool
	// open has the keys of the records after the last stable offset.
	open map[digest]bool
	// refusal is set if the user may not read the topic.
	refusal error
}

// keyHistory is what is known of a key. Its offsets are -1 if there is no such record.
type keyHistory struct {
	// lastLetter is the highest offset that a letter of the key names.
	lastLetter int64
	last       int64
	lastValue  digest
}

func newNewestValues() *newestValues {
	return &newestValues{originals: map[int64]bool{}, byKey: map[digest]keyHistory{}}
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
		isWanted = true
	}
	if isWanted && r.Offset >= history.last {
		history.last = r.Offset
		history.lastValue = digestOf(r.Value)
		v.byKey[key] = history
	}
	return nil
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
	switch {
	case !isKnown:
		return false
	case history.last < 0:
		return offset < history.lastLetter
	case offset < 0:
		return history.lastValue != digestOf(record.Value)
	}
	return history.last != offset
}

// targetOf returns the partition to which a letter returns.
func (r *redrive) targetOf(letter *Letter) TopicPartition {
	count := int32(r.partitions[letter.Topic])
	if 0 <= letter.Partition && letter.Partition < count {
		return TopicPartition{letter.Topic, letter.Partition}
	}
	return TopicPartition{letter.Topic, partitioner.Murmur2([]byte(letter.Key), count)}
}

// newestOf returns nil if a letter may return whatever its key's value is.
func (r *redrive) newestOf(letter *Letter) *newestValues {
	if !r.compacted[letter.Topic] || r.options.ReplaceNewer {
		return nil
	}
	target := r.targetOf(letter)
	if r.newest[target] == nil {
		r.newest[target] = newNewestValues()
	}
	return r.newest[target]
}

// readNewest reads what the compacted partitions of some letters have got since the last call.
func (r *redrive) readNewest(ctx context.Context, letters []returning) error {
	isRead := map[*newestValues]bool{nil: true}
	for i := range letters {
		if !letters[i].isOpen() {
			continue
		}
		values, target := r.newestOf(&letters[i].Letter), letters[i].Letter
		if isRead[values] {
			continue
		}
		isRead[values] = true
		err := r.readPartition(ctx, r.targetOf(&target), values)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			values.refusal = fmt.Errorf("%s is compacted, and the check for newer values needs READ on it: "+
				"add an ACL, or skip the check with --replace-newer", target.Topic)
		} else if err != nil {
			return fault.WithRemedy(err)
		}
	}
	return nil
}

func (r *redrive) readPartition(ctx context.Context, at TopicPartition, v *newestValues) error {
	var stable, written *offsets.Bounds
	err := r.client.persist(ctx, func(ctx context.Context) (err error) {
		stable, err = offsets.ListBounds(ctx, r.admin, true, at.Topic)
		if err == nil {
			written, err = offsets.ListBounds(ctx, r.admin, false, at.Topic)
		}
		if err != nil {
			return err
		}
		return cmp.Or(stable.Problem(at.Partition), written.Problem(at.Partition))
	})
	if err != nil {
		return err
	}
	read := func(start, end int64, isCommitted bool, visit func(*kgo.Record) error) error {
		return logscan.Read(ctx, r.client.producer, logscan.Request{Topic: at.Topic, Committed: isCommitted,
			Spans: []logscan.Span{{Partition: at.Partition, Start: start, End: end}}, SkipDeleted: true,
			Bound: r.client.bound}, visit)
	}
	end := stable.In(stable.End, at.Partition)
	if !v.isRead {
		v.start = stable.In(stable.Start, at.Partition)
		v.first = min(max(v.first, v.start), end)
		v.next = v.first
	}
	err = read(v.next, end, true, v.observe)
	if err == nil && !v.isRead && v.lacksOriginals() {
		err = read(v.start, v.first, true, v.observe)
	}
	if err != nil {
		return err
	}
	v.isRead = true
	v.next = end
	v.open = map[digest]bool{}
	return read(end, written.In(written.End, at.Partition), false, func(record *kgo.Record) error {
		key := digestOf(record.Key)
		if _, isOriginal := v.originals[record.Offset]; !isOriginal {
			v.open[key] = true
		}
		return nil
	})
}

var errOpenValue = errors.New("an open transaction may have a newer value of its key")

// spareNewer takes a letter's record away if it would replace a newer value.
func (r *redrive) spareNewer(l *returning) {
	values := r.newestOf(&l.Letter)
	switch {
	case values == nil:
		return
	case values.refusal != nil:
		l.Err = values.refusal
	case values.isCompactedAway(l.Offset), l.record != nil && values.supersedes(l.record, l.Offset):
		l.Err = nil
		l.Superseded = true
	case l.record != nil && values.open[digestOf(l.record.Key)]:
		l.Err = errOpenValue
	default:
		return
	}
	l.record = nil
}
