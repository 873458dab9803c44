package kafka

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// metadataAPI serves Metadata, which lists brokers, topics and leaders. v1 distinguishes no topics
// from all topics, v4 may forbid to create topics, v7 has leader epochs, v8 authorized operations,
// v9 is flexible, v10 has topic ids, v12 asks by id, v13 has an error for the whole response.
var metadataAPI = api{key: 3, min: 0, max: 13, lease: servedWithoutLease,
	handle: decoded(onMetadata), schema: "( 16@10+ s ) 1@4+ 1@8-10 1@8+"}

// autoCreateTimeout is how long a Metadata request waits for a topic that it creates.
const autoCreateTimeout = 5 * time.Second

// barrierTimeout is how long a Metadata request waits for current metadata. After a wait in vain,
// the connection does not wait for barrierPause, because its other requests wait too.
const barrierTimeout, barrierPause = 250 * time.Millisecond, 10 * time.Second

// barrierTrips is how many round trips are added to barrierTimeout. A barrier takes one to the
// controller and one from there to a majority, and may wait for an earlier barrier.
const barrierTrips = 4

// longestRoundTrip returns the round trip to the most distant node that is alive.
func longestRoundTrip(c stage.Context, img *image.Image) (longest time.Duration) {
	for b := range img.LiveBrokers() {
		longest = max(longest, c.Link(b.ID).RoundTrip)
	}
	return longest
}

const listenerNotFound message.Code = 72

// onMetadata lets the image catch up with the metadata quorum before it describes topics.
//
// A client asks as soon as one node has refused its leader epoch, often at a node that lacks this
// change for another millisecond. With the old leader it would fail again, and back off.
func onMetadata(c stage.Context, r *Request, q *kmsg.MetadataRequest) {
	hasNoTopics := r.Version >= 1 && q.Topics != nil && len(q.Topics) == 0
	if hasNoTopics || r.Image.BrokerCount() < 2 || r.Image.Outdated(c.Now()) || c.Now().Before(r.conn.noBarrierUntil) {
		respondMetadata(c, r, q)
		return
	}
	r.Ask(c, message.ControllerAt(r.Node()), &message.ReadBarrier{}, barrierTimeout+barrierTrips*longestRoundTrip(c, r.Image), func(c stage.Context, answer any) {
		if _, reached := answer.(*message.ReadBarrierReached); !reached {
			r.conn.noBarrierUntil = c.Now().Add(barrierPause)
		}
		r.Image = r.conn.latestImage(c, r.Image)
		respondMetadata(c, r, q)
	})
}

// respondMetadata responds from the metadata image. It creates a missing topic if that is allowed
// (S41). Kafka then returns an error to retry; this broker responds once the topic serves, and
// saves the client a round trip.
func respondMetadata(c stage.Context, r *Request, q *kmsg.MetadataRequest) {
	if r.Version >= 12 && slices.ContainsFunc(q.Topics, namedByID) {
		// Kafka does so, too.
		q.Topics = slices.DeleteFunc(q.Topics, func(t kmsg.MetadataRequestTopic) bool { return !namedByID(t) })
	}
	missing, refused := missingTopics(c, r, q)
	if len(missing) == 0 {
		r.Respond(c, metadataResponse(c, r, q, refused))
		return
	}
	ask := &message.CreateTopics{Topics: missing}
	partitions := 0
	for i := range missing {
		partitions += r.newPartitionCount(&missing[i])
	}
	r.useMutations(c, partitions, false)
	askController(c, r, ask, autoCreateTimeout, func(c stage.Context, m *message.TopicsCreated, _ message.Problem) {
		r.Image = r.conn.latestImage(c, r.Image)
		resp := metadataResponse(c, r, q, refused)
		reportTopicLimits(resp, m)
		r.Respond(c, resp)
	})
}

// reportTopicLimits sets POLICY_VIOLATION for the missing topics that a limit or a budget has
// refused. Other refusals can pass, such as too many partitions in one request, so their topics
// stay unknown.
func reportTopicLimits(resp *kmsg.MetadataResponse, created *message.TopicsCreated) {
	isLimited := map[string]bool{}
	for _, t := range created.Results {
		isLimited[t.Name] = t.Code == message.PolicyViolation &&
			(protocol.NamesBudget(t.Message) || strings.Contains(t.Message, "topic.limit."))
	}
	for i, t := range resp.Topics {
		if t.ErrorCode == int16(message.UnknownTopicOrPartition) && t.Topic != nil && isLimited[*t.Topic] {
			resp.Topics[i].ErrorCode = int16(message.PolicyViolation)
		}
	}
}

// missingTopics returns the topics that the request creates, and those that the client may not
// create.
func missingTopics(c stage.Context, r *Request, q *kmsg.MetadataRequest) (missing []message.NewTopic, refused map[string]bool) {
	if r.Version >= 4 && !q.AllowAutoTopicCreation || !r.conn.resolveSettings(r.Image).parsed.autoCreate {
		return nil, nil
	}
	if r.conn.rulesInDoubt(r.Image, c.Now()) || r.Image.Isolated(c.Now()) { // the client asks again
		return nil, nil
	}
	seen := map[string]bool{}
	for i := range q.Topics {
		name := q.Topics[i].Topic
		if name == nil || seen[*name] || q.Topics[i].TopicID != [16]byte{} || isInternalTopic(*name) {
			continue
		}
		seen[*name] = true
		if r.Image.Topic(*name) != nil || !r.maySee(kmsg.ACLResourceTypeTopic, *name) {
			continue
		}
		if r.checkCreateTopic(c, *name) != message.OK {
			if refused == nil {
				refused = map[string]bool{}
			}
			refused[*name] = true
		} else if deleted := r.Image.Predecessor(*name); deleted != nil && hasSafeguards(r) {
			missing = append(missing, r.Image.Successor(deleted))
		} else if !invalidTopicName(*name) {
			missing = append(missing, message.NewTopic{Name: *name, Partitions: -1, ReplicationFactor: -1})
		}
	}
	return missing, refused
}

// isInternalTopic reports whether a name is that of an internal topic, which Metadata never
// creates.
func isInternalTopic(name string) bool {
	return name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state" || name == "__cluster_metadata"
}

// metadataResponse describes the brokers and the topics. refused has the missing topics that the
// client may not create.
func metadataResponse(c stage.Context, r *Request, q *kmsg.MetadataRequest, refused map[string]bool) *kmsg.MetadataResponse {
	resp := kmsg.NewPtrMetadataResponse()
	resp.ClusterID = &r.Image.Cluster
	resp.ControllerID = int32(r.controller())
	if _, asked := protocol.Field(&q.UnknownTags, protocol.OutdatedTag); asked && r.Image.Outdated(c.Now()) {
		resp.UnknownTags.Set(protocol.OutdatedTag, nil)
	}
	for b := range r.Image.Brokers() {
		if host, port, ok := r.Endpoint(b); ok && !b.Fenced {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(b.ID), Host: host, Port: port, Rack: rackOf(b)})
		}
	}
	if q.Topics == nil || r.Version == 0 && len(q.Topics) == 0 {
		for t := range listedTopics(r.Image, &q.UnknownTags) {
			if maySeeStored(r, t) {
				resp.Topics = append(resp.Topics, describeTopic(r, t))
			}
		}
		setAuthorizedOperations(r, q, resp)
		setPreferredLeaders(r, q, resp)
		setMirrors(r, q, resp)
		r.conn.referrer.referLeaders(r, q, resp, c.Now())
		return resp
	}
	seen := map[topicKey]bool{}
	for i := range q.Topics {
		if key := topicKeyOf(&q.Topics[i]); !seen[key] {
			seen[key] = true
			resp.Topics = append(resp.Topics, requestedTopic(c, r, &q.Topics[i], refused))
		}
	}
	setAuthorizedOperations(r, q, resp)
	setPreferredLeaders(r, q, resp)
	setMirrors(r, q, resp)
	r.conn.referrer.referLeaders(r, q, resp, c.Now())
	return resp
}

// setMirrors adds the mirror of each copy, if the client asks for it.
func setMirrors(r *Request, q *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	if _, asks := protocol.Field(&q.UnknownTags, protocol.CopyTag); !asks {
		return
	}
	for i := range resp.Topics {
		described := &resp.Topics[i]
		if t := r.Image.TopicByPublicID(described.TopicID); described.ErrorCode == 0 && t != nil && t.IsMirrored() {
			described.UnknownTags.Set(protocol.CopyTag, []byte(t.Mirror.Mirror))
		}
	}
}

// setPreferredLeaders adds each partition's preferred leader, if the client asks for it and racks
// are preferred.
func setPreferredLeaders(r *Request, q *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	if _, asks := protocol.Field(&q.UnknownTags, protocol.PreferredLeaderTag); !asks {
		return
	}
	racks := r.Layers().Strings(setting.PreferredRacks)
	for i := range resp.Topics {
		t, described := r.Image.StoredTopicByAnyID(resp.Topics[i].TopicID), resp.Topics[i].Partitions
		for at := 0; len(racks) > 0 && at < len(described); at++ {
			protocol.SetPreferredLeader(&described[at], int32(r.Image.PreferredLeader(racks, &t.Partitions[at])))
		}
	}
}

// setAuthorizedOperations adds the authorized operations where the client asks for them (S45).
func setAuthorizedOperations(r *Request, q *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	if q.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = r.authorizedClusterOperations()
	}
	for i := range resp.Topics {
		refused := resp.Topics[i].ErrorCode == int16(message.TopicAuthorizationFailed)
		if q.IncludeTopicAuthorizedOperations && resp.Topics[i].Topic != nil && !refused {
			resp.Topics[i].AuthorizedOperations = r.authorizedOperations(kmsg.ACLResourceTypeTopic, *resp.Topics[i].Topic)
		}
	}
}

// topicKey identifies a topic within a request.
type topicKey struct {
	name  string
	id    message.TopicID
	named bool
}

func topicKeyOf(t *kmsg.MetadataRequestTopic) topicKey {
	if t.Topic == nil {
		return topicKey{id: t.TopicID}
	}
	return topicKey{*t.Topic, t.TopicID, true}
}

// controller returns the broker to which clients should send admin requests. Any broker forwards
// them (L10), so it is this one if it is alive.
func (r *Request) controller() message.NodeID {
	if r.Image.Alive(r.Node()) {
		return r.Node()
	}
	for b := range r.Image.Brokers() {
		if !b.Fenced {
			return b.ID
		}
	}
	return message.NoNode
}

func rackOf(b *image.Broker) *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}

func namedByID(t kmsg.MetadataRequestTopic) bool { return t.TopicID != [16]byte{} }

// requestedTopic describes a requested topic, by name or, from version 12 on, by id (S43). A name
// beside an id is ignored.
func requestedTopic(c stage.Context, r *Request, q *kmsg.MetadataRequestTopic, uncreatable map[string]bool) kmsg.MetadataResponseTopic {
	name := ""
	if q.Topic != nil {
		name = *q.Topic
	}
	refused := kmsg.NewMetadataResponseTopic()
	refused.Topic = q.Topic
	refused.TopicID = q.TopicID
	if r.Version < 12 && namedByID(*q) || q.Topic == nil && !namedByID(*q) {
		refused.ErrorCode = int16(message.InvalidRequest)
		refused.Topic = &name
		return refused
	}
	t, code := r.findTopic(c, kmsg.ACLOperationDescribe, name, q.TopicID, namedByID(*q))
	if code != message.OK {
		if namedByID(*q) {
			refused.Topic = nil
		} else if uncreatable[name] {
			code = message.TopicAuthorizationFailed
		} else if code != message.TopicAuthorizationFailed && invalidTopicName(name) {
			code = message.InvalidTopicException
		}
		refused.ErrorCode = int16(code)
		return refused
	}
	return describeTopic(r, t)
}

func describeTopic(r *Request, t *image.Topic) kmsg.MetadataResponseTopic {
	rt := kmsg.NewMetadataResponseTopic()
	rt.Topic = &t.Name
	rt.TopicID = t.PublicID()
	if t.HasOtherID() {
		rt.UnknownTags.Set(protocol.StoredIDTag, t.ID[:])
	}
	rt.IsInternal = t.Internal
	rt.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.Partitions))
	for i := range t.Partitions {
		rt.Partitions[i] = describePartition(r, &t.Partitions[i], int32(i))
	}
	return rt
}

func describePartition(r *Request, p *image.Partition, index int32) kmsg.MetadataResponseTopicPartition {
	rp := kmsg.NewMetadataResponseTopicPartition()
	rp.Partition = index
	rp.Leader = int32(p.Leader)
	rp.LeaderEpoch = p.LeaderEpoch
	rp.Replicas = int32IDs(p.Replicas)
	rp.ISR = int32IDs(p.ISR)
	rp.OfflineReplicas = int32IDs(r.offlineReplicas(p.Replicas))
	rp.ErrorCode = int16(r.leaderError(p.Leader))
	if rp.ErrorCode != 0 {
		rp.Leader = -1
	}
	return rp
}

// offlineReplicas returns the replicas that this client cannot reach: they are fenced, or they lack
// the client's listener.
func (r *Request) offlineReplicas(replicas []message.NodeID) (down []message.NodeID) {
	for _, n := range replicas {
		b := r.Image.Broker(n)
		if b == nil || b.Fenced {
			down = append(down, n)
		} else if _, _, ok := r.Endpoint(b); !ok {
			down = append(down, n)
		}
	}
	return down
}

// leaderError returns an error if a client cannot reach a leader: there is none, or it lacks the
// client's listener (S11).
func (r *Request) leaderError(leader message.NodeID) message.Code {
	b := r.Image.Broker(leader)
	if b == nil || b.Fenced {
		return message.LeaderNotAvailable
	}
	if _, _, ok := r.Endpoint(b); ok {
		return message.OK
	}
	if r.Version >= 6 {
		return listenerNotFound
	}
	return message.LeaderNotAvailable
}
