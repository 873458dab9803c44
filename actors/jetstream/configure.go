package jetstream

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// update asks the controller for another configuration, and answers when it is in force.
func (s *Stream) update(c stage.Context, q *apiRequest) (any, *server.ApiError) {
	s.attemptUpdate(c, &pendingUpdate{request: q, until: c.Now().Add(leaderTimeout)})
	return nil, nil
}

// pendingUpdate is an update that may have to wait for the leaders of other partitions. The stream
// sends it to itself for each further attempt.
type pendingUpdate struct {
	request *apiRequest
	// until is the time after which a failed attempt is the last.
	until time.Time
}

// attemptUpdate begins anew each time, because the definition and the log ends may have changed.
func (s *Stream) attemptUpdate(c stage.Context, u *pendingUpdate) {
	q := u.request
	if !s.active || s.replica.maybeDeposed(c) {
		c.Answer(q.caller, &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	next, err := s.replica.updatedDefinition(c, q)
	if err == nil {
		err = s.consumers.checkLimits(&next.Stream)
	}
	if err != nil {
		q.refuse(c, err)
		return
	}
	respond := func(c stage.Context, problem error) {
		if problem != nil {
			q.refuse(c, server.NewJSStreamUpdateError(problem))
			return
		}
		q.respond(c, &server.JSApiStreamUpdateResponse{ApiResponse: q.header(), StreamInfo: s.streamInfo(c)})
	}
	if next.Features() == s.replica.definition.Features() {
		s.changeDefinition(c, next, respond)
		return
	}
	s.findLogEnds(c, nil, func(c stage.Context, ends []uint64, problem error) {
		switch {
		case errors.Is(problem, errNoLeader) && c.Now().Before(u.until):
			c.After(leaderPauseMax, u)
		case problem != nil:
			respond(c, problem)
		default:
			next.Earlier = s.replica.definition.PeriodsUntil(ends)
			s.changeDefinition(c, next, respond)
		}
	})
}

// updatedDefinition returns the definition that an update asks for. The streams of a topic's
// partitions have one configuration, so only a request that names the topic changes it.
func (r *replica) updatedDefinition(c stage.Context, q *apiRequest) (next config.Definition, err *server.ApiError) {
	var asked server.StreamConfigRequest
	if err := decode(q.data, &asked); err != nil {
		return next, err
	}
	next = r.definition
	next.Stream = asked.StreamConfig
	if next.Shared && next.Stream.MaxMsgsPer == 0 {
		next.Stream.MaxMsgsPer = next.PerSubjectOfTopic()
	}
	if err := config.PedanticStream(&next.Stream, finder(c), asked.Pedantic); err != nil {
		return next, err
	}
	topic := r.leadership.TopicName
	whole := config.StreamName(topic, 0, 1)
	if q.tokens[2] == whole && next.Stream.Name == whole {
		next.Stream.Name = r.name
	}
	next.Stream.Replicas = r.definition.Stream.Replicas // Streams changes them
	if err := config.CheckUpdate(&r.definition.Stream, &next.Stream); err != nil {
		return next, err
	}
	switch {
	case next.Shared && next.Stream.Sealed:
		return next, server.NewJSStreamUpdateError(fmt.Errorf("a Kafka client has made the topic %s, so its stream cannot be sealed", topic))
	case q.tokens[2] != whole && !config.Same(&next.Stream, &r.definition.Stream):
		return next, server.NewJSStreamUpdateError(fmt.Errorf(
			"all partitions of the topic %s have one configuration: to change it, update the stream name %s", topic, whole))
	}
	return next, checkOverlap(imageOf(c), topic, next.Stream.Subjects)
}

// checkOverlap refuses subjects that another topic has. The controller refuses them, too, but has
// no error code for that. img may be nil.
func checkOverlap(img *image.Image, topic string, subjects []string) *server.ApiError {
	if img == nil {
		return nil
	}
	if _, _, owner := img.OverlappingSubjects(topic, subjects); owner != "" {
		return server.NewJSStreamSubjectOverlapError()
	}
	return nil
}

// changeDefinition asks the controller for another configuration. It is in force when then is
// called without a problem.
func (s *Stream) changeDefinition(c stage.Context, next config.Definition, then func(c stage.Context, problem error),
	more ...message.ConfigOp) {
	ops := append(s.replica.definition.Changes(&next), more...)
	if len(ops) == 0 {
		then(c, nil)
		return
	}
	next.Stored = next.Stored || slices.ContainsFunc(ops, func(op message.ConfigOp) bool { return op.Name == "nats.stream" })
	change := message.AlterResource{Resource: message.Resource{Kind: message.ResourceTopic, Name: s.replica.leadership.TopicName}, Ops: ops}
	s.asked.ask(c, message.ControllerAt(c.Self().Node), &message.AlterConfigs{Resources: []message.AlterResource{change}}, func(c stage.Context, answer any) {
		problem := problemOf(answer)
		if problem == nil {
			// The leadership record with this configuration may arrive after the answer.
			s.setDefinition(c, next)
		}
		then(c, problem)
	})
}

// errNoLeader is the temporary failure of a partition that is starting or changing its leader.
var errNoLeader = errors.New("its leader did not answer")

// findLogEnds appends the log ends of the topic's further partitions to ends, and calls then.
func (s *Stream) findLogEnds(c stage.Context, ends []uint64, then func(c stage.Context, ends []uint64, problem error)) {
	img, view := imageOf(c), s.replica.log(c)
	if img == nil || view == nil || img.TopicByID(s.replica.id.Topic) == nil {
		then(c, nil, errors.New("the stream is stopping"))
		return
	}
	t, next := img.TopicByID(s.replica.id.Topic), int32(len(ends))
	if int(next) == len(t.Partitions) {
		then(c, ends, nil)
		return
	}
	if next == s.replica.id.Index {
		s.findLogEnds(c, append(ends, uint64(view.Bounds().LogEnd)), then)
		return
	}
	p := t.Partition(next)
	if p.Leader == message.NoNode {
		then(c, nil, fmt.Errorf("partition %d: %w", next, errNoLeader))
		return
	}
	// The next leader epoch would start at the log end.
	ask := &message.FindEpochStart{Epoch: p.LeaderEpoch + 1, LeaderEpoch: p.LeaderEpoch}
	s.asked.ask(c, message.PartitionAt(p.Leader, t.PartitionID(next)), ask, func(c stage.Context, answer any) {
		if m, ok := answer.(*message.EpochStartFound); ok && m.Code == message.OK {
			s.findLogEnds(c, append(ends, uint64(m.Offset)), then)
			return
		}
		then(c, nil, fmt.Errorf("partition %d: %w", next, errNoLeader))
	})
}

// update has a stream's leader change the configuration, and then the controller the number of
// replicas. The leader cannot wait for that, since a reassignment can end its leader epoch.
func (a *Streams) update(c stage.Context, m *message.NATSMessage, tokens []string, img *image.Image) {
	name := tokens[len(tokens)-1]
	t, partitions := findStreams(img, name)
	if t == nil || len(tokens) != 3 {
		a.forward(c, m, tokens) // it is refused there
		return
	}
	replicas := askedReplicas(m.Data, isShared(img, t))
	moves, ok := config.ReplicaMoves(img, t, partitions, replicas)
	if !ok {
		a.refuse(c, m, tooFewNodes(img))
		return
	}
	first := config.StreamName(t.Name, partitions[0], len(t.Partitions))
	a.askOrRefuse(c, m, first, false, func(c stage.Context, data []byte) {
		var r server.JSApiStreamUpdateResponse
		if moves == nil || json.Unmarshal(data, &r) != nil || r.StreamInfo == nil {
			a.reply(c, m, data)
			return
		}
		a.asked.ask(c, message.ControllerAt(c.Self().Node), &message.ReassignPartitions{Partitions: moves}, func(c stage.Context, answer any) {
			if problem := problemOf(answer); problem != nil {
				a.refuse(c, m, server.NewJSStreamUpdateError(problem))
				return
			}
			r.Config.Replicas = replicas
			a.respond(c, m, &r)
		})
	})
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
