package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// PlanQueueReset is [Client.PlanReset] for a share group, whose start offsets count as committed.
// It changes nothing. A group with members is [ErrGroupHasMembers].
func (c *Client) PlanQueueReset(ctx context.Context, group string, targets ...ResetTarget) ([]Reset, error) {
	_, g, err := c.findQueue(ctx, group, nil)
	switch {
	case errors.Is(err, ErrUnknownGroup):
		g = &groupFacts{}
	case err != nil:
		return nil, err
	case len(g.members) > 0:
		return nil, refuse(ErrGroupHasMembers, "%s has members (%d): stop them first", group, len(g.members))
	}
	starts := kadm.OffsetResponses{}
	for _, p := range g.shared {
		starts.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: p.Topic, Partition: p.Partition, At: *cmp.Or(p.Start, new(int64(-1)))}, Err: p.Err})
	}
	return planResets(ctx, c.kadm, starts, targets)
}

// CommitQueueResets sets the start offsets from [Client.PlanQueueReset], and creates a missing
// group. Every record from there on is delivered anew, also if it was finished, and the totals
// begin at 0. It sets the error of each reset, and returns the first of them.
func (c *Client) CommitQueueResets(ctx context.Context, group string, resets []Reset) error {
	return untilCoordinated(ctx, func() error { return c.alterStarts(ctx, group, resets) })
}

func (c *Client) alterStarts(ctx context.Context, group string, resets []Reset) error {
	q := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	q.GroupID = group
	for _, r := range resets {
		at := slices.IndexFunc(q.Topics, func(t kmsg.AlterShareGroupOffsetsRequestTopic) bool { return t.Topic == r.Topic })
		if at < 0 {
			at = len(q.Topics)
			q.Topics = append(q.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: r.Topic})
		}
		q.Topics[at].Partitions = append(q.Topics[at].Partitions,
			kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: r.Partition, StartOffset: r.To})
	}
	results := map[partitionRef]error{}
	response, err := q.RequestWith(ctx, c.kafka)
	if err == nil {
		err = queueChangeError(group, responseError(response.ErrorCode, response.ErrorMessage))
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				results[partitionRef{t.Topic, p.Partition}] = responseError(p.ErrorCode, p.ErrorMessage)
			}
		}
	}
	first := err
	for i := range resets {
		r := &resets[i]
		r.Err = cmp.Or(err, results[partitionRef{r.Topic, r.Partition}])
		first = cmp.Or(first, r.Err)
	}
	return first
}

// DeleteQueue deletes a share group without members. With topics, it deletes only the group's state
// in these. The records and the group's settings stay, except for a deleted group's pause. Members
// that return begin at share.auto.offset.reset. If a queue had finished jobs, they and
// [Client.CreateQueue] are refused until [Client.CommitQueueResets] has chosen a start.
func (c *Client) DeleteQueue(ctx context.Context, group string, topics ...string) error {
	q, err := c.DescribeQueue(ctx, group)
	if err != nil {
		return err
	}
	if len(topics) == 0 {
		deleted, err := c.kadm.DeleteGroups(ctx, group)
		if err := cmp.Or(err, fault.WithBrokerMessage(deleted[group].Err, deleted[group].ErrMessage)); err != nil {
			return queueChangeError(group, err)
		}
		return c.forgetPause(ctx, q)
	}
	deleted, err := c.kadm.DeleteShareGroupOffsets(ctx, group, topics...)
	for _, topic := range topics {
		if err == nil && deleted[topic] != nil {
			err = fmt.Errorf("%s: %w", topic, deleted[topic])
		}
	}
	return queueChangeError(group, err)
}

func queueChangeError(group string, err error) error {
	if errors.Is(err, kerr.NonEmptyGroup) {
		return refuse(errors.Join(ErrGroupHasMembers, err), "%s has members: stop them first", group)
	}
	return err
}
