package jetstream

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// relaySubject begins the request between nodes to publish a response. The client's subject for
// the response follows.
const relaySubject = "relay."

// publishResponse has the response to a request published.
//
// A response about consumers counts deliveries, so it takes their way: through the listener of the
// stream's leader. Through this node's listener it could overtake them.
func (a *Streams) publishResponse(c stage.Context, request string, m *message.PublishNATS) {
	self := c.Self().Node
	leader := deliveringNode(c, request)
	if leader == message.NoNode || leader == self || m.Refused > 0 {
		c.Send(message.NATSAt(self), m)
		return
	}
	q := &message.StreamRequest{Subject: relaySubject + m.Messages[0].Subject, Data: m.Messages[0].Data}
	a.asked.onAnswer(c.Ask(message.StreamsAt(leader), q, gatherTimeout), func(c stage.Context, answer any) {
		if r, ok := answer.(*message.StreamResponse); !ok || r.Code != message.OK {
			c.Send(message.NATSAt(self), m)
		}
	})
}

// deliveringNode returns the leader of the stream whose consumers a request is about. It returns
// NoNode for other requests.
func deliveringNode(c stage.Context, request string) message.NodeID {
	img := imageOf(c)
	if img == nil || !strings.HasPrefix(request, "$JS.API.CONSUMER.") {
		return message.NoNode
	}
	tokens := tokensOf(request)
	if at := streamToken(tokens); at < len(tokens) {
		if t, partition := findStream(img, tokens[at]); t != nil {
			return t.Partition(partition).Leader
		}
	}
	return message.NoNode
}

// answerNode answers the Streams of another node.
func (a *Streams) answerNode(c stage.Context, m *message.StreamRequest) {
	if to, ok := strings.CutPrefix(m.Subject, relaySubject); ok {
		relay(c, to, m.Data)
	} else if name, ok := strings.CutPrefix(m.Subject, reachSubject); ok {
		answerReachable(c, name)
	} else {
		a.answerUsage(c)
	}
}

// relay publishes a response for another node. It leaves that to the other node if the client's
// subscription is not known here yet.
func relay(c stage.Context, to string, response []byte) {
	if l := listenerOf(c); l == nil || !l.Has(to) {
		c.Answer(c.Caller(), &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Messages: []message.NATSMessage{{Subject: to, Data: response}}})
	c.Answer(c.Caller(), &message.StreamResponse{})
}
