package jetstream

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// advisor publishes the advisories about one stream and its consumers.
type advisor struct {
	replica *replica
	// advised is what was last reported of each consumer.
	advised map[string]advised
}

type advised struct {
	pinned string
	// paused is until when the consumer is paused; zero: it is not.
	paused time.Time
}

// about returns the subject of an advisory about a consumer.
func (a *advisor) about(prefix, consumer string) string {
	return prefix + "." + a.replica.name + "." + consumer
}

// leaderElected reports that this node leads a replicated stream and its consumers from now on. It
// notes their pauses, which an earlier leader has reported.
func (a *advisor) leaderElected(c stage.Context, consumers map[string]*consumer.Consumer) {
	for name, k := range consumers {
		if until := pausedUntil(k, c.Now()); !until.IsZero() {
			a.advised[name] = advised{paused: until}
		}
	}
	if len(a.replica.leadership.Replicas) <= 1 {
		return
	}
	var peers []*server.PeerInfo
	if cluster := a.replica.clusterInfo(c); cluster != nil {
		peers = append([]*server.PeerInfo{{Name: cluster.Leader, Current: true}}, cluster.Replicas...)
	}
	leader := NodeName(c.Self().Node)
	advise(c, server.JSAdvisoryStreamLeaderElectedPre+"."+a.replica.name, server.JSStreamLeaderElectedAdvisoryType, func(e server.TypedEvent) any {
		return server.JSStreamLeaderElectedAdvisory{TypedEvent: e, Stream: a.replica.name, Leader: leader, Replicas: peers}
	})
	for _, name := range slices.Sorted(maps.Keys(consumers)) {
		subject := a.about(server.JSAdvisoryConsumerLeaderElectedPre, name)
		advise(c, subject, server.JSConsumerLeaderElectedAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerLeaderElectedAdvisory{TypedEvent: e, Stream: a.replica.name, Consumer: name, Leader: leader, Replicas: peers}
		})
	}
}

func (a *advisor) consumerCreated(c stage.Context, name string) {
	a.consumerAction(c, server.JSAdvisoryConsumerCreatedPre, name, server.CreateEvent)
}

func (a *advisor) consumerDeleted(c stage.Context, name string) {
	a.consumerAction(c, server.JSAdvisoryConsumerDeletedPre, name, server.DeleteEvent)
	delete(a.advised, name)
}

func (a *advisor) consumerAction(c stage.Context, prefix, name string, action server.ActionAdvisoryType) {
	advise(c, a.about(prefix, name), server.JSConsumerActionAdvisoryType, func(e server.TypedEvent) any {
		return server.JSConsumerActionAdvisory{TypedEvent: e, Stream: a.replica.name, Consumer: name, Action: action}
	})
}

// deliveriesExceeded reports messages that a consumer has delivered as often as allowed.
func (a *advisor) deliveriesExceeded(c stage.Context, name string, exceeded []consumer.Exceeded) {
	for _, m := range exceeded {
		subject := a.about(server.JSAdvisoryConsumerMaxDeliveryExceedPre, name)
		advise(c, subject, server.JSConsumerDeliveryExceededAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerDeliveryExceededAdvisory{TypedEvent: e, Stream: a.replica.name, Consumer: name,
				StreamSeq: m.Sequence, Deliveries: uint64(m.Times)}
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

// ackReceived reports a message that a client refuses or never wants again, and samples of those
// that are acknowledged. at is the subject of the acknowledgement.
func (a *advisor) ackReceived(c stage.Context, k *consumer.Consumer, at string, data []byte) {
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
		subject := a.about(server.JSAdvisoryConsumerMsgTerminatedPre, k.Name)
		advise(c, subject, server.JSConsumerDeliveryTerminatedAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerDeliveryTerminatedAdvisory{TypedEvent: e, Stream: a.replica.name, Consumer: k.Name,
				Deliveries: place[0], StreamSeq: place[1], ConsumerSeq: place[2], Reason: string(bytes.TrimSpace(data[len(server.AckTerm):]))}
		})
		return
	}
	delivered, ok := k.DeliveredAt(place[1])
	if !ok {
		return
	}
	if !nak {
		advise(c, a.about(server.JSMetricConsumerAckPre, k.Name), server.JSConsumerAckMetricType, func(e server.TypedEvent) any {
			return server.JSConsumerAckMetric{TypedEvent: e, Stream: a.replica.name, Consumer: k.Name,
				Deliveries: place[0], StreamSeq: place[1], ConsumerSeq: place[2], Delay: int64(c.Now().Sub(delivered))}
		})
		return
	}
	advise(c, a.about(server.JSAdvisoryConsumerMsgNakPre, k.Name), server.JSConsumerDeliveryNakAdvisoryType, func(e server.TypedEvent) any {
		return server.JSConsumerDeliveryNakAdvisory{TypedEvent: e, Stream: a.replica.name, Consumer: k.Name,
			Deliveries: place[0], StreamSeq: place[1], ConsumerSeq: place[2]}
	})
}

// pausedUntil returns until when a consumer is paused; zero: it is not.
func pausedUntil(k *consumer.Consumer, now time.Time) time.Time {
	if p := k.Config.PauseUntil; p != nil && now.Before(*p) {
		return *p
	}
	return time.Time{}
}

// checkState reports that a consumer was paused or goes on, and that a client was pinned or is so
// no more. why is the reason for the latter.
func (a *advisor) checkState(c stage.Context, k *consumer.Consumer, why string) {
	if k.Config.PauseUntil == nil && k.Config.PriorityPolicy != server.PriorityPinnedClient && a.advised[k.Name] == (advised{}) {
		return
	}
	before, now := a.advised[k.Name], advised{k.Pinned(), pausedUntil(k, c.Now())}
	if now == before {
		return
	}
	a.advised[k.Name] = now
	if !now.paused.Equal(before.paused) {
		advise(c, a.about(server.JSAdvisoryConsumerPausePre, k.Name), server.JSConsumerPauseAdvisoryType, func(e server.TypedEvent) any {
			pause := server.JSConsumerPauseAdvisory{TypedEvent: e, Stream: a.replica.name, Consumer: k.Name, Paused: !now.paused.IsZero()}
			if k.Config.PauseUntil != nil {
				pause.PauseUntil = *k.Config.PauseUntil
			}
			return pause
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
		subject := a.about(server.JSAdvisoryConsumerUnpinnedPre, k.Name)
		advise(c, subject, server.JSConsumerGroupUnpinnedAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerGroupUnpinnedAdvisory{TypedEvent: e, Account: server.DEFAULT_GLOBAL_ACCOUNT, Stream: a.replica.name,
				Consumer: k.Name, Group: group, Reason: why}
		})
	}
	if now.pinned != "" {
		subject := a.about(server.JSAdvisoryConsumerPinnedPre, k.Name)
		advise(c, subject, server.JSConsumerGroupPinnedAdvisoryType, func(e server.TypedEvent) any {
			return server.JSConsumerGroupPinnedAdvisory{TypedEvent: e, Account: server.DEFAULT_GLOBAL_ACCOUNT, Stream: a.replica.name,
				Consumer: k.Name, Group: group, PinnedClientId: now.pinned}
		})
	}
}

// advise publishes an advisory, unless nobody is subscribed to its subject. make gets the fields
// that all advisories have. Streams can have advisories as messages.
func advise(c stage.Context, subject, kind string, make func(e server.TypedEvent) any) {
	i := listenerOf(c)
	if i == nil || !i.Has(subject) {
		return
	}
	data := encode(c, make(server.TypedEvent{Type: kind, ID: randomName(c, 22), Time: c.Now().UTC()}))
	c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Messages: []message.NATSMessage{{Subject: subject, Data: data}}, ToStreams: true})
}

// adviseStream reports that a stream was created, changed or deleted.
func adviseStream(c stage.Context, prefix, name string, action server.ActionAdvisoryType) {
	advise(c, prefix+"."+name, server.JSStreamActionAdvisoryType, func(e server.TypedEvent) any {
		return server.JSStreamActionAdvisory{TypedEvent: e, Stream: name, Action: action}
	})
}

// adviseAbandoned reports that an atomic batch was given up.
func adviseAbandoned(c stage.Context, stream, id string, reason server.BatchAbandonReason) {
	subject := server.JSAdvisoryStreamBatchAbandonedPre + "." + stream
	advise(c, subject, server.JSStreamBatchAbandonedAdvisoryType, func(e server.TypedEvent) any {
		return server.JSStreamBatchAbandonedAdvisory{TypedEvent: e, Stream: stream, BatchId: id, Reason: reason}
	})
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
