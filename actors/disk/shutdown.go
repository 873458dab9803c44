package disk

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
)

// shutdownFlushTimeout limits how long a clean shutdown syncs files. The rest stays in the journal
// and is replayed at the next start.
const shutdownFlushTimeout = 2 * time.Second

// shutDown makes everything durable and closes the journal.
func (d *Disk) shutDown(c stage.Context) {
	d.shutdownCaller = c.Caller()
	d.checkpoint.deadline = c.Now().Add(shutdownFlushTimeout)
	d.continueShutdown(c)
}

// continueShutdown goes on with a shutdown once the journal is open, or ends it if the journal
// cannot be opened.
func (d *Disk) continueShutdown(c stage.Context) {
	switch {
	case d.openErr != nil:
		d.closed = true
		c.Answer(d.shutdownCaller, &message.DiskClosed{Err: d.openErr})
	case d.journal != nil:
		d.checkpoint.urgent = true
		d.checkpointIfDue(c)
	}
}

// finishShutdown closes the journal once a checkpoint follows the last commit. The journal keeps
// the entries that a partition could not replay or sync.
func (d *Disk) finishShutdown(c stage.Context, err error) {
	if d.shutdownCaller.IsZero() || d.closed {
		return
	}
	if err == nil && (d.checkpoint.changed || !d.idle()) {
		d.checkpoint.urgent = true
		d.checkpointIfDue(c)
		return
	}
	d.closed = true
	c.Answer(d.shutdownCaller, &message.DiskClosed{Err: errors.Join(err, d.journal.Close())})
}

// shutdownMarkers returns sync markers for the files that are synced when the node shuts down. No
// later write would carry them, and the next start would replay the journal's entries for these
// files.
func (d *Disk) shutdownMarkers() (markers []journal.Entry) {
	if d.shutdownCaller.IsZero() || !d.idle() {
		return nil
	}
	room := d.journalRoom()
	for _, p := range d.pendingMarkers {
		room -= journal.EntryBytes(0)
		if room < 0 {
			break
		}
		if p.marker.pending && p.files != syncFailed {
			markers = append(markers, journal.Entry{Kind: journal.SyncMarker, Partition: p.checkpoint.Partition, Offset: p.checkpoint.RecoveryPoint})
		}
	}
	return markers
}
