package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// metadata is a response to Metadata, with the facts that were added to its partitions since.
type metadata struct {
	// addresses has the nodes that are not fenced.
	addresses map[int32]string
	// topics are those that the user may see, in the order of the response.
	topics   []*Topic
	byName   map[string]*Topic
	topicIDs map[string][16]byte
	names    map[[16]byte]string
	// storedIDs are the ids of files and stored state. They differ after an undelete under a new name.
	storedIDs map[string][16]byte
}

// metadataRequest asks for topics, or for all if none is named. It creates none.
func metadataRequest(topics ...string) *kmsg.MetadataRequest {
	q := kmsg.NewPtrMetadataRequest()
	q.UnknownTags.Set(protocol.PreferredLeaderTag, nil)
	q.UnknownTags.Set(protocol.CopyTag, nil)
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return q
}

func metadataIn(r *kmsg.MetadataResponse) metadata {
	m := metadata{addresses: map[int32]string{}, byName: map[string]*Topic{}, topicIDs: map[string][16]byte{}, names: map[[16]byte]string{}}
	m.storedIDs = map[string][16]byte{}
	for _, b := range r.Brokers {
		m.addresses[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for i := range r.Topics {
		t := topicOf(&r.Topics[i])
		m.topics = append(m.topics, t)
		m.byName[t.Name] = t
		m.topicIDs[t.Name] = t.ID
		m.names[t.ID] = t.Name
		m.storedIDs[t.Name] = t.ID
		if id, _ := protocol.Field(&r.Topics[i].UnknownTags, protocol.StoredIDTag); len(id) == len(t.ID) {
			m.storedIDs[t.Name] = [16]byte(id)
		}
	}
	return m
}

func topicOf(m *kmsg.MetadataResponseTopic) *Topic {
	t := &Topic{Name: stringOrEmpty(m.Topic), ID: m.TopicID, Internal: m.IsInternal, Rights: rightsOf(m.AuthorizedOperations),
		Logs: make([]Log, len(m.Partitions)), Err: kerr.ErrorForCode(m.ErrorCode)}
	mirror, _ := protocol.Field(&m.UnknownTags, protocol.CopyTag)
	t.Mirror = string(mirror)
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if l := t.Log(p.Partition); l != nil {
			*l = Log{Start: -1, End: -1, Size: -1, DiskSize: -1,
				Partition: Partition{Topic: t.Name, Partition: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR}}
			l.preferred = protocol.PreferredLeader(p)
		}
	}
	return t
}

// log returns a partition, nil if there is none.
func (m *metadata) log(p partitionRef) *Log { return m.byName[p.topic].Log(p.index) }

// mirrorOf returns the mirror of a read-only copy; empty for any other topic.
func (m *metadata) mirrorOf(topic string) string {
	if t := m.byName[topic]; t != nil {
		return t.Mirror
	}
	return ""
}

// topicName returns the name of a topic in a response, whose newer versions have only an ID.
func (m *metadata) topicName(name string, id [16]byte) string {
	if name != "" {
		return name
	}
	return m.names[id]
}

// partitionsOf returns the partitions of topics. A missing topic has none.
func (m *metadata) partitionsOf(topics ...string) (all []partitionRef) {
	for _, topic := range topics {
		for p := (partitionRef{topic, 0}); m.log(p) != nil; p.index++ {
			all = append(all, p)
		}
	}
	return all
}

// everyPartition returns the partitions of all topics, sorted.
func (m *metadata) everyPartition() []partitionRef {
	return m.partitionsOf(slices.Sorted(maps.Keys(m.byName))...)
}

// partitionStates returns the leaders and replicas of all partitions, by topic and number.
func (m *metadata) partitionStates() []Partition {
	all := []Partition{}
	for _, p := range m.everyPartition() {
		all = append(all, m.log(p).Partition)
	}
	return all
}

// byLeader groups partitions by their leaders. It leaves out those without one. It reads only the
// leader of a log, because the moves may be loading.
func (m *metadata) byLeader(partitions []partitionRef) map[int32][]partitionRef {
	led := map[int32][]partitionRef{}
	for _, p := range partitions {
		if l := m.log(p); l != nil && l.Leader >= 0 {
			led[l.Leader] = append(led[l.Leader], p)
		}
	}
	return led
}

// movesRequest asks for the moves and the placements of all partitions.
func movesRequest() *kmsg.ListPartitionReassignmentsRequest {
	q := kmsg.NewPtrListPartitionReassignmentsRequest()
	q.UnknownTags.Set(protocol.PlacementTag, nil)
	return q
}

func (m *metadata) addMoves(r *kmsg.ListPartitionReassignmentsResponse) {
	var placements protocol.Placements
	encoded, _ := protocol.Field(&r.UnknownTags, protocol.PlacementTag)
	_ = json.Unmarshal(encoded, &placements) // Kafka sends none
	m.eachLog(placements.Explicit, func(l *Log) { l.Explicit = true })
	m.eachLog(placements.Repairing, func(l *Log) { l.Repairing = true })
	for _, t := range r.Topics {
		for _, move := range t.Partitions {
			if l := m.log(partitionRef{t.Topic, move.Partition}); l != nil {
				l.Adding = move.AddingReplicas
				l.Removing = move.RemovingReplicas
			}
		}
	}
}

// eachLog calls visit for those of the partitions that exist.
func (m *metadata) eachLog(partitions map[string][]int32, visit func(*Log)) {
	for topic, indexes := range partitions {
		for _, index := range indexes {
			if l := m.log(partitionRef{topic, index}); l != nil {
				visit(l)
			}
		}
	}
}

// loadMoves adds the moves to some partitions, or to all if none is named.
func (c *collector) loadMoves(ctx context.Context, partitions ...partitionRef) {
	q := movesRequest()
	q.TimeoutMillis = int32(nodeTimeout.Milliseconds())
	for topic, indexes := range indexesByTopic(partitions) {
		q.Topics = append(q.Topics, kmsg.ListPartitionReassignmentsRequestTopic{Topic: topic, Partitions: indexes})
	}
	r, err := q.RequestWith(ctx, c.seed)
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		c.skip("Moves are unknown: %v", err)
		return
	}
	c.addMoves(r)
}

// reloadMetadata replaces the metadata with that of all topics.
func (c *collector) reloadMetadata(ctx context.Context) error {
	q := metadataRequest()
	q.IncludeTopicAuthorizedOperations = true
	r, err := q.RequestWith(ctx, c.seed)
	if err != nil {
		return fmt.Errorf("ask for the topics: %w", err)
	}
	c.metadata = metadataIn(r)
	return nil
}

// requireTopic returns the broker's reason if a topic is not in the metadata.
func (c *collector) requireTopic(ctx context.Context, topic string) error {
	if c.log(partitionRef{topic, 0}) != nil {
		return nil
	}
	r, err := metadataRequest(topic).RequestWith(ctx, c.seed)
	if err != nil {
		return err
	}
	for _, t := range r.Topics {
		err = kerr.ErrorForCode(t.ErrorCode)
	}
	return &TopicError{topic, cmp.Or[error](err, kerr.UnknownTopicOrPartition)}
}

// secondNodeDelay is how long the client's own choice of a node has before others are asked.
const secondNodeDelay = 500 * time.Millisecond

// requestMetadata returns the first response of any node, with that node. It renews the client's
// cache too.
func requestMetadata(ctx context.Context, kafka *kgo.Client, q kmsg.MetadataRequest) (*kgo.Broker, *kmsg.MetadataResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		from     *kgo.Broker
		response kmsg.Response
		err      error
	}
	answers, first, second := make(chan answer, 2), q, q
	go func() {
		shard := requestOneShard(ctx, kafka, &first)
		answers <- answer{kafka.Broker(int(shard.Meta.NodeID)), shard.Resp, shard.Err}
	}()
	defer time.AfterFunc(secondNodeDelay, func() {
		a, err := panics.Get(func() (a answer, err error) {
			a.from, _, err = NewClient(kafka).promptNode(ctx)
			if err == nil {
				a.response, err = a.from.Request(ctx, &second)
			}
			return a, err
		})
		if err == nil {
			answers <- a
		}
	}).Stop()
	select {
	case <-ctx.Done(): // the client ignores it while it waits for the first response on a connection
		return nil, nil, ctx.Err()
	case a := <-answers:
		response, _ := a.response.(*kmsg.MetadataResponse)
		return a.from, response, a.err
	}
}

// requestOneShard sends a request that goes to one node. A panic becomes the shard's error.
func requestOneShard(ctx context.Context, client *kgo.Client, q kmsg.Request) kgo.ResponseShard {
	shard, err := panics.Get(func() (kgo.ResponseShard, error) { return client.RequestSharded(ctx, q)[0], nil })
	if err != nil {
		shard.Err = err
	}
	return shard
}
