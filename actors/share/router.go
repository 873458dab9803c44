package share

import (
	"bytes"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/record"
)

// relayTimeout is how long a share actor or a partition may take for a request that was passed on.
const relayTimeout = 15 * time.Second

// Router is the actor at message.SharesAt. It starts a partition's share actor for the first
// request, so that a partition without share groups has none. It also appends the dead letters of
// any node, and keeps the claims on members (claims.go).
type Router struct {
	static setting.Values
	memory *shares.Pool
	// callers wait for the answer to a request that was passed on.
	callers map[stage.RequestID]stage.Caller
	claims  claims
	offers  offerRoutes
}

// NewRouter returns the function by which a stage makes the router. static is the configuration
// that the node was started with, and memory the share for the indexes of all groups.
func NewRouter(static setting.Values, memory *shares.Pool) func() stage.Actor {
	return func() stage.Actor {
		return &Router{static: static, memory: memory, callers: map[stage.RequestID]stage.Caller{}}
	}
}

// Receive handles one message.
func (r *Router) Receive(c stage.Context) {
	if r.claims.collect(c) {
		return
	}
	if id := c.Answers(); id != 0 {
		c.Answer(r.callers[id], relayed(c.Message()))
		delete(r.callers, id)
		return
	}
	switch m := c.Message().(type) {
	case *stage.Started, *stage.Stopping:
	case *message.WriteDeadLetters:
		r.appendLetters(c, m)
	case *message.CheckShareMember:
		r.claims.check(c, m)
	case *message.ReleaseShareMember:
		r.claims.release(c, m)
	case *message.RouteShareOffers:
		r.offers.change(c.Caller().Address, m)
	case *message.ShareOffer:
		r.offers.forward(c, m)
	case message.ShareRequest:
		r.passOn(c, m)
	default:
		c.Unhandled()
	}
}

func (r *Router) passOn(c stage.Context, m message.ShareRequest) {
	id := m.SharePartition()
	if _, p := leadership(nodeImage(c), id, c.Self().Node); p.Code != message.OK {
		c.Answer(c.Caller(), &message.ShareResult{Problem: p})
		return
	}
	at := message.ShareAt(c.Self().Node, id)
	if c.Spawn(at, newShare(id, r.static, r.memory)) {
		r.claims.noteActor(c, id)
	}
	r.callers[c.Ask(at, m, relayTimeout)] = c.Caller()
}

func (r *Router) appendLetters(c stage.Context, m *message.WriteDeadLetters) {
	b, err := record.Check(bytes.Clone(m.Batch)) // the partition changes it in place
	if err != nil {
		c.Answer(c.Caller(), refusal(message.CorruptMessage, err.Error()))
		return
	}
	write := &message.Append{Batch: b, Acks: -1, MaxTimestamp: b.MaxTimestamp(), FromClient: true}
	r.callers[c.Ask(message.PartitionAt(c.Self().Node, m.Partition), write, relayTimeout)] = c.Caller()
}

// relayed returns the answer for the original caller, which may be on another node.
func relayed(answer any) any {
	switch m := answer.(type) {
	case *message.Appended:
		return refusal(m.Code, m.Message)
	case *stage.Down:
		return notLeader
	case *stage.TimedOut:
		return refusal(message.RequestTimedOut, "The partition's leader has not answered in time.")
	}
	return answer
}

// Answers that are the same for all callers.
var (
	done      = &message.ShareResult{}
	notLeader = refusal(message.NotLeaderOrFollower, "This node does not lead the partition.")
)

func refusal(code message.Code, text string) *message.ShareResult {
	return &message.ShareResult{Problem: message.Problem{Code: code, Message: text}}
}

// nodeImage returns the node's metadata; nil while the node starts or stops.
func nodeImage(c stage.Context) *image.Image {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	return img
}

// leadership returns a partition if a node may deliver its records.
func leadership(img *image.Image, id message.PartitionID, node message.NodeID) (*image.Partition, message.Problem) {
	if img == nil {
		return nil, notLeader.Problem
	}
	t, p := img.Partition(id)
	switch {
	case t == nil || t.IsDeleted():
		return nil, message.Problem{Code: message.UnknownTopicID}
	case p == nil:
		return nil, message.Problem{Code: message.UnknownTopicOrPartition}
	case !p.IsLeader(node) || t.Restoring || p.IsLimited(): // its groups are still being copied
		return nil, notLeader.Problem
	}
	return p, message.Problem{}
}
