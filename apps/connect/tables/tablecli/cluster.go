package tablecli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/cli"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk"
)

// clusterTimeout outlasts the transaction of a killed task, which hides the offsets.
const clusterTimeout = 2 * state.TransactionTimeout

// withCluster calls use with the cluster that the user has named.
func (p *place) withCluster(ctx context.Context, use func(*state.Cluster) error) error {
	client, err := p.dial(ctx, nil)
	if err != nil {
		return err
	}
	return p.withClient(client, use)
}

// withClient calls use, and closes the client.
func (p *place) withClient(client *sdk.Client, use func(*state.Cluster) error) error {
	defer cli.CloseClient(client)
	cluster, err := state.NewCluster(client, p.group)
	if err != nil {
		return err
	}
	defer cluster.Close()
	return use(cluster)
}

func (s *syncCommand) runOnCluster(ctx context.Context, cluster *state.Cluster) error {
	name := s.pipeline.name
	listed, err := cluster.Admin.ListTopics(ctx)
	if err == nil && listed.Has(s.group+"-configs") {
		err = checkNotOnWorkers(ctx, cluster, name)
	}
	if err != nil {
		return err
	}
	isForeign := func(topic string) bool { return !strings.HasPrefix(topic+".", name.prefix()+".") }
	topics := slices.DeleteFunc(listed.Names(), isForeign)
	if s.removes {
		return s.removeFromCluster(ctx, cluster, topics)
	}
	excluded, err := loadExcluded(ctx, cluster, name, topics)
	if err := cmp.Or(err, s.pipeline.Tables.CheckStillExcluded(excluded, s.allowedColumns)); err != nil {
		return err
	}
	s.sourceMayDiffer = s.pipeline.hasChosenName() && !slices.Contains(topics, s.pipeline.originTopic())
	held, err := s.admit(ctx, len(topics) == 0 || s.sourceMayDiffer)
	if err != nil {
		return err
	}
	defer held.release()
	if s.sourceMayDiffer {
		if err := s.pipeline.storeOrigin(ctx, cluster, topics); err != nil {
			return err
		}
	}
	if entries := s.pipeline.Tables.ExcludedColumns(); !slices.Equal(entries, excluded) {
		if err := storeExcluded(ctx, cluster, name, entries); err != nil {
			return err
		}
	}
	seeds, _ := cluster.Kafka.OptValue(kgo.SeedBrokers).([]string)
	return s.runConnectors(ctx, cluster, "on the cluster at "+strings.Join(seeds, ","), nil)
}

func checkNotOnWorkers(ctx context.Context, cluster *state.Cluster, name syncName) error {
	configs, err := state.OpenConfigs(ctx, cluster)
	if err != nil {
		return err
	}
	defer configs.Close()
	for _, connector := range []string{name.source(), name.sink()} {
		if _, exists := configs.Get(connector); exists {
			return fmt.Errorf("the workers have this sync: first run troupe connect delete %s", connector)
		}
	}
	return nil
}

// removeFromCluster deletes the topics last, so that it can be repeated after an error.
func (s *syncCommand) removeFromCluster(ctx context.Context, cluster *state.Cluster, topics []string) error {
	if err := s.removeFromSource(ctx, len(topics) > 0); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	if err := deleteOffsets(ctx, cluster, s.pipeline.name); err != nil {
		return err
	}
	group := state.SinkGroup(s.pipeline.sink.Values)
	if _, err := cluster.Admin.DeleteGroup(ctx, group); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return fmt.Errorf("deleting the group %s: %w", group, err)
	}
	deleted, err := cluster.Admin.DeleteTopics(ctx, topics...)
	if err := cmp.Or(err, deleted.Error()); err != nil {
		return fmt.Errorf("deleting the topics %s.*: %w", s.pipeline.name.prefix(), err)
	}
	s.out.say("removed", "Removed the sync's offsets and %s. The copies stay.", text.Plural(len(topics), "topic"))
	return nil
}

func deleteOffsets(ctx context.Context, cluster *state.Cluster, name syncName) error {
	if err := cluster.Fence(ctx, cluster.TransactionalID(state.TaskID{Connector: name.sink()})); err != nil {
		return err
	}
	producer, err := cluster.NewProducer(ctx, cluster.TransactionalID(state.TaskID{Connector: name.source()}))
	if err != nil {
		return err
	}
	defer producer.Close()
	offsets, err := state.OpenOffsets(ctx, cluster)
	if err != nil {
		return err
	}
	defer offsets.Close()
	if err := offsets.Sync(ctx); err != nil {
		return err
	}
	tombstones := append(offsets.Tombstones(name.source()), offsets.Tombstones(name.sink())...)
	return producer.Write(ctx, state.GroupOffsets{}, tombstones...)
}

// sendRequest asks the source of a topic to read its table again.
func sendRequest(ctx context.Context, cluster *state.Cluster, topic string) error {
	requests := tablesync.RequestTopic(cluster.Group)
	if err := cluster.CreateTopic(ctx, requests, sdk.TopicSpec{Partitions: 1}); err != nil {
		return err
	}
	value, _ := json.Marshal(tablesync.Request{Topic: topic}) // a string cannot fail
	producer, err := cluster.NewKafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer producer.Close()
	record := &kgo.Record{Topic: requests, Key: []byte(topic), Value: value}
	if err := producer.ProduceSync(ctx, record).FirstErr(); err != nil {
		return fmt.Errorf("writing to %s: %w", requests, err)
	}
	return nil
}
