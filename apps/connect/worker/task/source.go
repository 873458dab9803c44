package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// queueBytes bounds the batches between the source and their commit, and queueLength their number.
	queueBytes  = 16 << 20
	queueLength = 4096
	// transactionWeight ends a transaction, so that the next one fills while it commits.
	transactionWeight = queueBytes / 2
	// transactionTime is how long a transaction takes further batches.
	transactionTime = 50 * time.Millisecond
)

// errFinished stands for a source's io.EOF. One that is wrapped is an error, such as that of a
// connection that has broken.
var errFinished = errors.New("the source has no more records")

// sourceRun has two goroutines. One polls and converts, and the other commits.
type sourceRun struct {
	*run
	source connect.Source
	queue  chan *encoded
	room   *semaphore.Weighted
	// buffer is below queueBytes while the worker is short of memory. Batches then weigh more.
	buffer bounded.Buffer
	// receipts belongs to the goroutine that commits.
	receipts *receipts
	// refusedTopic is set by that goroutine if a record that the brokers refuse fails the run.
	refusedTopic string
}

func runSource(u *run) error {
	if err := u.env.Cluster.CheckOffsets(u.ctx); err != nil {
		return err
	}
	if err := u.fence(compression(u.plan.Config.Text("producer.override.compression.type"))...); err != nil {
		return err
	}
	offsets, err := u.env.Offsets.Source(u.ctx, u.id.Connector)
	if err != nil {
		return err
	}
	s := &sourceRun{run: u, queue: make(chan *encoded, queueLength), room: semaphore.NewWeighted(queueBytes),
		buffer: bounded.NewBuffer(u.work, queueBytes, false)}
	s.receipts, err = openReceipts(u, len(offsets) > 0)
	if err != nil {
		return err
	}
	policies := &cleanupPolicies{limits: &u.limits, plan: u.plan}
	isOpening := context.AfterFunc(u.ctx, u.endWork) // nothing is to be committed yet
	s.source, err = u.plan.Connector.OpenSource(u.work, &connect.SourceTask{Task: u.task, Offsets: offsets,
		IsCompacted: policies.isCompacted, ReadTopic: u.readTopic})
	isOpening()
	if err != nil {
		return err
	}
	u.opened()
	u.recoverAfter(u.earlier.quietTime())
	err = s.copy()
	u.failure.topic = cmp.Or(s.refusedTopic, u.failure.topic)
	isFinished := err == errFinished
	if closeErr := s.source.Close(); isFinished {
		u.worked(true)
		u.report.update(func(s *state.Status) { s.IsFinished = closeErr == nil })
		return closeErr
	}
	return err
}

// copy returns the first error of either goroutine, when both have ended and all batches are done.
// The batches before an error of the source are committed.
func (s *sourceRun) copy() error {
	polling, stop := context.WithCancel(s.ctx)
	defer stop()
	var pollErr error
	go func() {
		defer close(s.queue)
		pollErr = Guard(func() error { return s.poll(polling) })
	}()
	err := Guard(s.commitAll)
	stop()
	for b := range s.queue {
		b.finish(err)
	}
	if err != nil && s.ctx.Err() != nil {
		return fmt.Errorf("%w: %v", errUnfinished, err)
	}
	return cmp.Or(err, pollErr)
}

func (s *sourceRun) poll(ctx context.Context) error {
	encoder := newEncoder(s.run)
	for ctx.Err() == nil {
		batch, pollErr := s.source.Poll(ctx)
		if pollErr != nil && pollErr != io.EOF {
			(&encoded{done: batch.Done}).finish(pollErr)
			return pollErr
		}
		b, err := encoder.encode(ctx, batch)
		if err == nil {
			b.weight = min(int64(b.bytes)*queueBytes/int64(s.buffer.Bytes()), queueBytes)
			err = s.room.Acquire(ctx, b.weight)
		}
		if err != nil {
			b.finish(err)
			return err
		}
		s.queue <- b
		if pollErr != nil {
			return errFinished
		}
	}
	return nil
}

func (s *sourceRun) commitAll() error {
	for first := range s.queue {
		batches, err := s.commit(first)
		isRefused := state.IsRefusal(err)
		if isRefused {
			err = nil
		}
		for _, b := range batches {
			if isRefused && err == nil {
				err = s.commitAgain(b)
			}
			if err == nil {
				s.report.count(len(b.records), b.skipped)
			}
			b.finish(err)
			s.room.Release(b.weight)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// commit writes a batch and those that follow it soon in one transaction, and returns them.
func (s *sourceRun) commit(first *encoded) (batches []*encoded, err error) {
	batches = []*encoded{first}
	isProgress := false
	err = s.producer.Transact(s.work, state.GroupOffsets{}, func(w *txn.Writer) {
		end := time.NewTimer(transactionTime)
		defer end.Stop()
		offsets := map[string]*kgo.Record{}
		weight, isAwaited := int64(0), false
		for b := first; b != nil; b = s.next(end.C, isAwaited, weight) {
			if b != first {
				batches = append(batches, b)
			}
			weight += b.weight
			isProgress = isProgress || slices.ContainsFunc(b.records, s.showsProgress)
			isAwaited = isAwaited || b.isAwaited
			for i := range b.records {
				w.Produce(&b.records[i])
			}
			for _, r := range b.offsets {
				offsets[string(r.Key)] = r
			}
		}
		for _, r := range offsets {
			w.Produce(r)
		}
	}, func(ctx context.Context) ([]*kgo.Record, error) {
		return s.receipts.recordsFor(ctx, newestFirst(batches))
	})
	if err == nil && isProgress {
		s.worked(s.earlier.topic != "" || time.Since(s.openedAt) >= s.earlier.repeatsWithin)
	}
	return batches, err
}

// showsProgress reports whether the commit of a record shows that the task works again. A sync
// commits its markers in every attempt.
func (s *sourceRun) showsProgress(r kgo.Record) bool {
	return r.Value != nil && (s.earlier.topic == "" || r.Topic == s.earlier.topic)
}

// next returns a further batch for the transaction, or nil.
func (s *sourceRun) next(end <-chan time.Time, isAwaited bool, weight int64) *encoded {
	isHurried := isAwaited && len(s.queue) == 0
	if isHurried || weight >= transactionWeight {
		return nil
	}
	select {
	case b := <-s.queue:
		return b
	case <-end:
		return nil
	}
}

// compression returns the option for a name, if there is one.
func compression(name string) []kgo.Opt {
	codec, isNamed := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}[name]
	if !isNamed {
		return nil
	}
	return []kgo.Opt{kgo.ProducerBatchCompression(codec)}
}
