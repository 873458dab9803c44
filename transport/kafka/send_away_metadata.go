package kafka

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// vainLookupsMax is how often a client may miss a topic or a leader before it has to ask elsewhere.
const vainLookupsMax = 3

// mayRefer reports whether the client may be given other leaders than those of the image. Troupe's
// commands and its console show the metadata to people, and ask other nodes by themselves.
func mayRefer(r *Request) bool {
	return r.Image.Stale && !strings.HasPrefix(r.clientID, "troupe")
}

// addressable removes this node, stopped ones, and those for which the client has no address.
func addressable(r *Request, nodes []message.NodeID) []message.NodeID {
	return slices.DeleteFunc(nodes, func(n message.NodeID) bool {
		return n == r.Node() || r.leaderError(n) != message.OK || isStopped(r, r.Image.Broker(n))
	})
}

func isStopped(r *Request, b *image.Broker) bool {
	prober, canProbe := r.conn.clientConn.(portProber)
	host, port, hasAddress := r.Endpoint(b)
	return canProbe && hasAddress && b.ID != r.Node() && prober.isStopped(host, port)
}

// probePeers starts the probes before a refusal, so that the referral after it has their results.
func probePeers(r *Request) {
	if mayRefer(r) {
		for b := range r.Image.LiveBrokers() {
			isStopped(r, b)
		}
	}
}

// referLeaders names other nodes for what this one has refused the client. The leader epochs stay,
// so that the client prefers the result of any election, and can also return.
func (f *referrer) referLeaders(r *Request, q *kmsg.MetadataRequest, resp *kmsg.MetadataResponse, now time.Time) {
	f.asksMetadata = true
	if !mayRefer(r) {
		return
	}
	s := f.at(r.Image)
	var nodes []message.NodeID
	for _, b := range resp.Brokers {
		nodes = append(nodes, message.NodeID(b.NodeID))
	}
	if n := s.controller.Refer(addressable(r, nodes), now); n != message.NoNode {
		resp.ControllerID = int32(n)
	}
	if len(resp.Topics) == 0 {
		return
	}
	handedOver := takeHandover(r, now)
	for i := range resp.Topics {
		t := &resp.Topics[i]
		s.referTopic(r, t, slices.Contains(handedOver, storedID(r.Image, t.TopicID)), now)
	}
	if len(q.Topics) > 0 && r.Image.Isolated(now) && slices.ContainsFunc(resp.Topics, lacksLeader) {
		f.noteVainLookup(r)
	}
}

// noteVainLookup counts a response that lacks what a newer image may have. There is no replica to
// refer to, so only the end of the connection makes the client ask another node.
func (f *referrer) noteVainLookup(r *Request) {
	s := f.at(r.Image)
	s.vainLookups++
	if s.vainLookups >= vainLookupsMax {
		closeUnlessReader(r)
	}
}

func (s *referrals) referTopic(r *Request, t *kmsg.MetadataResponseTopic, isHandedOver bool, now time.Time) {
	for i := range t.Partitions {
		described := &t.Partitions[i]
		id := message.PartitionID{Topic: storedID(r.Image, t.TopicID), Index: described.Partition}
		if described.Leader != int32(r.Node()) {
			continue
		}
		if isHandedOver {
			r.conn.noteRefusal(r.Image, id, now)
		}
		if refused := s.partitions[id]; refused != nil {
			_, p := r.Image.Partition(id)
			if n := refused.leader.Refer(addressable(r, p.Successors()), now); n != message.NoNode {
				described.Leader = int32(n)
			}
		}
	}
}

func lacksLeader(t kmsg.MetadataResponseTopic) bool {
	return t.ErrorCode == int16(message.UnknownTopicOrPartition) ||
		slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 })
}

// referCoordinator returns the leader of a coordinator's partition at first, and the replicas that
// can have replaced it when the client asks again.
func (f *referrer) referCoordinator(r *Request, id message.PartitionID, leader message.NodeID,
	now time.Time) message.NodeID {
	if !mayRefer(r) || !r.Image.MayHaveMoved(id) {
		return leader
	}
	_, p := r.Image.Partition(id)
	candidates := append([]message.NodeID{leader}, addressable(r, p.Successors())...)
	if leader == r.Node() && len(candidates) > 1 { // it would refuse
		candidates = candidates[1:]
	}
	return f.at(r.Image).partition(id).coordinator.Rotate(candidates, now)
}
