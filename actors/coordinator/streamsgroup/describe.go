package streamsgroup

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

type (
	endpointPartitions = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
	activePartitions   = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition
	standbyPartitions  = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition
)

// endpoints returns where the partitions of the input topics are processed, for interactive
// queries. Members with the same endpoint have one entry. It is never nil.
func (g *Group) endpoints() []endpointPartitions {
	type address struct {
		host string
		port uint16
	}
	all, places, tasks := []endpointPartitions{}, map[address]int{}, []assignment(nil)
	for _, m := range g.members {
		if m.endpoint == nil {
			continue
		}
		at := address{m.endpoint.Host, m.endpoint.Port}
		i, seen := places[at]
		if !seen {
			i = len(all)
			places[at] = i
			all = append(all, endpointPartitions{UserEndpoint: kmsg.Endpoint{Host: at.host, Port: at.port}})
			tasks = append(tasks, assignment{})
		}
		tasks[i] = tasks[i].plus(m.assigned)
	}
	for i := range all {
		all[i].ActivePartitions = g.partitionsOf(tasks[i].active)
		for _, t := range g.partitionsOf(tasks[i].standby.plus(tasks[i].warmup)) {
			all[i].StandbyPartitions = append(all[i].StandbyPartitions, standbyPartitions(t))
		}
	}
	return all
}

// partitionsOf returns the partitions that tasks read.
func (g *Group) partitionsOf(tasks taskSet) (all []activePartitions) {
	for _, ids := range tasks.ids() {
		i := slices.IndexFunc(g.topology.Subtopologies, func(s subtopology) bool { return s.SubtopologyID == ids.SubtopologyID })
		if i < 0 {
			continue
		}
		for _, name := range inputsOf(&g.topology.Subtopologies[i]) {
			if n, _ := slices.BinarySearch(ids.Partitions, g.layout.partitions[name]); n > 0 {
				all = append(all, activePartitions{Topic: name, Partitions: ids.Partitions[:n]})
			}
		}
	}
	return all
}

// Describe returns the group with its topology and its members.
func (g *Group) Describe() kmsg.StreamsGroupDescribeResponseGroup {
	d := kmsg.NewStreamsGroupDescribeResponseGroup()
	d.Group = g.name
	d.State = g.State()
	d.Epoch = g.epoch
	d.AssignmentEpoch = g.targetEpoch
	d.AssignorName = new(setting.StreamsAssignor)
	d.Topology = &kmsg.StreamsGroupDescribeResponseGroupTopology{Epoch: g.topology.Epoch,
		Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{}}
	for _, s := range g.topology.Subtopologies {
		d.Topology.Subtopologies = append(d.Topology.Subtopologies, kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID: s.SubtopologyID, SourceTopics: s.SourceTopics, RepartitionSinkTopics: s.RepartitionSinkTopics,
			StateChangelogTopics: g.withPartitions(s.StateChangelogTopics), RepartitionSourceTopics: g.withPartitions(s.RepartitionSourceTopics)})
	}
	for _, m := range g.members {
		d.Members = append(d.Members, m.describe())
	}
	return d
}

// withPartitions returns internal topics with their numbers of partitions, where those are known.
func (g *Group) withPartitions(topics []kmsg.TopicInfo) []kmsg.TopicInfo {
	topics = slices.Clone(topics)
	for i := range topics {
		topics[i].NumPartitions = max(topics[i].NumPartitions, g.layout.partitions[topics[i].Topic])
	}
	return topics
}

func (m *member) describe() kmsg.StreamsGroupDescribeResponseGroupMember {
	d := kmsg.StreamsGroupDescribeResponseGroupMember{MemberID: m.id, MemberEpoch: m.epoch, ClientID: m.clientID, ClientHost: m.host,
		TopologyEpoch: m.topologyEpoch, ProcessID: m.process, UserEndpoint: (*kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint)(m.endpoint),
		TaskOffsets: describeOffsets(m.progress.offsets), TaskEndOffsets: describeOffsets(m.progress.ends),
		Assignment: m.assigned.describe(), TargetAssignment: m.target.describe()}
	if m.isAway() { // its tasks wait for it
		d.Assignment = d.TargetAssignment
	}
	if m.instance != "" {
		d.InstanceID = new(m.instance)
	}
	if m.rack != "" {
		d.RackID = new(m.rack)
	}
	for _, t := range m.tags {
		d.ClientTags = append(d.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag(t))
	}
	return d
}
