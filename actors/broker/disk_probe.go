package broker

import (
	"errors"
	"io/fs"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/broker/probing"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	// probeFile is only written, never read.
	probeFile  = "disk.probe"
	probeBytes = 512
	probeCost  = time.Millisecond
)

// diskProbe measures the disk while it seems slow, while the controller compares it with another,
// and during a probation. Otherwise it has no timer.
type diskProbe struct {
	prober probing.Prober
	// tickedAt is when the timer was started; zero while there is none.
	tickedAt time.Time
}

// Messages to self.
type (
	probeTick  struct{}
	probeEnded struct {
		began time.Time
		err   error
	}
)

// receive handles the messages about probes. img is nil before the first image.
func (d *diskProbe) receive(c stage.Context, img *image.Image, l setting.Layers, isRecovering bool) {
	switch m := c.Message().(type) {
	case *message.DiskStalled:
		if img != nil && img.HasProbations(l) {
			d.prober.Suspect(m.Round)
			d.keepProbing(c)
		}
	case *message.ProbeDisk:
		if img != nil {
			d.prober.Requested()
			d.keepProbing(c)
		}
	case *probeTick:
		d.prober.Transferred(syncedBytes(c), vfs.DeviceReads(c.FS()))
		if isRecovering {
			d.prober.Recovering()
		}
		report := d.prober.Tick(c.Now().Sub(d.tickedAt))
		d.tickedAt = time.Time{}
		if report != nil {
			sendDiskReport(c, img, report)
			d.keepProbing(c)
		}
	case *probeEnded:
		d.recordProbe(c, m)
	}
}

// keepProbing starts the timer, and a probe if one is due.
func (d *diskProbe) keepProbing(c stage.Context) {
	if !d.tickedAt.IsZero() {
		return
	}
	d.tickedAt = c.Now()
	c.After(probing.Tick, &probeTick{})
	if d.prober.StartProbe() {
		files, began := c.FS(), c.Now()
		c.Offload(probeCost, func() any { return &probeEnded{began, writeProbe(files)} })
	}
}

// recordProbe counts a probe on a full disk too, or a probation there could never end.
func (d *diskProbe) recordProbe(c stage.Context, m *probeEnded) {
	if m.err != nil && !errors.Is(m.err, vfs.ErrDiskFull) {
		d.prober.ProbeFailed()
		return
	}
	d.prober.ProbeEnded(c.Now().Sub(m.began), syncedBytes(c)+vfs.DeviceReads(c.FS()))
}

// syncedBytes returns the size of the appends that this node has made durable.
func syncedBytes(c stage.Context) int64 {
	if disk, ok := c.Published(message.DiskAt(c.Self().Node)).(message.SyncCounter); ok {
		return disk.SyncedBytes()
	}
	return 0
}

// sendDiskReport sends a report to this node's controller and to the quorum's leader. While the
// disk hangs, this node may not learn of a new leader, so all controllers get it.
func sendDiskReport(c stage.Context, img *image.Image, r *message.DiskReport) {
	for b := range img.Brokers() {
		if b.ID == c.Self().Node || b.ID == img.Leader || r.Waiting >= time.Second {
			c.Send(message.ControllerAt(b.ID), r)
		}
	}
}

// writeProbe overwrites a file and syncs it. Unlike an append, that does not wait for the file
// system's journal, and so for the data of other files.
func writeProbe(files vfs.FS) error {
	f, err := files.Open(probeFile)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = files.Create(probeFile)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteAt(make([]byte, probeBytes), 0)
	return errors.Join(err, f.Sync(), f.Close())
}
