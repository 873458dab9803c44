package sink

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// batchBytesMax ends a batch of long rows early.
const batchBytesMax = 8 << 20

// rejectCommitInterval is the least time between two commits for bad records.
const rejectCommitInterval = 100 * time.Millisecond

// badRecord is the error of a record that can never be written.
type badRecord struct{ error }

type sink struct {
	task    *connect.SinkTask
	options *options
	db      *database
	offsets *offsets

	destinations map[origin]*destination
	tables       map[tableName]*table
	// shared has the tables of several topics until they are reported; nil before the first row.
	shared map[tableName][]string
	// stages counts the temporary tables, to name them, and shapes those in the tables' caches.
	stages, shapes int
	// row and signature are reused for each record.
	row       row
	signature []byte

	// filling takes the next changes. While result is not nil, another goroutine applies running,
	// and has the connection.
	filling, running batch
	result           chan error
	cancel           context.CancelFunc

	// applied has the offsets after the records that are written, rejected or skipped, with none
	// missing before them.
	applied map[connect.Partition]mark
	// transaction counts the commits, and isOpen is set between BEGIN and COMMIT.
	transaction int64
	isOpen      bool
	// rejectCommitted is the time of the last commit for a bad record.
	rejectCommitted time.Time
	// counts are the facts of the task's status.
	counts  map[string]int64
	inexact cdc.Inexact
}

type batch struct {
	changes []change
	// lines holds the lines of the changes.
	lines []byte
}

func open(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	o, err := newOptions(&t.Task)
	if err != nil {
		return nil, err
	}
	db, err := dial(ctx, o)
	if err != nil {
		return nil, err
	}
	offsets, err := claimOffsets(ctx, db, t, o.offsetsTable)
	if err != nil {
		postgres.Close(db.conn)
		return nil, err
	}
	return &sink{task: t, options: o, db: db, offsets: offsets, destinations: map[origin]*destination{}, tables: map[tableName]*table{},
		applied: map[connect.Partition]mark{}, counts: map[string]int64{}}, nil
}

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	for i := range records {
		record := &records[i]
		if record.Offset < s.offsets.stored[record.From] {
			continue
		}
		err := s.add(ctx, record, records[i+1:])
		if bad, isBad := err.(badRecord); isBad {
			err = s.drain(ctx)
			if err == nil {
				err = s.reject(ctx, record, bad.error)
			}
		}
		if err == nil && (len(s.filling.changes) >= s.options.batchRows || len(s.filling.lines) >= batchBytesMax) {
			err = s.send(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Flush also checks the offsets of an idle task, which thus notices a database that has lost rows.
func (s *sink) Flush(ctx context.Context, checkpoints connect.Checkpoints) error {
	if err := s.drain(ctx); err != nil {
		return err
	}
	for name, count := range s.counts {
		s.task.Report(name, strconv.FormatInt(count, 10))
	}
	for p, c := range checkpoints {
		s.applied[p] = mark{c.Next, c.Checksum}
		if c.Next <= s.offsets.stored[p] {
			continue
		}
		if !s.offsets.hasWritten[p] {
			c.State = s.offsets.state(p, c.Next)
			checkpoints[p] = c
		}
		if err := s.begin(ctx); err != nil {
			return err
		}
	}
	if !s.isOpen {
		s.transaction++
		return s.offsets.verify(ctx)
	}
	return s.commit(ctx)
}

func (s *sink) Close() error {
	if s.result != nil {
		s.cancel()
		<-s.result
	}
	postgres.Close(s.db.conn)
	return nil
}

func (s *sink) begin(ctx context.Context) error {
	if s.isOpen {
		return nil
	}
	s.isOpen = true
	return s.offsets.begin(ctx)
}

// commit commits all changes so far.
func (s *sink) commit(ctx context.Context) error {
	if err := s.drain(ctx); err != nil {
		return err
	}
	return s.commitApplied(ctx)
}

func (s *sink) commitApplied(ctx context.Context) error {
	s.transaction++
	if !s.isOpen {
		return nil
	}
	s.isOpen = false
	defer func() { s.applied = map[connect.Partition]mark{} }()
	return s.offsets.commit(ctx, s.applied)
}

// send begins to apply the changes so far, so that the database works while more are decoded.
func (s *sink) send(ctx context.Context) error {
	if err := s.await(ctx); err != nil || len(s.filling.changes) == 0 {
		return err
	}
	if err := s.begin(ctx); err != nil {
		return err
	}
	s.filling, s.running = s.running, s.filling
	result, changes := make(chan error, 1), s.running.changes
	s.result = result
	ctx, s.cancel = context.WithCancel(ctx)
	go func() { result <- s.db.apply(ctx, changes) }()
	return nil
}

// await waits until the running batch is applied, but for its bad rows.
func (s *sink) await(ctx context.Context) error {
	if s.result == nil {
		return nil
	}
	err := <-s.result
	s.result = nil
	s.cancel()
	err = s.bisect(ctx, s.running.changes, err)
	clear(s.running.changes)
	s.running = batch{s.running.changes[:0], s.running.lines[:0]}
	return err
}

// drain applies all changes so far.
func (s *sink) drain(ctx context.Context) error {
	if err := s.send(ctx); err != nil {
		return err
	}
	return s.await(ctx)
}

// apply applies changes while no batch is running.
func (s *sink) apply(ctx context.Context, changes []change) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	return s.db.apply(ctx, changes)
}

// bisect handles the result of applying changes. It halves those that were refused, until a bad row
// is alone. Changes that only fail together, such as a swap of unique values, succeed on the way.
func (s *sink) bisect(ctx context.Context, changes []change, err error) error {
	for errors.Is(err, errConflict) {
		err = s.apply(ctx, changes)
	}
	if len(changes) == 1 {
		err = s.insertIncomplete(ctx, changes[0], err)
	}
	switch {
	case err == nil:
		s.markApplied(changes)
		return nil
	case len(changes) == 1 && isBadRow(err):
		if changes[0].shape.op == opMove { // the delete of the same record follows
			return nil
		}
		return s.refuse(ctx, &changes[0], err)
	case len(changes) == 1 || !isRefusal(err):
		return err
	}
	for _, half := range [][]change{changes[:len(changes)/2], changes[len(changes)/2:]} {
		if err := s.bisect(ctx, half, s.apply(ctx, half)); err != nil {
			return err
		}
	}
	return nil
}

// refuse rejects a change that the database refuses, unless the order of changes may be the cause.
func (s *sink) refuse(ctx context.Context, c *change, reason error) error {
	err := explainOrder(c.shape, reason)
	if err == nil || !c.isCaptured && c.shape.op != opDelete {
		return s.reject(ctx, &c.record, reason)
	}
	return errors.Join(fmt.Errorf("offset %d of %s: %w", c.record.Offset, c.record.From, err), s.commitApplied(ctx))
}

func (s *sink) markApplied(changes []change) {
	for i := range changes {
		r := &changes[i].record
		if !changes[i].isPartial && (i == len(changes)-1 || changes[i+1].isPartial || changes[i+1].record.From != r.From) {
			s.applied[r.From] = markAfter(r)
		}
	}
}

// reject reports a record after all earlier ones are applied. If that ends the task, they are
// committed first, so that an operator can step over this record alone. Otherwise it commits now
// and then, so that many bad records do not keep a transaction open.
func (s *sink) reject(ctx context.Context, r *connect.Record, reason error) error {
	if err := s.task.Reject(ctx, r, reason); err != nil {
		return errors.Join(err, s.commitApplied(ctx))
	}
	s.applied[r.From] = markAfter(r)
	if time.Since(s.rejectCommitted) < rejectCommitInterval {
		return nil
	}
	err := s.commitApplied(ctx)
	s.rejectCommitted = time.Now()
	return err
}
