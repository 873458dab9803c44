package jetstream

import (
	"encoding/json"
	"math"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/publishing"
	"github.com/troupe-broker/troupe/actors/message"
	ledger "github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
)

// usage is what a stream that serves clients publishes.
type usage struct {
	ledger.StreamTotals
	// Room is unlimited in a shared topic, whose producers no NATS client may stop.
	content.Room
}

var _ message.StreamRoom = usage{}

func streamID(id message.PartitionID) ledger.StreamID {
	return ledger.StreamID{Topic: id.Topic, Index: id.Index}
}

// publishUsage shows how much the stream holds after this step.
func (s *Stream) publishUsage(c stage.Context) {
	if !s.active {
		return
	}
	_, bytes := s.index.content.Totals()
	now := usage{StreamTotals: ledger.StreamTotals{Streams: 1, Consumers: len(s.consumers.byName)}}
	if s.replica.definition.Stream.Storage == server.MemoryStorage { // the log is on disk anyway
		now.Memory = bytes
	} else {
		now.Store = bytes
	}
	if !s.replica.definition.Shared {
		now.Room = s.index.content.Room()
	}
	if s.usage != now || !s.usageShown {
		s.usage = now
		s.usageShown = true
		s.options.Totals.Set(streamID(s.replica.id), now.StreamTotals)
		c.Publish(now)
	}
}

// accountSubject is the request for the account's totals. Nodes use it for their parts, too.
const accountSubject = "$JS.API.INFO"

// accountInfo returns the totals of all streams. Each node knows those that it leads.
func (a *Streams) accountInfo(c stage.Context, m *message.NATSMessage, img *image.Image) {
	all := &server.JetStreamAccountStats{API: server.JetStreamAPIStats{Level: config.Level, Total: a.requests, Errors: a.failures}}
	all.Limits = server.JetStreamAccountLimits{MaxMemory: -1, MaxStore: -1, MaxStreams: -1, MaxConsumers: -1, MaxAckPending: -1, MemoryMaxStreamBytes: -1, StoreMaxStreamBytes: -1}
	left := 1
	add := func(t server.JetStreamTier) {
		all.Streams += t.Streams
		all.Consumers += t.Consumers
		all.Memory += t.Memory
		all.Store += t.Store
		if left--; left == 0 {
			a.respond(c, m, &server.JSApiAccountInfoResponse{ApiResponse: server.ApiResponse{Type: server.JSApiAccountInfoResponseType}, JetStreamAccountStats: all})
		}
	}
	for b := range img.LiveBrokers() {
		if b.ID == c.Self().Node {
			continue
		}
		left++
		a.asked.onAnswer(c.Ask(message.StreamsAt(b.ID), &message.StreamRequest{Subject: accountSubject}, gatherTimeout), func(_ stage.Context, answer any) {
			var t server.JetStreamTier
			if r, ok := answer.(*message.StreamResponse); ok && r.Code == message.OK {
				_ = json.Unmarshal(r.Data, &t) // without an answer, its streams are missing
			}
			add(t)
		})
	}
	add(a.ownUsage())
}

// answerUsage answers another node with the totals of the streams that this node leads.
func (a *Streams) answerUsage(c stage.Context) {
	if imageOf(c) == nil {
		c.Answer(c.Caller(), &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	c.Answer(c.Caller(), &message.StreamResponse{Data: encode(c, a.ownUsage())})
}

func (a *Streams) ownUsage() server.JetStreamTier {
	t := a.totals.Totals()
	return server.JetStreamTier{Streams: t.Streams, Consumers: t.Consumers, Memory: t.Memory, Store: t.Store}
}

// queueChanged reports to Streams how many bytes a stream of its node has queued.
type queueChanged struct {
	id    message.PartitionID
	bytes int
}

// nodeQueued is what Streams publishes: the sum of these reports.
type nodeQueued int

// reportQueued reports the stream's queue if it has changed by a step.
func (s *Stream) reportQueued(c stage.Context) {
	if bytes := s.publisher.Backlog(); bytes != s.carried.queued {
		s.carried.queued = bytes
		c.Send(message.StreamsAt(c.Self().Node), &queueChanged{s.replica.id, bytes})
	}
}

func (a *Streams) queueChanged(c stage.Context, m *queueChanged) {
	a.queues[m.id] = m.bytes
	if m.bytes == 0 {
		delete(a.queues, m.id)
	}
	sum := 0
	for _, bytes := range a.queues {
		sum += bytes
	}
	c.Publish(nodeQueued(sum))
}

// nodeQueues returns the node's queues as one stream sees them. own is what that has reported.
func nodeQueues(c stage.Context, own int) publishing.NodeQueues {
	q := publishing.NodeQueues{Max: math.MaxInt}
	if l := listenerOf(c); l != nil {
		q = publishing.NodeQueues{Max: l.QueueBytes(), Reserve: l.QueueReserve()}
	}
	all, _ := c.Published(message.StreamsAt(c.Self().Node)).(nodeQueued)
	q.Others = max(int(all)-own, 0)
	return q
}

// QueuedBytes returns the bytes of the published messages that wait for the disk on a node.
func QueuedBytes(views stage.Stage) int {
	all, _ := views.Published(message.StreamsAt(views.Node())).(nodeQueued)
	return int(all)
}
