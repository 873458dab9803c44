package stream

import (
	"encoding/json"
	"errors"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stream/config"
)

// update has a stream's leader change the configuration, and then the controller the number of
// replicas. The leader cannot wait for that, since a reassignment can end its leader epoch.
func (a *Streams) update(c stage.Context, m *message.NATSMessage, tokens []string, img *image.Image) {
	refuse := func(c stage.Context, err *server.ApiError) { a.refuse(c, m, server.JSApiStreamUpdateResponseType, err) }
	var asked server.StreamConfig
	t, _ := findStream(img, tokens[len(tokens)-1])
	if t == nil || json.Unmarshal(m.Data, &asked) != nil || asked.Replicas < 0 || asked.Replicas > server.StreamMaxReplicas {
		a.forward(c, m, tokens) // it is refused there
		return
	}
	asked.Replicas = max(asked.Replicas, 1)
	moves, ok := config.ReplicaMoves(img, t, asked.Replicas)
	if !ok {
		refuse(c, tooFewNodes(img))
		return
	}
	if moves == nil {
		a.forward(c, m, tokens)
		return
	}
	a.askLeader(c, &leaderRequest{stream: tokens[len(tokens)-1], subject: m.Subject, data: m.Data, then: func(c stage.Context, data []byte, err *server.ApiError) {
		var r server.JSApiStreamUpdateResponse
		switch {
		case err != nil:
			refuse(c, err)
			return
		case json.Unmarshal(data, &r) != nil || r.StreamInfo == nil:
			a.reply(c, m, data)
			return
		}
		a.ask(c, message.ControllerAt(c.Self().Node), &message.ReassignPartitions{Partitions: moves}, changeTimeout, func(c stage.Context, answer any) {
			if problem := problemOf(answer); problem != nil {
				refuse(c, server.NewJSStreamUpdateError(problem))
				return
			}
			r.Config.Replicas = asked.Replicas
			a.respond(c, m, &r)
		})
	}}, c.Now().Add(leaderTimeout))
}

// tooFewNodes is the error for more replicas than there are nodes.
func tooFewNodes(img *image.Image) *server.ApiError {
	if img.BrokerCount() == 1 {
		return server.NewJSStreamReplicasNotSupportedError()
	}
	return server.NewJSClusterNoPeersError(errors.New("too few nodes"))
}
