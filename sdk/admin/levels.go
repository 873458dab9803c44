package admin

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// describeClusterRequest asks for all nodes, with their releases.
func describeClusterRequest() *kmsg.DescribeClusterRequest {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeFencedBrokers = true
	q.UnknownTags.Set(protocol.LevelsTag, nil)
	return q
}

// loadLevels reads the releases of the nodes from a response, and refuses a Troupe that is too old.
// Kafka sends none.
func (p *Cluster) loadLevels(r *kmsg.DescribeClusterResponse) error {
	levels := levelsIn(r)
	if levels == nil {
		return nil
	}
	p.Level = levels.Level
	for i := range p.Nodes {
		m := &p.Nodes[i]
		release := levels.Nodes[m.ID]
		m.Version = release.Version
		m.Level = release.Level
		m.Hold = release.Hold
		m.Probation = levels.Probations[m.ID]
	}
	return level.Check(p.Level)
}

// levelsIn returns the levels in a response; nil if it has none, or is nil.
func levelsIn(r *kmsg.DescribeClusterResponse) (levels *protocol.ClusterLevels) {
	if r == nil {
		return nil
	}
	if value, _ := protocol.Field(&r.UnknownTags, protocol.LevelsTag); json.Unmarshal(value, &levels) != nil {
		return nil
	}
	return levels
}
