package sdk

import (
	"container/heap"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// scheduler gives the records of a member's partitions to workers, and notes what they have done.
// It has no connection to a broker.
type scheduler struct {
	handler  handler
	parallel int
	timeout  time.Duration
	log      *groupLog
	// stopping ends when no handler may begin any more. The contexts of handlers have its values.
	stopping context.Context
	fail     func(error) // ends the member

	mu         sync.Mutex
	work       *sync.Cond // a partition is runnable, or the scheduler is closed
	jobEnded   *sync.Cond
	partitions map[TopicPartition]*partition
	runnable   []*partition // those that may have a record to begin; they take turns
	workers    []*worker
	idle       int // workers that wait and are not woken
	jobs       int // that have begun
	retries    retryPolicy
	buffer     buffer
	// outbox is nil unless the member handles records in transactions.
	outbox *outbox
	// metadataBytes is the size of metadata that the broker is taken to accept in a commit, and
	// spanBits the room for spans in it.
	metadataBytes, spanBits int
	paused, closed          bool
}

// handler is what a member does with records.
type handler struct {
	// call handles the first n entries: one, unless batches is set. Outputs are for a transaction.
	call func(ctx context.Context, entries []entry, attempt int) (n int, outputs []*kgo.Record, err error)
	// giveUp writes a dead letter, or returns it as an output.
	giveUp  func(ctx context.Context, r *kgo.Record, reason error) (outputs []*kgo.Record, err error)
	batches bool
	name    string // with its place in the source, for errors
}

// limitMetadata sets the size of the metadata in a commit. mu is held.
func (s *scheduler) limitMetadata(bytes int) {
	s.metadataBytes = bytes
	s.spanBits = max(0, spanBits(bytes))
}

// list notes that a partition may have a record to begin. mu is held.
func (s *scheduler) list(p *partition) {
	if !p.listed && !p.revoked && len(p.queue)+len(p.ready) > 0 {
		p.listed = true
		s.runnable = append(s.runnable, p)
	}
}

// mayBegin reports whether a handler may begin. mu is held.
func (s *scheduler) mayBegin() bool {
	return len(s.runnable) > 0 && !s.paused && s.stopping.Err() == nil &&
		(s.outbox == nil || !s.outbox.full()) && (!s.retries.outage || s.retries.probes > 0)
}

// wake lets another worker look for a job. mu is held.
func (s *scheduler) wake() {
	switch {
	case !s.mayBegin():
	case s.idle > 0:
		s.idle--
		s.work.Signal()
	case len(s.workers) < s.parallel:
		w := newWorker(s)
		s.workers = append(s.workers, w)
		go w.run()
	}
}

// nextJob waits for something to handle. ok is false when the scheduler is closed. mu is held.
func (s *scheduler) nextJob() (j job, ok bool) {
	for !s.closed {
		if !s.mayBegin() {
			s.idle++
			s.work.Wait()
			continue
		}
		p := s.runnable[0]
		s.runnable = slices.Delete(s.runnable, 0, 1)
		p.listed = false
		j = s.take(p)
		s.buffer.changed()
		if len(j.entries) == 0 {
			continue
		}
		s.jobs++
		j.number = s.jobs
		p.running += len(j.entries)
		s.retries.probes--
		if !p.inRun && !s.handler.batches || len(p.ready) > 0 {
			s.list(p)
		}
		s.wake()
		return j, true
	}
	return job{}, false
}

// take returns the next job of a partition. It has no entries if none may begin.
func (s *scheduler) take(p *partition) job {
	if p.revoked {
		return job{}
	}
	l := p.takeLane(s.spanBits)
	if l == nil && s.handler.batches {
		l = p.takeBatch()
	} else if l == nil {
		run := p.takeRun(s.spanBits)
		if len(run) != 1 {
			p.inRun = p.inRun || len(run) > 0
			return job{partition: p, entries: run, attempt: 1}
		}
		l = p.newLane(string(run[0].record.Key), run[0])
		clear(run)
	}
	if l == nil {
		return job{}
	}
	entries := l.entries[:1]
	if s.handler.batches && !l.single && l.retry.reason == nil {
		entries = l.entries
	}
	return job{partition: p, lane: l, entries: entries, attempt: l.retry.attempts + 1, reason: l.retry.reason}
}

// finish marks records of a job as handled. mu is held.
func (s *scheduler) finish(j *job, entries []entry, outputs [][]*kgo.Record) {
	p := j.partition
	if len(entries) == 0 || !s.owns(p) {
		return
	}
	p.markDone(entries)
	s.buffer.freed(p, len(s.partitions))
	if s.outbox != nil {
		s.outbox.add(p, entries, outputs, j.reason)
	} else {
		p.changes++
		p.counts.handled.Add(int64(len(entries)))
	}
	if j.reason != nil {
		return
	}
	if s.retries.outage {
		s.log.warn("a handler has succeeded, and the group goes on")
	}
	for _, l := range s.retries.succeeded(j, time.Now()) {
		s.makeReady(l)
	}
}

// owns reports whether a partition is still assigned. mu is held.
func (s *scheduler) owns(p *partition) bool { return s.partitions[p.TopicPartition] == p }

// makeReady lets a lane's first record begin, or removes a lane that is empty. mu is held.
func (s *scheduler) makeReady(l *lane) {
	p := l.partition
	if len(l.entries) == 0 {
		delete(p.lanes, l.key)
	} else if s.owns(p) {
		heap.Push(&p.ready, l)
	}
	s.list(p)
}

// makeReadyAfter is makeReady after a pause.
func (s *scheduler) makeReadyAfter(l *lane, pause time.Duration) {
	l.timer = time.AfterFunc(pause, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.makeReady(l)
		s.wake()
	})
}

// resolve decides what follows the error of a job. It returns true if the record is due for the
// dead letters. Otherwise the worker is done with the lane. mu is held.
func (s *scheduler) resolve(j *job, err error) (due bool) {
	l, r, v := j.lane, j.entries[0].record, fault.VerdictOf(err)
	if j.reason == nil {
		j.partition.counts.errors.Add(1)
	}
	if l.retry.attempts == 0 && !s.handler.batches {
		l.entries[0].detach()
	}
	if _, skipped := err.(notCalled); !skipped {
		l.retry.attempts++
	}
	pause := v.Pause
	switch {
	case v.Stop:
		s.fail(atRecord(r, err))
		return false
	case j.reason != nil: // the dead letter was not written
		pause = backoff(s.retries.backoff, l.retry.attempts)
	case v.Final:
		return s.giveUp(j, err)
	case j.partition.revoked || s.stopping.Err() != nil: // the error may come from the stop
		return false
	case pause == 0:
		began := s.retries.outage
		switch s.retries.failed(j, err, time.Now()) {
		case giveUp:
			return s.giveUp(j, err)
		case hold:
			if !began {
				s.log.error("all records fail: the group pauses until a handler succeeds", "err", err)
			}
			return false
		case retryLater:
			pause = backoff(s.retries.backoff, l.retry.failures)
		}
	}
	s.log.often("a record is handled again after an error", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset,
		"attempt", l.retry.attempts, "pause", pause, "err", err)
	s.makeReadyAfter(l, pause)
	return false
}

// giveUp marks a single record as due for the dead letters. The records of a batch are tried one by
// one instead.
func (s *scheduler) giveUp(j *job, reason error) (due bool) {
	l := j.lane
	if len(j.entries) > 1 {
		l.single = true
		l.retry = retryState{}
		s.makeReady(l)
		return false
	}
	l.retry.reason = reason
	return true
}

// probe lets a few records begin during an outage. It is called once a second.
func (s *scheduler) probe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.retries.outage || s.paused {
		return
	}
	s.retries.outage = slices.ContainsFunc(s.all(), func(p *partition) bool { return len(p.lanes) > 0 })
	s.retries.probes = s.parallel
	if l := s.retries.probe(); l != nil {
		s.makeReady(l)
	}
	s.wake()
}

// setPaused decides whether handlers may begin.
func (s *scheduler) setPaused(paused bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused = paused
	for _, w := range s.workers {
		w.cut()
	}
	s.wake()
}

// close ends the workers.
func (s *scheduler) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.work.Broadcast()
}
