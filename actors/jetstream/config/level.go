package config

import (
	"maps"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"
)

// Level is the level of JetStream's API that clients can expect.
const Level = 5

// In responses, a NATS server adds its version and levels to the metadata of streams and consumers.
// Clients send them back with a changed configuration.
var levelKeys = []string{server.JSRequiredLevelMetadataKey, server.JSServerLevelMetadataKey, server.JSServerVersionMetadataKey}

// withoutLevels returns the metadata of a request without what a server has added.
func withoutLevels(m map[string]string) map[string]string {
	if len(m) == 0 {
		return m
	}
	m = maps.Clone(m)
	for _, k := range levelKeys {
		delete(m, k)
	}
	if len(m) == 0 {
		return nil
	}
	return m
}

func withLevels(m map[string]string, required int) map[string]string {
	shown := map[string]string{server.JSRequiredLevelMetadataKey: strconv.Itoa(required), server.JSServerLevelMetadataKey: strconv.Itoa(Level), server.JSServerVersionMetadataKey: server.VERSION}
	maps.Copy(shown, withoutLevels(m))
	return shown
}

// Shown returns a stream's configuration as responses have it.
func Shown(c *server.StreamConfig) server.StreamConfig {
	shown, required := *c, 0
	switch {
	case c.AllowBatchPublish:
		required = 4
	case c.AllowMsgCounter, c.AllowAtomicPublish, c.AllowMsgSchedules, c.PersistMode == server.AsyncPersistMode:
		required = 2
	case c.AllowMsgTTL, c.SubjectDeleteMarkerTTL > 0:
		required = 1
	}
	shown.Metadata = withLevels(c.Metadata, required)
	return shown
}

// ShownConsumer returns a consumer's configuration as responses have it.
func ShownConsumer(c *server.ConsumerConfig) *server.ConsumerConfig {
	shown, required := *c, 0
	switch {
	case c.AckPolicy == server.AckFlowControl:
		required = 4
	case c.PauseUntil != nil && !c.PauseUntil.IsZero(), c.PriorityPolicy != server.PriorityNone:
		required = 1
	}
	shown.Metadata = withLevels(c.Metadata, required)
	return &shown
}
