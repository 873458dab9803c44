package kafka

import (
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// The APIs of groups and transactions share this: they find a coordinator on this node, send it a
// request, and translate a missing answer into an error code.

// The internal topics in which coordinators keep their state. The leader of a partition is the
// coordinator of the groups, or transactional ids, that map to it.
const (
	groupTopic = message.OffsetsTopic
	txnTopic   = message.TransactionStateTopic
)

// idBytesMax is the longest id. Responses of old versions cannot hold a longer one, and another
// client may ask for it in such a version.
const idBytesMax = 1<<15 - 1

// coordinatorTimeout is how long a coordinator may take if it waits for no other client. Meanwhile
// a heartbeat may be held.
const coordinatorTimeout = 20 * time.Second

// rebalanceTimeoutMax is how long the members of a group may take to join, whatever rebalance
// timeout they ask for: a consumer may ask for weeks.
const rebalanceTimeoutMax = time.Hour

// coordinatorPartition returns the partition of an internal topic that a key maps to, and its
// leader.
func coordinatorPartition(img *image.Image, topic, key string) (id message.PartitionID, leader message.NodeID, code message.Code) {
	t := img.Topic(topic)
	if t == nil || len(t.Partitions) == 0 {
		return id, message.NoNode, message.CoordinatorNotAvailable
	}
	index := message.CoordinatorIndex(key, len(t.Partitions))
	return t.PartitionID(index), t.Partitions[index].Leader, message.OK
}

// groupCoordinator returns the coordinator of a group, if it is on this node.
func (r *Request) groupCoordinator(group string) (message.Address, message.Code) {
	if len(group) > idBytesMax {
		return message.Address{}, message.InvalidGroupID
	}
	return r.localCoordinator(groupTopic, group)
}

// authorizedCoordinator returns a function that finds a group's coordinator if the client may do
// something to the group.
func (r *Request) authorizedCoordinator(c stage.Context, op kmsg.ACLOperation, find func(group string) (message.Address, message.Code)) func(group string) (message.Address, message.Code) {
	return func(group string) (message.Address, message.Code) {
		if refused := r.checkGroup(c, op, group); refused != message.OK {
			return message.Address{}, refused
		}
		return find(group)
	}
}

// localCoordinator returns the coordinator of a key of an internal topic, if it is on this node.
func (r *Request) localCoordinator(topic, key string) (message.Address, message.Code) {
	id, leader, code := coordinatorPartition(r.Image, topic, key)
	switch {
	case code != message.OK:
		return message.Address{}, code
	case leader != r.Node() || leader == message.NoNode:
		return message.Address{}, message.NotCoordinator
	}
	return message.CoordinatorAt(r.Node(), id), message.OK
}

// namedGroupCoordinator is groupCoordinator for APIs that refuse a group without a name (S53).
func (r *Request) namedGroupCoordinator(group string) (message.Address, message.Code) {
	if group == "" {
		return message.Address{}, message.InvalidGroupID
	}
	return r.groupCoordinator(group)
}

// askCoordinator sends a request to a coordinator. then gets the answer, or the zero A and an
// error. late is the error for a coordinator that does not answer in time.
func askCoordinator[A any](c stage.Context, r *Request, at message.Address, ask any, d time.Duration, late message.Code, then func(c stage.Context, answer *A, code message.Code)) {
	if m, ok := ask.(message.ClientRequest); ok {
		m.SetSender(r.sender())
	}
	began := c.Now()
	var repeat func(c stage.Context)
	repeat = func(c stage.Context) {
		r.Ask(c, at, ask, d, func(c stage.Context, answer any) {
			got, ok := answer.(*A)
			switch code := coordinatorError(answer, late); {
			case ok:
				then(c, got, message.OK)
			case code == message.CoordinatorLoadInProgress && c.Now().Sub(began) < loadTimeout:
				r.After(c, loadBackoff, repeat)
			default:
				then(c, new(A), code)
			}
		})
	}
	repeat(c)
}

// A coordinator usually reads its log in a moment. Clients log an error that they get meanwhile, so
// the broker retries for that long.
const (
	loadTimeout = 500 * time.Millisecond
	loadBackoff = 10 * time.Millisecond
)

// askGroupCoordinator is askCoordinator for the coordinator of a group that must have a name.
func askGroupCoordinator[A any](c stage.Context, r *Request, group string, ask any, d time.Duration, late message.Code, then func(c stage.Context, answer *A, code message.Code)) {
	at, code := r.namedGroupCoordinator(group)
	if code != message.OK {
		then(c, new(A), code)
		return
	}
	askCoordinator(c, r, at, ask, d, late, then)
}

// coordinatorError translates anything but the expected answer into an error code.
func coordinatorError(answer any, late message.Code) message.Code {
	switch m := answer.(type) {
	case *message.CoordinatorInactive:
		return m.Code
	case *stage.TimedOut:
		return late
	case *stage.Down:
		return message.NotCoordinator
	}
	return message.UnknownServerError
}

// coordinatorShare is the part of a request's groups that belongs to one coordinator.
type coordinatorShare struct {
	at      message.Address
	groups  []string
	indexes []int // of the groups in the request
}

// splitByCoordinator splits groups by coordinator, in the order in which they are named. find
// returns a group's coordinator. refuse is called for a group that has none.
func splitByCoordinator(groups []string, find func(group string) (message.Address, message.Code), refuse func(place int, code message.Code)) (all []*coordinatorShare) {
	found := map[message.Address]*coordinatorShare{}
	for i, group := range groups {
		at, code := find(group)
		if code != message.OK {
			refuse(i, code)
			continue
		}
		s := found[at]
		if s == nil {
			s = &coordinatorShare{at: at}
			found[at] = s
			all = append(all, s)
		}
		s.groups = append(s.groups, group)
		s.indexes = append(s.indexes, i)
	}
	return all
}

// groupFanOut is a request about several groups. Each of their coordinators is asked about its
// share.
type groupFanOut[A any] struct {
	groups  []string
	find    func(group string) (message.Address, message.Code)
	request func(groups []string) any
	timeout time.Duration
	count   func(answer *A) int // returns the number of groups in an answer
	// set takes the i-th group of an answer. place is its index in the request.
	set  func(place int, answer *A, i int)
	fail func(place int, code message.Code) // takes the error of a group
	done func(c stage.Context)              // is called after the last answer
}

func (q groupFanOut[A]) send(c stage.Context, r *Request) {
	g := newFanIn(q.done)
	for _, s := range splitByCoordinator(q.groups, q.find, q.fail) {
		g.pending++
		askCoordinator(c, r, s.at, q.request(s.groups), q.timeout, message.CoordinatorNotAvailable, func(c stage.Context, answer *A, code message.Code) {
			if code == message.OK && q.count(answer) != len(s.indexes) {
				code = message.UnknownServerError
			}
			for i, place := range s.indexes {
				if code == message.OK {
					q.set(place, answer, i)
				} else {
					q.fail(place, code)
				}
			}
			g.arrived(c)
		})
	}
	g.allAsked(c)
}

// clientHost returns the client's address as Kafka shows it in groups.
func (r *Request) clientHost() string {
	remote := r.conn.clientConn.Remote()
	if host, _, err := net.SplitHostPort(remote); err == nil {
		remote = host
	}
	return "/" + remote
}

// clientKey stands for the client's host and ID, on all of its connections.
func (r *Request) clientKey() message.ClientKey {
	return message.NewClientKey(r.clientHost(), r.clientID)
}

// stringOrEmpty returns the string behind a pointer, empty for null.
func stringOrEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
