package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

func newClusterUpgrade() *cobra.Command {
	var b clusterAddress
	c := &cobra.Command{
		Use: "upgrade", Short: "Raise the feature level that feature.level.hold has held back", Args: cobra.NoArgs,
		Long: `Raise the cluster's feature level to that of its newest node. It is refused while any node has an older release.
Afterwards no node can return to an older release.

Without feature.level.hold this is not needed: the level rises by itself.`,
		Example: "  troupe cluster upgrade",
		RunE: func(c *cobra.Command, _ []string) error {
			return b.withClient(c.Context(), func(client *kgo.Client) error { return raiseLevel(c.Context(), client, c.OutOrStdout()) })
		},
	}
	b.flag(c)
	return c
}

func raiseLevel(ctx context.Context, client *kgo.Client, out io.Writer) error {
	state, err := describeWorkingCluster(ctx, client)
	if err != nil {
		return err
	}
	newest := state.newestLevel()
	if newest == 0 {
		return errors.New("the nodes report no feature level: upgrade them first")
	}
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: message.LevelFeature, MaxVersionLevel: int16(newest), UpgradeType: 1}}
	r, err := q.RequestWith(ctx, client)
	if err == nil {
		err = withBrokerMessage(kerr.ErrorForCode(r.ErrorCode), stringOrEmpty(r.ErrorMessage))
	}
	if older := state.nodesBelow(newest); err != nil && len(older) > 0 {
		return fmt.Errorf("the release on %s is older: upgrade or remove it first", nodeNames(older))
	}
	if err == nil {
		_, err = fmt.Fprintf(out, "feature level %d is in force\n", newest)
	}
	return err
}

// loadLevels reads the releases of the nodes from a response. Older nodes do not send them, so the
// other nodes are asked then.
func (p *clusterState) loadLevels(ctx context.Context, client *kgo.Client, r *kmsg.DescribeClusterResponse) {
	levels := levelsIn(r)
	for _, m := range p.Nodes {
		if levels == nil && m.State == alive {
			levels = levelsIn(describeClusterAt(ctx, client, m.Address))
		}
	}
	if levels == nil {
		return
	}
	p.Level = levels.Level
	for i := range p.Nodes {
		m := &p.Nodes[i]
		release := levels.Nodes[message.NodeID(m.Node)]
		m.Version = release.Version
		m.Level = release.Level
		m.Hold = release.Hold
	}
}

// levelsIn returns the levels in a response; nil if it has none, or is nil.
func levelsIn(r *kmsg.DescribeClusterResponse) (levels *message.ClusterLevels) {
	if r == nil {
		return nil
	}
	r.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == message.LevelsTag && json.Unmarshal(value, &levels) != nil {
			levels = nil
		}
	})
	return levels
}

func (p *clusterState) newestLevel() (newest message.Level) {
	for _, m := range p.Nodes {
		newest = max(newest, m.Level)
	}
	return newest
}

// nodesBelow returns the registered nodes that are not known to have a level.
func (p *clusterState) nodesBelow(level message.Level) []int32 {
	return p.nodesWhere(func(m *nodeState) bool { return m.State != gone && m.Level < level })
}

// upgradeNote explains why the level in force is not the newest; empty if it is.
func (p *clusterState) upgradeNote() string {
	newest := p.newestLevel()
	if p.Level >= newest {
		return ""
	}
	note := fmt.Sprintf("feature level %d of %d", p.Level, newest)
	if older := p.nodesBelow(newest); len(older) > 0 {
		note += "; an older release is on " + nodeNames(older)
	}
	if holding := p.nodesWhere(func(m *nodeState) bool { return m.Hold != 0 && m.Hold < newest }); len(holding) > 0 {
		note += "; held by " + nodeNames(holding) + " until 'troupe cluster upgrade'"
	}
	return note
}

// explainOldNode names the nodes with an older release if the client has refused to send a request
// to one. The client has no value for that error.
func explainOldNode(ctx context.Context, client *kgo.Client, err error) error {
	if err == nil || !strings.Contains(err.Error(), "broker is too old") {
		return err
	}
	state, unknown := describeCluster(ctx, client)
	if unknown != nil {
		return err
	}
	if older := state.nodesBelow(message.Level2); len(older) > 0 && state.Level != 0 {
		return fmt.Errorf("the release on %s is older: upgrade or remove it first (%w)", nodeNames(older), err)
	}
	return err
}
