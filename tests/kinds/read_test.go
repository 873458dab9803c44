//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// read returns the committed records of a topic, partition by partition. It fetches with the shared
// client, because a new consumer would have to log in at every node.
func (e endpoints) read(ctx context.Context, topic string) (all []*kgo.Record, err error) {
	described, err := e.describe(ctx, topic)
	if err != nil {
		return nil, err
	}
	starts, err := kadm.NewClient(e.admin).ListStartOffsets(ctx, topic)
	if err := cmp.Or(err, starts.Error()); err != nil {
		return nil, fmt.Errorf("the start of %s: %w", topic, err)
	}
	for _, p := range described.Partitions {
		from := kgo.ProcessFetchPartitionOpts{Topic: topic, Partition: p.Partition,
			Offset: starts[topic][p.Partition].Offset, IsolationLevel: kgo.ReadCommitted()}
		records, err := readPartition(ctx, e.admin.Broker(int(p.Leader)), described.TopicID, from)
		if err != nil {
			return nil, fmt.Errorf("reading %s/%d: %w", topic, p.Partition, err)
		}
		all = append(all, records...)
	}
	return all, nil
}

// describe returns the current metadata of a topic.
func (e endpoints) describe(ctx context.Context, topic string) (*kmsg.MetadataResponseTopic, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	r, err := q.RequestWith(ctx, e.admin)
	if err == nil {
		err = kerr.ErrorForCode(r.Topics[0].ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("describing %s: %w", topic, err)
	}
	return &r.Topics[0], nil
}

func readPartition(ctx context.Context, leader *kgo.Broker, id [16]byte,
	from kgo.ProcessFetchPartitionOpts) (all []*kgo.Record, err error) {
	for {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = from.Partition
		p.FetchOffset = from.Offset
		p.PartitionMaxBytes = 1 << 20
		q := kmsg.NewPtrFetchRequest()
		q.IsolationLevel = 1
		q.MinBytes = 1
		q.MaxWaitMillis = 50
		q.Topics = []kmsg.FetchRequestTopic{
			{Topic: from.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		r, err := q.RequestWith(ctx, leader)
		if err != nil {
			return nil, err
		}
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
			return nil, fmt.Errorf("a response without the partition, with error code %d", r.ErrorCode)
		}
		fetched, next := kgo.ProcessFetchPartition(from, &r.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		all = append(all, fetched.Records...)
		if fetched.Err != nil || next >= fetched.LastStableOffset {
			return all, fetched.Err
		}
		from.Offset = next
	}
}

// idOf returns the ID that is a record's value, or 0, which no ledger has.
func idOf(r *kgo.Record) int {
	id, _ := strconv.Atoi(string(r.Value))
	return id
}

func idsOf(records []*kgo.Record) (ids []int) {
	for _, r := range records {
		ids = append(ids, idOf(r))
	}
	return ids
}
