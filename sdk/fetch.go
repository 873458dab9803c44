package sdk

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/client/polling"
)

const (
	// fetchWait is how long a broker may hold a fetch. A partition that is new at this broker waits
	// for the fetch's end.
	fetchWait = 500 * time.Millisecond
	// emptyFetchMin is the least time for a fetch that waits and brings nothing.
	emptyFetchMin = 20 * time.Millisecond
)

// fetcher sends the fetches of a reader. Its methods can be called from several goroutines.
type fetcher struct {
	inspector
	committed         bool // aborted and open transactions are left out
	rack              string
	maxBytes          int32
	partitionMaxBytes int32
	bounds            *bounded.Reader
}

func newFetcher(in inspector, committed bool) fetcher {
	f := fetcher{inspector: in, committed: committed, bounds: bounded.NewReader(in.kafka)}
	f.rack, _ = in.kafka.OptValue(kgo.Rack).(string)
	f.maxBytes, _ = in.kafka.OptValue(kgo.FetchMaxBytes).(int32)
	f.partitionMaxBytes, _ = in.kafka.OptValue(kgo.FetchMaxPartitionBytes).(int32)
	return f
}

// brokerFetch is a fetch from one broker.
type brokerFetch struct {
	broker     int32
	topicID    [16]byte
	wait       time.Duration
	sent       time.Time
	partitions []*partitionFetch
	bound      *bounded.Fetch
	// asOf is a time at or after which the broker has read the logs.
	asOf time.Time
}

// partitionFetch is one partition of a fetch, with its result.
type partitionFetch struct {
	// cursor belongs to the reader's goroutine. The next fields are copies of its fields.
	cursor    *cursor
	partition int32
	leader    partitionLeader
	offset    int64
	reached   int64
	epoch     int32

	// At most one of the next fields is set. replica is -1 unless the leader prefers a follower.
	err        error
	outOfRange *logRange
	diverging  *kmsg.FetchResponseTopicPartitionDivergingEpoch
	replica    int32
	responded  bool

	records []*kgo.Record
	// next is the offset after the last batch, and lastEpoch that batch's leader epoch.
	next      int64
	lastEpoch int32
	// compacted is true if the batches lack offsets above reached.
	compacted bool
	// empty is true if the leader has sent no bytes of any partition. Otherwise a batch above the
	// limit may have been left out: only the first partition that a broker reads gets one, and the
	// order of the response does not show which that was.
	empty bool
	// end is the offset up to which the reader can read: the last stable offset or highWatermark.
	end           int64
	highWatermark int64
}

type logRange struct{ start, end int64 }

// isolation returns the isolation level as requests have it.
func (f *fetcher) isolation() int8 {
	if f.committed {
		return 1
	}
	return 0
}

// fetch sends a fetch and fills in the results of its partitions.
func (f *fetcher) fetch(ctx context.Context, b *brokerFetch) {
	response, err := f.request(ctx, b)
	for _, p := range b.partitions {
		p.err = err
	}
	if err != nil {
		return
	}
	advanced := f.parseResponse(b, response)
	b.asOf = b.sent
	if !advanced && time.Since(b.sent) >= b.wait {
		b.asOf = b.sent.Add(b.wait)
	}
	f.findRanges(ctx, b)
	if !advanced && b.wait > 0 {
		time.Sleep(time.Until(b.sent.Add(emptyFetchMin)))
	}
}

// parseResponse fills in the results of a fetch's partitions, and reports whether one has batches.
func (f *fetcher) parseResponse(b *brokerFetch, response fetch.Response) (advanced bool) {
	bytes := 0
	for _, from := range response.Parts {
		p := b.partitions[from.Index]
		bytes += len(from.RecordBatches)
		f.parse(p, from.FetchResponseTopicPartition, b)
		advanced = advanced || p.next > p.offset
	}
	for _, p := range b.partitions {
		p.empty = bytes == 0 && b.broker == p.leader.broker
	}
	return advanced
}

func (f *fetcher) request(ctx context.Context, b *brokerFetch) (fetch.Response, error) {
	if b.broker < 0 {
		return fetch.Response{}, kerr.LeaderNotAvailable
	}
	request := fetch.Request{Wait: b.wait, MaxBytes: b.bound.MaxBytes(f.maxBytes), Isolation: f.isolation(),
		Rack: f.rack}
	for _, p := range b.partitions {
		request.Partitions = append(request.Partitions, fetch.Partition{Topic: f.topic, TopicID: b.topicID, Number: p.partition,
			Offset: p.offset, MaxBytes: b.bound.PartitionMaxBytes(f.partitionMaxBytes),
			LeaderEpoch: &p.leader.epoch, LastFetchedEpoch: &p.epoch})
	}
	return request.Send(ctx, f.kafka.Broker(int(b.broker)))
}

// parse converts a broker's response for one partition. Only the leader decides that an offset is
// not in the log: a follower may lag.
func (f *fetcher) parse(p *partitionFetch, from *kmsg.FetchResponseTopicPartition, b *brokerFetch) {
	outOfRange, diverging := from.ErrorCode == kerr.OffsetOutOfRange.Code, from.DivergingEpoch.EndOffset >= 0
	switch {
	case b.broker != p.leader.broker && (outOfRange || diverging || from.PreferredReadReplica >= 0):
		p.err = kerr.OffsetNotAvailable
	case outOfRange:
		p.outOfRange = &logRange{}
	case from.ErrorCode == kerr.CorruptMessage.Code:
		p.err = polling.ErrDamaged
	case from.ErrorCode != 0:
		p.err = kerr.ErrorForCode(from.ErrorCode)
	case diverging:
		p.diverging = &from.DivergingEpoch
	case from.PreferredReadReplica >= 0 && from.PreferredReadReplica != b.broker:
		p.replica = from.PreferredReadReplica
	default:
		f.parseBatches(p, from, b.bound)
	}
}

func (f *fetcher) parseBatches(p *partitionFetch, from *kmsg.FetchResponseTopicPartition, bound *bounded.Fetch) {
	options := kgo.ProcessFetchPartitionOpts{Offset: p.offset, Topic: f.topic, Partition: p.partition}
	p.highWatermark = from.HighWatermark
	p.end = from.HighWatermark
	if f.committed {
		options.IsolationLevel = kgo.ReadCommitted()
		p.end = from.LastStableOffset
	}
	parsed, next := bound.Decode(options, from)
	if parsed.Err != nil {
		if len(parsed.Records) == 0 {
			p.err = parsed.Err
			return
		}
		next = parsed.Records[len(parsed.Records)-1].Offset + 1 // the next fetch meets the error
	}
	p.responded = true
	p.records = parsed.Records
	p.next = next
	p.lastEpoch, p.compacted = scanBatches(from.RecordBatches, p.reached, next)
}

// scanBatches returns the leader epoch of the last batch that begins below to, and whether the
// batches lack an offset from from on. The records do not show either: they lack markers, aborted
// records and emptied batches. Messages from before Kafka 0.11 have the epoch -1.
func scanBatches(batches []byte, from, to int64) (lastEpoch int32, compacted bool) {
	// Positions in the header of a record batch.
	const lengthAt, epochAt, magicAt, lastDeltaAt, countAt, headerSize = 8, 12, 16, 23, 57, 61
	lastEpoch = -1
	for len(batches) >= headerSize {
		field := func(at int) int32 { return int32(binary.BigEndian.Uint32(batches[at:])) }
		first, size := int64(binary.BigEndian.Uint64(batches)), epochAt+int(field(lengthAt))
		if first >= to || size <= magicAt || size > len(batches) {
			break
		}
		if batches[magicAt] != 2 {
			return -1, compacted
		}
		lastEpoch = field(epochAt)
		if end := first + int64(field(lastDeltaAt)) + 1; end > from {
			compacted = compacted || first > from || int64(field(countAt)) < end-first
			from = end
		}
		batches = batches[size:]
	}
	return lastEpoch, compacted
}

// findRanges asks for the ends of the logs whose offsets are out of range.
func (f *fetcher) findRanges(ctx context.Context, b *brokerFetch) {
	epochs := map[int32]int32{}
	for _, p := range b.partitions {
		if p.outOfRange != nil {
			epochs[p.partition] = p.leader.epoch
		}
	}
	if len(epochs) == 0 {
		return
	}
	var ends map[int32]int64
	starts, err := f.offsetsAt(ctx, b.broker, epochs, logStartQuery)
	if err == nil {
		ends, err = f.offsetsAt(ctx, b.broker, epochs, logEndQuery)
	}
	for _, p := range b.partitions {
		if p.outOfRange == nil {
			continue
		}
		p.outOfRange = &logRange{starts[p.partition], ends[p.partition]}
		if err != nil {
			p.outOfRange = nil
			p.err = err
		}
	}
}
