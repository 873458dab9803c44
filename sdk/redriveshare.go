package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// findShareGroup sets the sources if the group is a share group.
func (r *redrive) findShareGroup(ctx context.Context) error {
	return r.client.persist(ctx, func(ctx context.Context) error {
		listed, err := r.admin.ListGroups(ctx)
		if listed[r.group].ProtocolType != "share" {
			return fault.WithRemedy(err)
		}
		described, err := r.admin.DescribeShareGroupOffsets(ctx, r.group)
		offsets.RefreshCoordinator(ctx, r.client.producer, r.group, err)
		r.isOfShareGroup = true
		r.sources = nil
		for topic := range described[r.group].Offsets {
			r.sources = append(r.sources, topic)
		}
		return fault.WithRemedy(cmp.Or(err, described[r.group].Err))
	})
}

// shareLetterTopic returns the dead-letter topic in a share group's settings.
func (r *redrive) shareLetterTopic(ctx context.Context) (topic string, err error) {
	const name = "errors.deadletterqueue.topic.name"
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: r.group}}
	err = r.client.persist(ctx, func(ctx context.Context) error {
		response, err := q.RequestWith(ctx, r.client.producer)
		if err != nil || len(response.Resources) != 1 {
			return fault.WithRemedy(cmp.Or[error](err, kerr.UnknownServerError))
		}
		for _, c := range response.Resources[0].Configs {
			if c.Name == name && c.Value != nil {
				topic = *c.Value
			}
		}
		return kerr.ErrorForCode(response.Resources[0].ErrorCode)
	})
	switch {
	case err != nil:
		return "", fmt.Errorf("the settings of group %s cannot be read, so name the topic with its dead letters: %w", r.group, err)
	case topic == "":
		return "", fmt.Errorf("share group %s has no dead-letter topic: %s is not set", r.group, name)
	}
	return topic, nil
}

// clockSlack is how far a producer's clock may be ahead of the broker's. A record that is newer
// than its letter by more may be another one, in a topic that was created again. This is for
// letters without the topic's id, which Kafka and release 0.4 write, and for restored topics.
const clockSlack = 100 * time.Millisecond

// shareRecord returns the record of a share group's letter: the letter itself if it has a copy. It
// returns nil if it has set the letter's Err.
func (r *redrive) shareRecord(ctx context.Context, from *kgo.Record, letter *Letter) (*kgo.Record, error) {
	if hasCopy(from) {
		return from, nil
	}
	found, err := r.source(ctx, letter)
	id := lastHeader(from, protocol.DeadTopicIDHeader)
	isSameTopic, mayBeSame := id == uuidText(r.picker.TopicID()), id == ""
	if found != nil && !isSameTopic && !mayBeSame {
		mayBeSame, err = r.isRestored(ctx, letter.Topic, letter.Partition, found.LeaderEpoch)
	}
	switch {
	case err != nil:
		return nil, err
	case found == nil:
		letter.Err = errors.New("it has no copy of its record, and its topic no longer has the record")
	case !isSameTopic && !mayBeSame:
		letter.Err = errors.New("it has no copy of its record, and its topic was created again")
	case !isSameTopic && found.Timestamp.After(from.Timestamp.Add(clockSlack)):
		letter.Err = errors.New("it has no copy of its record, and the record at that offset is newer than the letter")
	default:
		letter.Key = string(found.Key)
		return found, nil
	}
	return nil, nil
}

func hasCopy(letter *kgo.Record) bool {
	topic := lastHeader(letter, protocol.DeadTopicHeader)
	return letter.Key != nil || letter.Value != nil || len(shareLetterHeaders.Others(letter.Headers, topic)) > 0
}

func uuidText(id [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}
