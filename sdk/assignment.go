package sdk

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the methods with which a member gives partitions and their records to its
// scheduler, and takes them back.

// TopicPartition names a partition of a topic.
type TopicPartition struct {
	Topic     string
	Partition int32
}

func (a TopicPartition) compare(b TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// all returns the assigned partitions in order. mu is held.
func (s *scheduler) all() []*partition {
	return slices.SortedFunc(maps.Values(s.partitions), func(a, b *partition) int { return a.compare(b.TopicPartition) })
}

// assign begins with a partition. mu is held.
func (s *scheduler) assign(p *partition) {
	if old := s.partitions[p.TopicPartition]; old != nil {
		s.remove(old)
	}
	p.lanes = map[string]*lane{}
	p.earlier = p.newest
	s.partitions[p.TopicPartition] = p
	if p.done.known() {
		s.place(p, p.done)
	}
}

// place sets where a partition begins. mu is held.
func (s *scheduler) place(p *partition, at progress) {
	p.done = at
	p.next = at.offset()
	if s.outbox != nil {
		p.stored = at.clone()
	}
}

// dispatch queues the fetched records of a partition. mu is held.
func (s *scheduler) dispatch(p *partition, f *kgo.FetchPartition) {
	first := f.Records[0].Offset
	if !p.done.known() {
		s.place(p, newProgress(first, -1))
		p.changes++
	}
	if f.LogStartOffset > p.next {
		s.log.error("records were deleted before the group has handled them: raise the topic's retention",
			"topic", p.Topic, "partition", p.Partition, "from", p.next, "to", f.LogStartOffset)
	}
	p.end = f.HighWatermark
	p.add(f.Records, s.log.group, s.spanBits)
	s.list(p)
}

// rewind takes a partition's progress back to an offset, because the broker has lost the records
// from there on. The partition can only be committed then. mu is held.
func (s *scheduler) rewind(old *partition, offset int64) {
	s.log.error("the broker has lost records: the group goes back", "topic", old.Topic, "partition", old.Partition,
		"from", old.next, "to", offset)
	done := old.done.clone()
	if s.outbox != nil {
		done = old.stored.clone()
	}
	done.forget(offset)
	if offset <= done.offset() {
		done = newProgress(offset, -1)
	}
	s.assign(&partition{TopicPartition: old.TopicPartition, checkpoint: checkpoint{old.origin, done, old.newest},
		counts: old.counts, memberID: old.memberID, committed: old.committed, changes: 1, revoked: true})
}

var errDrained = errors.New("the member stops or has to give the partition back, and cannot wait for the handler any longer")

// revoke lets no handler begin for some partitions.
func (s *scheduler) revoke(of func(*partition) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.partitions {
		p.revoked = p.revoked || of(p)
	}
	for _, w := range s.workers {
		if p := w.job.partition; p != nil && of(p) {
			w.cut()
		}
	}
}

// drain lets no handler begin for these partitions, and waits for those that run. After grace it
// ends their contexts. It returns an error that names a handler that does not return then.
func (s *scheduler) drain(of func(*partition) bool, grace time.Duration) error {
	s.revoke(of)
	s.mu.Lock()
	defer s.mu.Unlock()
	busy := func(w *worker) bool { return w.job.partition != nil && !w.stuck && of(w.job.partition) }
	await := func(limit time.Duration) {
		over := false
		timer := time.AfterFunc(limit, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			over = true
			s.jobEnded.Broadcast()
		})
		defer timer.Stop()
		for !over && slices.ContainsFunc(s.workers, busy) {
			s.jobEnded.Wait()
		}
	}
	await(grace)
	for _, w := range s.workers {
		if busy(w) {
			w.cancel(errDrained)
		}
	}
	await(returnTimeout)
	if i := slices.IndexFunc(s.workers, busy); i >= 0 {
		return s.workers[i].stuckError()
	}
	return nil
}

// remove forgets a partition with all that is not committed. mu is held.
func (s *scheduler) remove(p *partition) {
	if !s.owns(p) {
		return
	}
	delete(s.partitions, p.TopicPartition)
	p.revoked = true
	for _, w := range s.workers {
		if w.job.partition == p {
			w.cut()
		}
	}
	p.dropRecords()
	s.retries.forget(p)
	s.buffer.resume(p)
	if s.outbox != nil {
		s.outbox.forget(p)
	}
	s.wake()
}

// lag returns how many records of each partition are not handled.
func (s *scheduler) lag() map[TopicPartition]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[TopicPartition]int64{}
	for name, p := range s.partitions {
		all[name] = 0
		if p.done.known() {
			all[name] = p.done.missing(p.end)
		}
	}
	return all
}
