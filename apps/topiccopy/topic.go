package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// identity must not change while a topic is written.
type identity struct {
	cluster string
	// id is zero before Kafka 2.8.
	id [16]byte
	// partitions is 0 if the topic does not exist.
	partitions int32
}

// topic is a topic as its cluster has described it.
type topic struct {
	kafka *kgo.Client
	name  string
	// explain names the right that the topic's use needs.
	explain func(topic string, err error) error
	identity
	replicas int16
	// settings includes the defaults, and overrides names the topic's own settings.
	settings  map[string]string
	overrides []string
}

// openTopic connects and describes a topic, which need not exist.
func openTopic(ctx context.Context, side Side, explain func(string, error) error) (*topic, error) {
	kafka, err := side.Dial(ctx)
	if err != nil {
		return nil, err
	}
	t := &topic{kafka: kafka, name: side.Topic, explain: explain}
	if err := t.describe(ctx); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		kafka.Close()
		return nil, err
	}
	return t, nil
}

// identify bypasses the client's cache of metadata.
func (t *topic) identify(ctx context.Context) error {
	q := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}}
	response, err := q.RequestWith(ctx, t.kafka)
	if err != nil || len(response.Topics) != 1 {
		return cmp.Or[error](err, kerr.UnknownServerError)
	}
	found := response.Topics[0]
	t.identity = identity{*cmp.Or(response.ClusterID, new("")), found.TopicID, int32(len(found.Partitions))}
	if t.partitions > 0 {
		t.replicas = int16(len(found.Partitions[0].Replicas))
	}
	return t.explain(t.name, kerr.ErrorForCode(found.ErrorCode))
}

func (t *topic) describe(ctx context.Context) error {
	if err := t.identify(ctx); err != nil {
		return err
	}
	all, err := kadm.NewClient(t.kafka).DescribeTopicConfigs(ctx, t.name)
	described, missing := all.On(t.name, nil)
	if err := cmp.Or(err, missing, described.Err); err != nil {
		return fmt.Errorf("cannot read the settings of %s (DESCRIBE_CONFIGS): %w", t.name, err)
	}
	t.settings = map[string]string{}
	for _, c := range described.Configs {
		t.settings[c.Key] = c.MaybeValue()
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			t.overrides = append(t.overrides, c.Key)
		}
	}
	return nil
}

// create creates the topic unless another run has, and describes it.
func (t *topic) create(ctx context.Context, partitions int32, replicas int16, settings map[string]*string) error {
	made, err := kadm.NewClient(t.kafka).CreateTopic(ctx, partitions, replicas, settings, t.name)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("cannot create %s: %w", t.name, fault.WithBrokerMessage(err, made.ErrMessage))
	}
	return retry(ctx, func() error { return t.describe(ctx) })
}

// bounds lists the offsets of all partitions. Their ends are the high watermarks.
func (t *topic) bounds(ctx context.Context, places ...offsets.Spec) (b *offsets.Bounds, err error) {
	err = retry(ctx, func() error {
		b, err = offsets.ListBounds(ctx, kadm.NewClient(t.kafka), false, t.name, places...)
		for p := int32(0); p < t.partitions && err == nil; p++ {
			err = b.Problem(p)
		}
		return err
	})
	return b, err
}

// retry repeats a request while a topic is new or has no leader.
func retry(ctx context.Context, request func() error) error {
	for {
		err := request()
		isPassing := kerr.IsRetriable(err) || errors.Is(err, offsets.ErrNotListed)
		if !isPassing || !delay.For(ctx, 50*time.Millisecond) {
			return err
		}
	}
}

func (t *topic) hasPolicy(policy string) bool {
	return strings.Contains(t.settings["cleanup.policy"], policy)
}

const unlimited = math.MaxInt64

// limit returns a numeric setting, or unlimited if it is off.
func (t *topic) limit(setting string) int64 {
	n, err := strconv.ParseInt(t.settings[setting], 10, 64)
	if err != nil || n < 0 || (strings.HasPrefix(setting, "retention.") && !t.hasPolicy("delete")) {
		return unlimited
	}
	return n
}

// batchBytes returns the size of the largest batch, within the range that the client supports.
func (t *topic) batchBytes() int {
	return int(max(512, min(t.limit("max.message.bytes"), t.limit("segment.bytes"), 64<<20)))
}
