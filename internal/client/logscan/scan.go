// Package logscan reads the partitions of a topic up to known end offsets.
//
// It sends its own fetches. A consumer of franz-go shows its progress only by records, so it waits
// forever if the last offsets were aborted or compacted away.
package logscan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/polling"
)

const (
	fetchWait  = time.Second
	fetchBytes = 1 << 20
)

var backoff = delay.Backoff{Min: 2 * time.Millisecond, Max: 250 * time.Millisecond}

var (
	errOpen      = errors.New("a transaction is still open")
	errNoRecords = errors.New("the leader sends no records")
	errReplaced  = errors.New("the topic was deleted and created again")
)

// Span is a partition's offsets from Start until before End.
type Span struct {
	Partition  int32
	Start, End int64
}

// Request selects the records that Read visits.
type Request struct {
	Topic string
	Spans []Span
	// Committed leaves out aborted records, and waits for open transactions within a span.
	Committed bool
	// SkipDeleted continues at the log start offset if retention has deleted the next records.
	// Otherwise Read returns kerr.OffsetOutOfRange.
	SkipDeleted bool
	// FetchBytes limits a fetch, except for its first batch. The default is 1 MiB.
	FetchBytes int32
	// Bound limits each wait for progress, which excludes the time in visit. It can be nil.
	Bound func(context.Context) (context.Context, context.CancelFunc)
}

// Read calls visit for the records of each span in turn, but not for transaction markers. It
// follows changes of leaders until ctx ends. A damaged batch is polling.ErrDamaged, and an error of
// visit is returned unchanged.
func Read(ctx context.Context, kafka *kgo.Client, q Request, visit func(*kgo.Record) error) error {
	if q.Bound == nil {
		q.Bound = context.WithCancel
	}
	r := reader{request: q, kafka: kafka, bounds: bounded.NewReader(kafka)}
	defer r.bounds.Close()
	for _, span := range q.Spans {
		for offset := span.Start; offset < span.End; {
			records, next, err := r.advance(ctx, span.Partition, offset)
			if err != nil {
				return fmt.Errorf("%s/%d at offset %d: %w", q.Topic, span.Partition, offset, err)
			}
			for _, record := range records {
				if record.Offset >= span.End {
					break
				}
				if err := visit(record); err != nil {
					return err
				}
			}
			offset = next
		}
	}
	return nil
}

type reader struct {
	request Request
	kafka   *kgo.Client
	bounds  *bounded.Reader
	// topicID is from the first metadata response.
	topicID [16]byte
	// leaders is nil after an error.
	leaders map[int32]int32
	// hasSeenGap is false if the last fetch has shown that the log has a record for each offset.
	hasSeenGap bool
}

// advance fetches until it gets beyond offset, possibly without records.
func (r *reader) advance(ctx context.Context, partition int32, offset int64) ([]*kgo.Record, int64, error) {
	ctx, cancel := r.request.Bound(ctx)
	defer cancel()
	trouble := errNoRecords
	for failures := 1; ; failures++ {
		records, next, err := r.fetchOnce(ctx, partition, offset)
		if err == nil || isLasting(err) {
			return records, next, err
		}
		r.leaders = nil
		if ctx.Err() == nil {
			trouble = err
		}
		if !backoff.Wait(ctx, failures) {
			return nil, 0, fmt.Errorf("%w; the last attempt: %v", context.Cause(ctx), trouble)
		}
	}
}

func isLasting(err error) bool {
	code, isAnswer := errors.AsType[*kerr.Error](err)
	isRefusal := isAnswer && !code.Retriable
	return isRefusal || fault.Incurable(err) ||
		fault.IsOneOf(err, polling.ErrDamaged, kgo.ErrMaxDecompress, errReplaced)
}

// fetchOnce returns records and the next offset to fetch. A lack of progress is an error.
func (r *reader) fetchOnce(ctx context.Context, partition int32, offset int64) ([]*kgo.Record, int64, error) {
	r.hasSeenGap = true
	leader, err := r.findLeader(ctx, partition)
	if err != nil {
		return nil, 0, err
	}
	bound := r.bounds.NewFetch(1)
	size := bound.MaxBytes(cmp.Or(r.request.FetchBytes, fetchBytes))
	q := fetch.Request{Wait: fetchWait, Partitions: []fetch.Partition{
		{Topic: r.request.Topic, TopicID: r.topicID, Number: partition, Offset: offset, MaxBytes: size}}}
	options := kgo.ProcessFetchPartitionOpts{Topic: r.request.Topic, Partition: partition, Offset: offset}
	if r.request.Committed {
		q.Isolation = 1
		options.IsolationLevel = kgo.ReadCommitted()
	}
	response, err := q.Send(ctx, leader)
	if err != nil || len(response.Parts) != 1 {
		return nil, 0, cmp.Or(err, errNoRecords)
	}
	part := response.Parts[0].FetchResponseTopicPartition
	switch err := kerr.ErrorForCode(part.ErrorCode); {
	case errors.Is(err, kerr.CorruptMessage):
		return nil, 0, polling.ErrDamaged
	case errors.Is(err, kerr.OffsetOutOfRange) && r.request.SkipDeleted:
		start, err := r.logStartAfter(ctx, partition, offset)
		return nil, start, err
	case err != nil:
		return nil, 0, err
	}
	r.hasSeenGap = fetch.HasGap(part.RecordBatches, offset)
	decoded, next := bound.Decode(options, part)
	switch count := len(decoded.Records); {
	case decoded.Err != nil && count > 0: // the next fetch meets the error, unless the span ends first
		return decoded.Records, decoded.Records[count-1].Offset + 1, nil
	case errors.Is(decoded.Err, kgo.ErrMaxDecompress):
		return nil, 0, decoded.Err
	case decoded.Err != nil:
		return nil, 0, fmt.Errorf("%v: %w", decoded.Err, polling.ErrDamaged)
	case next > offset:
		return decoded.Records, next, nil
	case r.request.Committed && part.LastStableOffset <= offset && offset < part.HighWatermark:
		return nil, 0, errOpen
	}
	return nil, 0, errNoRecords // as while the leader waits for its object store
}

// logStartAfter returns the log start offset, or kerr.OffsetOutOfRange unless it is above offset.
func (r *reader) logStartAfter(ctx context.Context, partition int32, offset int64) (int64, error) {
	starts, err := offsets.EachListed(kadm.NewClient(r.kafka).ListStartOffsets(ctx, r.request.Topic))
	start, isListed := starts.Lookup(r.request.Topic, partition)
	if err != nil || start.Err != nil || !isListed {
		return 0, cmp.Or(err, start.Err, offsets.ErrNotListed)
	}
	if start.Offset <= offset {
		return 0, kerr.OffsetOutOfRange
	}
	return start.Offset, nil
}

func (r *reader) findLeader(ctx context.Context, partition int32) (*kgo.Broker, error) {
	if r.leaders == nil {
		if err := r.loadLeaders(ctx); err != nil {
			return nil, err
		}
	}
	leader, isKnown := r.leaders[partition]
	if !isKnown || leader < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	return r.kafka.Broker(int(leader)), nil
}

// loadLeaders creates no topic.
func (r *reader) loadLeaders(ctx context.Context) error {
	q := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &r.request.Topic}}}
	response, err := q.RequestWith(ctx, r.kafka)
	if err != nil || len(response.Topics) != 1 {
		return cmp.Or[error](err, kerr.UnknownTopicOrPartition)
	}
	topic := &response.Topics[0]
	if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
		return err
	}
	r.topicID = cmp.Or(r.topicID, topic.TopicID)
	if topic.TopicID != r.topicID {
		return errReplaced
	}
	r.leaders = map[int32]int32{}
	for _, p := range topic.Partitions {
		r.leaders[p.Partition] = p.Leader
	}
	return nil
}
