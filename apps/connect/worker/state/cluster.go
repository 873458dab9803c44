// Package state keeps what workers share in compacted topics: the settings of connectors, their
// offsets, and the status of their tasks. Keys and values are JSON, and a stored format.
//
// # Topics
//
//   - GROUP-configs: the settings of the connectors, and whether they are to run
//   - GROUP-offsets: the offsets of sources with the place of their last records, and the
//     checkpoints of sinks
//   - GROUP-status: the state of each task, and the topics that each connector has used
//   - GROUP-table-requests: requests to read a synced table again; an ordinary topic, which only a
//     sync creates
//
// The first three topics are compacted and have one partition. Missing ones are created, with three
// replicas if there are three brokers. The command "run" uses only GROUP-offsets. At its start, a
// worker that may alter their settings adds deletion.protection to existing topics that have no
// value for it.
package state

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk"
)

// Cluster is the Kafka cluster of a group of workers.
type Cluster struct {
	Client *sdk.Client
	Inner  link.Client
	// Kafka is a client of its own, whose requests for metadata create no topic. Admin uses it.
	Kafka *kgo.Client
	Admin *kadm.Client
	Group string

	seeds *seeds
}

// NewCluster waits for no broker. Close must follow.
func NewCluster(client *sdk.Client, group string) (*Cluster, error) {
	inner := link.ClientOf(client)
	kafka, err := inner.NewKafka(kgo.WithLogger(nil))
	if err != nil {
		return nil, err
	}
	configured, _ := kafka.OptValue(kgo.SeedBrokers).([]string)
	ctx, stop := context.WithCancel(context.Background())
	s := &seeds{configured: configured, live: configured, stop: stop, stopped: make(chan struct{})}
	go s.follow(ctx, kafka)
	return &Cluster{Client: client, Inner: inner, Kafka: kafka, Admin: kadm.NewClient(kafka), Group: group, seeds: s}, nil
}

// Close leaves Client open.
func (c *Cluster) Close() {
	c.seeds.stop()
	c.Admin.Close()
	<-c.seeds.stopped
}

// ID returns that of the brokers' cluster.
func (c *Cluster) ID(ctx context.Context) (string, error) {
	metadata, err := c.Admin.BrokerMetadata(ctx)
	return metadata.Cluster, err
}

// Suffixes of the topics of a group.
const (
	configsSuffix = "-configs"
	offsetsSuffix = "-offsets"
	statusSuffix  = "-status"
)

// Topics returns those of the group.
func (c *Cluster) Topics() []string {
	return []string{c.Group + configsSuffix, c.Group + offsetsSuffix, c.Group + statusSuffix}
}

// CheckTopics returns an error if a topic of the group has been deleted. Workers create them only
// when they start.
func (c *Cluster) CheckTopics(ctx context.Context) error {
	for _, name := range c.Topics() {
		if topic, err := c.Inner.Describe(ctx, name); err == nil && topic.Partitions == 0 {
			return deletedError(name)
		}
	}
	return nil
}

// CheckOffsets returns an error unless the topic of the offsets is known to exist. Without it,
// connectors would copy everything again.
func (c *Cluster) CheckOffsets(ctx context.Context) error {
	name := c.Group + offsetsSuffix
	topic, err := c.Inner.Describe(ctx, name)
	if err == nil && topic.Partitions == 0 {
		return deletedError(name)
	}
	return fault.ExplainWrite(name, err)
}

func deletedError(topic string) error {
	if strings.HasSuffix(topic, offsetsSuffix) {
		return fmt.Errorf("the topic %s has been deleted: restore it from a backup. Without it sources copy everything again, and miss "+
			"the deletes meanwhile. To accept that, stop all workers, and create it with one partition and cleanup.policy=compact", topic)
	}
	return fmt.Errorf("the topic %s has been deleted: restore it, or restart a worker to begin without its content", topic)
}

// TaskID names a task.
type TaskID struct {
	Connector string `json:"connector"`
	Task      int    `json:"task"`
}

// TransactionalID returns that of a task, as Kafka Connect forms it.
func (c *Cluster) TransactionalID(id TaskID) string {
	return fmt.Sprintf("%s-%s-%d", c.Group, id.Connector, id.Task)
}

// GroupSetting gives a sink another consumer group than connect-NAME.
const GroupSetting = "consumer.override.group.id"

// SinkGroup returns the consumer group that has the offsets of a sink with these settings.
func SinkGroup(settings map[string]string) string {
	if group := strings.TrimSpace(settings[GroupSetting]); group != "" && !strings.Contains(group, "${") {
		return group
	}
	return "connect-" + settings["name"]
}

// CreateTopic creates a topic if it is missing. One that exists may differ from spec.
func (c *Cluster) CreateTopic(ctx context.Context, name string, spec sdk.TopicSpec) error {
	described, err := c.Inner.Describe(ctx, name)
	if err != nil || described.Partitions > 0 {
		return fault.ExplainWrite(name, err)
	}
	err = sdk.NewTopic(c.Client, name, sdk.Bytes()).Ensure(ctx, spec)
	if errors.Is(err, sdk.ErrTopicDiffers) {
		return nil
	}
	return err
}

// openTable creates a topic of the group if it is missing, and reads it.
func openTable[V any](ctx context.Context, c *Cluster, suffix string, codec sdk.Codec[V]) (*sdk.Table[V], error) {
	topic, err := ensureTopic(ctx, c, suffix, codec)
	if err != nil {
		return nil, err
	}
	return topic.Table(ctx)
}

func ensureTopic[V any](ctx context.Context, c *Cluster, suffix string, codec sdk.Codec[V]) (*sdk.Topic[V], error) {
	const replicas = 3
	topic := sdk.NewTopic(c.Client, c.Group+suffix, codec)
	required := sdk.TopicSpec{Partitions: 1, Settings: map[string]string{"cleanup.policy": "compact"}}
	created := sdk.TopicSpec{Partitions: 1, Settings: map[string]string{"cleanup.policy": "compact", "segment.bytes": "16777216"}}
	if brokers, err := c.Admin.ListBrokers(ctx); err == nil && len(brokers) >= replicas {
		created.Replicas = replicas
	}
	if err := c.createProtected(ctx, topic.Name(), created); err != nil {
		return nil, err
	}
	if err := topic.Ensure(ctx, required); err != nil {
		return nil, fmt.Errorf("workers need a compacted topic of their own, so choose another group or mend it: %w", err)
	}
	c.protectExisting(ctx, topic.Name())
	return topic, nil
}
