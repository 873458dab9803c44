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
	// roundParallel is the factor of Options.Parallel for how many files rounds sync at once.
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
	// partitions is the number of partitions from their offer to the end of their sync.
	partitions int
}

// directRound syncs the files of some partitions.
type directRound struct {
	// began is when the first write of a partition began.
	began      time.Time
	job        plan.JobID
	topics     []message.TopicID
	partitions []*partitionState
	files      fileSet
	// load is what the syncs have to write.
	load plan.Load
}

// directDone reports the syncs of a round: nil, or one error per file.
type directDone struct {
	round *directRound
	errs  []error
}

// offer queues a partition that must be synced, unless it is in a round or a background job uses
// its files. A file must never be synced twice at the same time, because only one of the two syncs
// would report an error.
func (s *directRounds) offer(p *partitionState) {
	if p.mustSync && p.step == outsideRounds && p.flush.files == nil {
		p.step = awaitsSync
		s.partitions++
		s.add(p)
	}
}

func (s *directRounds) add(p *partitionState) {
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
	class := d.admitDirect(c.Now(), r)
	if len(r.partitions) == 0 {
		d.direct.endRound(r)
		return
	}
	for _, p := range r.partitions {
		if p.step == awaitsSync {
			r.load.Add(d.scheduler.LoadOf(len(p.unsyncedFiles), p.unwritten))
			p.joinDirectRound(c.Now())
			p.roundFiles = p.unsyncedFiles
			p.unwritten = 0
		} else if p.began.Before(r.began) {
			r.began = p.began
		}
		r.files.add(p.roundFiles)
	}
	r.job = d.scheduler.Begin(c.Now(), class, r.load)
	files, parallel := r.files.list, max(unused, d.opts.Parallel)
	c.Offload(d.expectedTime(len(files), r.load.Bytes, 0), func() any {
		return &directDone{round: r, errs: journal.SyncAll(files, parallel)}
	})
}

// admitDirect returns the class of a round. If the device has no room for its unwritten bytes now,
// those partitions leave the round to be written in slices.
func (d *Disk) admitDirect(now time.Time, r *directRound) plan.Class {
	needsWrite := func(p *partitionState) bool {
		if p.step == inDirectRound { // large appends are in the page cache, and the sync would write them
			return p.unwritten >= d.opts.BulkBytes && p.writeLimit > 0
		}
		isQuiet := p.unwritten < d.opts.BulkBytes && d.scheduler.IsQuiet(p.checkpoint.Partition.Topic)
		return p.unwritten > 0 && !(isQuiet && len(r.partitions) == 1)
	}
	var load plan.Load
	for _, p := range r.partitions {
		if needsWrite(p) {
			load.Add(d.scheduler.LoadOf(len(p.unsyncedFiles), p.unwritten))
		}
	}
	if load.Operations == 0 {
		return plan.Urgent
	}
	slice := d.scheduler.NewSlice(now, plan.Foreground)
	hasRoom := d.writes.isIdle() && !d.scheduler.IsSaturated() && d.scheduler.Next(now, true, false) == plan.Foreground
	if (hasRoom && slice.Fits(load)) || d.cannotWriteBack {
		return plan.Foreground
	}
	var rest []*partitionState
	for _, p := range r.partitions {
		if needsWrite(p) {
			d.writes.add(p)
		} else {
			rest = append(rest, p)
		}
	}
	r.partitions = rest
	return plan.Urgent
}

// directDone answers the partitions of a round, or passes them on to the journal.
func (d *Disk) directDone(c stage.Context, m *directDone) {
	r, bytes := m.round, int64(0)
	d.scheduler.End(c.Now(), r.job)
	for _, p := range r.partitions {
		bytes += p.bytes
	}
	if files, took := len(r.files.list), c.Now().Sub(r.began); files > 0 {
		if m.errs == nil {
			d.plan.FilesSynced(c.Now(), files, max(bytes, r.load.Bytes), took)
		}
		d.stats.Direct.add(files, bytes, took)
		d.stats.addRound(took)
	}
	for _, p := range r.partitions {
		p.err = r.files.joinErrors(p.roundFiles, m.errs)
		// A replay of entries that are still in the journal could contradict the files. Then the
		// journal must have a marker that the files are newer before the commits are answered.
		if p.err == nil && (p.marker.needed || p.ownEntries > 0) {
			p.step = awaitsJournal
			d.synced = append(d.synced, p)
			continue
		}
		d.finishPartition(c, p)
	}
	d.direct.partitions -= len(r.partitions)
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
