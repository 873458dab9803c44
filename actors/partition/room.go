package partition

import (
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// fullDiskDirtyRatio is the dirty ratio from which a log on a full disk is compacted. It would not
// reach a higher one without appends.
const fullDiskDirtyRatio = 0.1

// appendClass returns how much of a nearly full disk a batch may take.
func appendClass(r *replica.Replica, b record.Batch, reserveTopics []string) vfs.Class {
	switch l := r.Leadership(); {
	case l.Internal, l.TopicName == message.SchemasTopic, slices.Contains(reserveTopics, l.TopicName):
		return vfs.State
	case b.Attributes().Has(record.Control):
		return vfs.State
	case r.Leads():
		return vfs.Records
	case r.LeaderAwaits(b.LeaderEpoch()):
		return vfs.Compaction // the lowest class that may use the ballast
	}
	return vfs.Replication
}

// admitMove refuses the records of a replica that is being moved to a full disk. The reserve is
// needed by the replicas that are there already.
func (l localLog) admitMove(c stage.Context) error {
	if !l.DiskFull() || nodeImage(c) == nil {
		return nil
	}
	self := c.Self().Node
	if _, p := nodeImage(c).Partition(l.carried.ID); p != nil && slices.Contains(p.Adding, self) && !p.InSync(self) {
		return vfs.ErrReserved
	}
	return nil
}

// pollForRoom asks the followers whether they have the room that this leader lacks. It reports
// false if the cause is another.
func (a *activity) pollForRoom(c stage.Context, l localLog, cause error) bool {
	if !l.open || !errors.Is(cause, vfs.ErrDiskFull) {
		return false
	}
	if a.roomPoll == nil {
		a.roomPoll = new(replica.RoomPoll)
	}
	for _, node := range a.roomPoll.Begin(l.leadership, c.Now()) {
		c.Send(message.PartitionAt(node, l.carried.ID), &message.DiskRoom{LeaderEpoch: l.leadership.LeaderEpoch})
	}
	return true
}

// roomVerdict answers a leader's poll, or counts an answer to this replica's own.
func roomVerdict(c stage.Context, poll *replica.RoomPoll, r *replica.Replica,
	m *message.DiskRoom) (handsOver, decided bool) {
	from := c.Caller().Address
	if !m.IsAnswer {
		hasRoom := vfs.SpaceOf(c.FS()).HasRoom()
		c.Send(from, &message.DiskRoom{LeaderEpoch: m.LeaderEpoch, IsAnswer: true, HasRoom: hasRoom})
		return false, false
	}
	verdict, decided := poll.Answered(from.Node, m)
	if !decided || r.CheckFollower(from.Node, m.LeaderEpoch) != message.OK {
		return false, false
	}
	if !verdict.HandsOver {
		return false, true
	}
	r.PassOver(verdict.Full)
	return true, true
}

// hurry has a log compacted without waiting for a full segment, if its disk or budget is full.
func (k *compaction) hurry(c stage.Context, l localLog, disk *commits) error {
	if !l.open || !k.compacts(l.leadership) || k.pass != nil {
		return nil
	}
	switch rolled, err := l.rollEarly(); {
	case rolled:
		disk.commit(c, l, nil, message.Trace{})
	case err != nil && !l.CanRetry(err):
		return err
	}
	if !k.checkScheduled || l.SealedCount() != k.sealedAtCheck {
		k.check(c, l)
	}
	return nil
}

// resumesAtSavedWatermark detects a deadlock after a restart. Full followers cannot copy the
// leader's last records, so it gets no high watermark, and without one nobody deletes anything.
func (l localLog) resumesAtSavedWatermark(r *replica.Replica) bool {
	if !l.open || l.leadership.Internal || r.HighWatermark() >= 0 || l.carried.committed < l.Start() {
		return false
	}
	// Clients get no latest offset below the start of the epoch, so it cannot seem to fall.
	return epochStart(logHistory{l.Log, l.leadership.Tier}, l.leadership.LeaderEpoch) >= l.End()
}

// sweepForSpace frees at once what retention and compaction would free later.
func (p *Partition) sweepForSpace(c stage.Context) {
	if p.localLog().resumesAtSavedWatermark(&p.replica) {
		p.applyEffects(c, p.replica.ResumeAt(p.carried.committed))
	}
	if !vfs.SpaceOf(c.FS()).Full() {
		p.letterRoom.diskHasRoom()
	}
	p.sweep(c)
	p.closeRemoved(c) // also if other replicas have just made some room
	if p.holding == nil {
		deleteReplacedFiles(c, p.log)
	}
	if err := p.compaction.hurry(c, p.localLog(), &p.commits); err != nil {
		p.fail(c, err)
	}
}

// cleanableRatio returns the dirty ratio above which the log is compacted. A ratio of 1 stands for
// never, also on a full disk.
func (l localLog) cleanableRatio() float64 {
	ratio := l.leadership.Config.MinCleanableDirtyRatio
	switch {
	case ratio < 1 && l.DiskFull():
		return min(ratio, fullDiskDirtyRatio)
	case ratio < 1 && l.leadership.Config.FullBudget != "": // tombstones are small
		return 0
	}
	return ratio
}

// closeRemoved gives the space of deleted segments back, unless a backup may be reading them.
func (a *activity) closeRemoved(c stage.Context) {
	if a.holding != nil {
		return
	}
	if err := a.log.CloseRemoved(); err != nil {
		c.Log().Error("log not closed cleanly", "err", err)
	}
}
