package jetstream

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A NATS server that copies a stream remembers its identity, and sends it when it connects again
// (API level 5). Without that, it would continue at its old sequence in a stream that was deleted
// and created again, and miss the messages before it.

// identityOf returns a value that differs between streams of the same name. It is the creation
// time, which a mirror's copy has too. A topic that a Kafka client has made has only its id.
func identityOf(c stage.Context, t *image.Topic, stream string) string {
	img := imageOf(c)
	settings := img.TopicConfig(t, img.Layers(c.Self().Node, setting.Values{}))
	origin := t.ID[:]
	if created := config.FromTopic(stream, &settings, 1).Created; !created.IsZero() {
		origin = []byte(created.UTC().Format(time.RFC3339Nano))
	}
	sum := sha256.Sum256(origin)
	return hex.EncodeToString(sum[:8])
}

// identityCheck is the part of a request that concerns the identity of its stream.
type identityCheck struct {
	// expected is the identity without which the request is refused; empty: any.
	expected string
	// found is the identity of the stream whose leader was asked last.
	found string
}

// identityCheckOf returns nil unless the response to a request has the stream's identity.
func identityCheckOf(m *message.NATSMessage, tokens []string) *identityCheck {
	switch kindOf(tokens) {
	case "CONSUMER.RESET":
		if _, asks := content.Get(content.ParseHeader(m.Header), server.JSStreamIdentity); asks {
			return &identityCheck{}
		}
	case "CONSUMER.CREATE", "CONSUMER.DURABLE":
		var ask struct {
			Config struct {
				Direct   bool `json:"direct"`
				Sourcing bool `json:"sourcing"`
			} `json:"config"`
		}
		if json.Unmarshal(m.Data, &ask) == nil && (ask.Config.Direct || ask.Config.Sourcing) {
			return &identityCheck{expected: content.Value(content.ParseHeader(m.Header), server.JSStreamIdentity)}
		}
	}
	return nil
}

// check notes the identity of a stream, and refuses another than the expected one.
func (i *identityCheck) check(c stage.Context, t *image.Topic, stream string) *server.ApiError {
	if i == nil {
		return nil
	}
	i.found = identityOf(c, t, stream)
	if i.expected != "" && i.expected != i.found {
		return server.NewJSConsumerStreamIdentityMismatchError(i.found)
	}
	return nil
}

// reply publishes a response with the identity. It is not relayed by the stream's leader, since a
// relayed response has no headers. A server that copies checks the sequence of each delivery.
func (i *identityCheck) reply(c stage.Context, to *message.NATSMessage, data []byte) {
	adviseRequest(c, to, data)
	header := content.EndHeader(content.AppendHeader(nil, []byte(server.JSStreamIdentity), []byte(i.found)))
	response := message.NATSMessage{Subject: to.Reply, Header: header, Data: data}
	c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Messages: []message.NATSMessage{response}})
}
