package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

// compactedTopic follows a topic to which a round returns letters.
//
// Every record before a returned one is read before that is committed. A producer can write a key
// just after its letter was checked, and the returned record would then replace that value. So a
// transaction writes its records, reads the topic up to them, and aborts if a key has changed.
type compactedTopic struct {
	name string
	// targets has the partitions that get letters, and targetsOf those of each key. That is nil
	// until they are read.
	targets   map[int32]*newestValues
	targetsOf map[digest][]*newestValues
	// Each partition's committed records are read up to stable, and all records up to written.
	stable, written map[int32]int64
	// recent has the letters' keys that occur between these offsets. A key is true if it has a record
	// outside any transaction, which cannot be aborted.
	recent map[digest]bool
	// refusal is set if the user may not read the topic.
	refusal error
}

// observe takes a committed record of any partition.
func (t *compactedTopic) observe(r *kgo.Record) error {
	key, own := digestOf(r.Key), t.targets[r.Partition]
	for _, v := range t.targetsOf[key] {
		if v != own {
			v.observeElsewhere(key, r)
		}
	}
	if own == nil || r.Offset < own.next {
		return nil
	}
	return own.observe(r)
}

// observeRecent takes a record that may not be committed.
func (t *compactedTopic) observeRecent(r *kgo.Record) {
	if own := t.targets[r.Partition]; own != nil {
		if _, isOriginal := own.originals[r.Offset]; isOriginal {
			own.unstable[r.Offset] = true
			return
		}
	}
	if key := digestOf(r.Key); t.targetsOf[key] != nil {
		t.recent[key] = t.recent[key] || !r.Attrs.IsTransactional()
	}
}

// targetOf returns the partition to which a letter returns.
func (r *redrive) targetOf(letter *Letter) int32 {
	count := int32(r.partitions[letter.Topic])
	if 0 <= letter.Partition && letter.Partition < count {
		return letter.Partition
	}
	return partitioner.Murmur2([]byte(letter.Key), count)
}

// expectNewer adds a letter to the round's compacted topics, unless it returns in any case.
func (r *redrive) expectNewer(l foundLetter) {
	if !r.compacted[l.Topic] || r.options.ReplaceNewer {
		return
	}
	if r.followed[l.Topic] == nil {
		r.followed[l.Topic] = &compactedTopic{name: l.Topic, targets: map[int32]*newestValues{}}
	}
	targets, partition := r.followed[l.Topic].targets, r.targetOf(&l.Letter)
	if targets[partition] == nil {
		targets[partition] = newNewestValues()
	}
	targets[partition].expect(l.from.Key, l.Offset)
}

// eachFollowed calls read for the compacted topics of the letters that may still return.
func (r *redrive) eachFollowed(letters []returning, read func(*compactedTopic) error) error {
	isRead := map[*compactedTopic]bool{nil: true}
	for i := range letters {
		t := r.followed[letters[i].Topic]
		if !letters[i].isOpen() || isRead[t] || t.refusal != nil {
			continue
		}
		isRead[t] = true
		if err := read(t); errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.refusal = fmt.Errorf("%s is compacted, and the check for newer values needs READ on it: "+
				"add an ACL, or skip the check with --replace-newer", t.name)
		} else if err != nil {
			return fault.WithRemedy(err)
		}
	}
	return nil
}

// readNewest reads what the compacted topics of some letters have got since the last call.
func (r *redrive) readNewest(ctx context.Context, letters []returning) error {
	return r.eachFollowed(letters, func(t *compactedTopic) error {
		if t.targetsOf == nil {
			if err := r.readTargets(ctx, t); err != nil {
				return err
			}
		}
		if err := r.readOn(ctx, t.name, t.stable, true, t.observe); err != nil {
			return err
		}
		for partition, v := range t.targets {
			v.next = max(v.next, t.stable[partition])
		}
		t.written = maps.Clone(t.stable)
		t.recent = map[digest]bool{}
		return r.readRecent(ctx, t)
	})
}

// readTargets reads the partitions that get letters, to learn the keys and times of the originals.
// It then finds the offsets from which on all partitions have to be read for these keys.
func (r *redrive) readTargets(ctx context.Context, t *compactedTopic) error {
	bounds, err := r.listBounds(ctx, t.name, true)
	if err != nil {
		return err
	}
	since := offsets.Spec{Kind: offsets.AtTime, N: math.MaxInt64}
	t.targetsOf = map[digest][]*newestValues{}
	for partition, v := range t.targets {
		v.start = bounds.In(bounds.Start, partition)
		v.next = bounds.In(bounds.End, partition)
		v.first = min(max(v.first, v.start), v.next)
		span := logscan.Span{Partition: partition, Start: v.first, End: v.next}
		err := r.readSpans(ctx, t.name, true, v.observe, span)
		if err == nil && v.lacksOriginals() {
			earlier := logscan.Span{Partition: partition, Start: v.start, End: v.first}
			err = r.readSpans(ctx, t.name, true, v.observe, earlier)
		}
		if err != nil {
			return err
		}
		for key := range v.byKey {
			t.targetsOf[key] = append(t.targetsOf[key], v)
		}
		since.N = max(min(since.N, v.relevantMillis()), 0)
	}
	timed, err := r.listBounds(ctx, t.name, true, since)
	if err != nil {
		return err
	}
	t.stable = map[int32]int64{}
	for partition, end := range bounds.End[t.name] {
		t.stable[partition] = end.Offset
		if len(t.targets) > 1 || t.targets[partition] == nil {
			t.stable[partition] = min(timed.Offset(partition, since), end.Offset)
		}
	}
	return nil
}

// readRecent reads a topic up to its high watermarks. It leaves out the redrive's own records.
func (r *redrive) readRecent(ctx context.Context, t *compactedTopic) error {
	return r.readOn(ctx, t.name, t.written, false, func(record *kgo.Record) error {
		if !r.producerIDs[record.ProducerID] {
			t.observeRecent(record)
		}
		return nil
	})
}

// readOn reads each partition of a topic from its offset in next to its end, and moves that offset.
func (r *redrive) readOn(ctx context.Context, topic string, next map[int32]int64, isCommitted bool,
	visit func(*kgo.Record) error) error {
	bounds, err := r.listBounds(ctx, topic, isCommitted)
	if err != nil {
		return err
	}
	var spans []logscan.Span
	for partition, end := range bounds.End[topic] {
		spans = append(spans, logscan.Span{Partition: partition, Start: next[partition], End: end.Offset})
	}
	if err := r.readSpans(ctx, topic, isCommitted, visit, spans...); err != nil {
		return err
	}
	for _, span := range spans {
		next[span.Partition] = max(span.Start, span.End)
	}
	return nil
}

func (r *redrive) readSpans(ctx context.Context, topic string, isCommitted bool, visit func(*kgo.Record) error,
	spans ...logscan.Span) error {
	q := logscan.Request{Topic: topic, Committed: isCommitted, Spans: spans, SkipDeleted: true, Bound: r.client.bound}
	return logscan.Read(ctx, r.client.producer, q, visit)
}

// listBounds returns the offsets of all partitions of a topic.
func (r *redrive) listBounds(ctx context.Context, topic string, isCommitted bool, places ...offsets.Spec) (
	bounds *offsets.Bounds, err error) {
	err = r.client.persist(ctx, func(ctx context.Context) (err error) {
		bounds, err = offsets.ListBounds(ctx, r.admin, isCommitted, topic, places...)
		for partition := 0; err == nil && partition < max(r.partitions[topic], len(bounds.End[topic])); partition++ {
			err = bounds.Problem(int32(partition))
		}
		return err
	})
	return bounds, err
}

var (
	errOpenValue  = errors.New("an open transaction may have a newer value of its key")
	errKeyChanged = errors.New("a key has got a newer value during the transaction")
)

// spareNewer takes a letter's record away if it would replace a newer value.
func (r *redrive) spareNewer(l *returning) {
	t := r.followed[l.Topic]
	if t == nil {
		return
	}
	values := cmp.Or(t.targets[r.targetOf(&l.Letter)], &newestValues{})
	isSuperseded, isCommitted, isRecent := values.isCompactedAway(l.Offset), false, false
	var doubt error
	if l.record != nil {
		isCommitted, isRecent = t.recent[digestOf(l.record.Key)]
		isSuperseded, doubt = values.supersedes(l.record, l.Offset, !l.headers.isSpring)
	}
	switch {
	case t.refusal != nil:
		l.Err = t.refusal
	case isCommitted, isSuperseded:
		l.Err = nil
		l.Superseded = true
	case isRecent:
		l.Err = errOpenValue
	case doubt != nil:
		l.Err = doubt
	default:
		return
	}
	l.record = nil
}

// checkUnchanged returns errKeyChanged if letters have been superseded since their last check, and
// takes their records away. The producer's transaction has written all of these records.
func (r *redrive) checkUnchanged(ctx context.Context, p *txnProducer, letters []returning) error {
	r.producerIDs[p.ID()] = true
	if err := r.eachFollowed(letters, func(t *compactedTopic) error { return r.readRecent(ctx, t) }); err != nil {
		return err
	}
	var err error
	for i := range letters {
		if l := &letters[i]; l.record != nil {
			r.spareNewer(l)
			if l.record == nil {
				err = errKeyChanged
			}
		}
	}
	return err
}
