package disk

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// A round makes the commits of many partitions durable with one write and one sync of the journal.
// Their batches are already in the logs' files, but only in the page cache. One journal round runs
// at a time, and commits that arrive meanwhile wait for the next. The plan can instead give a
// partition with a large backlog a direct round, which syncs its own files.
//
// The invariant is: a commit is answered only after its round has been synced, and a partition is
// in one round at a time, so its commits become durable in their order.
//
// For example, the power fails after a round was answered. The logs' files may lack its batches,
// and the next start replays them from the journal. If the power fails before the sync, the batches
// may or may not survive, but no producer has got an acknowledgement. If the journal's write fails,
// it is not repeated: see [Disk.fallBack].

// round is the running write of the journal. The next round reuses its memory.
type round struct {
	// running is set while offloaded work uses the journal.
	running bool
	began   time.Time
	job     plan.JobID

	partitions []*partitionState
	// planned is the plan's view of each partition.
	planned []plan.Partition
	entries []journal.Entry
	// markerOwners has the partitions of the sync markers at the front of entries, which no replica
	// waits for.
	markerOwners []*partitionState

	// journalBytes is the size of the entries.
	journalBytes int64
	// directBytes is the size of the batches that the plan has passed on to direct rounds.
	directBytes int64
	// reservedBytes is the size of the entries without a batch.
	reservedBytes int64
}

// journalDone reports the journal write.
type journalDone struct {
	// saved is the number of bytes that compression has saved.
	saved int64
	err   error
}

const (
	// markersMax limits the sync markers of a round that no replica waits for.
	markersMax = 64
	// costMin is the least time that offloaded work is expected to take.
	costMin = 20 * time.Microsecond
	// smallShare divides Options.BulkBytes: a backlog below that is small. It also divides
	// Options.RoundBytes, for the small backlogs that a full round still takes.
	smallShare = 16
)

func (d *Disk) canStartJournalRound() bool {
	return !d.round.running && len(d.pending)+len(d.synced) > 0
}

// startJournalRound reports whether it has started a write.
func (d *Disk) startJournalRound(c stage.Context) bool {
	r := &d.round
	for d.canStartJournalRound() {
		// The last round shows the likely way, and direct syncs cost the less the more a round has.
		isLimited := r.directBytes <= r.journalBytes && d.journal.Room() >= d.opts.RoundBytes
		*r = round{began: c.Now(), partitions: r.partitions[:0], planned: r.planned[:0], entries: r.entries[:0],
			markerOwners: r.markerOwners[:0]}
		d.takePending(isLimited)
		if len(r.partitions)+len(d.synced) == 0 {
			break
		}
		d.planRound()
		if len(r.partitions) > 0 {
			d.writeJournal(c)
			return true
		}
	}
	return false
}

// takePending moves commits into the round, in their order of arrival. The journal gains nothing
// beyond a few megabytes, and producers that wait for the end of one huge round send nothing
// meanwhile. So a limited round that is full takes only small backlogs of other topics.
func (d *Disk) takePending(isLimited bool) {
	r, rest, room := &d.round, d.pending[:0], d.scheduler.RoundBytes(d.opts.RoundBytes)
	var filler message.TopicID
	for _, p := range d.pending {
		topic := p.checkpoint.Partition.Topic
		mayPass := topic != filler && d.isSmall(p.laterBytes) && -room < d.opts.RoundBytes/smallShare
		switch {
		case p.mustSync, p.taken == len(p.commits): // a direct round takes all commits
		case p.step == inDirectRound, p.step == awaitsJournal, isLimited && room <= 0 && !mayPass:
			rest = append(rest, p)
		default:
			if p.step == outsideRounds {
				p.joinRound(inJournalRound, r.began)
				r.partitions = append(r.partitions, p)
			}
			if room > 0 {
				filler = topic
			}
			room -= int64(len(p.takeCommit().Batch))
		}
	}
	clear(d.pending[len(rest):])
	d.pending = rest
}

func (d *Disk) isSmall(backlog int64) bool { return backlog < d.opts.BulkBytes/smallShare }

func (d *Disk) writeJournal(c stage.Context) {
	r := &d.round
	r.running = true
	r.job = d.scheduler.BeginRound(r.began, r.journalBytes)
	j, entries := d.journal, r.entries
	packs := (d.opts.AlwaysPacks || d.scheduler.LacksBytes()) && mayPack(c)
	c.Offload(d.expectedTime(0, 0, r.journalBytes), func() any {
		done := &journalDone{}
		if packs {
			done.saved = j.Pack(entries)
		}
		_, done.err = j.Write(entries)
		return done
	})
}

// Metadata is what the disk reads of the broker actor's image.
type Metadata interface{ Level() message.Level }

// mayPack reports whether every release that may open this journal reads compressed batches.
func mayPack(c stage.Context) bool {
	metadata, ok := c.Published(message.BrokerAt(c.Self().Node)).(Metadata)
	return ok && metadata.Level() >= message.Level8
}

// expectedTime is how long a round is expected to take, for the simulator's clock.
func (d *Disk) expectedTime(files int, direct, journal int64) time.Duration {
	return max(costMin, time.Duration(d.plan.Cost(files, direct, journal)*float64(time.Second)))
}

// journalDone answers the commits of the round, and starts the next.
func (d *Disk) journalDone(c stage.Context, m *journalDone) {
	r := &d.round
	took, needsSpace := c.Now().Sub(r.began), errors.Is(m.err, vfs.ErrDiskFull) && r.hasBatches()
	d.scheduler.EndRound(c.Now(), r.job, m.saved)
	if m.err == nil {
		d.plan.JournalWritten(c.Now(), r.journalBytes, took)
		d.stats.Journal.add(0, r.journalBytes-m.saved, took)
		d.markersWritten()
	} else {
		d.fallBack(c, m.err, needsSpace)
	}
	for _, p := range r.partitions {
		if p.step == inJournalRound {
			d.finishPartition(c, p)
		}
	}
	d.stats.addRound(took)
	clear(r.entries)
	d.nextRound = d.journal.Next()
	d.checkpoint.written += max(d.journal.Used()-d.journalUsed, 0)
	d.journalUsed = d.journal.Used()
	d.releaseJournal(c)
	if needsSpace {
		d.beginCheckpoint(c)
	}
}

// releaseJournal follows offloaded work that has used the journal.
func (d *Disk) releaseJournal(c stage.Context) {
	d.round.running = false
	d.recycleJournal(c)
	d.continueAfterRound(c)
}

// markersWritten records that the sync markers in the journal are durable. A partition that has
// been synced again meanwhile stays queued for its next marker.
func (d *Disk) markersWritten() {
	for _, p := range d.round.markerOwners {
		if p.marker.pending && p.step != inJournalRound {
			p.marker.written()
			p.marker.pending = p.marker.queued
		}
	}
}
