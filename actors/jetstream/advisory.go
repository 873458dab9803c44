package jetstream

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// advise publishes an advisory, unless nobody is subscribed to its subject. make gets the fields
// that all advisories have. Streams can have advisories as messages.
func advise(c stage.Context, subject, kind string, make func(e server.TypedEvent) any) {
	i := listenerOf(c)
	if i == nil || !i.Has(subject) {
		return
	}
	data, err := json.Marshal(make(server.TypedEvent{Type: kind, ID: randomName(c, 22), Time: c.Now().UTC()}))
	if err != nil {
		c.Fail(err)
	}
	c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Messages: []message.NATSMessage{{Subject: subject, Data: data}}, ToStreams: true})
}

// adviseStream reports that a stream was created, changed or deleted.
func adviseStream(c stage.Context, prefix, name string, action server.ActionAdvisoryType) {
	advise(c, prefix+"."+name, server.JSStreamActionAdvisoryType, func(e server.TypedEvent) any {
		return server.JSStreamActionAdvisory{TypedEvent: e, Stream: name, Action: action}
	})
}

// adviseUpdate reports that the stream gets another configuration, if it differs.
func (s *Stream) adviseUpdate(c stage.Context, next *config.Definition) {
	if !config.Same(next, &s.definition) {
		adviseStream(c, server.JSAdvisoryStreamUpdatedPre, s.name, server.ModifyEvent)
	}
}

// adviseRequest reports a request of JetStream's API with its response.
func adviseRequest(c stage.Context, q *message.NATSMessage, response []byte) {
	if strings.HasPrefix(q.Subject, "$JS.API.STREAM.MSG.GET.") { // the response has a stored message
		return
	}
	advise(c, server.JSAuditAdvisory, server.JSAPIAuditType, func(e server.TypedEvent) any {
		return server.JSAPIAudit{TypedEvent: e, Server: NodeName(c.Self().Node), Subject: q.Subject, Request: string(q.Data), Response: string(response)}
	})
}

// adviseLeader reports that this node leads a replicated stream and its consumers from now on.
// Their pauses were reported by an earlier leader.
func (s *Stream) adviseLeader(c stage.Context) {
	for _, name := range s.order {
		if until := pausedUntil(s.consumers[name], c.Now()); !until.IsZero() {
			s.setAdvised(name, advised{paused: until})
		}
	}
	if len(s.leadership.Replicas) < 2 {
		return
	}
	leader := NodeName(c.Self().Node)
	advise(c, server.JSAdvisoryStreamLeaderElectedPre+"."+s.name, server.JSStreamLeaderElectedAdvisoryType, func(e server.TypedEvent) any {
		return server.JSStreamLeaderElectedAdvisory{TypedEvent: e, Stream: s.name, Leader: leader, Replicas: s.peers(c)}
	})
	for _, name := range s.order {
		advise(c, server.JSAdvisoryConsumerLeaderElectedPre+"."+s.name+"."+name, server.JSConsumerLeaderElectedAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerLeaderElectedAdvisory{TypedEvent: e, Stream: s.name, Consumer: name, Leader: leader, Replicas: s.peers(c)}
		})
	}
}

// peers returns the nodes of all replicas.
func (s *Stream) peers(c stage.Context) []*server.PeerInfo {
	i := s.clusterInfo(c)
	if i == nil {
		return nil
	}
	return append([]*server.PeerInfo{{Name: i.Leader, Current: true}}, i.Replicas...)
}

// adviseAbandoned reports that an atomic batch was given up.
func (s *Stream) adviseAbandoned(c stage.Context, id string, reason server.BatchAbandonReason) {
	advise(c, server.JSAdvisoryStreamBatchAbandonedPre+"."+s.name, server.JSStreamBatchAbandonedAdvisoryType, func(e server.TypedEvent) any {
		return server.JSStreamBatchAbandonedAdvisory{TypedEvent: e, Stream: s.name, BatchId: id, Reason: reason}
	})
}

// adviseConsumer reports that a consumer was created or deleted.
func (s *Stream) adviseConsumer(c stage.Context, prefix, name string, action server.ActionAdvisoryType) {
	advise(c, prefix+"."+s.name+"."+name, server.JSConsumerActionAdvisoryType, func(e server.TypedEvent) any {
		return server.JSConsumerActionAdvisory{TypedEvent: e, Stream: s.name, Consumer: name, Action: action}
	})
}

// expireConsumer has a consumer do what is due. Messages that were delivered as often as allowed
// are reported.
func (s *Stream) expireConsumer(c stage.Context, k *consumer.Consumer) {
	out, exceeded := k.Expire(c.Now(), clientsOf(c, s.name, k, s.interest(c)))
	s.deliver(out)
	for _, m := range exceeded {
		advise(c, server.JSAdvisoryConsumerMaxDeliveryExceedPre+"."+s.name+"."+k.Name, server.JSConsumerDeliveryExceededAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerDeliveryExceededAdvisory{TypedEvent: e, Stream: s.name, Consumer: k.Name, StreamSeq: m.Sequence, Deliveries: uint64(m.Times)}
		})
	}
}

// isSampled reports whether an acknowledgement is one of those that a consumer reports.
func isSampled(c stage.Context, k *consumer.Consumer, data []byte) bool {
	if k.Config.SampleFrequency == "" || k.Config.AckPolicy != server.AckExplicit || bytes.HasPrefix(data, server.AckProgress) {
		return false
	}
	percent, err := strconv.Atoi(strings.TrimSuffix(k.Config.SampleFrequency, "%"))
	return err == nil && c.Rand().IntN(100) < percent
}

// adviseAck reports a message that a client refuses or never wants again, and samples of those that
// are acknowledged. at is the subject of the acknowledgement.
func (s *Stream) adviseAck(c stage.Context, name, at string, data []byte) {
	k := s.consumers[name]
	nak, term := bytes.HasPrefix(data, server.AckNak), bytes.HasPrefix(data, server.AckTerm)
	if !nak && !term && !isSampled(c, k, data) {
		return
	}
	tokens := strings.Split(at, ".")
	if len(tokens) < 7 {
		return
	}
	var place [3]uint64
	for i := range place {
		place[i], _ = strconv.ParseUint(tokens[4+i], 10, 64) // the consumer has checked it
	}
	if term {
		advise(c, server.JSAdvisoryConsumerMsgTerminatedPre+"."+s.name+"."+name, server.JSConsumerDeliveryTerminatedAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerDeliveryTerminatedAdvisory{TypedEvent: e, Stream: s.name, Consumer: name, Deliveries: place[0], StreamSeq: place[1], ConsumerSeq: place[2],
				Reason: string(bytes.TrimSpace(data[len(server.AckTerm):]))}
		})
		return
	}
	delivered, ok := k.DeliveredAt(place[1])
	if !ok {
		return
	}
	if !nak {
		advise(c, server.JSMetricConsumerAckPre+"."+s.name+"."+name, server.JSConsumerAckMetricType, func(e server.TypedEvent) any {
			return server.JSConsumerAckMetric{TypedEvent: e, Stream: s.name, Consumer: name, Deliveries: place[0], StreamSeq: place[1], ConsumerSeq: place[2], Delay: int64(c.Now().Sub(delivered))}
		})
		return
	}
	advise(c, server.JSAdvisoryConsumerMsgNakPre+"."+s.name+"."+name, server.JSConsumerDeliveryNakAdvisoryType, func(e server.TypedEvent) any {
		return server.JSConsumerDeliveryNakAdvisory{TypedEvent: e, Stream: s.name, Consumer: name, Deliveries: place[0], StreamSeq: place[1], ConsumerSeq: place[2]}
	})
}

// advised is what was last reported of a consumer.
type advised struct {
	pinned string
	// paused is until when it is paused; zero: it is not.
	paused time.Time
}

func (s *Stream) setAdvised(name string, a advised) {
	if s.advised == nil {
		s.advised = map[string]advised{}
	}
	s.advised[name] = a
}

// pausedUntil returns until when a consumer is paused; zero: it is not.
func pausedUntil(k *consumer.Consumer, now time.Time) time.Time {
	if p := k.Config.PauseUntil; p != nil && now.Before(*p) {
		return *p
	}
	return time.Time{}
}

// adviseState reports that a consumer was paused or goes on, and that a client was pinned or is so
// no more. why is the reason for the latter.
func (s *Stream) adviseState(c stage.Context, k *consumer.Consumer, why string) {
	if k.Config.PauseUntil == nil && k.Config.PriorityPolicy != server.PriorityPinnedClient && s.advised[k.Name] == (advised{}) {
		return
	}
	before, now := s.advised[k.Name], advised{k.Pinned(), pausedUntil(k, c.Now())}
	if now == before {
		return
	}
	s.setAdvised(k.Name, now)
	of := "." + s.name + "." + k.Name
	if !now.paused.Equal(before.paused) {
		advise(c, server.JSAdvisoryConsumerPausePre+of, server.JSConsumerPauseAdvisoryType, func(e server.TypedEvent) any {
			a := server.JSConsumerPauseAdvisory{TypedEvent: e, Stream: s.name, Consumer: k.Name, Paused: !now.paused.IsZero()}
			if k.Config.PauseUntil != nil {
				a.PauseUntil = *k.Config.PauseUntil
			}
			return a
		})
	}
	if now.pinned == before.pinned {
		return
	}
	group := ""
	if len(k.Config.PriorityGroups) > 0 {
		group = k.Config.PriorityGroups[0]
	}
	if before.pinned != "" {
		advise(c, server.JSAdvisoryConsumerUnpinnedPre+of, server.JSConsumerGroupUnpinnedAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerGroupUnpinnedAdvisory{TypedEvent: e, Account: server.DEFAULT_GLOBAL_ACCOUNT, Stream: s.name, Consumer: k.Name, Group: group, Reason: why}
		})
	}
	if now.pinned != "" {
		advise(c, server.JSAdvisoryConsumerPinnedPre+of, server.JSConsumerGroupPinnedAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerGroupPinnedAdvisory{TypedEvent: e, Account: server.DEFAULT_GLOBAL_ACCOUNT, Stream: s.name, Consumer: k.Name, Group: group, PinnedClientId: now.pinned}
		})
	}
}
