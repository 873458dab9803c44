package tablecli

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk"
)

// A sync with --name owns its copies whatever its SOURCE is, so a mistyped address would replace
// them. A folder has the last source in its summary. A cluster has it in the name of an empty
// topic, which unlike an offset can be read while the transaction of a killed run is still open.

func (p *pipeline) hasChosenName() bool { return string(p.name) != defaultName(p.Pair) }

func (p *pipeline) originPrefix() string {
	return p.name.prefix() + "." + tablesync.OwnPrefix + "source."
}

func (p *pipeline) originTopic() string {
	sum := sha256.Sum256([]byte(p.Source.String()))
	return fmt.Sprintf("%s%x", p.originPrefix(), sum[:6])
}

// storeOrigin replaces the source that the topics of a sync name.
func (p *pipeline) storeOrigin(ctx context.Context, cluster *state.Cluster, topics []string) error {
	isTable := func(topic string) bool { return !strings.HasPrefix(topic, p.originPrefix()) }
	deleted, err := cluster.Admin.DeleteTopics(ctx, slices.DeleteFunc(slices.Clone(topics), isTable)...)
	if err := cmp.Or(err, deleted.Error()); err != nil {
		return fmt.Errorf("deleting the topic %s*: %w", p.originPrefix(), err)
	}
	return cluster.CreateTopic(ctx, p.originTopic(), sdk.TopicSpec{Partitions: 1})
}

// checkOrigin is for a sync that already has a copy in the target.
func (s *syncCommand) checkOrigin() error {
	if !s.sourceMayDiffer || s.isNewSource {
		return nil
	}
	return fmt.Errorf("its copy may be from another source than %s: check SOURCE, and add --new-source "+
		"if its tables are to replace the copies", s.pipeline.Source)
}
