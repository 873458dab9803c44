package disk

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
)

// recoverRequest is a Recover request without an answer.
type recoverRequest struct {
	to        stage.Caller
	partition message.PartitionID
}

// rereadRequest is a Recover request of a replica that restarts after a failed sync. Its entries
// must be read from the journal again.
type rereadRequest struct {
	to        stage.Caller
	partition *partitionState
}

// rereadDone is the result of a rereadRequest.
type rereadDone struct {
	rereadRequest
	found journal.PartitionReplay
	reply *message.Recovered
}

// loadCost is how long reading entries is expected to take.
const loadCost = 200 * time.Microsecond

// recover answers Recover with all that a replica needs before it opens its log. The answer waits
// while journal entries are read.
func (d *Disk) recover(c stage.Context, to stage.Caller, id message.PartitionID) {
	if d.journal == nil && d.openErr == nil {
		d.waitingRecovers = append(d.waitingRecovers, recoverRequest{to, id})
		return
	}
	if d.openErr != nil {
		c.Answer(to, &message.Recovered{Err: d.openErr})
		return
	}
	d.endReplay(c, id) // the replica starts its replay anew
	p, ok := d.partitions[id]
	if !ok {
		c.Answer(to, &message.Recovered{})
		return
	}
	if p.files == syncFailed && p.flush.files != nil {
		// The replica will write its files again. A sync that is still running could fail and lose
		// these writes without an error for the replica.
		d.waitingRecovers = append(d.waitingRecovers, recoverRequest{to, id})
		return
	}
	p.recoverRequested = true
	switch {
	case len(p.toReplay) > 0 && id == message.MetadataLog:
		d.loadEntries(c, to, p)
	case len(p.toReplay) > 0:
		d.queueReplay(c, to, id)
	case p.files == syncFailed && p.since > 0:
		d.rereads = append(d.rereads, rereadRequest{to, p})
		d.startRounds(c)
	default:
		p.recoverySent()
		c.Answer(to, p.recovered())
	}
}

// recovered returns the answer to Recover without the entries to replay.
func (p *partitionState) recovered() *message.Recovered {
	return &message.Recovered{RecoveryPoint: p.checkpoint.RecoveryPoint, LogStart: p.checkpoint.LogStart,
		Suspect: p.files != filesSound, MaybeUnsynced: p.maybeUnsynced}
}

// recoverWaiting answers the Recover requests that had to wait.
func (d *Disk) recoverWaiting(c stage.Context) {
	waiting := d.waitingRecovers
	d.waitingRecovers = nil
	for _, r := range waiting {
		d.recover(c, r.to, r.partition)
	}
	d.replayNext(c)
}

// loadEntries reads the entries that were found when the journal was opened. The journal keeps them
// until the replica has replayed them.
func (d *Disk) loadEntries(c stage.Context, to stage.Caller, p *partitionState) {
	p.recoverySent()
	refs, reply := p.toReplay, p.recovered()
	c.Offload(loadCost, func() any {
		reply.Entries, reply.Err = journal.LoadEntries(refs)
		return &entriesLoaded{to: to, reply: reply}
	})
}

// startReread reads the entries of a partition whose files could not be synced. The journal has the
// only durable copy of them. The read takes the place of a round, because the journal must not be
// written meanwhile.
func (d *Disk) startReread(c stage.Context) {
	request := d.rereads[0]
	d.rereads = d.rereads[1:]
	d.round.running = true
	d.round.began = c.Now()
	j, id, since := d.journal, request.partition.checkpoint.Partition, request.partition.since
	reply := &message.Recovered{RecoveryPoint: request.partition.checkpoint.RecoveryPoint, LogStart: request.partition.checkpoint.LogStart, Suspect: true}
	c.Offload(loadCost, func() any {
		found, err := j.ReadPartition(id, since)
		if err == nil {
			reply.Entries, err = journal.LoadEntries(found.Entries)
		}
		reply.Err = err
		return &rereadDone{rereadRequest: request, found: found, reply: reply}
	})
}

// rereadDone answers the replica with the entries that were read.
func (d *Disk) rereadDone(c stage.Context, m *rereadDone) {
	m.partition.files = rewriteNeeded
	if m.reply.Err != nil {
		m.partition.files = syncFailed
	}
	m.partition.toReplay = m.found.Entries
	// The journal may have a log start of a round whose direct sync failed.
	start := m.partition.checkpoint.LogStart
	for _, e := range m.found.Entries {
		if e.Kind == journal.Truncate {
			start = min(start, e.Offset)
		}
	}
	m.partition.checkpoint.LogStart = max(start, m.found.LogStart)
	c.Answer(m.to, m.reply)
	d.releaseJournal(c)
}

// replayed records that the partition's entries are now in its log's files. A checkpoint must sync
// these files before the journal may drop the entries.
func (d *Disk) replayed(c stage.Context, m *message.Replayed) {
	// If a commit follows, the replay ends with its sync. Otherwise a round could have thousands of
	// files, and every commit in it would wait for them.
	if !m.CommitFollows {
		d.endReplay(c, m.Partition)
	}
	p, ok := d.partitions[m.Partition]
	if !ok {
		return
	}
	p.toReplay = nil
	p.recoverySent()
	p.durableEnd = m.LogEnd
	for _, f := range m.Files {
		p.addFile(f)
	}
	d.checkpoint.changed = true
	d.scheduleCheckpoint(c)
}
