package broker

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// While the disk is full, up to fullDiskPortion replicas are swept in each fullDiskInterval.
const (
	fullDiskInterval = time.Second
	fullDiskPortion  = 200
)

// fullDisk sweeps the replicas continuously while the disk refuses records, so that space is freed
// without a wait for log.retention.check.interval.ms. It has no timer at other times.
type fullDisk struct {
	sweeping bool
	// isRefusing is set from the warning that records are refused until the disk has room.
	isRefusing bool
	// isRoundDue is set if the disk has become short, or was full when the last round began.
	isRoundDue bool
	// next is the position among this node's replicas at which the next portion begins.
	next int
}

// fullDiskDue is a message to self: measure the disk, or act on the measurement.
type fullDiskDue struct{ isMeasured bool }

// begin starts the sweeps if the disk is full.
func (f *fullDisk) begin(c stage.Context) {
	s := vfs.SpaceOf(c.FS()).State()
	if f.isRefusing || !s.Full {
		return
	}
	f.isRefusing = true
	c.Log().Warn("records refused: the disk has reached its reserve; delete a topic, lower a retention or enlarge it",
		"free", s.Free, "reserve", s.Reserve)
	f.sweepOnce(c)
}

// sweepOnce has every replica swept at least once. A short disk ends the holds of retention, which
// frees space before any record is refused.
func (f *fullDisk) sweepOnce(c stage.Context) {
	f.isRoundDue = true
	if !f.sweeping {
		f.sweeping = true
		c.Send(c.Self(), &fullDiskDue{isMeasured: true})
	}
}

// advance takes the next step. One more round follows when there is room again, because the first
// replica that frees something may have made just enough.
func (f *fullDisk) advance(c stage.Context, img *image.Image, m *fullDiskDue) {
	switch space := vfs.SpaceOf(c.FS()); {
	case !m.isMeasured:
		c.Offload(cleanupCost, func() any {
			space.Measure()
			return &fullDiskDue{isMeasured: true}
		})
	case space.Full() || f.next > 0 || f.isRoundDue:
		if f.next == 0 {
			f.isRoundDue = space.Full()
		}
		f.sweepPortion(c, img)
		c.After(fullDiskInterval, &fullDiskDue{})
	default:
		if f.isRefusing {
			c.Log().Info("records accepted again: the disk has room", "free", space.State().Free)
		}
		*f = fullDisk{}
	}
}

func (f *fullDisk) sweepPortion(c stage.Context, img *image.Image) {
	self, position := c.Self().Node, 0
	for t := range img.StoredTopics() {
		for i := range t.Partitions {
			if !t.Partitions[i].IsReplica(self) {
				continue
			}
			if position == f.next+fullDiskPortion {
				f.next = position
				return
			}
			if position >= f.next {
				c.Send(message.PartitionAt(self, t.PartitionID(int32(i))), &message.Sweep{ForSpace: true})
			}
			position++
		}
	}
	f.next = 0
}
