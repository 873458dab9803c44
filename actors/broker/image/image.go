// Package image is the cluster's metadata as every node has it: an immutable value, made from its
// predecessor by applying committed records. Readers load it from what the broker actor publishes
// and may keep it for as long as they like.
//
// It decides nothing and does not know the controller. Two images to which the same records were
// applied are equal.
package image

import (
	"encoding/binary"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/internal/sorted"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Image is the metadata at one index of the metadata log.
type Image struct {
	// Cluster is the cluster id: 22 characters of URL-safe base64, as Kafka's.
	Cluster string
	// Index is that of the last record applied; it is also the epoch of the finalized features.
	Index int64
	// Leader is the leader of the metadata quorum as far as this node knows. It comes from no
	// record.
	Leader message.NodeID
	// Stale is set when the controller has been unreachable, or this node has been behind it, for
	// so long that others may lead what this node led. It comes from no record.
	Stale bool
	// StaleSince is when Stale was set. It has no meaning without Stale.
	StaleSince time.Time
	// LeaseEnd is when the image is too old even without Stale, which a process that was paused has
	// had no chance to set. It is zero without heartbeats.
	LeaseEnd time.Time

	// topics are by name. All maps are copied on write.
	topics sorted.Map[*Topic]
	// topicsByID are the same and the deleted topics, by the bytes of their ids.
	topicsByID sorted.Map[*Topic]
	// otherIDs has the stored topics whose public id differs, by its bytes.
	otherIDs sorted.Map[*Topic]
	// deleted are the topics that can be undeleted, by deletedKey.
	deleted sorted.Map[*Topic]
	// formerNames has a topic under the alias of each of its Deletions.
	formerNames sorted.Map[*Topic]
	// collisionNames are the names with a dot or an underscore, by unifyCollisionChars.
	collisionNames sorted.Map[string]
	// brokers are by the numberKey of their ids.
	brokers sorted.Map[*Broker]
	// onProbation are those of them that are on probation.
	onProbation []message.NodeID
	// configs are by resource kind and name.
	configs  sorted.Map[Overrides]
	features sorted.Map[int16]
	// streams and queues are derived from configs. queues relates topics to share groups.
	streams streamIndex
	queues  relation
	// removed are the topics that were deleted last, in order.
	removed sorted.Map[message.TopicID]
	// removals is the number of the newest entry in removed.
	removals int64
	// acls are by aclKey.
	acls     sorted.Map[*message.ACL]
	aclIndex aclIndex
	// tokens are delegation tokens by their ids.
	tokens sorted.Map[*message.DelegationToken]
	// credentials are by scramKey.
	credentials sorted.Map[*message.SCRAMCredential]
	// quotas are by the keys of their entities.
	quotas sorted.Map[*ClientQuota]
	blocks blocks
	// people has the readable names of principals.
	people sorted.Map[[]string]
	// mirrors are by name.
	mirrors sorted.Map[*Mirror]
	// formerMirrors is replaced, never changed.
	formerMirrors []message.FormerMirror

	nextProducerID int64
	// nextNodeID is a lower bound for the next node id that the controller assigns.
	nextNodeID message.NodeID
	// partitions counts those of all topics.
	partitions int
	// deletedPartitions are not among them.
	deletedPartitions int
	deletionClock     int64
	renames           int64
}

// Topic is one topic. It never changes once an image contains it.
type Topic struct {
	Name       string
	ID         message.TopicID
	Internal   bool
	Partitions []Partition // by index
	// RestoredFrom names the backup and its topic; empty unless a restore has created the topic.
	RestoredFrom string
	// Restoring: its logs are not complete, so clients may neither read nor write them.
	Restoring bool
	// Mirror is nil unless the topic is of a mirror.
	Mirror *message.MirroredTopic
	// Deletions are as in message.TopicNameRecord. They stay after an undelete.
	Deletions []message.Deletion
	// IsShortLived is set for a deleted topic that was young at its deletion.
	IsShortLived bool
	// AwaitsReplicas is as in message.AwaitsReplicasRecord.
	AwaitsReplicas bool
	// IDName is the only name under which clients see ID; empty: any. See PublicID.
	IDName string
	// otherID is the public id if that differs from ID, and else zero.
	otherID message.TopicID
}

// Partition is the state of one partition.
type Partition struct {
	// Leader is NoNode while there is none.
	Leader         message.NodeID
	LeaderEpoch    int32
	PartitionEpoch int32
	Replicas       []message.NodeID
	ISR            []message.NodeID
	// ELR are the eligible leader replicas (KIP-966).
	ELR          []message.NodeID
	LastKnownELR []message.NodeID
	Adding       []message.NodeID
	Removing     []message.NodeID
	Unclean      message.UncleanElections
	// Emptied are the replicas that have lost records, and have not been in sync since.
	Emptied []message.NodeID
	// Placement is who has chosen the replicas.
	Placement message.Placement
	// Tier is the part of the log in the object store; nil if it never had one.
	Tier *logview.Tier
	// FormerTier is nil unless tiering was disabled while the tier had records.
	FormerTier *message.FormerTier
	// Mirror is nil unless a mirror copies the partition, or has copied it.
	Mirror *message.MirroredPartition
}

// Broker is one registered node.
type Broker struct {
	ID          message.NodeID
	Epoch       int64
	Incarnation message.TopicID
	// Directory is the id of its data directory; zero if it registered without one.
	Directory message.TopicID
	// Rack is empty if the node has none.
	Rack   string
	Fenced bool
	// Draining is set during a controlled shutdown: the node may neither lead nor be in sync.
	Draining bool
	// Endpoints are those of the registration, with the one that carries Release.
	Endpoints []message.Endpoint
	Release   message.Release
	// Probation is kept from one registration to the next.
	Probation message.Probation
}

// Feature is a finalized feature level (KIP-584).
type Feature struct {
	Name  string
	Level int16
}

// Empty returns the image of a metadata log without records: no cluster id, no topics, no leader.
func Empty() *Image {
	return &Image{
		Leader:         message.NoNode,
		topics:         sorted.NewMap[*Topic](),
		topicsByID:     sorted.NewMap[*Topic](),
		otherIDs:       sorted.NewMap[*Topic](),
		deleted:        sorted.NewMap[*Topic](),
		formerNames:    sorted.NewMap[*Topic](),
		collisionNames: sorted.NewMap[string](),
		brokers:        sorted.NewMap[*Broker](),
		configs:        sorted.NewMap[Overrides](),
		features:       sorted.NewMap[int16](),
		streams:        streamIndex{topics: sorted.NewMap[bool](), copies: newRelation()},
		queues:         newRelation(),
		aclIndex:       aclIndex{sorted.NewMap[*message.ACL](), sorted.NewMap[*message.ACL]()},
		removed:        sorted.NewMap[message.TopicID](),
		acls:           sorted.NewMap[*message.ACL](),
		tokens:         sorted.NewMap[*message.DelegationToken](),
		credentials:    sorted.NewMap[*message.SCRAMCredential](),
		quotas:         sorted.NewMap[*ClientQuota](),
		blocks:         blocks{sorted.NewMap[*message.Block](), sorted.NewMap[*message.Block]()},
		people:         sorted.NewMap[[]string](),
		mirrors:        sorted.NewMap[*Mirror](),
	}
}

// Topic returns the topic with this name, nil if there is none. No image has no topics, either.
func (i *Image) Topic(name string) *Topic {
	if i == nil {
		return nil
	}
	t, _ := i.topics.Get(name)
	return t
}

// TopicByID returns the topic with this id, nil if there is none or it is deleted.
func (i *Image) TopicByID(id message.TopicID) *Topic {
	if t := i.StoredTopic(id); t != nil && !t.IsDeleted() {
		return t
	}
	return nil
}

// Topics returns all topics, ordered by name.
func (i *Image) Topics() iter.Seq[*Topic] { return i.TopicsFrom("") }

// TopicsFrom returns the topics from this name on, ordered by name.
func (i *Image) TopicsFrom(name string) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		i.topics.Ascend(name, func(_ string, t *Topic) bool { return yield(t) })
	}
}

// TopicCount returns the number of topics.
func (i *Image) TopicCount() int { return i.topics.Len() }

// PartitionCount returns the number of partitions of all topics.
func (i *Image) PartitionCount() int { return i.partitions }

// RemovedTopics returns the ids of the topics that were purged last, the oldest first. Their
// directories on a node are garbage for certain. Of a topic that is neither here nor stored
// that cannot be known.
func (i *Image) RemovedTopics() iter.Seq[message.TopicID] {
	return func(yield func(message.TopicID) bool) {
		i.removed.Ascend("", func(_ string, id message.TopicID) bool { return yield(id) })
	}
}

// Partition returns a partition and its topic, which may be deleted; nil where there is none.
func (i *Image) Partition(id message.PartitionID) (*Topic, *Partition) {
	t := i.StoredTopic(id.Topic)
	if t == nil {
		return nil, nil
	}
	return t, t.Partition(id.Index)
}

// Collides returns another topic whose name is the same in metrics, where a dot and an underscore
// are not distinguished.
func (i *Image) Collides(name string) (other string, yes bool) {
	other, yes = i.collisionNames.Get(unifyCollisionChars(name))
	return other, yes && other != name
}

// unifyCollisionChars maps names that collide to the same string.
func unifyCollisionChars(name string) string { return strings.ReplaceAll(name, ".", "_") }

// numberKey returns a key that sorts as its number does.
func numberKey(n int64) string {
	var key [8]byte
	binary.BigEndian.PutUint64(key[:], uint64(n)^(1<<63))
	return string(key[:])
}

// hasCollisionChars reports whether another name may collide with this one.
func hasCollisionChars(name string) bool { return strings.ContainsAny(name, "._") }

// Brokers returns the registered nodes, fenced ones included, ordered by id.
func (i *Image) Brokers() iter.Seq[*Broker] {
	return func(yield func(*Broker) bool) {
		i.brokers.Ascend("", func(_ string, b *Broker) bool { return yield(b) })
	}
}

// Broker returns a registered node, nil if it is not registered.
func (i *Image) Broker(id message.NodeID) *Broker {
	b, _ := i.brokers.Get(numberKey(int64(id)))
	return b
}

// BrokerCount returns the number of registered nodes.
func (i *Image) BrokerCount() int { return i.brokers.Len() }

// Alive reports whether a node is registered and not fenced.
func (i *Image) Alive(id message.NodeID) bool {
	b := i.Broker(id)
	return b != nil && !b.Fenced
}

// Active reports whether a node may lead and be in sync: it is alive and not in controlled shutdown
// (KIP-841).
func (i *Image) Active(id message.NodeID) bool {
	b := i.Broker(id)
	return b != nil && !b.Fenced && !b.Draining
}

// UncordonedCount returns the number of registered nodes that may get new replicas.
func (i *Image) UncordonedCount() (n int) {
	for b := range i.Brokers() {
		if !i.Cordoned(b.ID) {
			n++
		}
	}
	return n
}

// Cordoned reports whether a node gets no new replicas, because it is drained or about to be
// (KIP-1066).
func (i *Image) Cordoned(id message.NodeID) bool {
	return i.Config(message.ResourceBroker, BrokerName(id))[setting.CordonedDirs] != ""
}

// LiveBrokers returns the registered nodes that are not fenced, ordered by id.
func (i *Image) LiveBrokers() iter.Seq[*Broker] {
	return func(yield func(*Broker) bool) {
		i.brokers.Ascend("", func(_ string, b *Broker) bool { return b.Fenced || yield(b) })
	}
}

// Eligible reports whether a node could lead the partition now without loss: it is active, and in
// sync or an eligible leader replica (KIP-966).
func (i *Image) Eligible(p *Partition, n message.NodeID) bool {
	return i.Active(n) && (p.InSync(n) || slices.Contains(p.ELR, n))
}

// Reassigning returns the partitions that are being reassigned, with their topics, in order
// (KIP-455). The topics may be deleted.
func (i *Image) Reassigning() iter.Seq2[*Topic, int32] {
	return func(yield func(*Topic, int32) bool) {
		for t := range i.StoredTopics() {
			for n := range t.Partitions {
				if t.Partitions[n].Reassigning() && !yield(t, int32(n)) {
					return
				}
			}
		}
	}
}

// CatchingUp returns how many replicas of a node are out of sync although they have a leader,
// without those that are being moved. A node is not ready until there are none. Deleted topics
// count, or replacing one ready node after the other would remove their last copies.
func (i *Image) CatchingUp(n message.NodeID) (count int) {
	for t := range i.StoredTopics() {
		for at := range t.Partitions {
			p := &t.Partitions[at]
			if p.Leader != message.NoNode && p.IsReplica(n) && !p.InSync(n) && !p.Reassigning() {
				count++
			}
		}
	}
	return count
}

// Offline returns those of the nodes that are not alive.
func (i *Image) Offline(nodes []message.NodeID) []message.NodeID {
	var down []message.NodeID
	for _, n := range nodes {
		if !i.Alive(n) {
			down = append(down, n)
		}
	}
	return down
}

// Config returns a resource's overrides; nil if it has none. The broker with the empty name is the
// cluster-wide default of all brokers.
func (i *Image) Config(kind message.ResourceKind, name string) Overrides {
	o, _ := i.configs.Get(configKey(kind, name))
	return i.inForce(kind, o)
}

// Configured returns the resources of a kind that have overrides, ordered by name.
func (i *Image) Configured(kind message.ResourceKind) iter.Seq2[string, Overrides] {
	prefix := configKey(kind, "")
	return func(yield func(string, Overrides) bool) {
		i.configs.Ascend(prefix, func(key string, o Overrides) bool {
			name, isOfKind := strings.CutPrefix(key, prefix)
			isDeleted := kind == message.ResourceTopic && protocol.IsAlias(name)
			return isOfKind && (isDeleted || yield(name, i.inForce(kind, o)))
		})
	}
}

// BrokerName returns the name of a node's config resource: its id in decimal.
func BrokerName(n message.NodeID) string { return strconv.Itoa(int(n)) }

func configKey(kind message.ResourceKind, name string) string {
	return string([]byte{byte(kind)}) + name
}

// Features returns the finalized features, ordered by name.
func (i *Image) Features() []Feature {
	list := make([]Feature, 0, i.features.Len())
	i.features.Ascend("", func(name string, level int16) bool {
		list = append(list, Feature{name, level})
		return true
	})
	return list
}

// Feature returns a feature's finalized level, 0 if it is not finalized.
func (i *Image) Feature(name string) int16 {
	level, _ := i.features.Get(name)
	return level
}

// NextProducerID returns the first id of the next block of producer ids.
func (i *Image) NextProducerID() int64 { return i.nextProducerID }

// NextNodeID returns the id for the next node that joins without one: larger than any id that is
// registered or was assigned.
func (i *Image) NextNodeID() message.NodeID {
	next := max(i.nextNodeID, 1)
	for b := range i.Brokers() {
		next = max(next, b.ID+1)
	}
	return next
}

// WithLeader returns the same image with another leader of the quorum.
func (i *Image) WithLeader(n message.NodeID) *Image {
	next := *i
	next.Leader = n
	return &next
}

// Partition returns the partition with this index, nil if the topic has none.
func (t *Topic) Partition(index int32) *Partition {
	if index < 0 || int(index) >= len(t.Partitions) {
		return nil
	}
	return &t.Partitions[index]
}

// PartitionID returns the id of the partition with this index.
func (t *Topic) PartitionID(index int32) message.PartitionID {
	return message.PartitionID{Topic: t.ID, Index: index}
}

// IsLeader reports whether the node leads the partition.
func (p *Partition) IsLeader(n message.NodeID) bool { return p.Leader == n && n != message.NoNode }

// IsReplica reports whether the node has a replica, or is getting one.
func (p *Partition) IsReplica(n message.NodeID) bool { return slices.Contains(p.Replicas, n) }

// InSync reports whether the node is in the in-sync set.
func (p *Partition) InSync(n message.NodeID) bool { return slices.Contains(p.ISR, n) }

// Reassigning reports whether the partition is being reassigned.
func (p *Partition) Reassigning() bool { return len(p.Adding)+len(p.Removing) > 0 }

// ReplicationFactor returns the number of replicas, without those that are being added.
func (p *Partition) ReplicationFactor() int { return len(p.Replicas) - len(p.Adding) }

// hasSuccessor reports whether another replica has all records. Without one, no other leader can be
// elected.
func (i *Image) hasSuccessor(id message.PartitionID) bool {
	_, p := i.Partition(id)
	return p != nil && len(p.ISR)+len(p.ELR) > 1
}

// Outdated reports whether the controller may have fenced this node without its knowledge.
func (i *Image) Outdated(now time.Time) bool {
	return i.Stale || !i.LeaseEnd.IsZero() && now.After(i.LeaseEnd)
}

// MaybeDeposed reports whether another node may lead a partition by now that this node leads in a
// leader epoch. Signs of it are a controller that has not responded for long, and a replica here
// that has resigned or knows another leader. view is what that replica publishes; nil: it is idle
// and has done neither. The image of a stopping node is nil, and such a node has no lease.
func (i *Image) MaybeDeposed(id message.PartitionID, leaderEpoch int32, view logview.View, now time.Time) bool {
	if i == nil || (i.Outdated(now) && i.hasSuccessor(id)) {
		return true
	}
	if view == nil {
		return false
	}
	b := view.Bounds()
	return !b.IsLeader || b.LeaderEpoch != leaderEpoch || b.Resigned
}
