package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/client/polling"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// probed is what a log has at an offset.
type probed struct {
	// count is how many records follow without a gap, with markers and those of aborted transactions.
	count int64
	// checksum is the checksum of the first one.
	checksum uint32
	// isBefore and isAfter are set if the offset is outside the log.
	isBefore, isAfter bool
}

// probe reads at least one batch from an offset on, beside the task's consumer. It waits for a
// partition that changes its leader.
func (l *ledger) probe(ctx context.Context, p connect.Partition, offset int64, bytes int32) (probed, error) {
	ctx, cancel := context.WithTimeout(ctx, state.TransactionTimeout)
	defer cancel()
	for {
		found, err := l.probeOnce(ctx, p, offset, bytes)
		if errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
			return found, errReopen
		}
		if err == nil {
			return found, nil
		}
		l.leaders.Delete(p.Topic)
		if errors.Is(err, kerr.CorruptMessage) {
			return found, fmt.Errorf("%s: %w", p, polling.ErrDamaged)
		}
		refusal, is := errors.AsType[*kerr.Error](err)
		isRefused := is && !refusal.Retriable
		if isRefused || errors.Is(err, kgo.ErrMaxDecompress) || !delay.For(ctx, restartBackoff.Min) {
			return found, fault.Explain(p.String(), err)
		}
	}
}

func (l *ledger) probeOnce(ctx context.Context, p connect.Partition, offset int64, bytes int32) (probed, error) {
	fetched, err := l.fetch(ctx, p, offset, bytes)
	if err != nil {
		return probed{}, err
	}
	found, hasRecords, decodeErr := summarize(l.env.Cluster.Kafka, fetched, offset)
	if hasRecords {
		return found, nil
	}
	if decodeErr != nil && !errors.Is(decodeErr, kerr.OffsetOutOfRange) {
		return probed{}, decodeErr
	}
	// The high watermark of a new leader can be too low in a fetch, but not in a list of offsets.
	bounds, listErr := layout{p.Topic: {}}.loadBounds(ctx, l.env.Cluster, l.env.Cluster.Admin.ListEndOffsets)
	start, end, err := bounds.of(p)
	found = probed{isBefore: offset < start, isAfter: offset >= end}
	if err == nil && !found.isBefore && !found.isAfter && (decodeErr != nil || fetched.HighWatermark <= offset) {
		err = kerr.OffsetNotAvailable
	}
	return found, cmp.Or(listErr, err)
}

// summarizing lets the process decode one probe at a time. After a start all tasks probe all their
// partitions, which must not take more memory than reading them did.
var summarizing sync.Mutex

// summarize decodes the response to a probe, and keeps none of its records.
func summarize(kafka *kgo.Client, fetched *kmsg.FetchResponseTopicPartition, offset int64) (probed, bool, error) {
	summarizing.Lock()
	defer summarizing.Unlock()
	reader := bounded.NewReader(kafka)
	defer reader.Close()
	options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: offset}
	decoded, _ := reader.NewFetch(1).Decode(options, fetched)
	var found probed
	for _, r := range decoded.Records {
		if r.Offset == offset+found.count {
			found.count++
		}
	}
	if found.count > 0 {
		found.checksum = checksumOf(decoded.Records[0])
	}
	return found, len(decoded.Records) > 0, decoded.Err
}

// fetch sends one request to the leader of a partition.
func (l *ledger) fetch(ctx context.Context, p connect.Partition, offset int64, bytes int32) (*kmsg.FetchResponseTopicPartition, error) {
	kafka := l.env.Cluster.Kafka
	leader, err := l.leaders.of(ctx, kafka, p)
	if err != nil {
		return nil, err
	}
	const wait = 5 * time.Second // for a batch in tiered storage
	wanted := fetch.Partition{Topic: p.Topic, TopicID: l.topics[p.Topic].ID, Number: p.Number, Offset: offset, MaxBytes: bytes}
	response, err := fetch.Request{Wait: wait, Partitions: []fetch.Partition{wanted}}.Send(ctx, kafka.Broker(int(leader)))
	if len(response.Parts) != 1 {
		return nil, cmp.Or(err, errors.New("the response to a fetch lacks the partition"))
	}
	return response.Parts[0].FetchResponseTopicPartition, nil
}

// leaderCache has a map[int32]int32 for each topic, until a probe fails. Metadata for each probe
// would cost the square of a topic's partitions.
type leaderCache struct{ sync.Map }

func (c *leaderCache) of(ctx context.Context, kafka *kgo.Client, p connect.Partition) (int32, error) {
	cached, _ := c.Load(p.Topic)
	leaders, isCached := cached.(map[int32]int32)
	if !isCached {
		metadata, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &p.Topic}}}).RequestWith(ctx, kafka)
		if err != nil {
			return 0, err
		}
		leaders = map[int32]int32{}
		for _, topic := range metadata.Topics {
			if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
				return 0, err
			}
			for _, partition := range topic.Partitions {
				leaders[partition.Partition] = partition.Leader
			}
		}
		c.Store(p.Topic, leaders)
	}
	if leader, exists := leaders[p.Number]; exists && leader >= 0 {
		return leader, nil
	}
	return 0, kerr.LeaderNotAvailable
}
