package sdk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// inspector asks brokers for the partitions and offsets of a topic. It allows for brokers whose
// metadata is out of date. Its methods can be called from several goroutines.
type inspector struct {
	kafka *kgo.Client
	topic string
}

// topicLayout is a topic as one broker's metadata describes it. It does not change.
type topicLayout struct {
	// id is zero for a missing topic, and with brokers before Kafka 2.8.
	id [16]byte
	// cluster is the ID of the broker's cluster, or empty.
	cluster string
	// leaders has an entry for each partition. It is empty for a missing topic.
	leaders map[int32]partitionLeader
}

// partitionLeader is the leader of a partition. Its broker is -1 if there is none.
type partitionLeader struct{ broker, epoch int32 }

func (l *topicLayout) exists() bool { return len(l.leaders) > 0 }

// continues reports whether l describes the same topic as before, and not another one of its name.
func (l *topicLayout) continues(before *topicLayout) bool {
	if l.id == [16]byte{} && len(l.leaders) < len(before.leaders) {
		return false
	}
	return l.id == before.id && l.exists() == before.exists()
}

// errBrokersDisagree passes when the brokers' metadata is up to date.
var errBrokersDisagree = errors.New("the brokers do not agree on the topic")

// describe returns the partitions of the topic. One response is not enough to show that the
// topic is missing, or is not the known one: then all brokers are asked. known can be nil.
func (in inspector) describe(ctx context.Context, known *topicLayout) (*topicLayout, error) {
	layout, brokers, err := in.layoutAt(ctx, anyBroker{in.kafka})
	if err != nil || known == nil && layout.exists() || known != nil && layout.continues(known) {
		return layout, err
	}
	layouts := make([]*topicLayout, len(brokers))
	var all sync.WaitGroup
	for i, b := range brokers {
		all.Go(func() { layouts[i], _, _ = in.layoutAt(ctx, in.kafka.Broker(int(b.NodeID))) })
	}
	all.Wait()
	return agreedLayout(layouts)
}

// anyBroker sends a request for metadata past a frozen broker.
type anyBroker struct{ kafka *kgo.Client }

func (b anyBroker) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	return anynode.Hedge(ctx, func(ctx context.Context) (kmsg.Response, error) {
		return b.kafka.Request(ctx, anynode.Copy(q))
	})
}

// agreedLayout returns the topic that most brokers have. A broker that has not responded has nil,
// and most must respond. The topic is missing only if no broker has it.
func agreedLayout(layouts []*topicLayout) (*topicLayout, error) {
	best, responses, tied := &topicLayout{}, 0, false
	votes := map[[16]byte]int{}
	for _, l := range layouts {
		if l == nil {
			continue
		}
		responses++
		if !l.exists() {
			continue
		}
		votes[l.id]++
		switch {
		case l.id == best.id || votes[l.id] > votes[best.id]:
			best = l
			tied = false
		case votes[l.id] == votes[best.id]:
			tied = true
		}
	}
	if tied || 2*responses <= len(layouts) {
		return nil, errBrokersDisagree
	}
	return best, nil
}

// layoutAt returns the topic and the brokers in the metadata of one broker. It creates no topic.
func (in inspector) layoutAt(ctx context.Context, broker kmsg.Requestor) (*topicLayout, []kmsg.MetadataResponseBroker, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &in.topic}}
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return nil, nil, err
	}
	if len(response.Topics) != 1 {
		return nil, nil, errIncompleteResponse
	}
	topic := response.Topics[0]
	if topic.ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return &topicLayout{}, response.Brokers, nil
	}
	if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
		return nil, nil, err
	}
	layout := &topicLayout{id: topic.TopicID, leaders: map[int32]partitionLeader{}}
	if response.ClusterID != nil {
		layout.cluster = *response.ClusterID
	}
	for _, p := range topic.Partitions {
		layout.leaders[p.Partition] = partitionLeader{p.Leader, p.LeaderEpoch}
	}
	if !layout.exists() {
		return nil, nil, errIncompleteResponse
	}
	return layout, response.Brokers, nil
}

var errIncompleteResponse = errors.New("the broker's response is incomplete")

// offsetQuery selects an offset of a log.
type offsetQuery struct {
	// timestamp is in milliseconds, or -2 for the start of the log, or -1 for its end.
	timestamp int64
	// isolation is 1 if the log ends before the first open transaction.
	isolation int8
}

var (
	logStartQuery = offsetQuery{timestamp: -2}
	// logEndQuery includes open transactions: one that was just committed may have no marker yet.
	logEndQuery = offsetQuery{timestamp: -1}
)

// topicOffsets has an offset for partitions of a topic.
type topicOffsets struct {
	layout  *topicLayout
	offsets map[int32]int64
}

// offsets returns an offset for each wanted partition, or for all if wanted is nil. The offset for
// a time after the last record is -1.
func (in inspector) offsets(ctx context.Context, q offsetQuery, wanted map[int32]bool) (topicOffsets, error) {
	layout, err := in.describe(ctx, nil)
	if err != nil {
		return topicOffsets{}, err
	}
	epochs := map[int32]map[int32]int32{} // by broker and partition
	for partition, leader := range layout.leaders {
		if wanted != nil && !wanted[partition] {
			continue
		}
		if epochs[leader.broker] == nil {
			epochs[leader.broker] = map[int32]int32{}
		}
		epochs[leader.broker][partition] = leader.epoch
	}
	type result struct {
		offsets map[int32]int64
		err     error
	}
	results := make(chan result, len(epochs))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for broker, partitions := range epochs {
		go func() {
			offsets, err := in.offsetsAt(ctx, broker, partitions, q)
			if err == nil {
				err = in.confirmLayout(ctx, broker, layout)
			}
			results <- result{offsets, err}
		}()
	}
	all := topicOffsets{layout, map[int32]int64{}}
	for range epochs {
		r := <-results
		if r.err != nil {
			return topicOffsets{}, r.err
		}
		maps.Copy(all.offsets, r.offsets)
	}
	if q.timestamp == logEndQuery.timestamp && in.hasLaterLeader(ctx, layout) {
		return topicOffsets{}, errBrokersDisagree
	}
	return all, nil
}

// Witnesses are the brokers that hasLaterLeader asks. It does not wait for those that are down.
const (
	witnessesMax   = 3
	witnessTimeout = 250 * time.Millisecond
)

// hasLaterLeader reports whether another broker knows a later leader epoch. A leader that is cut
// off can report its old log end for some seconds after it was replaced.
func (in inspector) hasLaterLeader(ctx context.Context, layout *topicLayout) bool {
	brokers := in.kafka.DiscoveredBrokers()
	if len(brokers) < 2 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	var later atomic.Bool
	var all sync.WaitGroup
	for _, b := range brokers[:min(len(brokers), witnessesMax)] {
		all.Go(func() {
			other, _, err := in.layoutAt(ctx, b)
			if err != nil || other.id != layout.id {
				return
			}
			for partition, leader := range layout.leaders {
				if other.leaders[partition].epoch > max(leader.epoch, 0) {
					later.Store(true)
				}
			}
		})
	}
	all.Wait()
	return later.Load()
}

// confirmLayout checks that a leader has the same topic, without further partitions. A request for
// offsets has only the topic's name.
func (in inspector) confirmLayout(ctx context.Context, broker int32, layout *topicLayout) error {
	own, _, err := in.layoutAt(ctx, in.kafka.Broker(int(broker)))
	if err == nil && (!own.continues(layout) || len(own.leaders) > len(layout.leaders)) {
		return errBrokersDisagree
	}
	return err
}

// offsetsAt asks one leader for offsets. epochs has the leader epoch of each partition.
func (in inspector) offsetsAt(ctx context.Context, broker int32, epochs map[int32]int32, q offsetQuery) (map[int32]int64, error) {
	if broker < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic = in.topic
	for partition, epoch := range epochs {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = partition
		p.CurrentLeaderEpoch = epoch
		p.Timestamp = q.timestamp
		topic.Partitions = append(topic.Partitions, p)
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel = q.isolation
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, in.kafka.Broker(int(broker)))
	if err != nil {
		return nil, err
	}
	offsets := map[int32]int64{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, err
			}
			offsets[p.Partition] = p.Offset
		}
	}
	if len(offsets) != len(epochs) {
		return nil, errIncompleteResponse
	}
	return offsets, nil
}

// awaitOffsets repeats offsets until it succeeds, no wait can cure its error, or ctx ends.
func (in inspector) awaitOffsets(ctx context.Context, q offsetQuery, wanted map[int32]bool) (topicOffsets, error) {
	var last error
	for failures := 1; ctx.Err() == nil; failures++ {
		all, err := in.offsets(ctx, q, wanted)
		if err == nil || fault.Incurable(err) {
			return all, err
		}
		if in.kafka.Context().Err() != nil && ctx.Err() == nil {
			return all, kgo.ErrClientClosed
		}
		if ctx.Err() == nil {
			last = err
		}
		delay.For(ctx, min(readBackoff.After(failures), time.Second))
	}
	return topicOffsets{}, endedWhile(ctx, last)
}

// endedWhile returns the error of a context that has ended, with the error that caused the wait.
func endedWhile(ctx context.Context, last error) error {
	err := ctx.Err()
	if cause := context.Cause(ctx); errors.Is(cause, kgo.ErrClientClosed) || errors.Is(cause, errTableClosed) {
		return cause
	}
	if last != nil {
		err = fmt.Errorf("%w; the last error: %w", err, last)
	}
	return err
}

// readError adds the topic to an error of reading, and the remedy if waiting is none.
func (in inspector) readError(err error) error {
	if fault.Incurable(err) {
		return fault.Explain(in.topic, err)
	}
	return fmt.Errorf("%s: %w", in.topic, err)
}

// deleteRetention returns how long compaction keeps a tombstone. It returns Kafka's default if the
// user may not read the setting, and 0 if no broker responds.
func (in inspector) deleteRetention(ctx context.Context) time.Duration {
	const name, fallback = "delete.retention.ms", 24 * time.Hour
	for range 3 { // each attempt goes to another broker
		settings, _ := topicSettings(ctx, in.kafka, in.topic, name)
		if retention, err := time.ParseDuration(settings[name] + "ms"); err == nil {
			return retention
		}
		if settings != nil {
			return fallback
		}
	}
	return 0
}
