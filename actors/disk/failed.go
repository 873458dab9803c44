package disk

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// failedDisk takes the place of a disk actor that has failed, until the process restarts. The list
// of unsynced files is lost and a write may still be running, so a second disk actor could neither
// promise durability nor open the journal.
//
// It answers every waiting commit with SyncFailed and refuses the rest. Partitions stay down with
// KAFKA_STORAGE_ERROR, published views can still be read, and a clean shutdown ends with an error.
// The next process recovers as after a crash.
type failedDisk struct{ failed *Disk }

var errDiskFailed = errors.New("the disk actor has failed; start the node again, which recovers everything that was acknowledged")

// Receive refuses every request.
func (f *failedDisk) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started:
		f.failPending(c)
	case *message.Commit:
		c.Send(replicaAddress(c, m.Partition), &message.SyncFailed{Incarnation: m.Incarnation, Err: errDiskFailed})
	case *message.Recover:
		c.Answer(c.Caller(), &message.Recovered{Err: errDiskFailed})
	case *message.FindLostLogs: // no log is opened
		c.Answer(c.Caller(), &message.LostLogsFound{})
	case *message.AwaitFailure:
		c.Answer(c.Caller(), &message.DiskFailed{Err: errDiskFailed})
	case *message.CloseDisk:
		c.Answer(c.Caller(), &message.DiskClosed{Err: errDiskFailed})
	}
}

// failPending answers the commits of the failed actor.
func (f *failedDisk) failPending(c stage.Context) {
	d := f.failed
	c.Log().Error("disk actor has failed and nothing more is made durable; start the node again", "err", errDiskFailed)
	d.failCommits(c, errDiskFailed)
	s := d.stats.Stats
	s.ActorFailed = true
	c.Publish(&s)
}

// failCommits sends one SyncFailed to each incarnation that has commits, once no round can follow.
func (d *Disk) failCommits(c stage.Context, err error) {
	for _, p := range d.order {
		for i, m := range p.commits {
			if i == 0 || m.Incarnation != p.commits[i-1].Incarnation {
				c.Send(p.replica, &message.SyncFailed{Incarnation: m.Incarnation, Err: err})
			}
		}
		p.commits = nil
	}
}
