package admin

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A sample has at most sampleRecords and sampleBytes, and one batch more.
const (
	sampleRecords = 2000
	sampleBytes   = 1 << 20
)

// readNewest returns some of the newest records of a partition. They do not count as traffic.
func (c *Client) readNewest(ctx context.Context, s Partition) ([]*kgo.Record, error) {
	leader := c.kafka.Broker(int(s.Leader))
	id, err := readableTopic(ctx, leader, s.Topic)
	if err != nil {
		return nil, err
	}
	start, startErr := offsetAt(ctx, leader, s, -2)
	end, err := offsetAt(ctx, leader, s, -1)
	if err := cmp.Or(startErr, err); err != nil {
		return nil, err
	}
	from := max(start, end-sampleRecords)
	fetched, err := probePartition(ctx, leader, s, id, from)
	if err != nil {
		return nil, err
	}
	return decodeSample(*fetched, from)
}

// decodeSample decodes one batch after the other, so that compressed ones cannot make it large.
func decodeSample(fetched kmsg.FetchResponseTopicPartition, from int64) (records []*kgo.Record, err error) {
	decoded := 0
	for rest := fetched.RecordBatches; len(rest) >= batchHeaderSize && len(records) < sampleRecords && decoded < timedBytesMax; {
		size := min(int64(len(rest)), batchLengthEnd+int64(binary.BigEndian.Uint32(rest[batchLengthAt:])))
		if binary.BigEndian.Uint32(rest[batchCountAt:]) > timedRecordsMax {
			break
		}
		fetched.RecordBatches = rest[:size]
		rest = rest[size:]
		batch, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: from}, &fetched, boundedDecompressor(), nil)
		if batch.Err != nil {
			return nil, fmt.Errorf("decode the newest records: %w", batch.Err)
		}
		for _, r := range batch.Records {
			decoded += len(r.Key) + len(r.Value)
		}
		records = append(records, batch.Records...)
	}
	return records, nil
}

// readableTopic returns the ID of a topic if the user may read it. Asking adds no refusal to the
// audit log, as a fetch would.
func readableTopic(ctx context.Context, from kmsg.Requestor, topic string) (id [16]byte, err error) {
	q := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, IncludeTopicAuthorizedOperations: true}
	r, err := q.RequestWith(ctx, from)
	switch {
	case err != nil:
		return id, err
	case len(r.Topics) != 1:
		return id, kerr.UnknownTopicOrPartition
	case !rightsOf(r.Topics[0].AuthorizedOperations).Allow(kmsg.ACLOperationRead):
		return id, kerr.TopicAuthorizationFailed
	}
	return r.Topics[0].TopicID, kerr.ErrorForCode(r.Topics[0].ErrorCode)
}

// offsetAt returns the offset for a timestamp of ListOffsets.
func offsetAt(ctx context.Context, leader kmsg.Requestor, s Partition, timestamp int64) (int64, error) {
	q := listOffsetsRequest([]partitionRef{{s.Topic, s.Partition}}, false, func(partitionRef) int64 { return timestamp })
	r, err := q.RequestWith(ctx, leader)
	switch {
	case err != nil:
		return 0, err
	case len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1:
		return 0, kerr.UnknownTopicOrPartition
	}
	return r.Topics[0].Partitions[0].Offset, kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

// probePartition fetches from an offset without waiting.
func probePartition(ctx context.Context, leader kmsg.Requestor, s Partition, id [16]byte, offset int64) (
	*kmsg.FetchResponseTopicPartition, error,
) {
	p := partitionRef{s.Topic, s.Partition}
	q := probeRequest([]partitionRef{p}, map[string][16]byte{s.Topic: id}, map[partitionRef]int64{p: offset}, false, sampleBytes)
	r, err := q.Send(ctx, leader)
	if len(r.Parts) != 1 {
		return nil, cmp.Or(err, error(kerr.UnknownTopicOrPartition))
	}
	return r.Parts[0].FetchResponseTopicPartition, kerr.ErrorForCode(r.Parts[0].ErrorCode)
}
