package task

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// mergedFetchWait is short, since a resumed partition waits for the running fetch of the others.
	mergedFetchWait = 200 * time.Millisecond
	queueBytesMin   = 32 << 10
	// stallTime is how long a merge waits for a partition before the task examines and reports that.
	stallTime = 2 * time.Second
	// examineTimeout limits a request that the next step can repeat.
	examineTimeout = 10 * time.Second
)

var errHasRecords = errors.New("the log has further records")

// merges has the topics that a task reads in one order.
type merges struct {
	byTopic map[string]*mergedTopic
	// queueBytes is the size of a partition's fetch. Fetching pauses while twice as much waits.
	queueBytes int
	// hasMore is set if records are ready without a further fetch.
	hasMore bool
	recent  recentKeys
}

type mergedTopic struct {
	*merge
	isPaused []bool
	// moved is when the merge last gave a record or had none, and probed when it was last examined.
	moved, probed time.Time
}

func newMerges(l *ledger) merges {
	all := merges{byTopic: map[string]*mergedTopic{}, queueBytes: fetchBytes}
	for name, topic := range l.topics {
		if !l.isOrdered || topic.Partitions < 2 || l.places[connect.Partition{Topic: name}] == nil {
			continue
		}
		from := make([]int64, topic.Partitions)
		for number := range topic.Partitions {
			from[number] = l.places[connect.Partition{Topic: name, Number: number}].read
		}
		all.byTopic[name] = &mergedTopic{merge: newMerge(from), isPaused: make([]bool, len(from)), moved: time.Now()}
		all.queueBytes = min(all.queueBytes, max(fetchBytes/2/len(from), queueBytesMin))
	}
	return all
}

// queue returns nil for a partition that is not merged.
func (all *merges) queue(p connect.Partition) *queue {
	if m := all.byTopic[p.Topic]; m != nil && uint(p.Number) < uint(len(m.queues)) {
		return m.queues[p.Number]
	}
	return nil
}

// lastWaiting returns the newest record of a partition that waits for its turn, or nil.
func (all *merges) lastWaiting(p connect.Partition) *kgo.Record {
	if q := all.queue(p); q != nil && len(q.records) > 0 {
		return q.records[len(q.records)-1]
	}
	return nil
}

// decodeMerged adds the records whose turn has come to those for the sink.
func (s *sinkRun) decodeMerged(reading context.Context) error {
	if len(s.merges.byTopic) == 0 {
		return nil
	}
	s.beginRounds(reading)
	s.merges.hasMore = false
	waiting := ""
	for name, m := range s.merges.byTopic {
		count := 0
		for ; s.ending == nil && len(s.records) < putRecordsMax; count++ {
			r := m.next()
			if r == nil {
				break
			}
			s.checkKeyOrder(r)
			p := connect.Partition{Topic: name, Number: r.Partition}
			if err := s.decodeFetched(p, s.places[p], r); err != nil {
				return err
			}
		}
		q, needsRound := m.first(), m.needsRound()
		switch isReady := q != nil && len(q.records) > 0; {
		case isReady, count > 0, q == nil && !needsRound:
			m.moved = time.Now()
			s.merges.hasMore = s.merges.hasMore || isReady || needsRound
		case time.Since(m.moved) >= stallTime:
			waiting = s.examineStall(reading, name, m)
		}
	}
	s.report.setDetail("waiting for order", waiting)
	if !s.merges.hasMore {
		s.pauseFullQueues()
	}
	return nil
}

// beginRounds leaves a topic waiting if the end of one of its partitions is unknown.
func (s *sinkRun) beginRounds(ctx context.Context) {
	var names []string
	for name, m := range s.merges.byTopic {
		if m.needsRound() {
			names = append(names, name)
		}
	}
	if names == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, examineTimeout)
	defer cancel()
	listed, _ := s.env.Cluster.Admin.ListEndOffsets(ctx, names...)
	for _, name := range names {
		m := s.merges.byTopic[name]
		var ends []int64
		for _, q := range m.queues {
			if end, isListed := listed.Lookup(name, q.partition); isListed && end.Err == nil {
				ends = append(ends, end.Offset)
			}
		}
		if len(ends) == len(m.queues) {
			m.beginRound(ends)
		}
	}
}

// examineStall returns what a merge waits for. It passes the partitions whose last records
// compaction has removed, since the consumer never shows that it has reached their ends.
func (s *sinkRun) examineStall(ctx context.Context, topic string, m *mergedTopic) string {
	if m.first() == nil {
		return "a partition of " + topic + " is unavailable, and the others wait for it"
	}
	ctx, cancel := context.WithTimeout(ctx, examineTimeout)
	defer cancel()
	for q := m.first(); q != nil && len(q.records) == 0; q = m.first() {
		p := connect.Partition{Topic: topic, Number: q.partition}
		reason := fmt.Sprintf("%s is slow or has an open transaction, and the other partitions wait for it", p)
		if time.Since(m.probed) < stallTime {
			return reason
		}
		rest := logscan.Request{Topic: topic,
			Spans: []logscan.Span{{Partition: p.Number, Start: q.fetched, End: q.end}}}
		if logscan.Read(ctx, s.env.Cluster.Kafka, rest, func(*kgo.Record) error { return errHasRecords }) != nil {
			m.probed = time.Now()
			return reason
		}
		q.fetched = q.end
		s.merges.hasMore = true
	}
	return ""
}

func (s *sinkRun) pauseFullQueues() {
	changed := map[bool]map[string][]int32{false: {}, true: {}}
	for name, m := range s.merges.byTopic {
		for i, q := range m.queues {
			if isFull := q.bytes > 2*s.merges.queueBytes; isFull != m.isPaused[i] {
				m.isPaused[i] = isFull
				changed[isFull][name] = append(changed[isFull][name], q.partition)
			}
		}
	}
	if len(changed[true]) > 0 {
		s.consumer.PauseFetchPartitions(changed[true])
	}
	if len(changed[false]) > 0 {
		s.consumer.ResumeFetchPartitions(changed[false])
	}
}

// checkKeyOrder reports the first record that follows a newer one of its key in another partition.
// A merge cannot prevent that if the timestamps within a partition go back or stand still.
func (s *sinkRun) checkKeyOrder(r *kgo.Record) {
	if s.hasDisorder || r.Key == nil || r.Attrs.IsControl() || !s.merges.recent.add(r) {
		return
	}
	s.hasDisorder = true
	s.log.Warn("a key has a newer record in another partition, which the sink has got first",
		"topic", r.Topic, "partition", r.Partition, "offset", r.Offset)
	s.report.setDetail("keys out of order", fmt.Sprintf("offset %d of %s/%d follows a record of its key in another "+
		"partition that is no older, so rows can be outdated: send them again", r.Offset, r.Topic, r.Partition))
}

// recentKeys has the last record of some keys. A key takes the slot of an earlier key.
type recentKeys struct {
	seed  maphash.Seed
	slots []recentKey
}

type recentKey struct {
	hash      uint64
	millis    int64
	partition int32
}

// add reports whether the key's last record was no older, and in another partition.
func (k *recentKeys) add(r *kgo.Record) bool {
	const slots = 1 << 15
	if k.slots == nil {
		*k = recentKeys{seed: maphash.MakeSeed(), slots: make([]recentKey, slots)}
	}
	own := recentKey{maphash.Bytes(k.seed, r.Key) + maphash.String(k.seed, r.Topic)<<1, r.Timestamp.UnixMilli(),
		r.Partition}
	last := k.slots[own.hash%slots]
	k.slots[own.hash%slots] = own
	return last.hash == own.hash && last.partition != own.partition && last.millis >= own.millis
}
