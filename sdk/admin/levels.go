package admin

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// levelsTag is the tagged field of DescribeCluster in which a node reports the feature levels.
const levelsTag = 10_000

// clusterLevels is the JSON in that field.
type clusterLevels struct {
	Level int16 `json:"level"`
	Nodes map[int32]struct {
		Version string `json:"version"`
		Level   int16  `json:"level"`
		Hold    int16  `json:"hold"`
	} `json:"nodes"`
}

// describeClusterRequest asks for all nodes, with their releases.
func describeClusterRequest() *kmsg.DescribeClusterRequest {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeFencedBrokers = true
	q.UnknownTags.Set(levelsTag, nil)
	return q
}

// loadLevels reads the releases of the nodes from a response. Older nodes do not send them, so the
// other nodes are asked then.
func (p *Cluster) loadLevels(ctx context.Context, client *kgo.Client, r *kmsg.DescribeClusterResponse) {
	levels := levelsIn(r)
	for _, m := range p.Nodes {
		if levels == nil && m.State == Alive {
			levels = levelsIn(describeClusterAt(ctx, client, m.Address))
		}
	}
	if levels == nil {
		return
	}
	p.Level = levels.Level
	for i := range p.Nodes {
		m := &p.Nodes[i]
		release := levels.Nodes[m.ID]
		m.Version = release.Version
		m.Level = release.Level
		m.Hold = release.Hold
	}
}

// levelsIn returns the levels in a response; nil if it has none, or is nil.
func levelsIn(r *kmsg.DescribeClusterResponse) (levels *clusterLevels) {
	if r == nil {
		return nil
	}
	r.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == levelsTag && json.Unmarshal(value, &levels) != nil {
			levels = nil
		}
	})
	return levels
}
