package sdk

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// checkAddressing finds out whether the brokers keep a redriven job from other share groups.
// Kafka's do not, and have no feature level.
func (r *redrive) checkAddressing(ctx context.Context) error {
	return r.client.persist(ctx, func(ctx context.Context) error {
		inForce, err := level.Of(ctx, r.client.producer)
		r.brokerSkips = inForce > 0
		return fault.WithRemedy(err)
	})
}

// mayAddress reports whether other groups may skip the records that return to a topic. In a
// compacted one these replace their originals. A queue's topic is taken to be uncompacted.
func (r *redrive) mayAddress(topic string) bool {
	isCompacted, isKnown := r.compacted[topic]
	return !isCompacted && (isKnown || r.isOfShareGroup)
}

// address names the group in a record's headers, and reports whether other share groups skip it. A
// record that might not fit into its topic with the header returns without it.
func (r *redrive) address(record *kgo.Record) bool {
	others := slices.DeleteFunc(record.Headers, func(h kgo.RecordHeader) bool {
		return h.Key == protocol.RedrivenForHeader
	})
	record.Headers = append(others,
		kgo.RecordHeader{Key: protocol.RedrivenForHeader, Value: []byte(record.Topic + "/" + r.group)})
	if !r.mayAddress(record.Topic) || r.isLarge(record) {
		record.Headers = others
		return false
	}
	return r.brokerSkips
}
