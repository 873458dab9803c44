package broker

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// sweepDue is a message to self: send Sweep to another portion of this node's replicas.
type sweepDue struct{ portion int64 }

const (
	portionsMax        = 60
	portionIntervalMin = 100 * time.Millisecond // between two portions
	// congestedPause stretches the time between two portions while the disk is congested. Each sweep
	// reads and deletes files, so 2,000 of them can make a small disk look as if it hung.
	congestedPause = 8
)

// portions returns the number of parts of one round, so that not all logs are opened at once.
func (b *Broker) portions() int64 {
	return max(1, min(portionsMax, int64(b.sweepInterval()/portionIntervalMin)))
}

// sweepInterval returns how long one round takes.
func (b *Broker) sweepInterval() time.Duration {
	return max(time.Millisecond, b.layers.Millis("log.retention.check.interval.ms"))
}

// scheduleSweep schedules the first round for after the start, when clients have reconnected.
func (b *Broker) scheduleSweep(c stage.Context) {
	c.After(b.layers.Millis("log.initial.task.delay.ms"), &sweepDue{})
	b.fullDisk.begin(c)
}

// sweep sends Sweep to one portion of this node's replicas and schedules the next portion.
func (b *Broker) sweep(c stage.Context, m *sweepDue) {
	self, portions := c.Self().Node, b.portions()
	untilNext := m.portion % portions
	for t := range b.image.StoredTopics() {
		if b.topics[t.ID] == nil {
			continue
		}
		for i := range t.Partitions {
			if !t.Partitions[i].IsReplica(self) {
				continue
			}
			if untilNext == 0 {
				untilNext = portions
				c.Send(message.PartitionAt(self, t.PartitionID(int32(i))), &message.Sweep{})
			}
			untilNext--
		}
	}
	pause := b.sweepInterval() / time.Duration(portions)
	if b.diskProbe.prober.IsCongested() {
		pause *= congestedPause
	}
	c.After(pause, &sweepDue{(m.portion + 1) % portions})
}
