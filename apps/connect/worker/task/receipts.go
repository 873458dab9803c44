package task

import (
	"context"
	"encoding/base64"
	"errors"
	"hash/crc32"
	"iter"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// receipts makes those of a source's task, and checks them when it starts.
type receipts struct {
	*run
	// logs has the partitions that exist, of the topics that were described.
	logs map[connect.Partition]describedLog
}

type describedLog struct {
	topicID       state.TopicID
	leader, epoch int32
}

// contentChecksum is part of the stored format.
func contentChecksum(r *kgo.Record) uint32 {
	return crc32.Update(crc32.Checksum(r.Key, castagnoli()), castagnoli(), r.Value)
}

// recordsFor returns the receipts for the records of a transaction, which the brokers must have
// acknowledged. written has the newest first.
func (s *receipts) recordsFor(ctx context.Context, written iter.Seq2[int, *kgo.Record]) ([]*kgo.Record, error) {
	last := map[connect.Partition]*kgo.Record{}
	for _, r := range written {
		if p := (connect.Partition{Topic: r.Topic, Number: r.Partition}); last[p] == nil && r.Offset >= 0 {
			last[p] = r
		}
	}
	var all []*kgo.Record
	for p, r := range last {
		if err := s.awaitLog(ctx, p, maps.Keys(last)); err != nil {
			return nil, err
		}
		receipt := state.Receipt{Task: s.id.Task, Partition: p, Home: s.home(p), Offset: r.Offset,
			Checksum: contentChecksum(r), Millis: r.Timestamp.UnixMilli()}
		all = append(all, s.env.Offsets.ReceiptRecord(s.id.Connector, receipt, false))
	}
	return all, nil
}

// awaitLog describes some partitions until p is known. A broker can lack a new one for a moment.
func (s *receipts) awaitLog(ctx context.Context, p connect.Partition, all iter.Seq[connect.Partition]) error {
	const attempts = 20
	for attempt := 0; !s.exists(p); attempt++ {
		if attempt == attempts || (attempt > 0 && !delay.For(ctx, restartBackoff.Min)) {
			return fault.Explain(p.String(), kerr.UnknownTopicOrPartition)
		}
		if _, err := s.describe(ctx, all); err != nil {
			return err
		}
	}
	return nil
}

// describe adds the topics of at least one partition to logs. refused has the errors of topics that
// may exist.
func (s *receipts) describe(ctx context.Context, of iter.Seq[connect.Partition]) (refused map[string]error, err error) {
	var topics []kmsg.MetadataRequestTopic
	isNamed := map[string]bool{}
	for p := range of {
		if !isNamed[p.Topic] {
			isNamed[p.Topic] = true
			topics = append(topics, kmsg.MetadataRequestTopic{Topic: &p.Topic})
		}
	}
	response, err := anynode.Hedge(ctx, func(ctx context.Context) (*kmsg.MetadataResponse, error) {
		return (&kmsg.MetadataRequest{Topics: topics}).RequestWith(ctx, s.env.Cluster.Kafka)
	})
	if err != nil {
		return nil, fault.Explain("the topics", err)
	}
	refused = map[string]error{}
	for _, t := range response.Topics {
		err := kerr.ErrorForCode(t.ErrorCode)
		if t.Topic == nil || errors.Is(err, kerr.UnknownTopicOrPartition) {
			continue
		}
		refused[*t.Topic] = err
		for _, at := range t.Partitions {
			p := connect.Partition{Topic: *t.Topic, Number: at.Partition}
			s.logs[p] = describedLog{t.TopicID, at.Leader, at.LeaderEpoch}
		}
	}
	return refused, nil
}

func (s *receipts) exists(p connect.Partition) bool {
	_, exists := s.logs[p]
	return exists
}

func (s *receipts) home(p connect.Partition) state.Home {
	home := state.Home{Cluster: s.clusterID}
	if log, exists := s.logs[p]; exists {
		home.TopicID = base64.RawURLEncoding.EncodeToString(log.topicID[:])
		home.Epoch = log.epoch
	}
	return home
}

// newestFirst returns the records of some batches, each with its index in its batch.
func newestFirst(batches []*encoded) iter.Seq2[int, *kgo.Record] {
	return func(yield func(int, *kgo.Record) bool) {
		for b := len(batches) - 1; b >= 0; b-- {
			for i := len(batches[b].records) - 1; i >= 0; i-- {
				if !yield(i, &batches[b].records[i]) {
					return
				}
			}
		}
	}
}
