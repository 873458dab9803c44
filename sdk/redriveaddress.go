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
	if !r.isOfShareGroup {
		return nil
	}
	return r.client.persist(ctx, func(ctx context.Context) error {
		inForce, err := level.Of(ctx, r.client.producer)
		r.addresses = inForce > 0
		return fault.WithRemedy(err)
	})
}

// address names the share group in a job's headers, and reports whether it has done so. A job that
// might not fit into its topic with the header returns without it.
func (r *redrive) address(record *kgo.Record) bool {
	others := slices.DeleteFunc(record.Headers, func(h kgo.RecordHeader) bool {
		return h.Key == protocol.RedrivenForHeader
	})
	record.Headers = append(others,
		kgo.RecordHeader{Key: protocol.RedrivenForHeader, Value: []byte(record.Topic + "/" + r.group)})
	if !r.addresses || r.compacted[record.Topic] || r.isLarge(record) {
		record.Headers = others
		return false
	}
	return true
}
