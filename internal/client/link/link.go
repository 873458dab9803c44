// Package link gives the SDK's other packages the parts of package sdk that are no public API.
package link

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/metric"
)

// ClientOf returns the inner side of a *sdk.Client. Package sdk sets it when it is initialised.
var ClientOf func(client any) Client

// NoTopicCreation wraps any option of sdk.Connect. The client's producers then create no topics.
// No option of franz-go undoes kgo.AllowAutoTopicCreation.
type NoTopicCreation struct{ kgo.Opt }

// Client is the inner side of a *sdk.Client.
type Client interface {
	// Kafka returns the client of franz-go for requests.
	Kafka() *kgo.Client
	// NewKafka returns another client of franz-go with the user's options, followed by these.
	NewKafka(options ...kgo.Opt) (*kgo.Client, error)
	// WithReason adds the broker's reason to the error of a record that a client of NewKafka has
	// written.
	WithReason(r *kgo.Record, err error) error
	// Write writes records in their order as Produce does, and sets their results.
	Write(ctx context.Context, topic string, records []*Outgoing)
	// Closed ends when the client is closed.
	Closed() context.Context
	// Log writes a line to the client's log. The default log takes the level Info too.
	Log(level kgo.LogLevel, message string, keyValues ...any)
	// AddMetrics adds the samples of collect to the client's metrics, until remove is called. Counters
	// then keep their last values.
	AddMetrics(collect func(metric.Samples)) (remove func())
	// Describe returns a topic as most brokers have it. A missing one has no partitions.
	Describe(ctx context.Context, topic string) (Topic, error)
	// End returns the high watermark of a partition.
	End(ctx context.Context, topic string, partition int32) (int64, error)
	// DeleteRetention returns how long compaction keeps a topic's tombstones.
	DeleteRetention(ctx context.Context, topic string) time.Duration
	// NewFeed returns a reader of committed records. The records of a delivery take about
	// deliveryBytes of memory, or are one batch.
	NewFeed(topic Topic, deliveryBytes int32) (Feed, error)
}

// Outgoing is a record to write. Unlike an sdk.Record, it can have an empty key that is not null.
type Outgoing struct {
	Key, Value []byte
	Headers    []kgo.RecordHeader
	// Time is the current time if it is zero.
	Time time.Time
	// Partition is AnyPartition or the caller's choice. It and Offset are set unless Err is.
	Partition int32
	Offset    int64
	Err       error
}

// AnyPartition leaves the choice of a partition to the client.
const AnyPartition = -1

// Topic describes a topic. Another one of the same name has another ID.
type Topic struct {
	Name       string
	ID         [16]byte
	Partitions int32
}

// FromStart stands for the first offset of a log.
const FromStart = -1

// Feed reads partitions of one topic that come and go. Any goroutine can call its methods.
type Feed interface {
	// Subscribe reads a partition from an offset on. It replaces an earlier subscription of the
	// partition. wake is called after each delivery, and must not block.
	Subscribe(partition int32, offset int64, wake func()) Subscription
	Close()
}

// Subscription has the deliveries of one partition. It is not fetched while some are waiting.
type Subscription interface {
	// Take returns the next delivery, or nil.
	Take() *Delivery
	// SetRecoveryEpoch takes that of the delivery which has led to the first offset. If a leader has
	// reached it and lacks the offset, reading goes back without waiting for another leader.
	SetRecoveryEpoch(RecoveryEpoch)
	Close()
}

// RecoveryEpoch is a leader epoch that a partition reaches only by a restore or a failover. Zero
// stands for an unknown one.
type RecoveryEpoch int32

// recoveryDistance is half of what both add to a leader epoch, which may be an older one.
const recoveryDistance = 5000

// RecoveryEpochAfter returns the one for a log that was read in a leader epoch, which may be -1.
func RecoveryEpochAfter(leaderEpoch int32) RecoveryEpoch {
	if leaderEpoch < 0 {
		return 0
	}
	return RecoveryEpoch(leaderEpoch + recoveryDistance)
}

// IsReachedBy reports whether a leader epoch is from after a restore or a failover.
func (e RecoveryEpoch) IsReachedBy(leaderEpoch int32) bool { return e > 0 && leaderEpoch >= int32(e) }

// Delivery is the news of a partition.
type Delivery struct {
	Records []*kgo.Record
	// Next is the offset below which everything is delivered.
	Next          int64
	HighWatermark int64
	LeaderEpoch   int32
	// Cluster is the ID of the cluster, or empty.
	Cluster string
	// CaughtUp is true if the broker had nothing more that is committed.
	CaughtUp bool
	// The broker has read its log between AsOf and Arrived.
	AsOf, Arrived time.Time
	// Compacted is true if compaction has removed records that would be part of the delivery.
	Compacted bool
	// Jump is set if reading has moved to Next. It wraps sdk.ErrRecordsLost or sdk.ErrLogReplaced.
	Jump error
	// Err ends the subscription. It wraps sdk.ErrLogReplaced if the topic is gone. Otherwise no wait
	// can cure it.
	Err error
}

// RecordOverhead is about the memory of a record without key, value and headers.
const RecordOverhead = 256

// SizeOf returns about the memory of a record.
func SizeOf(r *kgo.Record) int { return RecordOverhead + BytesOf(r, 40) }

// BytesOf returns the bytes of a record's key, value and headers, and perHeader for each header.
func BytesOf(r *kgo.Record, perHeader int) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += perHeader + len(h.Key) + len(h.Value)
	}
	return size
}
