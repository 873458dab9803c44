package jetstream

import (
	"encoding/json"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// usage is what a stream that serves clients publishes. Clients ask for the totals whenever they
// create a bucket, so this must be cheap for thousands of streams.
type usage struct {
	inMemory  bool // as the client asked for it: the log is on disk
	consumers int
	bytes     uint64
}

// publishUsage shows how much the stream holds after this step.
func (s *Stream) publishUsage(c stage.Context) {
	if !s.active {
		return
	}
	_, bytes := s.content.Totals()
	now := usage{inMemory: s.definition.Stream.Storage == server.MemoryStorage, consumers: len(s.consumers), bytes: bytes}
	if s.usage != now || !s.usageShown {
		s.usage = now
		s.usageShown = true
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
		a.ask(c, message.StreamsAt(b.ID), &message.StreamRequest{Subject: accountSubject}, gatherTimeout, func(_ stage.Context, answer any) {
			var t server.JetStreamTier
			if r, ok := answer.(*message.StreamResponse); ok && r.Code == message.OK {
				_ = json.Unmarshal(r.Data, &t) // without an answer, its streams are missing
			}
			add(t)
		})
	}
	add(ownUsage(c, img))
}

// answerUsage answers another node with the totals of the streams that this node leads.
func answerUsage(c stage.Context) {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil {
		c.Answer(c.Caller(), &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	data, err := json.Marshal(ownUsage(c, img))
	if err != nil {
		c.Fail(err)
	}
	c.Answer(c.Caller(), &message.StreamResponse{Data: data})
}

func ownUsage(c stage.Context, img *image.Image) (t server.JetStreamTier) {
	for topic := range img.Topics() {
		for i := range topic.Partitions {
			u, ok := c.Published(message.StreamAt(c.Self().Node, topic.PartitionID(int32(i)))).(usage)
			if !ok {
				continue
			}
			t.Streams++
			t.Consumers += u.consumers
			if u.inMemory {
				t.Memory += u.bytes
			} else {
				t.Store += u.bytes
			}
		}
	}
	return t
}
