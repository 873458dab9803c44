package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cluster is the state of a cluster at one moment, as far as clients can see it.
type Cluster struct {
	ID         string `json:"cluster"`
	Controller int32  `json:"controller"` // leader of the metadata quorum; -1: none
	Term       int64  `json:"term"`       // of the quorum
	// Level is the feature level in force; 0 if no node reports it.
	Level int16 `json:"feature_level"`
	// NoMajority names the missing voters if the others are no majority of the metadata quorum.
	// The rest of the state is out of date then.
	NoMajority string      `json:"no_majority,omitempty"`
	Nodes      []Node      `json:"nodes"`      // by ID
	Partitions []Partition `json:"partitions"` // by topic and number; see StoredPartitions

	// deleted are the partitions of deleted topics.
	deleted []Partition
	// storedIDs has by topic the id that is in its alias after a deletion.
	storedIDs map[string][16]byte
}

// Node is the state of one node.
type Node struct {
	ID        int32     `json:"node"`
	Address   string    `json:"address"`
	Rack      string    `json:"rack"`
	State     NodeState `json:"state"`
	Role      Role      `json:"role"`        // empty: it is not in the metadata quorum
	Leads     int       `json:"leads"`       // how many partitions it leads
	Replicas  int       `json:"replicas"`    // how many replicas it has, also of deleted topics
	OutOfSync int       `json:"out_of_sync"` // how many of them are not in sync
	// Cordoned is set if the node gets no new replicas. It is known only for a node that answers.
	Cordoned bool `json:"cordoned"`
	// Probation is the reason why the node is on probation, as a vitals.ProbationReason; else
	// empty.
	Probation string `json:"probation,omitempty"`

	Version string `json:"version"`            // empty: the release is too old to report it
	Level   int16  `json:"feature_level"`      // of its release; 0: unknown
	Hold    int16  `json:"feature_level_hold"` // its feature.level.hold; 0: none
}

// NodeState is whether a node takes part in the cluster.
type NodeState string

// States of a node.
const (
	Alive  NodeState = "alive"
	Fenced NodeState = "fenced" // registered, but without heartbeats
	Gone   NodeState = "gone"   // not registered, though replicas are assigned to it
	// Unreachable is a node that does not answer while there is no controller to fence it.
	Unreachable NodeState = "unreachable"
)

// Role is the part of a node in the metadata quorum.
type Role string

// Roles of a node.
const (
	Leader   Role = "leader"
	Voter    Role = "voter" // it votes and does not lead
	Observer Role = "observer"
)

// DescribeCluster returns the state of the cluster. It works without a majority of the metadata
// quorum too: see [Cluster.CheckMajority].
func (c *Client) DescribeCluster(ctx context.Context) (*Cluster, error) {
	p := &Cluster{Controller: -1, Nodes: []Node{}}
	from, cluster, err := chooseNode(ctx, c.kafka)
	if err == nil {
		err = responseError(cluster.ErrorCode, cluster.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("ask for the nodes: %w", err)
	}
	p.ID = cluster.ClusterID
	for _, b := range cluster.Brokers {
		m := Node{ID: b.NodeID, Address: net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), Rack: stringOrEmpty(b.Rack), State: Alive}
		if b.IsFenced {
			m.State = Fenced
		}
		p.Nodes = append(p.Nodes, m)
	}
	if err := p.loadLevels(cluster); err != nil {
		return nil, err
	}
	list, err := allPartitions(ctx, from)
	if err != nil {
		return nil, err
	}
	p.Partitions, p.deleted = splitDeleted(list.Partitions)
	p.storedIDs = list.storedIDs
	p.count()
	if err := p.loadQuorum(ctx, from); err != nil {
		return nil, err
	}
	if p.Controller < 0 {
		p.findUnreachable(ctx, c.kafka)
	}
	p.loadCordoned(ctx, c.kafka)
	return p, nil
}

// StoredPartitions returns Partitions, followed by those of deleted topics. Those take space and
// need their replicas until they are purged, so any question about replicas or disks starts here.
// The caller must not change the result.
func (p *Cluster) StoredPartitions() []Partition {
	if len(p.deleted) == 0 {
		return p.Partitions
	}
	return slices.Concat(p.Partitions, p.deleted)
}

// Node returns the node with an ID, nil if there is none.
func (p *Cluster) Node(id int32) *Node {
	if i := slices.IndexFunc(p.Nodes, func(m Node) bool { return m.ID == id }); i >= 0 {
		return &p.Nodes[i]
	}
	return nil
}

// findOrAddNode returns a node. It adds a node that has replicas but is not registered.
func (p *Cluster) findOrAddNode(id int32) *Node {
	if m := p.Node(id); m != nil {
		return m
	}
	p.Nodes = append(p.Nodes, Node{ID: id, State: Gone})
	return &p.Nodes[len(p.Nodes)-1]
}

// count sums up the partitions for each node.
func (p *Cluster) count() {
	for _, s := range p.StoredPartitions() {
		if !s.Leaderless() && !s.IsDeleted() {
			p.findOrAddNode(s.Leader).Leads++
		}
		for _, n := range s.Replicas {
			p.findOrAddNode(n).Replicas++
		}
		for _, n := range s.OutOfSync() {
			p.findOrAddNode(n).OutOfSync++
		}
	}
	slices.SortFunc(p.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
}

// loadQuorum asks for the leader, the voters and the observers of the metadata quorum.
func (p *Cluster) loadQuorum(ctx context.Context, from kmsg.Requestor) error {
	q := kmsg.NewPtrDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 0}}}}
	r, err := q.RequestWith(ctx, from)
	if err == nil {
		err = responseError(r.ErrorCode, r.ErrorMessage)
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
	roles := map[Role][]kmsg.DescribeQuorumResponseTopicPartitionReplicaState{Voter: at.CurrentVoters, Observer: at.Observers}
	for role, list := range roles {
		for _, v := range list {
			if m := p.Node(v.ReplicaID); m != nil {
				m.Role = role
			}
		}
	}
	if m := p.Node(p.Controller); m != nil {
		m.Role = Leader
	}
	return nil
}
