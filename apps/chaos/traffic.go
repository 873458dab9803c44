package chaos

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// member is a member of a group. A static one is known by its instance alone.
type member struct{ group, id, instance string }

// client is what the requests of one process have shown.
type client struct {
	// connections counts the open connections.
	connections int
	members     map[member]bool
	// joining counts the JoinGroup requests without a response.
	joining int
	// hasJoined is set once it is a member of the service's group, and hasFetched once it has asked
	// for input.
	hasJoined, hasFetched bool
	// fetched has the end of the input that it has received.
	fetched offsets
	// staged has the offsets in each of its open transactions.
	staged map[string]offsets
	// commits has the times of its last two commits that have advanced.
	commits [2]time.Time
}

func newClient() *client {
	return &client{members: map[member]bool{}, fetched: offsets{}, staged: map[string]offsets{}}
}

// isReady reports whether the process consumes: as a member, or with partitions that it has chosen.
func (c *client) isReady() bool {
	return c.joining == 0 && (c.hasJoined || (c.hasFetched && len(c.members) == 0))
}

// traffic is what the requests of all instances have shown in a run.
type traffic struct {
	group string
	input *input
	// names has the names of topic IDs.
	names map[[16]byte]string
	// accepted has the group's commits of input. It lacks a commit whose response was lost.
	accepted offsets
	// written has the ends of the partitions to which the service has written.
	written offsets
	// subscribed has the topics that it fetches, and consumed the commits of all its groups.
	subscribed map[string]bool
	consumed   offsets
	// produced counts the records that the service has sent to each topic.
	produced map[string]int64
	// owners has the process that has last claimed each transactional ID.
	owners map[string]*client
	// transactionTimeout is the longest that a producer has asked for.
	transactionTimeout time.Duration
	// groups has every group that an instance has joined.
	groups map[string]bool
	// rebalanced is when a member last got an assignment.
	rebalanced time.Time
	// library is the family of the Kafka client; empty if it is not known.
	library string
	// hasConnected is set after the first request, and isSecured after an attempt at TLS or SASL.
	hasConnected, isSecured bool
	// hasCommittedEarly is set once a commit has left input to do.
	hasCommittedEarly bool
}

func newTraffic(group string, in *input) *traffic {
	return &traffic{group: group, input: in, names: map[[16]byte]string{}, accepted: offsets{}, written: offsets{},
		produced: map[string]int64{}, owners: map[string]*client{}, groups: map[string]bool{},
		subscribed: map[string]bool{}, consumed: offsets{}}
}

func (t *traffic) partition(topic string, id [16]byte, number int32) partition {
	return partition{cmp.Or(topic, t.names[id]), number}
}

// request takes a request, and returns the records that it would commit or write.
func (t *traffic) request(c *client, request kmsg.Request) (action, []extent) {
	t.hasConnected = true
	switch q := request.(type) {
	case *kmsg.ApiVersionsRequest:
		t.library = cmp.Or(t.library, familyOf(q.ClientSoftwareName))
	case *kmsg.SASLHandshakeRequest:
		t.isSecured = true
	case *kmsg.JoinGroupRequest:
		c.joining++
		t.addMember(c, q.Group, q.MemberID, q.InstanceID)
		if len(q.Protocols) > 0 && q.Protocols[0].Name == "RoundRobinAssigner" { // it sends no name
			t.library = cmp.Or(t.library, "kafkajs")
		}
	case *kmsg.InitProducerIDRequest:
		if q.TransactionalID != nil {
			t.owners[*q.TransactionalID] = c
			t.transactionTimeout = max(t.transactionTimeout, time.Duration(q.TransactionTimeoutMillis)*time.Millisecond)
		}
	case *kmsg.FetchRequest:
		for _, topic := range q.Topics {
			name := cmp.Or(topic.Topic, t.names[topic.TopicID])
			t.subscribed[name] = true
			c.hasFetched = c.hasFetched || slices.Contains(t.input.topics, name)
		}
	case *kmsg.ProduceRequest:
		return producing, t.writes(q)
	case *kmsg.TxnOffsetCommitRequest:
		t.stage(c, q)
	case *kmsg.EndTxnRequest:
		staged := c.staged[q.TransactionalID]
		delete(c.staged, q.TransactionalID)
		if q.Commit {
			return committing, t.advances(staged)
		}
	case *kmsg.OffsetCommitRequest:
		commit := offsets{}
		for _, topic := range q.Topics {
			for _, p := range topic.Partitions {
				commit[t.partition(topic.Topic, topic.TopicID, p.Partition)] = p.Offset
			}
		}
		maps.Copy(t.consumed, commit)
		if q.Group == t.group {
			return committing, t.advances(commit)
		}
	}
	return 0, nil
}

func (t *traffic) writes(q *kmsg.ProduceRequest) (extents []extent) {
	for _, topic := range q.Topics {
		for _, batch := range topic.Partitions {
			p := t.partition(topic.Topic, topic.TopicID, batch.Partition)
			from, to := batchOffsets(batch.Records)
			t.produced[p.topic] += to - from
			extents = append(extents, extent{p, t.written[p], t.written[p] + to - from})
			t.written[p] += to - from
		}
	}
	return extents
}

func (t *traffic) stage(c *client, q *kmsg.TxnOffsetCommitRequest) {
	if c.staged[q.TransactionalID] == nil {
		c.staged[q.TransactionalID] = offsets{}
	}
	for _, topic := range q.Topics {
		for _, p := range topic.Partitions {
			at := t.partition(topic.Topic, topic.TopicID, p.Partition)
			t.consumed[at] = p.Offset
			if q.Group == t.group {
				c.staged[q.TransactionalID][at] = p.Offset
			}
		}
	}
}

// hasBacklog reports whether the service has yet to commit records that it has sent to itself, as
// through a retry or repartition topic. Kafka Streams reads its changelogs without commits.
func (t *traffic) hasBacklog() bool {
	for p, end := range t.written {
		if t.subscribed[p.topic] && t.consumed[p] < end && !strings.HasSuffix(p.topic, "-changelog") {
			return true
		}
	}
	return false
}

// advances returns the input that a commit covers for the first time.
func (t *traffic) advances(commit offsets) (extents []extent) {
	for p, offset := range commit {
		if to := min(offset, int64(len(t.input.records[p]))); to > t.accepted[p] {
			extents = append(extents, extent{p, t.accepted[p], to})
		}
	}
	slices.SortFunc(extents, func(a, b extent) int { return cmp.Compare(a.String(), b.String()) })
	return extents
}

// accept takes a commit that has succeeded.
func (t *traffic) accept(c *client, extents []extent, now time.Time) {
	for _, e := range extents {
		t.accepted[e.partition] = max(t.accepted[e.partition], e.to)
	}
	c.commits = [2]time.Time{c.commits[1], now}
}

// after returns the commits as they will be if this one succeeds.
func (t *traffic) after(commit []extent) offsets {
	after := maps.Clone(t.accepted)
	for _, e := range commit {
		after[e.partition] = e.to
	}
	return after
}

// response takes a response, and returns the input that it delivers.
func (t *traffic) response(c *client, request kmsg.Request, response kmsg.Response, now time.Time) []extent {
	switch m := response.(type) {
	case *kmsg.MetadataResponse:
		for _, topic := range m.Topics {
			if topic.Topic != nil && topic.TopicID != [16]byte{} {
				t.names[topic.TopicID] = *topic.Topic
			}
		}
	case *kmsg.JoinGroupResponse:
		q := request.(*kmsg.JoinGroupRequest)
		t.addMember(c, q.Group, m.MemberID, q.InstanceID)
		t.assigned(c, q.Group, m.ErrorCode == 0, now)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		if q := request.(*kmsg.ConsumerGroupHeartbeatRequest); m.MemberID != nil {
			t.addMember(c, q.Group, *m.MemberID, nil)
			t.assigned(c, q.Group, m.ErrorCode == 0 && m.Assignment != nil, now)
		}
	case *kmsg.StreamsGroupHeartbeatResponse:
		q := request.(*kmsg.StreamsGroupHeartbeatRequest)
		t.addMember(c, q.Group, m.MemberID, nil)
		t.assigned(c, q.Group, m.ErrorCode == 0 && m.ActiveTasks != nil, now)
	case *kmsg.FetchResponse:
		return t.delivered(c, m)
	}
	return nil
}

func (t *traffic) addMember(c *client, group, id string, instance *string) {
	t.groups[group] = true
	switch {
	case instance != nil:
		c.members[member{group: group, instance: *instance}] = true
	case id != "":
		c.members[member{group: group, id: id}] = true
	}
}

func (t *traffic) assigned(c *client, group string, isAssigned bool, now time.Time) {
	if isAssigned {
		t.rebalanced = now
		c.hasJoined = c.hasJoined || group == t.group
	}
}

func (t *traffic) delivered(c *client, m *kmsg.FetchResponse) (extents []extent) {
	for _, topic := range m.Topics {
		for _, fetched := range topic.Partitions {
			p := t.partition(topic.Topic, topic.TopicID, fetched.Partition)
			if from, to := batchOffsets(fetched.RecordBatches); to > from && t.input.records[p] != nil {
				c.fetched[p] = to
				extents = append(extents, extent{p, from, to})
			}
		}
	}
	return extents
}

// hasSucceeded reports whether a commit or a write has succeeded in at least one partition.
func hasSucceeded(response kmsg.Response) bool {
	switch m := response.(type) {
	case *kmsg.EndTxnResponse:
		return m.ErrorCode == 0
	case *kmsg.OffsetCommitResponse:
		return slices.ContainsFunc(m.Topics, func(t kmsg.OffsetCommitResponseTopic) bool {
			return len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == 0
		})
	case *kmsg.ProduceResponse:
		return slices.ContainsFunc(m.Topics, func(t kmsg.ProduceResponseTopic) bool {
			return len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == 0
		})
	}
	return false
}
