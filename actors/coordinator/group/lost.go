package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// A damaged range of the log may have had any offset of any group, and a group without offsets
// looks just like a new one. So for a while, a member starts at the beginning of each partition
// in which its group has no offset. It repeats records instead of skipping them.

// DamageSkipped is part of brain.DamageFollower.
func (g *Groups) DamageSkipped(now time.Time) { g.offsets.doubtedUntil = now.Add(g.settings.Retention) }

// startLost stores the starts of those partitions of a request whose offsets may be lost.
func (k *committedOffsets) startLost(now time.Time, m *message.FetchOffsets) {
	o := k.byName[m.Group]
	if o == nil || !now.Before(k.doubtedUntil) {
		return
	}
	reader := offsetReader{committedOffsets: k, group: o, request: m}
	for _, wanted := range m.Topics {
		t := k.image.Topic(wanted.Topic)
		for _, p := range wanted.Partitions {
			_, isKnown := o.offsets[wanted.Topic][p]
			if t != nil && !isKnown && reader.tenure(t.Name, p) != 0 {
				k.storeStart(now, o, t, message.ReadPosition{Partition: t.PartitionID(p)}, youngPartition)
			}
		}
	}
}
