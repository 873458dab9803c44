package task

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// layout has the existing topics of a sink, by name.
type layout map[string]link.Topic

func loadLayout(ctx context.Context, c *state.Cluster, p *plan.Plan) (layout, error) {
	var request kmsg.MetadataRequest
	for _, name := range p.Config.List("topics") {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, c.Kafka)
	if err != nil {
		return nil, fault.Explain("the topics", err)
	}
	l := layout{}
	for _, topic := range response.Topics {
		switch err := kerr.ErrorForCode(topic.ErrorCode); {
		case topic.Topic == nil || !p.Reads(*topic.Topic) || errors.Is(err, kerr.UnknownTopicOrPartition):
		case err != nil:
			return nil, fault.Explain(*topic.Topic, err)
		default:
			l[*topic.Topic] = link.Topic{Name: *topic.Topic, ID: topic.TopicID, Partitions: int32(len(topic.Partitions))}
		}
	}
	return l, nil
}

// stretch lengthens the pause of work that grows with the topics, from a hundred on and up to ten
// seconds. Otherwise an idle sync of a thousand tables would spend its time on measurements.
func (l layout) stretch(pause time.Duration) time.Duration {
	return max(pause, min(time.Duration(len(l))*10*time.Millisecond, 10*time.Second))
}

// taskOf returns the task of a partition among count. It stays when topics come, go or grow.
func taskOf(p connect.Partition, count int) int {
	hash := fnv.New32a()
	hash.Write([]byte(p.Topic))
	return int((int64(hash.Sum32()) + int64(p.Number)) % int64(count))
}

func (l layout) partitions() (all []connect.Partition) {
	for name, topic := range l {
		for number := range topic.Partitions {
			all = append(all, connect.Partition{Topic: name, Number: number})
		}
	}
	return all
}

// bounds has the first offsets of partitions, and their ends.
type bounds struct{ starts, ends kadm.ListedOffsets }

// loadBounds lists the ends with listEnds.
func (l layout) loadBounds(ctx context.Context, c *state.Cluster,
	listEnds func(context.Context, ...string) (kadm.ListedOffsets, error)) (b bounds, err error) {
	if len(l) == 0 {
		return b, nil
	}
	names := slices.Collect(maps.Keys(l))
	b.starts, err = offsets.EachListed(c.Admin.ListStartOffsets(ctx, names...))
	if err == nil {
		b.ends, err = offsets.EachListed(listEnds(ctx, names...))
	}
	return b, err
}

func (b bounds) of(p connect.Partition) (start, end int64, err error) {
	first, hasStart := b.starts.Lookup(p.Topic, p.Number)
	last, hasEnd := b.ends.Lookup(p.Topic, p.Number)
	if err := errors.Join(first.Err, last.Err); err != nil {
		return 0, 0, fault.Explain(p.String(), err)
	}
	if !hasStart || !hasEnd {
		return 0, 0, fmt.Errorf("%s: %w", p, offsets.ErrNotListed)
	}
	return first.Offset, last.Offset, nil
}
