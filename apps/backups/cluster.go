package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/client/polling"
	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

const (
	requestTimeout = 30 * time.Second
	fetchBytes     = 4 << 20
)

// The isolation levels of a fetch.
const (
	readUncommitted int8 = iota
	readCommitted
)

// transient is an error after which another try can succeed, such as a change of leaders.
type transient struct{ error }

func (t transient) Unwrap() error { return t.error }

func transientf(format string, values ...any) error { return transient{fmt.Errorf(format, values...)} }

func isTransient(err error) bool {
	_, is := errors.AsType[transient](err)
	return is
}

// responseError returns the error for a code of a response.
func responseError(code int16) error { return classify(kerr.ErrorForCode(code)) }

// classify marks an error of Kafka's protocol as transient if it is.
func classify(err error) error {
	// Kafka's clients repeat a fetch of damaged records, but that mends nothing.
	if kerr.IsRetriable(err) && err != kerr.CorruptMessage || err == kerr.FencedLeaderEpoch || err == kerr.BrokerNotAvailable {
		return transient{err}
	}
	return err
}

func request(ctx context.Context, to kmsg.Requestor, q kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response, err := to.Request(ctx, q)
	if err != nil {
		return nil, transient{err}
	}
	return response, nil
}

// timedRequestor sends with the timeout and the transient errors of request.
type timedRequestor struct{ to kmsg.Requestor }

func (t timedRequestor) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	return request(ctx, t.to, q)
}

var (
	errNoBackups = errors.New("this broker has no backups and restores: it is not Troupe")
	backupField  = tagged.Field{Tag: protocol.BackupTag, Unsupported: errNoBackups}
	restoreField = tagged.Field{Tag: protocol.RestoreTag, Unsupported: errNoBackups}
)

// problemError returns nil for a problem without a code.
func problemError(p message.Problem) error {
	return fault.WithBrokerMessage(responseError(int16(p.Code)), p.Message)
}

func ask(ctx context.Context, to kmsg.Requestor, query cut.Query) (reply cut.Reply, err error) {
	err = backupField.Ask(ctx, timedRequestor{to}, query, &reply)
	return reply, cmp.Or(err, problemError(reply.Problem))
}

// persist repeats a call while its error is transient, for at most patience.
func persist(ctx context.Context, patience time.Duration, call func() error) error {
	err, backoff := call(), delay.Backoff{Min: retryBackoff / 16, Max: retryBackoff}
	for began, failures := time.Now(), 1; isTransient(err) && time.Since(began) < patience && backoff.Wait(ctx, failures); failures++ {
		err = call()
	}
	return err
}

// awaitMetadata is readMetadata with patience.
func awaitMetadata(ctx context.Context, client *kgo.Client, patience time.Duration) (m *cut.Metadata, err error) {
	err = persist(ctx, patience, func() error {
		m, err = readMetadata(ctx, client)
		return err
	})
	return m, err
}

func readMetadata(ctx context.Context, client *kgo.Client) (*cut.Metadata, error) {
	reply, err := ask(ctx, client, cut.Query{Metadata: true})
	if err == nil && reply.Metadata == nil {
		err = errors.New("the broker has sent no metadata")
	}
	return reply.Metadata, err
}

// source is a partition at a cut.
type source struct {
	client *kgo.Client
	// token names the hold from which it is read if the bounds are held.
	token uint64
	topic *cut.Topic
	id    message.PartitionID
	cut.Partition
	bounds cut.Bounds
}

func (s *source) String() string { return fmt.Sprintf("%s/%d", s.topic.Name, s.id.Index) }

// fetched are checked batches of one response.
type fetched struct {
	batches []record.Batch
	aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction
}

// fetch returns at least one batch, from the one that has the offset or follows it. The leader may
// delete the records below keep from then on.
func (s *source) fetch(ctx context.Context, offset, keep int64, isolation int8, bytes int32) (f fetched, err error) {
	q := fetch.Request{Wait: time.Second, Isolation: isolation, Partitions: []fetch.Partition{
		{Topic: s.topic.Name, TopicID: cmp.Or(s.topic.OtherID, s.id.Topic), Number: s.id.Index, Offset: offset,
			MaxBytes: bytes, LeaderEpoch: &s.LeaderEpoch}}}
	q.Rack = cut.BackupRack
	if s.bounds.Held {
		q.Rack = cut.HeldRack(s.token, keep)
	}
	// A response is empty while the broker waits for its object store, or throttles the client.
	for began := time.Now(); len(f.batches) == 0 && err == nil; {
		if time.Since(began) > requestTimeout {
			return f, transientf("the leader sends no records at offset %d", offset)
		}
		f, err = s.fetchOnce(ctx, q)
	}
	return f, err
}

func (s *source) fetchOnce(ctx context.Context, q fetch.Request) (f fetched, err error) {
	response, err := request(ctx, s.client.Broker(int(s.Leader)), q.Build())
	if err != nil {
		return f, err
	}
	r := response.(*kmsg.FetchResponse)
	parts := q.Read(r).Parts
	if r.ErrorCode != 0 || len(parts) != 1 {
		return f, responseError(r.ErrorCode)
	}
	p, offset := parts[0], q.Partitions[0].Offset
	if p.ErrorCode == kerr.CorruptMessage.Code {
		return f, fmt.Errorf("offset %d: %w", offset, polling.ErrDamaged)
	}
	if p.ErrorCode == kerr.OffsetNotAvailable.Code && s.bounds.Held {
		return f, transientf("the leader no longer keeps the records of the cut")
	}
	f.aborted = p.AbortedTransactions
	for rest := p.RecordBatches; len(rest) > 0; {
		b, err := record.Check(rest)
		if err != nil {
			return f, fmt.Errorf("the leader's records after offset %d are damaged: %w", offset, err)
		}
		f.batches = append(f.batches, b)
		rest = rest[len(b):]
	}
	return f, responseError(p.ErrorCode)
}

// noGap is above every offset.
const noGap = int64(1<<63 - 1)

// read calls each for the batches from one offset up to a limit. It returns the first offset whose
// record is missing, or noGap.
func (s *source) read(ctx context.Context, from, limit int64, isolation int8, bytes int32, each func(fetched) error) (gap int64, err error) {
	gap = noGap
	for from < limit {
		keep := min(from, s.bounds.Stable) // the unstable tail is read twice
		f, err := s.fetch(ctx, from, keep, isolation, bytes)
		if err != nil {
			return gap, err
		}
		for i, b := range f.batches {
			if from < limit && (b.BaseOffset() > from || b.Count() != b.LastOffsetDelta()+1) {
				gap = min(gap, from)
			}
			if b.NextOffset() <= from {
				return gap, fmt.Errorf("the leader sends offset %d for offset %d", b.BaseOffset(), from)
			}
			from = b.NextOffset()
			if b.BaseOffset() >= limit {
				f.batches = f.batches[:i]
				break
			}
		}
		if err := each(f); err != nil {
			return gap, err
		}
	}
	return gap, nil
}

// logStart asks the leader where the log begins now.
func (s *source) logStart(ctx context.Context) (int64, error) {
	const earliest = -2
	q := kmsg.NewPtrListOffsetsRequest()
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: s.topic.Name,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: s.id.Index, CurrentLeaderEpoch: s.LeaderEpoch, Timestamp: earliest}}}}
	response, err := request(ctx, s.client.Broker(int(s.Leader)), q)
	if err != nil {
		return 0, err
	}
	r := response.(*kmsg.ListOffsetsResponse)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return 0, errors.New("the leader sends no log start")
	}
	return r.Topics[0].Partitions[0].Offset, responseError(r.Topics[0].Partitions[0].ErrorCode)
}
