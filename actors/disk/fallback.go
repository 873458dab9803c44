package disk

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// diskFullPause is how long no batch goes to the journal after the disk was full.
const diskFullPause = time.Second

// journalRoom returns how many bytes of entries the round may still add to the journal.
func (d *Disk) journalRoom() int64 {
	if d.round.began.Before(d.diskFullUntil) {
		return 0
	}
	return d.journal.Room() - d.round.reservedBytes
}

// fallBack follows a failed write of the journal. Each partition of the round gets the error, or
// has its files synced instead. That repeats no failed sync: these are other files.
//
// A replay may still find the failed round, unless the disk was just full. So these partitions need
// a sync marker from now on.
func (d *Disk) fallBack(c stage.Context, err error, needsSpace bool) {
	if !errors.Is(err, vfs.ErrReserved) { // the reserve is no fault of the disk
		d.stats.JournalErrors++
		c.Log().Error("journal could not be written; its partitions are synced directly where that is possible",
			"err", err)
	}
	if needsSpace {
		d.requeueDiskFull(c.Now())
		return
	}
	for _, p := range d.round.partitions {
		needsJournal := p.way == plan.Direct || p.marker.needed || p.ownEntries > 0
		p.marker.needed = p.marker.needed || !errors.Is(err, vfs.ErrDiskFull)
		if needsJournal || p.hasFailed() {
			p.err = errors.Join(p.err, err)
		} else {
			d.requeueForSync(p)
		}
	}
}

func (r *round) hasBatches() bool {
	return slices.ContainsFunc(r.entries, func(e journal.Entry) bool { return e.Kind == journal.Batch })
}

// requeueDiskFull takes back a round for which the journal had no room. Nothing of it was written.
// Its batches are synced in their own files, and entries that must be in the journal use the
// reserve in a later round. A checkpoint may free space meanwhile.
func (d *Disk) requeueDiskFull(now time.Time) {
	d.diskFullUntil = now.Add(diskFullPause)
	for _, p := range d.round.markerOwners {
		if p.marker.pending {
			d.queueMarker(p)
		}
	}
	for _, p := range d.round.partitions {
		switch {
		case p.hasFailed():
		case p.bytes > 0, p.way == plan.Direct, p.mustSync:
			d.requeueForSync(p)
		default:
			for range p.taken {
				d.pending = append(d.pending, p)
			}
			p.leaveRound()
		}
	}
}
