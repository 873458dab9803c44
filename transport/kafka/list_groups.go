package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// listGroupsAPI serves ListGroups, which lists the groups whose coordinator is on this broker
// (S68). v3 is flexible, v4 has states and filters by them (KIP-518), v5 has types (KIP-848).
var listGroupsAPI = api{key: 16, min: 0, max: 5, handle: decoded(onListGroups), schema: "[s]@4+ [s]@5+"}

// onListGroups asks every coordinator on this node and joins their lists in the order of their
// partitions. If one coordinator fails, the whole response is an error: a partial list would look
// complete.
func onListGroups(c stage.Context, r *Request, q *kmsg.ListGroupsRequest) {
	at := r.localCoordinators(groupTopic)
	lists := make([][]message.ListedGroup, len(at))
	failure := message.OK
	_, isNarrowed := protocol.Field(&q.UnknownTags, protocol.DescribableTag)
	all := !isNarrowed && r.mayCluster(kmsg.ACLOperationDescribe)
	g := newFanIn(func(c stage.Context) { r.Respond(c, listGroupsResponse(r, lists, all, failure)) })
	for i := range at {
		g.pending++
		ask := &message.ListGroups{States: q.StatesFilter, Types: q.TypesFilter}
		askCoordinator(c, r, at[i], ask, coordinatorTimeout, message.CoordinatorNotAvailable, func(c stage.Context, listed *message.GroupsListed, code message.Code) {
			code = firstError(code, listed.Code)
			if code == message.OK {
				lists[i] = listed.Groups
			} else {
				failure = firstError(failure, listErrorCode(r, c, at[i], code))
			}
			g.arrived(c)
		})
	}
	g.allAsked(c)
}

// localCoordinators returns the coordinators of all partitions of an internal topic that this node
// leads.
func (r *Request) localCoordinators(topic string) (at []message.Address) {
	t := r.Image.Topic(topic)
	if t == nil {
		return nil
	}
	for i := range t.Partitions {
		if t.Partitions[i].IsLeader(r.Node()) {
			at = append(at, message.CoordinatorAt(r.Node(), t.PartitionID(int32(i))))
		}
	}
	return at
}

// listErrorCode returns the error that a coordinator's failure is to a list. It is none if this
// node no longer leads the coordinator's partition.
func listErrorCode(r *Request, c stage.Context, at message.Address, code message.Code) message.Code {
	if code != message.NotCoordinator {
		return code
	}
	if _, p := r.conn.latestImage(c, r.Image).Partition(at.Partition); p == nil || !p.IsLeader(r.Node()) {
		return message.OK
	}
	return message.CoordinatorNotAvailable
}

func listGroupsResponse(r *Request, lists [][]message.ListedGroup, all bool,
	failure message.Code) *kmsg.ListGroupsResponse {
	resp := kmsg.NewPtrListGroupsResponse()
	resp.ErrorCode = int16(failure)
	if failure != message.OK {
		return resp
	}
	for _, l := range slices.Concat(lists...) {
		if all || r.maySee(kmsg.ACLResourceTypeGroup, l.Group) {
			resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{Group: l.Group, ProtocolType: l.ProtocolType, GroupState: l.State, GroupType: l.Type})
		}
	}
	return resp
}
