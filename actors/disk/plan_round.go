package disk

import (
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/journal"
)

// requireDirectForBulk keeps the partitions with a large backlog out of the journal.
func (d *Disk) requireDirectForBulk() {
	r := &d.round
	for _, m := range d.pending {
		if p := d.partitions[m.Partition]; p != nil && p.round == r.number {
			p.laterBytes += int64(len(m.Batch))
		}
	}
	for _, p := range r.partitions {
		if p.bulk.Observe(r.began, p.bytes+p.laterBytes, d.opts.BulkBytes) && p.bytes > 0 {
			p.requiredWay = plan.Direct
		}
	}
}

// smallShare divides Options.BulkBytes: a backlog below that is small.
const smallShare = 16

// requireJournalForSmall keeps small backlogs in their logs' tails while the journal has room. A
// direct sync may be as quick, but takes the CPU time of a write and a sync for each of them.
func (d *Disk) requireJournalForSmall() {
	room := d.journalRoom()
	for _, p := range d.round.partitions {
		if p.requiredWay != plan.Direct {
			room -= p.bytes
		}
	}
	if room < 0 || d.sweeper.tails == nil {
		return
	}
	for _, p := range d.round.partitions {
		if p.requiredWay == plan.Either && p.bytes > 0 && p.bytes+p.laterBytes < d.opts.BulkBytes/smallShare {
			p.requiredWay = plan.Journal
		}
	}
}

// chooseWays lets the plan decide between the journal and a direct sync for each partition.
func (d *Disk) chooseWays(now time.Time) {
	d.requireJournalForSmall()
	r := &d.round
	for _, p := range r.partitions {
		r.planned = append(r.planned, plan.Partition{Files: len(p.unsyncedFiles), Bytes: p.bytes, Unwritten: p.unwritten, Required: p.requiredWay})
	}
	d.plan.Choose(now, r.planned, d.journalRoom())
	for i, p := range r.partitions {
		p.way = r.planned[i].Way
	}
}

// planRound collects the journal entries and the files of the round.
func (d *Disk) planRound() {
	d.addMarkers()
	for _, p := range d.round.partitions {
		if p.rewriteLogStart {
			d.addEntry(p, journal.Entry{Kind: journal.MoveLogStart, Partition: p.checkpoint.Partition, Offset: p.checkpoint.LogStart})
		}
	}
	for i, m := range d.round.commits {
		d.addCommitEntries(d.round.owners[i], m)
	}
	for _, p := range d.round.partitions {
		if p.way == plan.Direct {
			d.addFiles(p)
		}
	}
	if r := &d.round; len(r.entries) == r.markerCount && !r.markersAfterSync {
		d.dropMarkers()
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
		if r.markerCount == markersMax || room < journal.EntryBytes(0) {
			rest = append(rest, d.pendingMarkers[i:]...)
			break
		}
		if !p.marker.pending || p.files == syncFailed {
			p.marker.queued = false
			continue
		}
		if p.round == r.number && p.way == plan.Direct {
			rest = append(rest, p)
			continue
		}
		r.entries = append(r.entries, journal.Entry{Kind: journal.SyncMarker, Partition: p.checkpoint.Partition, Offset: p.checkpoint.RecoveryPoint})
		r.markerOwners = append(r.markerOwners, p)
		r.markerCount++
		p.marker.queued = false
		room -= journal.EntryBytes(0)
	}
	d.pendingMarkers = rest
	r.journalBytes += journal.EntryBytes(0) * int64(r.markerCount)
}

// dropMarkers takes the markers back when the round writes nothing else to the journal. No replica
// waits for them.
func (d *Disk) dropMarkers() {
	r := &d.round
	for _, p := range r.markerOwners {
		d.queueMarker(p)
	}
	r.entries = r.entries[:0]
	r.markerOwners = r.markerOwners[:0]
	r.markerCount = 0
	r.journalBytes = 0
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
	p.inJournal = true
	p.marker.pending = false
	p.keepRound(d.nextRound)
}

// addFiles adds the partition's files to the direct syncs. Partitions may share a directory, which
// is synced once.
func (d *Disk) addFiles(p *partitionState) {
	r := &d.round
	r.directBytes += p.bytes
	r.unwritten += p.unwritten
	for _, f := range p.unsyncedFiles {
		if _, ok := r.fileIndex[f]; !ok {
			r.fileIndex[f] = len(r.files)
			r.files = append(r.files, f)
		}
	}
	// A replay of entries that are still in the journal would contradict the files. So the journal
	// must have a marker that the files are newer before the commits are answered.
	if p.marker.needed {
		p.markerAfterSync = true
		r.markersAfterSync = true
	}
}

// addMarkersAfterSync adds the markers that must follow the direct syncs.
func (d *Disk) addMarkersAfterSync() {
	r := &d.round
	for _, p := range r.partitions {
		if p.markerAfterSync && p.err == nil {
			p.inJournal = true
			r.entries = append(r.entries, journal.Entry{Kind: journal.SyncMarker, Partition: p.checkpoint.Partition, Offset: p.roundEnd})
			r.journalBytes += journal.EntryBytes(0)
		}
	}
}
