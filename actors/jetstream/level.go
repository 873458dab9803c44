package jetstream

import (
	"slices"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/persistence/record"
)

// levelStatus refuses a request for messages that requires a higher level.
const levelStatus = "412 Required Api Level"

// requiresHigherLevel reports whether a client needs more of JetStream's API than Troupe has.
func requiresHigherLevel(headers []record.Header) bool {
	text := content.Value(headers, server.JSRequiredApiLevel)
	if text == "" {
		return false
	}
	level, err := strconv.Atoi(text)
	return err != nil || level > config.Level
}

// withoutLevel removes the header that requires a level, which is not stored.
func withoutLevel(headers []record.Header) []record.Header {
	return slices.DeleteFunc(headers, func(h record.Header) bool { return string(h.Key) == server.JSRequiredApiLevel })
}
