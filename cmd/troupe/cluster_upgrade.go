package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newClusterUpgrade() *cobra.Command {
	var b clusterAddress
	c := &cobra.Command{
		Use: "upgrade", Short: "Finalize a rolling upgrade that feature.level.hold has held back", Args: cobra.NoArgs,
		Long: `Raise the cluster's feature level to that of its newest node. It is refused while any node has an older release.
Afterwards no node can be rolled back to an older release.

Without feature.level.hold this is not needed: the level rises automatically.`,
		Example: "  troupe cluster upgrade",
		RunE: func(c *cobra.Command, _ []string) error {
			return b.withClient(c.Context(), func(client *kgo.Client) error { return raiseLevel(c.Context(), client, c.OutOrStdout()) })
		},
	}
	b.flag(c)
	return c
}

func raiseLevel(ctx context.Context, client *kgo.Client, out io.Writer) error {
	cluster, err := admin.NewClient(client).DescribeCluster(ctx)
	if err == nil {
		err = cluster.CheckMajority()
	}
	if err != nil {
		return withRemedy(err)
	}
	state := summarize(cluster, nil)
	newest := state.newestLevel()
	if newest == 0 {
		return errors.New("the nodes report no feature level: this is not Troupe")
	}
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: message.LevelFeature, MaxVersionLevel: newest, UpgradeType: 1}}
	r, err := q.RequestWith(ctx, client)
	if err == nil {
		err = fault.OfResponse(r.ErrorCode, r.ErrorMessage)
	}
	if older := state.nodesBelow(newest); err != nil && len(older) > 0 {
		return fmt.Errorf("the release on %s is older: upgrade or remove it first", nodeNames(older))
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "feature level %d is in force\n%s", newest, state.holdAdvice())
	return err
}

// holdAdvice returns a line about the nodes that have feature.level.hold; empty if there are none.
func (p *clusterState) holdAdvice() string {
	holding := p.nodesWhere(func(m *admin.Node) bool { return m.Hold != 0 })
	if len(holding) == 0 {
		return ""
	}
	return "remove feature.level.hold from " + nodeNames(holding) + ": it would hold back the next upgrade\n"
}

func (p *clusterState) newestLevel() (newest int16) {
	for _, m := range p.Nodes {
		newest = max(newest, m.Level)
	}
	return newest
}

// nodesBelow returns the registered nodes that are not known to have a level.
func (p *clusterState) nodesBelow(level int16) []int32 {
	return p.nodesWhere(func(m *admin.Node) bool { return m.State != admin.Gone && m.Level < level })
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
	holds := func(m *admin.Node) bool { return m.Level >= newest && m.Hold != 0 && m.Hold < newest }
	if holding := p.nodesWhere(holds); len(holding) > 0 {
		note += "; held by " + nodeNames(holding) + " until 'troupe cluster upgrade'"
	}
	return note
}

func (p *clusterState) nodesWhere(is func(*admin.Node) bool) (nodes []int32) {
	for i := range p.Nodes {
		if is(&p.Nodes[i]) {
			nodes = append(nodes, p.Nodes[i].ID)
		}
	}
	return nodes
}

func nodeNames(nodes []int32) string { return image.NodeNames(nodeIDs(nodes)) }

func nodeIDs(nodes []int32) (ids []message.NodeID) {
	for _, n := range nodes {
		ids = append(ids, message.NodeID(n))
	}
	return ids
}
