package content

import (
	"bytes"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// featuresAt returns the features with which a message was stored.
func (c *Content) featuresAt(sequence uint64) config.Features {
	if c.FeaturesAt == nil {
		return (&config.Definition{Stream: c.Config}).Features()
	}
	return c.FeaturesAt(sequence)
}

// Exported returns the headers with which a message leaves for another stream or a backup. Headers
// that had no effect here get none there: nobody may have checked their writer's right. stored are
// the features with which the message was stored.
func Exported(headers []record.Header, stored config.Features, fromKafka bool) []record.Header {
	// A time to live concerns only its own message, and a copy keeps it through any stream.
	headers = disarmUnless(stored.TTL || !fromKafka, headers, server.JSMessageTTL)
	headers = disarmUnless(stored.Rollup, headers, server.JSMsgRollup)
	headers = disarmUnless(stored.Sources, headers, server.JSStreamSource)
	headers = disarmUnless(false, headers, strings.TrimSuffix(message.BatchOwnerHeader, ": "))
	return disarmUnless(stored.Schedules, headers, server.JSSchedulePattern)
}

// WithoutRollupOfAll returns the headers for a stream that has messages of others, too. The right
// to empty one stream is no right to empty the next.
func WithoutRollupOfAll(headers []record.Header) []record.Header {
	return disarmUnless(Rollup(headers) != server.JSMsgRollupAll, headers, server.JSMsgRollup)
}

// disarmUnless escapes the first letter of all names with a prefix, unless those headers may act.
// They may not if a value has blanks around it: a header block drops the blanks, so the next reader
// would get a value that was never checked. The argument is not changed.
func disarmUnless(mayAct bool, headers []record.Header, prefix string) []record.Header {
	named := func(h record.Header) bool { return bytes.HasPrefix(h.Key, []byte(prefix)) }
	unchecked := func(h record.Header) bool {
		return named(h) && (!mayAct || len(bytes.TrimSpace(h.Value)) < len(h.Value))
	}
	if !slices.ContainsFunc(headers, unchecked) {
		return headers
	}
	headers = slices.Clone(headers)
	for i, h := range headers {
		if named(h) {
			headers[i].Key = escapeFirst(h.Key)
		}
	}
	return headers
}
