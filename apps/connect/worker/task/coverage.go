package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A failover can end a source's topic earlier than the topic of offsets. So a task looks for the
// records of its connector's receipts in each log that a copy has replaced.

// openReceipts fails if the source would skip records that its topics lack.
func openReceipts(u *run, hasOffsets bool) (*receipts, error) {
	ctx, cancel := context.WithTimeout(u.ctx, state.TransactionTimeout)
	defer cancel()
	s := &receipts{run: u, logs: map[connect.Partition]describedLog{}}
	stored, err := u.env.Offsets.Receipts(u.id.Connector)
	if err != nil || len(stored) == 0 {
		return s, err
	}
	partitions := map[connect.Partition]bool{}
	for _, r := range stored {
		partitions[r.Partition] = true
	}
	refused, err := s.describe(ctx, maps.Keys(partitions))
	if err != nil {
		return nil, err
	}
	var doubtful []state.Receipt
	var changes []*kgo.Record
	for _, r := range stored {
		now, refusal := s.home(r.Partition), refused[r.Partition.Topic]
		isVoid := !hasOffsets || (refusal == nil && r.IsDeleted(now))
		switch {
		case isVoid:
		case !r.IsReplaced(now):
			continue
		case refusal != nil:
			return nil, fault.ExplainWrite(r.Partition.Topic, refusal)
		default:
			doubtful = append(doubtful, r)
		}
		// Each receipt has one writer, or an old one could replace a newer one.
		if r.Task%u.connector.Tasks == u.id.Task {
			r.Home = now
			changes = append(changes, u.env.Offsets.ReceiptRecord(u.id.Connector, r, isVoid))
		}
	}
	if err := s.checkCovered(ctx, doubtful); err != nil || len(changes) == 0 {
		return s, err
	}
	return s, u.producer.Write(u.ctx, state.GroupOffsets{}, changes...)
}

// checkCovered fails unless the logs cover some receipts. ctx limits only the listing of their
// bounds, since the other requests grow with the partitions.
func (s *receipts) checkCovered(ctx context.Context, doubtful []state.Receipt) error {
	topics := layout{}
	for _, r := range doubtful {
		if s.exists(r.Partition) {
			topics[r.Partition.Topic] = link.Topic{}
		}
	}
	listed, err := topics.loadBounds(ctx, s.env.Cluster, s.env.Cluster.Admin.ListEndOffsets)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	lacking, denied := map[string]bool{}, map[string]bool{}
	group, ctx := errgroup.WithContext(s.ctx)
	group.SetLimit(probesMax)
	for _, r := range doubtful {
		group.Go(func() error {
			log, isDenied, err := s.examine(ctx, r, listed)
			mu.Lock()
			defer mu.Unlock()
			if !r.IsCovered(log) {
				lacking[r.Partition.String()] = true
			} else if isDenied {
				denied[r.Partition.Topic] = true
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("the source cannot yet compare its offsets with its copied topics: %w", err)
	}
	if len(lacking) > 0 {
		return fmt.Errorf("records that the source has written are missing from %s, as after a failover to a copy "+
			"that was behind or a restore, and its offsets would skip them. Set its offsets, or read everything again (under "+
			"'connect run', by giving it another name): "+
			"troupe connect stop %[2]s && troupe connect offsets reset %[2]s && troupe connect resume %[2]s",
			listNames(lacking), text.Quote(s.id.Connector))
	}
	if len(denied) > 0 {
		s.log.Warn("the source may not read its copied topics, and has checked only their ends",
			"topics", listNames(denied))
	}
	return nil
}

func listNames(names map[string]bool) string {
	return text.Clip(strings.Join(slices.Sorted(maps.Keys(names)), ", "), 1000)
}

// examine gathers the facts for a receipt. isDenied is set if the user may not read its record.
func (s *receipts) examine(ctx context.Context, r state.Receipt, listed bounds) (
	log state.Replacement, isDenied bool, err error) {
	if !s.exists(r.Partition) {
		return log, false, nil
	}
	log.Start, log.CopyEnd, err = listed.of(r.Partition)
	if err != nil || r.Offset < log.Start || r.Offset >= log.CopyEnd {
		return log, false, err
	}
	ctx, cancel := context.WithTimeout(ctx, state.TransactionTimeout)
	defer cancel()
	log.Record, err = s.readRecord(ctx, r)
	isDenied = errors.Is(err, kerr.TopicAuthorizationFailed)
	if err != nil && !isDenied {
		return log, false, fault.Explain(r.Partition.String(), err)
	}
	skipped := r.Epoch + state.SkippedEpochs
	if log.Record != state.Unseen || s.logs[r.Partition].epoch <= skipped {
		return log, isDenied, nil
	}
	var request kadm.OffsetForLeaderEpochRequest
	request.Add(r.Partition.Topic, r.Partition.Number, skipped)
	ends, err := s.env.Cluster.Admin.OffsetForLeaderEpoch(ctx, request)
	end := ends[r.Partition.Topic][r.Partition.Number]
	log.CopyEnd = end.EndOffset // the log start if all records are newer
	return log, isDenied, fault.Explain(r.Partition.String(), cmp.Or(err, end.Err))
}

// readRecord fetches the batch at the offset of a receipt.
func (s *receipts) readRecord(ctx context.Context, r state.Receipt) (state.Sighting, error) {
	const wait = 5 * time.Second // for tiered storage, or the end of a transaction
	kafka, log := s.env.Cluster.Kafka, s.logs[r.Partition]
	if log.leader < 0 {
		return state.Unseen, kerr.LeaderNotAvailable
	}
	request := fetch.Request{Wait: wait, Isolation: 1, Partitions: []fetch.Partition{{Topic: r.Partition.Topic,
		TopicID: log.topicID, Number: r.Partition.Number, Offset: r.Offset, MaxBytes: 1}}}
	response, err := request.Send(ctx, kafka.Broker(int(log.leader)))
	if len(response.Parts) != 1 {
		return state.Unseen, cmp.Or(err, errors.New("the response to a fetch lacks the partition"))
	}
	decompressor, _ := kafka.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	decode := func(level kgo.IsolationLevel) (_ kgo.FetchPartition, hasOffset bool) {
		options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: r.Offset, IsolationLevel: level}
		p, _ := kgo.ProcessFetchPartition(options, response.Parts[0].FetchResponseTopicPartition, decompressor, nil)
		return p, len(p.Records) > 0 && p.Records[0].Offset == r.Offset
	}
	all, hasOffset := decode(kgo.ReadUncommitted())
	if all.Err == nil && all.LastStableOffset <= r.Offset {
		return state.Unseen, errors.New("a transaction is still open")
	}
	if !hasOffset {
		return state.Unseen, all.Err
	}
	found := all.Records[0]
	fitsTime := found.Attrs.TimestampType() != 0 || found.Timestamp.UnixMilli() == r.Millis
	if _, isCommitted := decode(kgo.ReadCommitted()); isCommitted && fitsTime && contentChecksum(found) == r.Checksum {
		return state.SeenCommitted, nil
	}
	return state.SeenLost, nil
}
