package fetch

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Picker reads single records by their offsets, also those of aborted transactions. It keeps one
// batch, so adjacent offsets of a partition cost one request for each batch.
type Picker struct {
	Kafka        *kgo.Client
	Decompressor kgo.Decompressor
	// RecordsMax is the most records of a batch that is decoded; 0: no limit.
	RecordsMax uint32
	// Rack is that of its requests.
	Rack string

	// from is the partition of batch, and leader its node; nil after an error.
	from   Partition
	leader *kgo.Broker
	batch  []*kgo.Record
}

// Places in the header of a batch. Its length counts the bytes after that field.
const (
	batchLengthAt  = 8
	batchLengthEnd = 12
	batchMagicAt   = 16
	batchDeltaAt   = 23
	batchCountAt   = 57
	batchHeaderEnd = 61
)

// HasGap reports whether the batches of a response lack a record for an offset. They were fetched
// from next on. Batches of old formats do not show that, and count as gaps.
func HasGap(batches []byte, next int64) bool {
	for b := batches; len(b) > batchMagicAt; {
		size := batchLengthEnd + int64(binary.BigEndian.Uint32(b[batchLengthAt:]))
		if b[batchMagicAt] < 2 || size < batchHeaderEnd {
			return true
		}
		if size > int64(len(b)) { // a response can end within a batch
			break
		}
		first, count := int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint32(b[batchCountAt:])
		if first > next || count != binary.BigEndian.Uint32(b[batchDeltaAt:])+1 {
			return true
		}
		next, b = first+int64(count), b[size:]
	}
	return false
}

// At returns a record; nil if its partition does not have it.
func (p *Picker) At(ctx context.Context, topic string, partition int32, offset int64) (*kgo.Record, error) {
	if p.leader == nil || p.from.Topic != topic || p.from.Number != partition {
		if err := p.open(ctx, topic, partition); err != nil || p.leader == nil {
			return nil, err
		}
	}
	if len(p.batch) == 0 || offset < p.batch[0].Offset || offset > p.batch[len(p.batch)-1].Offset {
		if err := p.load(ctx, offset); err != nil {
			p.leader = nil
			return nil, err
		}
	}
	at, found := slices.BinarySearchFunc(p.batch, offset, func(r *kgo.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
	if !found {
		return nil, nil
	}
	return p.batch[at], nil
}

// Clone returns a record that keeps no batch in memory.
func Clone(r *kgo.Record) *kgo.Record {
	clone := *r
	clone.Key = bytes.Clone(r.Key)
	clone.Value = bytes.Clone(r.Value)
	clone.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		clone.Headers[i] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return &clone
}

// TopicID returns the id of the topic in which At has last looked.
func (p *Picker) TopicID() [16]byte { return p.from.TopicID }

// open leaves the leader nil if the topic has no such partition.
func (p *Picker) open(ctx context.Context, topic string, partition int32) error {
	p.leader = nil
	p.batch = nil
	r, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).RequestWith(ctx, p.Kafka)
	if err != nil {
		return err
	}
	if len(r.Topics) != 1 {
		return kerr.UnknownTopicOrPartition
	}
	t := &r.Topics[0]
	for _, one := range t.Partitions {
		switch {
		case one.Partition != partition:
		case one.Leader < 0:
			return kerr.LeaderNotAvailable
		default:
			p.from = Partition{Topic: topic, TopicID: t.TopicID, Number: partition, MaxBytes: 1}
			p.leader = p.Kafka.Broker(int(one.Leader))
		}
	}
	return kerr.ErrorForCode(t.ErrorCode)
}

// load fetches the batch at an offset. A broker sends the first batch of a response whole.
func (p *Picker) load(ctx context.Context, offset int64) error {
	p.batch = nil
	p.from.Offset = offset
	// The first request does not wait, because the offset may be the end of the log.
	for wait := time.Duration(0); ; wait = time.Second {
		r, err := Request{Partitions: []Partition{p.from}, Wait: wait, MaxBytes: 1, Rack: p.Rack}.Send(ctx, p.leader)
		if err != nil || len(r.Parts) != 1 {
			return cmp.Or[error](err, kerr.UnknownTopicOrPartition)
		}
		part := r.Parts[0]
		switch err := kerr.ErrorForCode(part.ErrorCode); {
		case errors.Is(err, kerr.OffsetOutOfRange):
			return nil
		case err != nil:
			return err
		case len(part.RecordBatches) > 0:
			return p.decode(part.FetchResponseTopicPartition)
		case offset >= part.HighWatermark:
			return nil
		}
		// The batch is on its way from the object store.
	}
}

func (p *Picker) decode(part *kmsg.FetchResponseTopicPartition) error {
	if b := part.RecordBatches; len(b) >= batchHeaderEnd {
		if count := binary.BigEndian.Uint32(b[batchCountAt:]); p.RecordsMax > 0 && count > p.RecordsMax {
			return fmt.Errorf("its batch has %d records, more than %d", count, p.RecordsMax)
		}
		part.RecordBatches = b[:min(int64(len(b)), batchLengthEnd+int64(binary.BigEndian.Uint32(b[batchLengthAt:])))]
	}
	options := kgo.ProcessFetchPartitionOpts{Topic: p.from.Topic, Partition: p.from.Number}
	decoded, _ := kgo.ProcessFetchPartition(options, part, p.Decompressor, nil)
	p.batch = decoded.Records
	return decoded.Err
}
