package tablecli

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk"
)

// A start without its --exclude-columns would copy secrets, so a sync remembers the entries. A
// folder has them in its summary. A cluster has them in the topic that is named like the prefix of
// the sync's other topics: the sink does not read that, and --remove deletes it. Connectors need
// no such memory, since their settings are stored.

const excludedKey = "excluded_columns"

func excludedTopic(cluster *state.Cluster, name syncName) *sdk.Topic[[]string] {
	return sdk.NewTopic(cluster.Client, name.prefix(), sdk.JSON[[]string]())
}

// loadExcluded returns the entries of the last start. topics lists the sync's topics.
func loadExcluded(ctx context.Context, cluster *state.Cluster, name syncName, topics []string) ([]string, error) {
	if !slices.Contains(topics, name.prefix()) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	table, err := excludedTopic(cluster, name).Table(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the excluded columns from %s: %w", name.prefix(), err)
	}
	defer table.Close()
	entries, _ := table.Get(excludedKey)
	return entries, table.Err()
}

func storeExcluded(ctx context.Context, cluster *state.Cluster, name syncName, entries []string) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	spec := sdk.TopicSpec{Partitions: 1, Settings: map[string]string{"cleanup.policy": "compact"}}
	err := cluster.CreateTopic(ctx, name.prefix(), spec)
	if err == nil {
		err = excludedTopic(cluster, name).Produce(ctx, excludedKey, append([]string{}, entries...))
	}
	if err != nil {
		return fmt.Errorf("storing the excluded columns in %s: %w", name.prefix(), err)
	}
	return nil
}
