package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// clusterState is the state of a cluster at one moment, as far as clients can see it.
type clusterState struct {
	Cluster         string           `json:"cluster"`
	Controller      int32            `json:"controller"` // leader of the metadata quorum; -1: none
	Term            int64            `json:"term"`       // of the quorum
	Nodes           []nodeState      `json:"nodes"`
	Topics          int              `json:"topics"`
	Partitions      int              `json:"partitions"`
	UnderReplicated int              `json:"under_replicated"`
	Leaderless      int              `json:"without_leader"`
	Moving          int              `json:"moving"`
	Troubled        []partitionState `json:"troubled"` // under-replicated or without a leader
	// Short has the topics with fewer replicas than configured, after findShortTopics.
	Short []shortTopic `json:"short"`
	// NoMajority names the missing voters if the others are no majority of the metadata quorum.
	NoMajority string `json:"no_majority,omitempty"`
	// Level is the feature level in force; 0 if no node reports it.
	Level message.Level `json:"feature_level"`

	all    []partitionState // every partition, by topic and number
	minISR map[string]int   // min.insync.replicas by topic, after loadMinISR
}

// nodeState is the state of one node.
type nodeState struct {
	Node      int32  `json:"node"`
	Address   string `json:"address"`
	Rack      string `json:"rack"`
	State     string `json:"state"`
	Role      string `json:"role"` // leader, voter or observer of the metadata quorum
	Leads     int    `json:"leads"`
	Replicas  int    `json:"replicas"`
	OutOfSync int    `json:"out_of_sync"`
	Cordoned  bool   `json:"cordoned"` // it gets no new replicas: it is drained

	Version string        `json:"version"`            // empty: the release is too old to report it
	Level   message.Level `json:"feature_level"`      // of its release; 0: unknown
	Hold    message.Level `json:"feature_level_hold"` // 0: none
}

// voter is the role of a node that votes on the metadata and does not lead.
const voter = "voter"

// States of a node.
const (
	alive  = "alive"
	fenced = "fenced" // registered, but without heartbeats
	gone   = "gone"   // not registered, though replicas are assigned to it
	// unreachable: it does not answer, and there is no controller that could fence it.
	unreachable = "unreachable"
)

// partitionState is the leader and the replicas of a partition.
type partitionState struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Epoch     int32   `json:"leader_epoch"`
	Replicas  []int32 `json:"replicas"`
	ISR       []int32 `json:"isr"`
	Adding    []int32 `json:"adding,omitempty"`
	Removing  []int32 `json:"removing,omitempty"`
}

func (s *partitionState) name() string          { return fmt.Sprintf("%s/%d", s.Topic, s.Partition) }
func (s *partitionState) moving() bool          { return len(s.Adding)+len(s.Removing) > 0 }
func (s *partitionState) leaderless() bool      { return s.Leader < 0 }
func (s *partitionState) underReplicated() bool { return len(s.lagging()) > 0 }
func (s *partitionState) troubled() bool        { return s.leaderless() || s.underReplicated() }

// lagging returns the replicas that should be in sync and are not. Replicas that a reassignment is
// adding do not count.
func (s *partitionState) lagging() (nodes []int32) {
	for _, n := range s.Replicas {
		if !slices.Contains(s.ISR, n) && !slices.Contains(s.Adding, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// describeCluster asks a cluster for its state.
func describeCluster(ctx context.Context, client *kgo.Client) (*clusterState, error) {
	p := &clusterState{Controller: -1, Nodes: []nodeState{}, Troubled: []partitionState{}, Short: []shortTopic{}}
	from, cluster, err := chooseNode(ctx, client)
	if err == nil {
		err = withBrokerMessage(kerr.ErrorForCode(cluster.ErrorCode), stringOrEmpty(cluster.ErrorMessage))
	}
	if err != nil {
		return nil, fmt.Errorf("ask for the nodes: %w", err)
	}
	p.Cluster = cluster.ClusterID
	for _, b := range cluster.Brokers {
		m := nodeState{Node: b.NodeID, Address: net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), Rack: stringOrEmpty(b.Rack), State: alive}
		if b.IsFenced {
			m.State = fenced
		}
		p.Nodes = append(p.Nodes, m)
	}
	p.all, err = listPartitions(ctx, from)
	if err != nil {
		return nil, err
	}
	p.count()
	if err := p.loadQuorum(ctx, from); err != nil {
		return nil, err
	}
	if p.Controller < 0 {
		p.findUnreachable(ctx, client)
	}
	p.loadCordoned(ctx, client)
	p.loadLevels(ctx, client, cluster)
	return p, nil
}

// describeClusterRequest asks for all nodes, with their releases.
func describeClusterRequest() *kmsg.DescribeClusterRequest {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeFencedBrokers = true
	q.UnknownTags.Set(message.LevelsTag, nil)
	return q
}

func stringOrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// listPartitions returns the partitions of the topics, of all topics if none is named, with their
// reassignments.
func listPartitions(ctx context.Context, from kmsg.Requestor, topics ...string) ([]partitionState, error) {
	q := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	listed, err := q.RequestWith(ctx, from)
	if err != nil {
		return nil, fmt.Errorf("ask for the topics: %w", err)
	}
	moves, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, from)
	if err == nil {
		err = withBrokerMessage(kerr.ErrorForCode(moves.ErrorCode), stringOrEmpty(moves.ErrorMessage))
	}
	if err != nil {
		return nil, fmt.Errorf("ask for the reassignments: %w", err)
	}
	moving := map[string]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
	for _, t := range moves.Topics {
		for _, m := range t.Partitions {
			moving[fmt.Sprintf("%s/%d", t.Topic, m.Partition)] = m
		}
	}
	all := []partitionState{}
	for _, t := range listed.Topics {
		name := stringOrEmpty(t.Topic)
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, explainTopicError(name, err)
		}
		for _, d := range t.Partitions {
			s := partitionState{Topic: name, Partition: d.Partition, Leader: d.Leader, Epoch: d.LeaderEpoch, Replicas: d.Replicas, ISR: d.ISR}
			m := moving[s.name()]
			s.Adding = m.AddingReplicas
			s.Removing = m.RemovingReplicas
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b partitionState) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all, nil
}

// count sums up the partitions, for the cluster and for each node.
func (p *clusterState) count() {
	topic := ""
	for i := range p.all {
		s := &p.all[i]
		if p.Partitions++; s.Topic != topic {
			topic = s.Topic
			p.Topics++
		}
		if s.moving() {
			p.Moving++
		}
		if s.underReplicated() {
			p.UnderReplicated++
		}
		if s.leaderless() {
			p.Leaderless++
		} else {
			p.findOrAddNode(s.Leader).Leads++
		}
		if s.troubled() {
			p.Troubled = append(p.Troubled, *s)
		}
		for _, n := range s.Replicas {
			p.findOrAddNode(n).Replicas++
		}
		for _, n := range s.lagging() {
			p.findOrAddNode(n).OutOfSync++
		}
	}
	slices.SortFunc(p.Nodes, func(a, b nodeState) int { return cmp.Compare(a.Node, b.Node) })
}

// findOrAddNode returns a node. It adds a node that has replicas but is not registered.
func (p *clusterState) findOrAddNode(id int32) *nodeState {
	if m := p.findNode(id); m != nil {
		return m
	}
	p.Nodes = append(p.Nodes, nodeState{Node: id, State: gone})
	return &p.Nodes[len(p.Nodes)-1]
}

// findNode returns a node, nil if there is none.
func (p *clusterState) findNode(id int32) *nodeState {
	if i := slices.IndexFunc(p.Nodes, func(m nodeState) bool { return m.Node == id }); i >= 0 {
		return &p.Nodes[i]
	}
	return nil
}

// loadQuorum asks for the leader, the voters and the observers of the metadata quorum.
func (p *clusterState) loadQuorum(ctx context.Context, from kmsg.Requestor) error {
	q := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Partitions = append(t.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	t.Topic = "__cluster_metadata"
	q.Topics = append(q.Topics, t)
	r, err := q.RequestWith(ctx, from)
	if err == nil {
		err = withBrokerMessage(kerr.ErrorForCode(r.ErrorCode), stringOrEmpty(r.ErrorMessage))
	}
	if err == nil && (len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1) {
		err = errors.New("the answer names no partition")
	}
	if err != nil {
		return fmt.Errorf("ask for the metadata quorum: %w", err)
	}
	at := r.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(at.ErrorCode); err != nil {
		return fmt.Errorf("ask for the metadata quorum: %w", err)
	}
	p.Controller = at.LeaderID
	p.Term = int64(at.LeaderEpoch)
	for role, list := range map[string][]kmsg.DescribeQuorumResponseTopicPartitionReplicaState{voter: at.CurrentVoters, "observer": at.Observers} {
		for _, v := range list {
			if m := p.findNode(v.ReplicaID); m != nil {
				m.Role = role
			}
		}
	}
	if m := p.findNode(p.Controller); m != nil {
		m.Role = "leader"
	}
	return nil
}

// state returns the node's state as tables show it.
func (m *nodeState) state() string {
	if m.Cordoned && m.State == alive {
		return "drained"
	}
	return m.State
}

const nodeColumns = "NODE ADDRESS RACK STATE ROLE LEADS REPLICAS OUT-OF-SYNC"

// cells returns the values of nodeColumns.
func (m *nodeState) cells() []any {
	return []any{m.Node, dash(m.Address), dash(m.Rack), m.state(), dash(m.Role), m.Leads, m.Replicas, m.OutOfSync}
}

func nodeTable(out io.Writer, members []nodeState) error {
	return table(out, nodeColumns, func(row func(...any)) {
		for _, m := range members {
			row(m.cells()...)
		}
	})
}

func partitionTable(out io.Writer, list []partitionState) error {
	return table(out, "PARTITION LEADER EPOCH REPLICAS IN-SYNC ADDING REMOVING", func(row func(...any)) {
		for i := range list {
			s := &list[i]
			leader := strconv.Itoa(int(s.Leader))
			if s.leaderless() {
				leader = "none"
			}
			row(s.name(), leader, s.Epoch, joinInt32s(s.Replicas), joinInt32s(s.ISR), joinInt32s(s.Adding), joinInt32s(s.Removing))
		}
	})
}

// dash returns "-" for an empty string.
func dash(text string) string { return cmp.Or(text, "-") }

// joinInt32s formats numbers as --to takes them.
func joinInt32s(numbers []int32) string {
	var b []byte
	for i, n := range numbers {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, int64(n), 10)
	}
	return dash(string(b))
}
