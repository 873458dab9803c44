package admin

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// DeleteOffsets deletes a group's committed offsets in a topic. It returns [ErrNoCommittedOffset]
// if there are none, and [ErrGroupHasMembers] if a member subscribes to the topic.
func (c *Client) DeleteOffsets(ctx context.Context, group, topic string) error {
	committed, err := offsets.Committed(ctx, c.kadm, group)
	if err != nil {
		return err
	}
	var partitions kadm.TopicsSet
	for p := range committed[topic] {
		partitions.Add(topic, p)
	}
	if len(partitions) == 0 {
		return refuse(ErrNoCommittedOffset, "%s has no committed offset in %s", group, topic)
	}
	deleted, err := c.kadm.DeleteOffsets(ctx, group, partitions)
	err = cmp.Or(err, deleted.Error())
	if errors.Is(err, kerr.GroupSubscribedToTopic) || errors.Is(err, kerr.NonEmptyGroup) {
		return refuse(errors.Join(ErrGroupHasMembers, err), "members of %s read %s: stop them first", group, topic)
	}
	return err
}
