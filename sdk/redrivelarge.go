package sdk

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/internal/client/squeeze"
)

// isLarge reports whether franz-go may refuse a record that its topic takes: it applies the limit
// before compression, and with a margin. Such a record gets a transaction of its own.
func (r *redrive) isLarge(record *kgo.Record) bool {
	return record != nil && squeeze.SizeOf(record) > int(r.batchLimit(record.Topic))
}

// openPool sets the producer. That for large records leaves their limit to the broker.
func (r *redrive) openPool() {
	const requestBytesMax = 1 << 30
	versions := kversion.Stable()
	// Later versions depend on features of the cluster.
	versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), 3)
	versions.SetMaxKeyVersion(int16(kmsg.EndTxn), 4)
	options := []kgo.Opt{kgo.MaxVersions(versions), kgo.ProducerBatchMaxBytesFn(r.batchLimit),
		kgo.BrokerMaxWriteBytes(requestBytesMax), kgo.MaxBufferedBytes(0),
		kgo.WithLogger(nil)} // franz-go would log the abort after a refusal as a fatal error
	if r.squeezer.BatchBytes > 0 {
		options = append(append(options, squeeze.Unlimited()...), kgo.WithCompressor(r.squeezer))
	}
	r.pool = newTxnPool(r.client, r.name(), options...)
}

// suitPool replaces the producer unless it suits a record.
func (r *redrive) suitPool(ctx context.Context, record *kgo.Record) error {
	var wanted squeeze.Compressor
	if r.isLarge(record) {
		wanted.BatchBytes = max(int(r.batchLimit(record.Topic)), 1)
	}
	if wanted == r.squeezer {
		return nil
	}
	r.squeezer = wanted
	r.pool.close()
	r.openPool()
	return r.client.persist(ctx, r.fencePredecessor)
}
