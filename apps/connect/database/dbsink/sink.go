package dbsink

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// batchBytesMax ends a batch of long rows early.
const batchBytesMax = 8 << 20

// rejectCommitInterval is the least time between two commits for bad records.
const rejectCommitInterval = 100 * time.Millisecond

// Sink is a task.
type Sink struct {
	task    *connect.SinkTask
	options *Options
	db      Database
	offsets *offsets

	destinations map[Origin]*destination
	tables       map[TableName]*Table
	// shared has all topics of each shared table until they may share it; nil before the first row.
	shared map[sharedTable][]string
	// admitted has the uses of tables that were checked since admittedAt.
	admitted   map[use]bool
	admittedAt time.Time
	// shapes counts those in the tables' caches.
	shapes int
	// row and signature are reused for each record.
	row       Row
	signature []byte

	// filling takes the next changes. While result is not nil, another goroutine applies running,
	// and has the connection.
	filling, running batch
	room             bounded.Buffer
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
	// Counts are the facts of the task's status.
	Counts map[string]int64
}

type batch struct {
	changes []change
	// lines holds the lines of the changes.
	lines []byte
}

func (all Dialects) open(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	o, err := all.NewOptions(&t.Task)
	if err != nil {
		return nil, err
	}
	db, err := o.server.Dial(ctx, o)
	if err != nil {
		return nil, err
	}
	offsets, err := claimOffsets(ctx, db, t, o)
	if err != nil {
		db.Close()
		return nil, err
	}
	return &Sink{task: t, options: o, db: db, offsets: offsets, destinations: map[Origin]*destination{},
		tables: map[TableName]*Table{}, applied: map[connect.Partition]mark{}, Counts: map[string]int64{},
		room: bounded.NewBuffer(ctx, 2*batchBytesMax, false)}, nil
}

// Put implements [connect.Sink].
func (s *Sink) Put(ctx context.Context, records []connect.Record) error {
	if time.Since(s.admittedAt) >= admitInterval {
		s.admitted = map[use]bool{}
		s.admittedAt = time.Now()
	}
	batchBytes := s.room.Bytes() / 2 // one batch fills while another runs
	for i := range records {
		record := &records[i]
		if record.Offset < s.offsets.stored[record.From] {
			continue
		}
		err := s.add(ctx, record, records[i+1:])
		switch refusal := err.(type) {
		case BadRecord:
			err = s.Drain(ctx)
			if err == nil {
				err = s.reject(ctx, record, refusal.Reason)
			}
		case *connect.LossError:
			err = connect.Stop(record, err)
		}
		if err == nil && (len(s.filling.changes) >= s.options.batchRows || len(s.filling.lines) >= batchBytes) {
			err = s.send(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Flush also checks the offsets of an idle task, which thus notices a database that has lost rows.
func (s *Sink) Flush(ctx context.Context, checkpoints connect.Checkpoints) error {
	if err := s.Drain(ctx); err != nil {
		return err
	}
	for name, count := range s.Counts {
		s.task.Report(name, strconv.FormatInt(count, 10))
	}
	for p, c := range checkpoints {
		s.applied[p] = mark{c.Next, c.Checksum}
		if c.Next <= s.offsets.stored[p] {
			continue
		}
		if !s.offsets.hasWritten[p] && s.offsets.table != nil {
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

// Close implements [connect.Sink].
func (s *Sink) Close() error {
	if s.result != nil {
		s.cancel()
		<-s.result
	}
	s.db.Close()
	return nil
}

func (s *Sink) begin(ctx context.Context) error {
	if s.isOpen {
		return nil
	}
	s.isOpen = true
	return s.offsets.begin(ctx)
}

// commit commits all changes so far.
func (s *Sink) commit(ctx context.Context) error {
	if err := s.Drain(ctx); err != nil {
		return err
	}
	return s.commitApplied(ctx)
}

func (s *Sink) commitApplied(ctx context.Context) error {
	s.transaction++
	return s.endTransaction(ctx)
}

// endTransaction commits without having the definitions of the tables read again.
func (s *Sink) endTransaction(ctx context.Context) error {
	if !s.isOpen {
		return nil
	}
	s.isOpen = false
	defer func() { s.applied = map[connect.Partition]mark{} }()
	return s.offsets.commit(ctx, s.applied)
}

// send begins to apply the changes so far, so that the database works while more are decoded.
func (s *Sink) send(ctx context.Context) error {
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
	go func() { result <- s.db.Apply(ctx, plan(changes)) }()
	return nil
}

// await waits until the running batch is applied, but for its bad rows.
func (s *Sink) await(ctx context.Context) error {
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

// Drain applies all changes so far.
func (s *Sink) Drain(ctx context.Context) error {
	if err := s.send(ctx); err != nil {
		return err
	}
	return s.await(ctx)
}

// apply applies changes while no batch is running.
func (s *Sink) apply(ctx context.Context, changes []change) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	return s.db.Apply(ctx, plan(changes))
}

// bisect handles the result of applying changes. It halves those that were refused, until a bad row
// is alone. Changes that only fail together, such as a swap of unique values, succeed on the way.
func (s *Sink) bisect(ctx context.Context, changes []change, err error) error {
	for errors.Is(err, ErrConflict) {
		err = s.apply(ctx, changes)
	}
	if len(changes) == 1 {
		err = s.insertIncomplete(ctx, changes[0], err)
	}
	switch {
	case err == nil:
		s.markApplied(changes)
		if s.options.dialect.CommitsBatches {
			return s.endTransaction(ctx)
		}
		return nil
	case len(changes) == 1 && s.db.IsBadRow(err):
		if changes[0].shape.Op == OpMove { // the delete of the same record follows
			return nil
		}
		return s.refuse(ctx, &changes[0], err)
	case len(changes) == 1 || !s.db.IsRefusal(err):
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
func (s *Sink) refuse(ctx context.Context, c *change, reason error) error {
	err := c.shape.Writer.ExplainOrder(reason)
	if err == nil || s.options.RejectsRefused || (!c.isCaptured && c.shape.Op != OpDelete) {
		return s.reject(ctx, c.record, reason)
	}
	return errors.Join(fmt.Errorf("offset %d of %s: %w", c.record.Offset, c.record.From, err), s.commitApplied(ctx))
}

func (s *Sink) markApplied(changes []change) {
	for i := range changes {
		r := changes[i].record
		if !changes[i].isPartial && (i == len(changes)-1 || changes[i+1].isPartial || changes[i+1].record.From != r.From) {
			s.applied[r.From] = markAfter(r)
		}
	}
}

// reject reports a record after all earlier ones are applied. If that ends the task, they are
// committed first, so that an operator can step over this record alone. Otherwise it commits now
// and then, so that many bad records do not keep a transaction open.
func (s *Sink) reject(ctx context.Context, r *connect.Record, reason error) error {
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
