package jetstream

import (
	"encoding/json"
	"errors"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// update has a stream's leader change the configuration, and then the controller the number of
// replicas. The leader cannot wait for that, since a reassignment can end its leader epoch.
func (a *Streams) update(c stage.Context, m *message.NATSMessage, tokens []string, img *image.Image) {
	refuse := func(c stage.Context, err *server.ApiError) { a.refuse(c, m, server.JSApiStreamUpdateResponseType, err) }
	name := tokens[len(tokens)-1]
	t, partitions := findStreams(img, name)
	if t == nil || len(tokens) != 3 {
		a.forward(c, m, tokens) // it is refused there
		return
	}
	replicas := askedReplicas(m.Data, isShared(img, t))
	moves, ok := config.ReplicaMoves(img, t, partitions, replicas)
	if !ok {
		refuse(c, tooFewNodes(img))
		return
	}
	first := config.StreamName(t.Name, partitions[0], len(t.Partitions))
	a.askLeader(c, &leaderRequest{stream: first, subject: m.Subject, data: m.Data, then: func(c stage.Context, data []byte, err *server.ApiError) {
		var r server.JSApiStreamUpdateResponse
		switch {
		case err != nil:
			refuse(c, err)
			return
		case moves == nil || json.Unmarshal(data, &r) != nil || r.StreamInfo == nil:
			a.reply(c, m, data)
			return
		}
		a.ask(c, message.ControllerAt(c.Self().Node), &message.ReassignPartitions{Partitions: moves}, changeTimeout, func(c stage.Context, answer any) {
			if problem := problemOf(answer); problem != nil {
				refuse(c, server.NewJSStreamUpdateError(problem))
				return
			}
			r.Config.Replicas = replicas
			a.respond(c, m, &r)
		})
	}}, c.Now().Add(leaderTimeout))
}

// findStreams returns the partitions that an update names: that of a stream, or all of a topic.
func findStreams(img *image.Image, name string) (t *image.Topic, partitions []int32) {
	t, partition := findStream(img, name)
	if t != nil {
		return t, []int32{partition}
	}
	t, _ = findStream(img, name+":0")
	if t == nil {
		return nil, nil
	}
	for i := range t.Partitions {
		partitions = append(partitions, int32(i))
	}
	return t, partitions
}

// askedReplicas returns the number of replicas that an update asks for; 0: they stay. No number
// means one in JetStream, but must not take replicas from a Kafka client's topic.
func askedReplicas(request []byte, shared bool) int {
	var asked struct {
		Replicas int `json:"num_replicas"`
	}
	if json.Unmarshal(request, &asked) != nil || asked.Replicas < 0 || asked.Replicas > server.StreamMaxReplicas {
		return 0 // the leader refuses it
	}
	if shared {
		return asked.Replicas
	}
	return max(asked.Replicas, 1)
}

// tooFewNodes is the error for more replicas than there are nodes.
func tooFewNodes(img *image.Image) *server.ApiError {
	if img.BrokerCount() == 1 {
		return server.NewJSStreamReplicasNotSupportedError()
	}
	return server.NewJSClusterNoPeersError(errors.New("too few nodes"))
}
