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

// A sync hands the device all dirty pages of a file at once. So larger amounts are written first,
// in slices that the scheduler admits. The sync then has only metadata left, and one write of the
// file system's own log serves all files of its round.
//
// Waiting for a write consumes the error that the sync would have reported. So a failed write
// counts as a failed sync, and a partition's files are never written and synced at the same time.
// Otherwise the write could take the error, and the sync would succeed without the bytes.

// write is a job that writes one slice.
type write struct {
	class plan.Class
	slice plan.Slice
	job   plan.JobID
	began time.Time
	// partitions and logs have the same order.
	partitions []*partitionState
	logs       []journal.LogWrite
	// isSupported is false if the system cannot write files back.
	isSupported bool
}

// Results of a write, by its purpose.
type (
	directWritten struct{ *write }
	flushWritten  struct{ *write }
	writtenBack   struct{ *write }
)

func (d *Disk) newWrite(c stage.Context, class plan.Class) *write {
	return &write{class: class, slice: d.scheduler.NewSlice(c.Now(), class), began: c.Now()}
}

// add adds so many of a partition's unwritten bytes, or as many as fit. It returns false if the
// slice is full.
func (w *write) add(p *partitionState, files []logsync.Syncer, bytes int64) bool {
	bytes, ok := w.slice.Take(len(files), bytes)
	if !ok {
		return false
	}
	p.unwritten -= bytes
	p.writeLimit -= bytes
	w.partitions = append(w.partitions, p)
	w.logs = append(w.logs, journal.LogWrite{Files: slices.Clone(files), Keep: p.unwritten})
	return true
}

// isLast reports whether the sync of a partition follows this write.
func (w *write) isLast(i int) bool {
	return w.logs[i].Keep == 0 || w.logs[i].Err != nil || w.partitions[i].writeLimit <= 0
}

// startWrite runs a write, and then delivers done.
func (d *Disk) startWrite(c stage.Context, w *write, done any) {
	w.job = d.scheduler.Begin(w.began, w.class, w.slice.Load)
	parallel := d.opts.Parallel
	c.Offload(writebackCost, func() any {
		w.isSupported = journal.WriteAll(w.logs, parallel)
		return done
	})
	d.publishLater(c)
}

func (d *Disk) endWrite(c stage.Context, w *write) {
	d.scheduler.End(c.Now(), w.job)
	d.cannotWriteBack = d.cannotWriteBack || !w.isSupported
}

// startWrites starts as many slices as the scheduler admits.
func (d *Disk) startWrites(c stage.Context) {
	for {
		foreground := len(d.writes.turns) > 0 && d.writes.running < directRoundsMax
		// The writeback could keep a busy partition from a waiting checkpoint for ever.
		background := d.checkpoint.awaitsSlice || (d.writeback.isDue() && !d.checkpoint.waitsForRound)
		switch class := d.scheduler.Next(c.Now(), foreground, background); {
		case class == plan.NoWork:
			return
		case class == plan.Foreground:
			d.writeDirect(c)
		case d.checkpoint.awaitsSlice:
			d.writeFlush(c)
		default:
			d.writeBack(c)
		}
	}
}

// directWrites has the partitions whose bytes are written before a direct round syncs them. Topics
// take turns, so one with a large backlog holds up no other.
type directWrites struct {
	queues map[message.TopicID][]*partitionState
	// turns has the topics of queues, the next one first.
	turns []message.TopicID
	// running is the number of jobs.
	running int
	// written has the partitions that wait for others before their sync, while turns has any.
	written []*partitionState
}

func (s *directWrites) isIdle() bool { return len(s.turns)+s.running == 0 }

// add queues a partition. One that is partly written is next in its topic.
func (s *directWrites) add(p *partitionState) {
	topic := p.checkpoint.Partition.Topic
	queue, isActive := s.queues[topic]
	if !isActive {
		s.turns = append(s.turns, topic)
	}
	at := len(queue)
	if p.step == inDirectRound {
		at = 0
	}
	s.queues[topic] = slices.Insert(queue, at, p)
}

func (s *directWrites) peek() *partitionState { return s.queues[s.turns[0]][0] }

func (s *directWrites) pop() {
	topic := s.turns[0]
	s.turns = s.turns[1:]
	s.queues[topic] = s.queues[topic][1:]
	if len(s.queues[topic]) > 0 {
		s.turns = append(s.turns, topic)
	} else {
		delete(s.queues, topic)
	}
}

// writeDirect writes the next slice for direct rounds. A partition takes its commits only now, so
// that one pass over the files answers all that have arrived until their turn.
func (d *Disk) writeDirect(c stage.Context) {
	w := d.newWrite(c, plan.Foreground)
	for len(d.writes.turns) > 0 {
		p := d.writes.peek()
		p.joinDirectRound(w.began)
		if !w.add(p, p.unsyncedFiles, p.unwritten) {
			break
		}
		d.writes.pop()
	}
	d.writes.running++
	d.startWrite(c, w, &directWritten{w})
}

func (d *Disk) directWritten(c stage.Context, w *write) {
	d.endWrite(c, w)
	d.writes.running--
	for i, p := range w.partitions {
		p.err = errors.Join(p.err, w.logs[i].Err)
		switch {
		case !w.isLast(i):
			d.writes.add(p)
		case p.err == nil:
			p.roundFiles = w.logs[i].Files
			d.writes.written = append(d.writes.written, p)
		default:
			d.direct.partitions--
			d.finishPartition(c, p)
		}
	}
	d.releaseWritten(c.Now())
	d.continueAfterRound(c)
}

// releaseWritten passes the written partitions on to their topics' rounds. Each round costs the
// file system some operations, so they wait for more while another write is about to end.
func (d *Disk) releaseWritten(now time.Time) {
	s := &d.writes
	var load plan.Load
	for _, p := range s.written {
		load.Add(d.scheduler.LoadOf(1, p.bytes))
	}
	if len(s.written) == 0 || (len(s.turns) > 0 && !d.scheduler.IsWorthSync(load, now.Sub(s.written[0].began))) {
		return
	}
	for _, p := range s.written {
		d.direct.add(p)
	}
	s.written = nil
}
