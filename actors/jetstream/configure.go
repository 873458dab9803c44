package jetstream

import (
	"cmp"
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
func (s *Stream) update(c stage.Context, q *apiRequest) {
	s.attemptUpdate(c, &pendingUpdate{request: q, until: c.Now().Add(leaderTimeout)})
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
	const responseType = server.JSApiStreamUpdateResponseType
	q := u.request
	if !s.active || s.maybeDeposed(c) {
		c.Answer(q.caller, &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	next, err := s.updatedDefinition(c, q)
	if err != nil {
		q.respond(c, failed(responseType, err))
		return
	}
	respond := func(c stage.Context, problem error) {
		if problem != nil {
			q.respond(c, failed(responseType, server.NewJSStreamUpdateError(problem)))
			return
		}
		q.respond(c, &server.JSApiStreamUpdateResponse{ApiResponse: server.ApiResponse{Type: responseType}, StreamInfo: s.streamInfo(c)})
	}
	if next.Features() == s.definition.Features() {
		s.changeDefinition(c, next, respond)
		return
	}
	s.findLogEnds(c, nil, func(c stage.Context, ends []uint64, problem error) {
		if errors.Is(problem, errNoLeader) && c.Now().Before(u.until) {
			c.After(leaderPauseMax, u)
			return
		}
		if problem != nil {
			respond(c, problem)
			return
		}
		next.Earlier = s.definition.PeriodsUntil(ends)
		s.changeDefinition(c, next, respond)
	})
}

// updatedDefinition returns the definition that an update asks for. The streams of a topic's
// partitions have one configuration, so only a request that names the topic changes it.
func (s *Stream) updatedDefinition(c stage.Context, q *apiRequest) (next config.Definition, err *server.ApiError) {
	var asked server.StreamConfigRequest
	if err := q.decode(&asked); err != nil {
		return next, err
	}
	next = s.definition
	next.Stream = asked.StreamConfig
	if next.Shared && next.Stream.MaxMsgsPer == 0 {
		next.Stream.MaxMsgsPer = next.PerSubjectOfTopic()
	}
	if err := config.PedanticStream(&next.Stream, finder(c), asked.Pedantic); err != nil {
		return next, err
	}
	topic := s.leadership.TopicName
	whole := config.StreamName(topic, 0, 1)
	if q.tokens[2] == whole && next.Stream.Name == whole {
		next.Stream.Name = s.name
	}
	next.Stream.Replicas = s.definition.Stream.Replicas // Streams changes them
	if err := config.CheckUpdate(&s.definition.Stream, &next.Stream); err != nil {
		return next, err
	}
	switch {
	case next.Shared && next.Stream.Sealed:
		return next, server.NewJSStreamUpdateError(fmt.Errorf("a Kafka client has made the topic %s, so its stream cannot be sealed", topic))
	case q.tokens[2] != whole && !config.Same(&next.Stream, &s.definition.Stream):
		return next, server.NewJSStreamUpdateError(fmt.Errorf(
			"all partitions of the topic %s have one configuration: to change it, update the stream name %s", topic, whole))
	}
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	return next, cmp.Or(checkOverlap(img, topic, next.Stream.Subjects), s.checkConsumerLimits(&next.Stream))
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

// checkConsumerLimits refuses limits that consumers of the stream exceed.
func (s *Stream) checkConsumerLimits(c *server.StreamConfig) *server.ApiError {
	most := c.ConsumerLimits
	if most == s.definition.Stream.ConsumerLimits {
		return nil
	}
	for _, name := range s.order {
		k := &s.consumers[name].Config
		if most.InactiveThreshold > 0 && k.InactiveThreshold > most.InactiveThreshold ||
			most.MaxAckPending > 0 && k.MaxAckPending > most.MaxAckPending {
			return server.NewJSStreamUpdateError(fmt.Errorf("change to limits violates consumer %s", name))
		}
	}
	return nil
}

// changeDefinition asks the controller for another configuration. It is in force when then is
// called without a problem.
func (s *Stream) changeDefinition(c stage.Context, next config.Definition, then func(c stage.Context, problem error),
	more ...message.ConfigOp) {
	ops := append(s.definition.Changes(&next), more...)
	if len(ops) == 0 {
		then(c, nil)
		return
	}
	next.Stored = next.Stored || slices.ContainsFunc(ops, func(op message.ConfigOp) bool { return op.Name == "nats.stream" })
	if img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image); next.Shared && img != nil {
		// Older releases would delete the topic's records, or rename its messages.
		if p := img.Require(message.Level3, "Changing the stream of a Kafka client's topic"); p.Code != message.OK {
			then(c, errors.New(p.Message))
			return
		}
	}
	change := message.AlterResource{Resource: message.Resource{Kind: message.ResourceTopic, Name: s.leadership.TopicName}, Ops: ops}
	s.ask(c, message.ControllerAt(c.Self().Node), &message.AlterConfigs{Resources: []message.AlterResource{change}}, func(c stage.Context, answer any) {
		problem := problemOf(answer)
		if problem == nil {
			// The leadership record with this configuration may arrive after the answer.
			s.setDefinition(c, next)
		}
		then(c, problem)
	})
}
