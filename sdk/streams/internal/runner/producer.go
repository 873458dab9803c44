package runner

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/internal/client/txn"
)

// transactionTimeout is how long the transaction of a copy that has died holds up readers. A
// transaction begins when its records are complete, so the time of operators does not count.
const transactionTimeout = 10 * time.Second

// producer sends the requests of a committer.
type producer struct {
	session *session
	// kafka is nil unless the coordinator has ended all earlier transactions of the copy.
	kafka *kgo.Client
	kill  context.CancelFunc
	// id and epoch are those with which the open transaction began. franz-go can take a new epoch
	// by itself, which aborts the records so far. The offsets must then be refused.
	id    int64
	epoch int16
	// changelogs has the names of the changelog topics.
	changelogs map[string]bool
	// batchBytes limits the batches of the topics that have refused a larger one.
	batchBytes map[string]int
}

func newProducer(s *session) producer {
	p := producer{session: s, changelogs: map[string]bool{}, batchBytes: map[string]int{}}
	for _, store := range s.plan.Stores {
		p.changelogs[store.Changelog(s.plan.App)] = true
	}
	return p
}

// open makes a client with a new producer epoch.
func (p *producer) open(ctx context.Context) error {
	s := p.session
	alive, kill := context.WithCancel(s.alive)
	kafka, err := s.client.NewKafka(kgo.WithContext(alive), kgo.TransactionalID(s.copyName()), kgo.TransactionTimeout(transactionTimeout),
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(math.MaxInt32), kgo.MaxBufferedBytes(0), kgo.WithLogger(nil),
		kgo.RecordPartitioner(partitioner{p.changelogs, manifest.TopicOf(s.plan.App)}),
		kgo.MetadataMinAge(100*time.Millisecond), // a transaction cannot wait long for a new leader
		txn.OneAttempt(func(int16) time.Duration { return transactionTimeout }))
	if err != nil {
		kill()
		return fatal(fmt.Errorf("the client's options do not fit transactions: %w", err))
	}
	p.kafka = kafka
	p.kill = kill
	ctx, cancel := context.WithTimeout(ctx, transactionTimeout)
	defer cancel()
	if _, _, err := kafka.ProducerID(ctx); err != nil {
		p.close()
		return fault.Explain("transactional ID "+s.copyName(), err)
	}
	return nil
}

// begin begins a transaction.
func (p *producer) begin(ctx context.Context) (err error) {
	if err := p.kafka.BeginTransaction(); err != nil {
		return err
	}
	p.id, p.epoch, err = p.kafka.ProducerID(ctx)
	return err
}

func (p *producer) close() {
	if p.kafka != nil {
		p.kill()
		p.kafka.Close()
		p.kafka = nil
	}
}

// partitioner keeps the partitions of changelog records and positions, and hashes other keys as
// Java does, whatever the user's client would do.
type partitioner struct {
	changelogs map[string]bool
	manifest   string
}

// ForTopic implements kgo.Partitioner.
func (p partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	if p.changelogs[topic] || topic == p.manifest {
		return kgo.ManualPartitioner().ForTopic(topic)
	}
	return kgo.StickyKeyPartitioner(nil).ForTopic(topic)
}

// write returns when the brokers have the records of all batches, or one has failed. It raises the
// ends of the changelogs.
func (p *producer) write(ctx context.Context, batches []*batch) error {
	var all []*kgo.Record
	lastOf := map[*changelogWrite]*kgo.Record{}
	now := time.Now()
	for _, b := range batches {
		all = append(all, b.Outputs...)
		all = append(all, p.session.positionRecords(b, now)...)
		for i, writes := range b.Writes {
			records := make([]kgo.Record, len(writes))
			all = slices.Grow(all, len(writes))
			for j, w := range writes {
				records[j] = kgo.Record{Topic: b.changelogs[i].topic.Name, Partition: b.task.Partition, Key: w.Key, Value: w.Value, Timestamp: now}
				all = append(all, &records[j])
			}
			if len(records) > 0 {
				lastOf[&b.changelogs[i]] = &records[len(records)-1]
			}
		}
	}
	if err := p.send(ctx, all); err != nil {
		return err
	}
	for changelog, last := range lastOf {
		if last.Offset < changelog.end { // a broker that has found a duplicate need not know its offset
			return fmt.Errorf("%s has stored a record at the offset %d, before its end %d", last.Topic, last.Offset, changelog.end)
		}
		changelog.end = last.Offset + 1
		changelog.last = fingerprintOf(last)
	}
	return nil
}

// send returns when the brokers have the records, or one has failed.
func (p *producer) send(ctx context.Context, records []*kgo.Record) error {
	w := txn.NewWriter(ctx, p.kafka, func(first *kgo.Record, err error) error {
		return writeError(first, p.session.client.WithReason(first, err), records)
	})
	// franz-go's own limit for batches would also refuse a larger record that the topic takes.
	unflushed := map[string]int{}
	for _, r := range records {
		if limit := p.batchBytes[r.Topic]; limit > 0 {
			if unflushed[r.Topic]+bytesInBatch(r) > limit {
				w.Flush()
				clear(unflushed)
			}
			unflushed[r.Topic] += bytesInBatch(r)
		}
		w.Produce(r)
	}
	return w.Wait()
}

// writeError returns a *refusal if one of the records would be refused again.
func writeError(first *kgo.Record, err error, records []*kgo.Record) error {
	explained := fault.ExplainWrite(first.Topic, err)
	if !fault.Refused(err) {
		return explained
	}
	ofTopic := slices.DeleteFunc(slices.Clone(records), func(r *kgo.Record) bool { return r.Topic != first.Topic })
	return &refusal{explained, first, ofTopic}
}

// addOffsets makes the group's offsets a part of the transaction.
func (p *producer) addOffsets(ctx context.Context) error {
	request := &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.session.copyName(), ProducerID: p.id, ProducerEpoch: p.epoch,
		Group: p.session.plan.App}
	for failures := 1; ; failures++ {
		err := txn.AddOffsets(ctx, p.kafka, request)
		if !errors.Is(err, kerr.ConcurrentTransactions) || ctx.Err() != nil {
			return fault.Explain("group "+request.Group, err)
		}
		pause(ctx, failures)
	}
}

// sendOffsets adds the offsets of batches to the open transaction.
func (p *producer) sendOffsets(ctx context.Context, id identity, batches []*batch) error {
	s := p.session
	request := kmsg.NewPtrTxnOffsetCommitRequest()
	request.TransactionalID = s.copyName()
	request.Group = s.plan.App
	request.MemberID = id.memberID
	request.InstanceID = id.instanceID
	request.Generation = id.generation
	request.ProducerID = p.id
	request.ProducerEpoch = p.epoch
	places := map[string]int{}
	for _, b := range batches {
		mark := b.bookmark()
		for topic, offset := range b.offsets {
			if _, listed := places[topic]; !listed {
				places[topic] = len(request.Topics)
				request.Topics = append(request.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: topic, TopicID: s.layout.topics[topic].ID})
			}
			t := &request.Topics[places[topic]]
			t.Partitions = append(t.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{Partition: b.task.Partition, Offset: offset,
				LeaderEpoch: -1, Metadata: new(mark.metadata(s.layout.topics[topic], offset))})
		}
	}
	return txn.CommitOffsets(ctx, p.kafka, request)
}
