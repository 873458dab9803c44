package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
)

// fullDiskCheckWait is how long a full disk waits for the store before it deletes without a check.
const fullDiskCheckWait = 10 * time.Second

// objectCheck keeps local retention from deleting the records of a lost object, if this log has all
// of them and so can upload it again. The sweep waits in the queueGate.
//
//	Sweep ─▶ CheckObjects ─▶ uploader ─▶ ObjectsChecked ─▶ Sweep again
//
// While the store fails, only a full disk deletes, and only if it knows of no lost object.
type objectCheck struct {
	// isLost is set if the last check that the store has answered has found a lost object.
	isLost bool
}

// limitRetention returns the part of the disk's retention that may be applied now. waits is set if
// the sweep is repeated with an answer.
func (k *objectCheck) limitRetention(
	c stage.Context, l localLog, g *queueGate, old log.Retention,
) (_ log.Retention, waits bool) {
	tier := l.leadership.Tier
	if !tier.HasRecords() {
		return old, false
	}
	first := max(l.Start(), tier.Start)
	allBelow := func(end int64) log.Retention { return log.Retention{Age: -1, Bytes: 0, Below: min(end, old.Below)} }
	expired, err := l.ExpiredSegments(old, c.Now())
	if err != nil {
		c.Log().Warn("old segments not deleted; the next sweep tries again",
			"topic", l.leadership.TopicName, "err", err)
		return allBelow(first), false
	}
	if len(expired) == 0 || expired[len(expired)-1].End <= first {
		return old, false
	}
	end := expired[len(expired)-1].End
	_, isAnswered := g.permit(forObjects)
	isStoreFailing := isAnswered
	if !isAnswered {
		sentAt := g.askForSweep(c, forObjects, message.UploaderAt(c.Self().Node),
			&message.CheckObjects{Partition: l.carried.ID, Tier: tier, From: first, Below: end}, prepareTierTimeout)
		isStoreFailing = c.Now().Sub(sentAt) >= fullDiskCheckWait
	} else if m := g.granted.checked; m != nil && m.Err == nil {
		k.noteAnswer(c, l, m)
		return allBelow(min(m.Below, end)), false
	}
	if isStoreFailing && l.DiskFull() && !k.isLost {
		return old, !isAnswered
	}
	return allBelow(first), !isAnswered
}

func (k *objectCheck) noteAnswer(c stage.Context, l localLog, m *message.ObjectsChecked) {
	if m.IsLost && !k.isLost {
		c.Log().Warn("uploaded records stay on disk: their object is lost",
			"topic", l.leadership.TopicName, "partition", l.carried.ID.Index, "offset", m.Below)
	}
	k.isLost = m.IsLost
}
