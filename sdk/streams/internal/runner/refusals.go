package runner

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

const (
	// limitsLifetime is how long a topic's refusals count, since its settings can change.
	limitsLifetime = time.Minute
	// ownRecordBytes is the size below which a dead letter cannot be shortened for sure.
	ownRecordBytes = 1024
)

// refusal is the error for a batch that a topic would refuse again.
type refusal struct {
	error
	// first is the first record of the batch.
	first *kgo.Record
	// records are all that the transaction has for the topic.
	records []*kgo.Record
}

func (r *refusal) Unwrap() error { return r.error }

// topicLimits has what topics have refused. The committer writes it, and tasks read it.
type topicLimits struct {
	byTopic atomic.Pointer[map[string]expiringLimits]
}

type expiringLimits struct {
	task.Limits
	until time.Time
}

func (t *topicLimits) get(topic string) task.Limits {
	if all := t.byTopic.Load(); all != nil {
		if l, found := (*all)[topic]; found && time.Now().Before(l.until) {
			return l.Limits
		}
	}
	return task.Limits{}
}

func (t *topicLimits) set(topic string, l task.Limits, lifetime time.Duration) {
	all := map[string]expiringLimits{}
	if before := t.byTopic.Load(); before != nil {
		maps.Copy(all, *before)
	}
	all[topic] = expiringLimits{l, time.Now().Add(lifetime)}
	t.byTopic.Store(&all)
}

// inquiry finds the cause of a refusal, so that the next attempt has smaller batches, or dead
// letters in place of the refused records.
//
// A refusal names no record, and the user may lack the right to read the topic's settings. So it
// sends some of the records again, each alone in a transaction that is aborted.
type inquiry struct {
	*refusal
	producer *producer
	limits   task.Limits
	// failure is the first error that was no answer to a probe.
	failure error
}

// adapt takes a refusal. It returns a fatal error if no later attempt can succeed. It can leave a
// transaction open.
func (p *producer) adapt(r *refusal) error {
	s, topic := p.session, r.first.Topic
	q := &inquiry{refusal: r, producer: p, limits: s.limits.get(topic)}
	// No step can fail in place of a letter or a position.
	own := topic == s.config.DeadLetters || topic == s.layout.lateRecords || topic == manifest.TopicOf(s.plan.App)
	curable := false
	switch {
	case fault.TooLarge(r):
		size := q.findSize()
		curable = size == 0 || !own || size >= ownRecordBytes
	case own || p.changelogs[topic]:
	case errors.Is(r, kerr.InvalidRecord):
		curable = q.findKey()
	case errors.Is(r, kerr.InvalidTimestamp):
		q.findTimes()
		curable = true // a time that was ahead can be accepted by now
	}
	if q.failure != nil {
		return q.failure
	}
	if !curable {
		return fatal(r.error)
	}
	s.limits.set(topic, q.limits, limitsLifetime+s.config.CommitInterval)
	return r
}

// findSize returns the size of the smallest record that is refused alone. If there is none, it
// halves the topic's batches and returns 0.
func (q *inquiry) findSize() int {
	slices.SortFunc(q.records, func(a, b *kgo.Record) int { return cmp.Compare(task.SizeOf(b), task.SizeOf(a)) })
	smallest := q.lastRefused(q.records, fault.TooLarge)
	if smallest == nil && fault.TooLarge(q.probe(q.first)) { // a larger one is compressed better
		smallest = q.first
	}
	if smallest != nil {
		q.limits.TooLarge = max(task.SizeOf(smallest), 1)
		return q.limits.TooLarge
	}
	if q.failure == nil {
		q.producer.halveBatches(q.first.Topic, q.records)
	}
	return 0
}

// findKey reports whether the topic refuses records without a key.
func (q *inquiry) findKey() bool {
	i := slices.IndexFunc(q.records, func(r *kgo.Record) bool { return r.Key == nil })
	q.limits.NeedsKey = i >= 0 && errors.Is(q.probe(q.records[i]), kerr.InvalidRecord)
	return q.limits.NeedsKey
}

// findTimes finds the refused times that are nearest to the present.
func (q *inquiry) findTimes() {
	isRefusal := func(err error) bool { return errors.Is(err, kerr.InvalidTimestamp) }
	slices.SortFunc(q.records, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	present, _ := slices.BinarySearchFunc(q.records, time.Now(), func(r *kgo.Record, now time.Time) int { return r.Timestamp.Compare(now) })
	past, future := q.records[:present], q.records[present:]
	if r := q.lastRefused(past, isRefusal); r != nil {
		q.limits.TooEarly = r.Timestamp
	}
	slices.Reverse(future)
	if r := q.lastRefused(future, isRefusal); r != nil {
		q.limits.TooLate = r.Timestamp
	}
}

// lastRefused searches records of which the refused ones come first. It returns nil if the first
// is accepted.
func (q *inquiry) lastRefused(records []*kgo.Record, isRefusal func(error) bool) *kgo.Record {
	// The search goes backwards, so a range has a refused record if its last one is refused.
	var last *kgo.Record
	for search := txn.NewSearch(len(records)); !search.Done(); {
		_, to := search.Range()
		r := records[len(records)-to]
		if r != last && isRefusal(q.probe(r)) {
			last = r
		}
		if search.Report(r == last) {
			break
		}
	}
	return last
}

// probe returns the topic's refusal of a record, or nil.
func (q *inquiry) probe(r *kgo.Record) error {
	if q.failure != nil {
		return nil
	}
	err := q.producer.writeAlone(&kgo.Record{Topic: r.Topic, Partition: q.first.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers,
		Timestamp: r.Timestamp})
	if err == nil || fault.Refused(err) {
		return err
	}
	q.failure = fault.ExplainWrite(r.Topic, err)
	return nil
}

// writeAlone aborts the open transaction, and writes a record in a new one.
func (p *producer) writeAlone(r *kgo.Record) error {
	ctx, cancel := context.WithTimeout(p.session.alive, transactionTimeout)
	defer cancel()
	if err := p.reconnect(ctx); err != nil {
		return err
	}
	if err := p.Begin(ctx); err != nil {
		return err
	}
	return p.send(ctx, []*kgo.Record{r})
}

// halveBatches takes the records of a topic that has refused a batch of them.
func (p *producer) halveBatches(topic string, records []*kgo.Record) {
	bytes := 0
	for _, r := range records {
		bytes += bytesInBatch(r)
	}
	clientMax, _ := p.session.client.Kafka().OptValue(kgo.ProducerBatchMaxBytes).(int32)
	p.batchBytes[topic] = max(min(bytes, cmp.Or(p.batchBytes[topic], int(clientMax)))/2, 1)
}

func bytesInBatch(r *kgo.Record) int {
	const fixedPart = 16
	return fixedPart + task.SizeOf(r)
}
