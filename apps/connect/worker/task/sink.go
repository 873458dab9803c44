package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/polling"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// flushInterval is the least time between two flushes, and idleInterval the most.
	flushInterval  = 200 * time.Millisecond
	idleInterval   = time.Second
	fetchBytes     = 4 << 20
	putRecordsMax  = 4096
	layoutInterval = 2 * time.Second
)

// sinkRun reads a task's partitions for its sink. The task is no member of a consumer group: its
// partitions follow from its number, and its transactional ID fences its commits.
type sinkRun struct {
	*ledger
	sink      connect.Sink
	consumer  *kgo.Client
	poller    *polling.Poller
	merges    merges
	placement placement
	watch     callWatch
	// ending is the error of a bad or damaged record. It fails the task once the records before it are
	// committed, so that an operator can step over that record alone.
	ending error

	interruptions interruptions
	// ends has the latest ends of the logs, until a flush takes them.
	ends             atomic.Pointer[logEnds]
	retentionsLoaded time.Time

	records []connect.Record
	// marks has the place of its partition before each of the records.
	marks []mark
	// originals has the records since the last flush. It is nil without dead letters.
	originals map[connect.Partition][]*kgo.Record
	// unflushed counts the records that were put since the last flush, and unflushedBytes all that
	// was read.
	unflushed, unflushedBytes int
	flushed                   time.Time
	// hasPassed is set once the sink has taken the records at which the runs before have failed.
	hasPassed bool
	// waitsForMemory is set while the status has memoryDetail.
	waitsForMemory bool
}

func runSink(u *run) (err error) {
	defer func(hadOrder bool) {
		if err != nil && u.ctx.Err() == nil && !hadOrder && u.hasStoredOrder() {
			err = errReopen // task 0 has fenced this run
		}
	}(u.hasStoredOrder())
	if err := u.fence(); err != nil {
		return err
	}
	s := &sinkRun{watch: callWatch{report: &u.report}}
	if u.plan.Config.Has("errors.deadletterqueue.topic.name") {
		s.originals = map[connect.Partition][]*kgo.Record{}
	}
	if err := s.load(u); err != nil {
		return err
	}
	t := &connect.SinkTask{Task: u.task, Checkpoints: s.checkpoints(), Partitions: map[string]int32{},
		Commit: s.confirm, Verify: s.verify, Reject: s.reject, Publish: s.publish, PrepareTopic: s.prepareTopic,
		MissDelete: s.missDelete}
	t.Rewind = s.rewind
	t.OrderKeys = s.orderKeys
	t.OtherSinks = s.otherSinks
	t.OffsetsGroup = u.plan.Group
	t.ReadBacklog = u.readBacklog
	t.LastHeaders = u.lastHeaders
	t.BeginStep = s.watch.beginStep
	t.MayBeAhead = s.hasSetback()
	for name, topic := range s.topics {
		t.Partitions[name] = topic.Partitions
	}
	isOpening := context.AfterFunc(u.ctx, u.endWork) // nothing is to be committed yet
	s.sink, err = u.plan.Connector.OpenSink(u.work, t)
	isOpening()
	if err != nil {
		return err
	}
	err = Guard(func() error { return s.copy(t.Checkpoints) })
	s.spans.endAll(err)
	if err != nil {
		u.report.setRead(nil)
	}
	if err != nil && !errors.Is(err, errReopen) {
		u.failure.notePlaces(s.places)
	}
	if err != nil && u.ctx.Err() != nil && !errors.Is(err, errReopen) {
		err = fmt.Errorf("%w: %v", errUnfinished, err)
	}
	return cmp.Or(err, s.sink.Close())
}

func (s *sinkRun) load(u *run) (err error) {
	ctx, cancel := context.WithTimeout(u.ctx, 2*state.TransactionTimeout)
	defer cancel()
	group := u.plan.Group
	if described, _ := u.env.Cluster.Admin.DescribeGroups(ctx, group); len(described[group].Members) > 0 {
		return fmt.Errorf("the group %s has members, such as a connector of this name on other workers: stop them, or choose another name", group)
	}
	topics, err := loadLayout(ctx, u.env.Cluster, u.plan)
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(u.plan.Config.List("topics"), func(name string) bool { return topics[name].Partitions > 0 })
	switch {
	case len(missing) > 0:
		u.report.setDetail("waiting", u.plan.Redact("there is no topic "+text.List(missing)+" yet"))
	case len(topics) == 0:
		u.report.setDetail("waiting", "no topic matches topics.regex yet")
	default:
		u.report.setDetail("waiting", "")
	}
	s.ledger, err = openLedger(ctx, u, topics)
	return err
}

// copy runs until the task is stopped or its topics change, and then ends in order.
func (s *sinkRun) copy(from connect.Checkpoints) error {
	offsets, err := s.seek(from)
	if err != nil {
		return err
	}
	s.merges = newMerges(s.ledger)
	wait := 5 * time.Second
	if len(s.merges.byTopic) > 0 {
		wait = mergedFetchWait
	}
	if s.isOrdered && s.connector.Tasks > 1 {
		s.report.setDetail("key order", "one task reads all partitions of a topic, unless key.order is false")
	}
	s.poller = polling.New(s.id.Connector, s.env.Cluster.Kafka)
	options := []kgo.Opt{kgo.ConsumePartitions(offsets), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxBytes(fetchBytes),
		kgo.FetchMaxPartitionBytes(int32(s.merges.queueBytes)), kgo.FetchMaxWait(wait), kgo.WithHooks(&s.interruptions)}
	s.consumer, err = s.env.Cluster.NewKafka(append(options, s.poller.Options()...)...)
	if err != nil {
		return err
	}
	defer s.consumer.Close()
	defer s.report.setDetail(memoryDetail, "")
	s.loadRetentions()
	reading, stop := context.WithCancelCause(s.ctx)
	defer stop(nil)
	go s.watchLayout(reading, stop)
	s.opened()
	s.notePassing()
	for reading.Err() == nil && s.ending == nil {
		if err := s.step(reading); err != nil {
			return err
		}
	}
	if finisher, ok := s.sink.(connect.Finisher); ok {
		if err := finisher.Finish(s.work); err != nil {
			return err
		}
	}
	if err := s.flush(); err != nil || s.ctx.Err() != nil {
		return err
	}
	return cmp.Or(s.ending, errReopen)
}

func (s *sinkRun) watchLayout(ctx context.Context, stop context.CancelCauseFunc) {
	for delay.For(ctx, s.topics.stretch(layoutInterval)) {
		if now, err := loadLayout(ctx, s.env.Cluster, s.plan); err == nil && !maps.Equal(now, s.topics) {
			stop(errReopen)
		}
		if !s.isOrdered && s.hasStoredOrder() {
			stop(errReopen)
		}
		s.listEnds(ctx)
	}
}

// step reads until the next flush is due, or there are records.
func (s *sinkRun) step(reading context.Context) error {
	due := func() time.Time {
		if s.unflushedBytes > 0 {
			return s.flushed.Add(flushInterval)
		}
		return s.flushed.Add(idleInterval)
	}
	clear(s.records) // the next poll takes them to be garbage
	s.records = s.records[:0]
	ctx, cancel := context.WithDeadline(reading, due())
	interrupted := s.interruptions.Load()
	var fetches kgo.Fetches
	if !s.merges.hasMore {
		fetches = s.poller.Poll(ctx, putRecordsMax)
	}
	cancel()
	if err := s.checkAfterInterruption(fetches, interrupted); err != nil {
		return err
	}
	if err := s.put(reading, fetches); err != nil {
		return err
	}
	if s.mustFlush() || !time.Now().Before(due()) {
		if err := s.flush(); err != nil {
			return err
		}
	}
	s.noteMemory()
	return nil
}

func (s *sinkRun) put(reading context.Context, fetches kgo.Fetches) error {
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				if err := s.decode(topic, &topic.Partitions[i]); err != nil {
					return err
				}
			}
		}
	}
	if err := s.decodeMerged(reading); err != nil || len(s.records) == 0 {
		return err
	}
	s.unflushed += len(s.records)
	defer s.watch.beginCall()()
	err := s.sink.Put(s.work, s.records)
	if stop, isStop := errors.AsType[*connect.StopError](err); isStop {
		err = s.stopAt(stop)
	}
	return cmp.Or(s.missedDelete, err)
}

// stopAt ends the run in order before a record of the last Put, and takes back those from there on.
func (s *sinkRun) stopAt(stop *connect.StopError) error {
	s.ending = atOffset(stop.From, stop.Offset, stop.Reason)
	for i, r := range slices.Backward(s.records) {
		s.places[r.From].stop = &s.marks[i]
		s.unflushed--
		if r.From == stop.From && r.Offset == stop.Offset {
			return nil
		}
	}
	return s.ending
}

func atOffset(p connect.Partition, offset int64, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("offset %d of %s: %w", offset, p, err)
}

// decode adds the records of a partition to those for the sink, or to their merge.
func (s *sinkRun) decode(topic kgo.FetchTopic, fetched *kgo.FetchPartition) error {
	p := connect.Partition{Topic: topic.Topic, Number: fetched.Partition}
	at := s.places[p]
	switch err := fetched.Err; {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return nil
	case errors.Is(err, kerr.OffsetOutOfRange), errors.Is(err, kerr.UnknownTopicID), errors.Is(err, kerr.UnknownTopicOrPartition):
		return errReopen
	case errors.Is(err, polling.ErrDamaged):
		if s.merges.lastWaiting(p) == nil { // or else the error comes again after those records
			s.ending = fmt.Errorf("%s: %w", p, err)
		}
		return nil
	case err != nil:
		return fault.Explain(p.String(), err)
	case at == nil || at.isEnded || len(fetched.Records) == 0:
		return nil
	case topic.TopicID != (state.TopicID{}) && topic.TopicID != at.progress.TopicID:
		return errReopen
	}
	s.report.useTopic(p.Topic)
	at.highWatermark = fetched.HighWatermark
	if q := s.merges.queue(p); q != nil {
		q.add(fetched.Records)
		return nil
	}
	for _, in := range fetched.Records {
		if err := s.decodeFetched(p, at, in); err != nil || at.isEnded {
			return err
		}
	}
	return nil
}

// decodeFetched moves a place past its next record, unless that record ends the task.
func (s *sinkRun) decodeFetched(p connect.Partition, at *place, in *kgo.Record) error {
	if s.originals != nil {
		s.originals[p] = append(s.originals[p], in)
	}
	if in.Offset < at.read {
		return fmt.Errorf("%s has gone back from offset %d to %d", p, at.read, in.Offset)
	}
	if in.Offset > at.read {
		at.skipTo(in.Offset, at.highWatermark)
		if err := s.checkSkipped(p, at, in.Offset); err != nil {
			return err
		}
	}
	checksum := checksumOf(in)
	err := s.rejected.takeAt(p, in.Offset, at)
	if err == nil {
		err = s.decodeRecord(in, checksum, at)
	}
	if err != nil {
		s.ending = cmp.Or(s.ending, err)
		at.isEnded = true
		return nil
	}
	at.read = in.Offset + 1
	at.progress.Last = state.Last{Offset: in.Offset, Checksum: checksum}
	if last := at.progress.Epoch; in.LeaderEpoch >= 0 && (last == nil || in.LeaderEpoch != *last) {
		at.progress.Epoch = new(in.LeaderEpoch)
	}
	s.unflushedBytes += sizeOf(in)
	return nil
}

func (s *sinkRun) decodeRecord(in *kgo.Record, checksum uint32, at *place) error {
	if in.Attrs.IsControl() || (isSyncMarker(in) && !tablesync.IsOn(s.plan.Config)) {
		return nil
	}
	if deadletter.IsForOtherGroup(in, s.plan.Group) {
		return nil
	}
	if s.tracer != nil {
		s.spans.begin(s.tracer, in)
	}
	s.marks = append(s.marks[:len(s.records)], at.mark())
	s.records = append(s.records, connect.Record{})
	r := &s.records[len(s.records)-1]
	r.ReplacesDelete = in.Value == nil && in.Offset > at.read && cdc.IsCaptured(headersOf(in))
	keep, failure := s.plan.Decode(s.work, in, r)
	r.Checksum = checksum
	if keep {
		s.checkPlacement(in, r, at)
		err := s.checkValues(r, at)
		if err != nil {
			s.records = s.records[:len(s.records)-1]
		}
		return err
	}
	s.records = s.records[:len(s.records)-1]
	if failure == nil {
		return atOffset(r.From, r.Offset, s.plan.Losses.CheckIgnored(r))
	}
	hasLetter := in.Offset < at.progress.Read && s.plan.Config.Text("errors.tolerance") == "all"
	if hasLetter && !failure.StopsTask() && s.work.Err() == nil {
		return nil
	}
	return s.skip(s.work, in, failure)
}

func isSyncMarker(in *kgo.Record) bool {
	return in.Value == nil &&
		slices.ContainsFunc(in.Headers, func(h kgo.RecordHeader) bool { return h.Key == tablesync.MarkerHeader })
}

func (s *sinkRun) flush() error {
	if err := s.judgePlacement(); err != nil {
		return err
	}
	if err := s.noteEnds(); err != nil {
		return err
	}
	c := s.checkpoints()
	defer s.watch.beginCall()()
	if err := s.sink.Flush(s.work, c); err != nil {
		return err
	}
	if err := s.commit(s.work, c); err != nil {
		return err
	}
	if s.unflushed > 0 && s.hasAdvanced && s.ending == nil {
		s.worked(s.earlier.isPassed(s.places, func(at *place) int64 { return at.progress.Next }))
	}
	s.notePassing()
	s.report.count(s.unflushed, 0)
	s.report.setRead(s.checkpoints())
	s.spans.endAll(nil)
	clear(s.originals)
	s.unflushed = 0
	s.unflushedBytes = 0
	s.flushed = time.Now()
	return nil
}
