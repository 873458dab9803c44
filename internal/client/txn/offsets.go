package txn

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// Offset is what a group commits for a partition.
type Offset struct {
	Topic     string
	TopicID   [16]byte
	Partition int32
	Next      int64
	// LeaderEpoch is -1 if it is not known.
	LeaderEpoch int32
	Metadata    string
}

// Member is the identity with which offsets are committed.
type Member struct {
	ID         string
	InstanceID *string
	Generation int32
}

// NoMember commits for a group without members.
var NoMember = Member{Generation: -1}

// SendOffsets adds a group's offsets to the transaction. It can be repeated after an error. It
// waits while the coordinator completes the transaction before.
func (p *Producer) SendOffsets(ctx context.Context, group string, as Member, offsets []Offset) error {
	backoff := delay.Backoff{Min: 10 * time.Millisecond, Max: 100 * time.Millisecond}
	for failures := 1; ; failures++ {
		err := p.addGroup(ctx, group)
		if err == nil {
			err = p.commitOffsets(ctx, as, offsets)
		}
		if !errors.Is(err, kerr.ConcurrentTransactions) || !backoff.Wait(ctx, failures) {
			return err
		}
	}
}

func (p *Producer) addGroup(ctx context.Context, group string) error {
	if p.group == group {
		return nil
	}
	request := &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.config.ID, ProducerID: p.id, ProducerEpoch: p.epoch, Group: group}
	response, err := request.RequestWith(ctx, p.kafka)
	if err != nil {
		return err
	}
	if response.ErrorCode == 0 {
		p.group = group
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

func (p *Producer) commitOffsets(ctx context.Context, as Member, offsets []Offset) error {
	request := &kmsg.TxnOffsetCommitRequest{TransactionalID: p.config.ID, ProducerID: p.id, ProducerEpoch: p.epoch, Group: p.group,
		MemberID: as.ID, InstanceID: as.InstanceID, Generation: as.Generation}
	places := map[string]int{}
	for i := range offsets {
		o := &offsets[i]
		if _, listed := places[o.Topic]; !listed {
			places[o.Topic] = len(request.Topics)
			request.Topics = append(request.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: o.Topic, TopicID: o.TopicID})
		}
		topic := &request.Topics[places[o.Topic]]
		topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{Partition: o.Partition, Offset: o.Next,
			LeaderEpoch: o.LeaderEpoch, Metadata: &o.Metadata})
	}
	response, err := request.RequestWith(ctx, p.kafka)
	if err != nil {
		return err
	}
	return offsetsError(offsets, response)
}

// CommitOffsetsAlone commits a transaction that has offsets and no records, which Commit would
// leave open. Commit must still follow, and ends it in the client. The client must be limited to
// version 4 of EndTxn, since later versions raise the epoch.
func (p *Producer) CommitOffsetsAlone(ctx context.Context) error {
	request := &kmsg.EndTxnRequest{TransactionalID: p.config.ID, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: true}
	response, err := request.RequestWith(ctx, p.kafka)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

// DeniedError names a topic whose offsets cannot be committed, since that takes the right to read.
type DeniedError struct{ Topic string }

func (*DeniedError) Error() string { return kerr.TopicAuthorizationFailed.Error() }

func (*DeniedError) Unwrap() error { return kerr.TopicAuthorizationFailed }

// offsetsError returns a *DeniedError, or else the first error of a response.
func offsetsError(sent []Offset, response *kmsg.TxnOffsetCommitResponse) (first error) {
	answered := 0
	for _, topic := range response.Topics {
		answered += len(topic.Partitions)
		for _, partition := range topic.Partitions {
			first = cmp.Or(first, kerr.ErrorForCode(partition.ErrorCode))
			if partition.ErrorCode != kerr.TopicAuthorizationFailed.Code {
				continue
			}
			for _, o := range sent {
				if o.Topic == topic.Topic || topic.Topic == "" && o.TopicID == topic.TopicID {
					return &DeniedError{o.Topic}
				}
			}
		}
	}
	if first == nil && answered < len(sent) {
		return kerr.UnknownServerError
	}
	return first
}
