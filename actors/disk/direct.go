package disk

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/logsync"
)

const (
	// directRoundsMax limits the direct rounds that run at a time. Each takes a worker of the stage.
	directRoundsMax = 8
	// roundParallel is how many times more files rounds sync at once than a checkpoint without haste.
	// File systems commit their own journal once for all syncs that wait for it, so with a thousand
	// files this makes a round a third faster.
	roundParallel = 8
)

// directRounds schedules the syncs of logs' own files. The partitions of a topic share a round,
// since syncs cost less together and a produce request waits for all of them anyway. Topics share
// only the last round that is free.
type directRounds struct {
	// queues has the waiting partitions of each topic that is in ready or in a running round.
	queues map[message.TopicID][]*partitionState
	// ready has the topics that are in no running round, in their order of arrival.
	ready []message.TopicID
	// running has the oldest round first.
	running []*directRound
}

// directRound syncs the files of some partitions.
type directRound struct {
	began      time.Time
	topics     []message.TopicID
	partitions []*partitionState
	files      fileSet
	bytes      int64
	// unwritten is the number of bytes of earlier journal rounds that the syncs may have to write too.
	unwritten int64
}

// directDone reports the syncs of a round: nil, or one error per file.
type directDone struct {
	round *directRound
	errs  []error
}

// offer queues a partition that must be synced, unless it is in a round or a checkpoint is syncing
// it. A file must never be synced twice at the same time, because only one of the two syncs would
// report an error.
func (s *directRounds) offer(p *partitionState) {
	if !p.mustSync || p.step != outsideRounds || p.flush.files != nil {
		return
	}
	p.step = awaitsSync
	topic := p.checkpoint.Partition.Topic
	queue, isActive := s.queues[topic]
	if !isActive {
		s.ready = append(s.ready, topic)
	}
	s.queues[topic] = append(queue, p)
}

func (s *directRounds) canStart() bool { return len(s.ready) > 0 && len(s.running) < directRoundsMax }

// beginRound moves the next topics into a new round.
func (s *directRounds) beginRound(now time.Time) *directRound {
	n := 1
	if len(s.running) == directRoundsMax-1 {
		n = len(s.ready)
	}
	r := &directRound{began: now, topics: s.ready[:n:n]}
	s.ready = s.ready[n:]
	for _, topic := range r.topics {
		r.partitions = append(r.partitions, s.queues[topic]...)
		s.queues[topic] = nil
	}
	s.running = append(s.running, r)
	return r
}

func (s *directRounds) endRound(r *directRound) {
	s.running = slices.DeleteFunc(s.running, func(other *directRound) bool { return other == r })
	for _, topic := range r.topics {
		if len(s.queues[topic]) > 0 {
			s.ready = append(s.ready, topic)
		} else {
			delete(s.queues, topic)
		}
	}
}

// parallelMax is the most files that are synced at once. The simulator syncs one file at a time.
func (d *Disk) parallelMax() int {
	if d.opts.Parallel == 1 {
		return 1
	}
	return d.opts.Parallel * roundParallel
}

func (d *Disk) startDirectRound(c stage.Context) {
	unused := d.parallelMax()
	for _, other := range d.direct.running {
		unused -= len(other.files.list)
	}
	r := d.direct.beginRound(c.Now())
	for _, p := range r.partitions {
		p.joinRound(inDirectRound, r.began)
		p.way = plan.Direct
		p.mustSync = false
		for p.taken < len(p.commits) {
			p.takeCommit()
		}
		r.bytes += p.bytes
		r.unwritten += p.unwritten
		r.files.add(p.unsyncedFiles)
	}
	files, parallel := r.files.list, max(unused, d.opts.Parallel)
	c.Offload(d.expectedTime(len(files), r.bytes+r.unwritten, 0), func() any {
		return &directDone{round: r, errs: journal.SyncAll(files, parallel)}
	})
}

// directDone answers the partitions of a round, or passes them on to the journal.
func (d *Disk) directDone(c stage.Context, m *directDone) {
	r := m.round
	if files, took := len(r.files.list), c.Now().Sub(r.began); files > 0 {
		if m.errs == nil {
			d.plan.FilesSynced(c.Now(), files, r.bytes+r.unwritten, took)
		}
		d.stats.Direct.add(files, r.bytes, took)
		d.stats.addRound(took)
	}
	for _, p := range r.partitions {
		p.err = r.files.joinErrors(p.unsyncedFiles, m.errs)
		// A replay of entries that are still in the journal could contradict the files. Then the
		// journal must have a marker that the files are newer before the commits are answered.
		if p.err == nil && (p.marker.needed || p.ownEntries > 0) {
			p.step = awaitsJournal
			d.synced = append(d.synced, p)
			continue
		}
		d.finishPartition(c, p)
	}
	d.direct.endRound(r)
	d.continueAfterRound(c)
}

// fileSet has the files of one call of [journal.SyncAll]. Partitions may share a directory, which
// is synced once.
type fileSet struct {
	list  []logsync.Syncer
	index map[logsync.Syncer]int
}

func (s *fileSet) add(files []logsync.Syncer) {
	if s.index == nil {
		s.index = map[logsync.Syncer]int{}
	}
	for _, f := range files {
		if _, isListed := s.index[f]; !isListed {
			s.index[f] = len(s.list)
			s.list = append(s.list, f)
		}
	}
}

// joinErrors returns the errors of some files, given the result of that call.
func (s *fileSet) joinErrors(files []logsync.Syncer, errs []error) error {
	if errs == nil {
		return nil
	}
	var all []error
	for _, f := range files {
		all = append(all, errs[s.index[f]])
	}
	return errors.Join(all...)
}
