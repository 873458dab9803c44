package disk

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/journal"
)

// planRound passes some partitions on to direct rounds, and collects the entries of the others.
func (d *Disk) planRound() {
	r := &d.round
	for _, p := range r.partitions {
		r.reservedBytes += p.ownEntries * journal.EntryBytes(0)
	}
	for _, p := range d.synced {
		r.reservedBytes += (p.ownEntries + 1) * journal.EntryBytes(0)
	}
	if len(r.partitions) > 0 {
		d.chooseWays()
	}
	for _, p := range d.synced {
		if p.files != syncFailed { // or else it was deleted
			p.step = inJournalRound
			r.partitions = append(r.partitions, p)
		}
	}
	d.synced = nil
	if len(r.partitions) > 0 {
		d.addMarkers()
	}
	for _, p := range r.partitions {
		d.addEntries(p)
	}
}

// chooseWays lets the plan decide between the journal and a direct sync for each partition. The
// scheduler then keeps each way within the disk's budgets.
func (d *Disk) chooseWays() {
	r, spare := &d.round, d.journalRoom()
	for _, p := range r.partitions {
		spare -= p.bytes
	}
	for _, p := range r.partitions {
		p.trickles = p.bytes > 0 && p.trickle.Holds() && d.sweeper.tails != nil
		r.planned = append(r.planned, plan.Partition{Files: len(p.unsyncedFiles), Bytes: p.bytes,
			Unwritten: max(0, p.unwritten-p.bytes-p.laterBytes), Required: d.requiredWay(p, spare >= 0)})
	}
	d.plan.Choose(r.began, r.planned, d.journalRoom())
	for i, p := range r.partitions {
		p.way = r.planned[i].Way
		// A direct sync would wait for a checkpoint's flush. Only if all bytes fit may a partition take
		// the journal against the plan.
		mayUseJournal := p.way == plan.Journal || (spare >= 0 && !p.maybeUnsynced)
		if mayUseJournal && p.bytes > 0 && !p.flush.isCheckpoint {
			p.way = d.scheduler.Way(r.began, plan.Backlog{Topic: p.checkpoint.Partition.Topic, Bytes: p.bytes,
				Quicker: p.way, Trickles: p.trickles}, d.direct.partitions)
		}
		if p.way == plan.Direct {
			r.directBytes += p.bytes
			d.requeueForSync(p)
		}
	}
	r.partitions = slices.DeleteFunc(r.partitions, func(p *partitionState) bool { return p.way == plan.Direct })
}

// requiredWay keeps a partition from waiting for a checkpoint's flush, and a small backlog from
// waiting for other direct syncs. A small backlog also stays in its log's tail: a direct sync may
// be as quick, but takes the CPU time of a write and a sync for each of them.
func (d *Disk) requiredWay(p *partitionState, hasRoom bool) plan.Way {
	isSmall := p.bytes > 0 && d.isSmall(p.bytes+p.laterBytes)
	switch {
	case p.maybeUnsynced:
		return plan.Direct
	case !hasRoom && p.trickles && d.mayOutgrowRing():
		return plan.Journal
	case !hasRoom:
	case p.flush.isCheckpoint, isSmall && (d.sweeper.tails != nil || d.direct.partitions > 0):
		return plan.Journal
	}
	return plan.Either
}

// mayOutgrowRing reports whether slow logs may use the journal although its ring is full, as it can
// be while a node recovers. Syncs of all their files would hold up the checkpoint that makes room.
func (d *Disk) mayOutgrowRing() bool {
	return d.sweeper.tails.AreHeld() && !d.round.began.Before(d.diskFullUntil) && d.journalUsed*2 < d.journal.Size()*3
}

// requeueForSync moves a partition's commits from the journal's round to a direct round.
func (d *Disk) requeueForSync(p *partitionState) {
	p.leaveRound()
	p.mustSync = true
	d.direct.offer(p)
}

// addEntries adds the entries of one partition. If its files are synced, a marker follows them.
func (d *Disk) addEntries(p *partitionState) {
	id := p.checkpoint.Partition
	if p.rewriteLogStart {
		d.addEntry(p, journal.Entry{Kind: journal.MoveLogStart, Partition: id, Offset: p.checkpoint.LogStart})
	}
	for _, m := range p.commits[:p.taken] {
		d.addCommitEntries(p, m)
	}
	if r := &d.round; p.way == plan.Direct {
		r.entries = append(r.entries, journal.Entry{Kind: journal.SyncMarker, Partition: id, Offset: p.roundEnd})
		r.journalBytes += journal.EntryBytes(0)
	}
}

// addMarkers adds sync markers for files that earlier rounds synced directly. They come first in
// the journal write, because a marker voids all earlier entries of its partition.
func (d *Disk) addMarkers() {
	r := &d.round
	room := d.journalRoom()
	for _, p := range r.partitions {
		room -= p.bytes
	}
	rest := d.pendingMarkers[:0]
	for i, p := range d.pendingMarkers {
		if len(r.markerOwners) == markersMax || room < journal.EntryBytes(0) {
			rest = append(rest, d.pendingMarkers[i:]...)
			break
		}
		if !p.marker.pending || p.files == syncFailed {
			p.marker.queued = false
			continue
		}
		if p.isSyncedByRound() {
			rest = append(rest, p)
			continue
		}
		r.entries = append(r.entries, journal.Entry{Kind: journal.SyncMarker, Partition: p.checkpoint.Partition, Offset: p.checkpoint.RecoveryPoint})
		r.markerOwners = append(r.markerOwners, p)
		p.marker.queued = false
		room -= journal.EntryBytes(0)
	}
	d.pendingMarkers = rest
	r.journalBytes += journal.EntryBytes(0) * int64(len(r.markerOwners))
}

// queueMarker adds a sync marker of the partition to a later journal write.
func (d *Disk) queueMarker(p *partitionState) {
	p.marker.pending = true
	if !p.marker.queued {
		p.marker.queued = true
		d.pendingMarkers = append(d.pendingMarkers, p)
	}
}

// addCommitEntries adds the journal entries of one commit.
func (d *Disk) addCommitEntries(p *partitionState, m *message.Commit) {
	e := journal.Entry{Partition: m.Partition, LeaderEpoch: m.LeaderEpoch}
	if m.Truncate {
		// The entry comes before the files are cut. Otherwise a crash between the two would leave a
		// gap below the entries in the journal.
		e.Kind = journal.Truncate
		e.Offset = m.LogEnd
		d.addEntry(p, e)
		p.marker.needed = true
	}
	if m.MoveLogStart { // no file holds the log start, so it is always written
		e.Kind = journal.MoveLogStart
		e.Offset = m.BaseOffset
		d.addEntry(p, e)
	}
	if m.Batch != nil && p.way == plan.Journal {
		e.Kind = journal.Batch
		e.Offset = m.BaseOffset
		e.Batch = m.Batch
		d.addEntry(p, e)
	}
}

// addEntry adds one journal entry.
func (d *Disk) addEntry(p *partitionState, e journal.Entry) {
	d.round.entries = append(d.round.entries, e)
	d.round.journalBytes += journal.EntryBytes(len(e.Batch))
	p.marker.pending = false
	p.keepRound(d.nextRound)
}
