package jetstream

import (
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// clusterInfo returns where the stream's replicas are.
func (s *Stream) clusterInfo(c stage.Context) *server.ClusterInfo {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil || img.BrokerCount() < 2 {
		return nil
	}
	i := &server.ClusterInfo{Name: img.Cluster, Leader: NodeName(s.leadership.Leader)}
	for _, n := range s.leadership.Replicas {
		if n == s.leadership.Leader {
			continue
		}
		i.Replicas = append(i.Replicas, &server.PeerInfo{Name: NodeName(n), Current: slices.Contains(s.leadership.ISR, n), Offline: !img.Alive(n)})
	}
	return i
}

// addLags asks the partition how far its followers are, adds that to info, and calls then.
func (s *Stream) addLags(c stage.Context, info *server.ClusterInfo, then func(c stage.Context)) {
	if info == nil || len(info.Replicas) == 0 {
		then(c)
		return
	}
	s.ask(c, message.PartitionAt(c.Self().Node, s.id), &message.DescribeFollowers{}, func(c stage.Context, answer any) {
		if m, ok := answer.(*message.FollowersDescribed); ok {
			for _, f := range m.Followers {
				if i := slices.IndexFunc(info.Replicas, func(p *server.PeerInfo) bool { return p.Name == NodeName(f.Node) }); i >= 0 {
					info.Replicas[i].Lag = uint64(f.Lag)
					info.Replicas[i].Active = f.SinceFetch
				}
			}
		}
		then(c)
	})
}
