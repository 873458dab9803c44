package partition

import (
	"fmt"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/log"
)

// filesRemoved is the result of deleting the files off the actor.
type filesRemoved struct{ err error }

// removeCost is the expected duration of deleting a partition's files.
const removeCost = time.Millisecond

// deleteReplica refuses all requests and deletes the replica. It waits for appends whose bytes a
// commit may still be reading, and for files that are being opened.
func (p *Partition) deleteReplica(c stage.Context, m *message.DeleteReplica) {
	if m.Reassigned && p.phase == open && !p.setAside.deletes && p.tierLog().hasOnlyCopy(c, &p.replica) {
		c.Send(c.Self(), &message.SetAsideReplica{})
		return
	}
	before := p.phase
	p.prioritizeRecovery(c)
	p.compaction.cancel(c, p.localLog())
	p.phase = deleting
	p.reassigned = m.Reassigned
	p.tiers.end(c)
	p.refuseWaiting(c, message.UnknownTopicOrPartition)
	if before == closed || before == open || before == shortage {
		p.deleteOnceSynced(c)
	}
}

// deleteOnceSynced deletes the files when the disk has answered the last commit.
func (p *Partition) deleteOnceSynced(c stage.Context) {
	if p.commits.failure != nil {
		if !p.compaction.stepRunning {
			p.deleteFilesLater(c, p.commits.failure)
		}
		return
	}
	if (p.log != nil || p.journalCleared) && p.commits.pending() || p.compaction.stepRunning {
		return
	}
	p.refuseAppended(c, message.UnknownTopicOrPartition)
	p.deleteFiles(c)
}

// deleteFiles deletes the files. The disk may still be using them: syncing a deleted file is no
// error. If the replica may come back to this node, the journal first records that the log is
// empty. Otherwise its old entries would be replayed over the next log.
func (p *Partition) deleteFiles(c stage.Context) {
	c.Publish(nil)
	if p.reassigned && !p.journalCleared {
		p.journalCleared = true
		p.commits.send(c, p.localLog(), &message.Commit{Truncate: true})
		return
	}
	p.closeRetired(c)
	l, files, path := p.log, c.FS(), p.carried.ID.Dir()
	p.log = nil
	c.Send(p.carried.Disk, &message.PartitionDeleted{Partition: p.carried.ID})
	c.Offload(removeCost, func() any {
		if l != nil {
			return &filesRemoved{l.Remove()}
		}
		return &filesRemoved{files.RemoveAll(path)}
	})
}

// deleteFilesLater keeps the files until the disk can record their deletion. It starts a new
// incarnation, because the disk ignores the present one after the failure.
func (p *Partition) deleteFilesLater(c stage.Context, err error) {
	c.Log().Warn("files of a reassigned replica kept until the disk has room", "err", err)
	c.Publish(nil)
	p.closeDeleted(c)
	p.journalCleared = false
	p.phase = shortage
	p.commits.newIncarnation(c, p.carried)
	c.After(diskFullRetryDelay, &retryOpen{})
}

// closeDeleted closes the files of a replica that is being deleted.
func (p *Partition) closeDeleted(c stage.Context) {
	p.refuseAppended(c, message.UnknownTopicOrPartition)
	p.closeRetired(c)
	if p.log == nil {
		return
	}
	if err := p.log.Close(); err != nil {
		c.Log().Error("log not closed cleanly", "err", err)
	}
	p.log = nil
}

// filesRemoved ends this actor. Files that could not be deleted are found again at the next start.
func (p *Partition) filesRemoved(c stage.Context, m *filesRemoved) {
	if m.err != nil {
		c.Log().Error("files of a deleted partition not deleted; the next start finds them again", "err", m.err)
	}
	c.Stop(c.Self())
}

// stop closes everything in order, so that the next start has nothing to read. Pending appends,
// whose bytes a commit may still be reading, get a Down from the stage.
func (p *Partition) stop(c stage.Context) {
	p.refuseWaiting(c, message.NotLeaderOrFollower)
	p.fetcher = fetcher{}
	p.fetchBuffers = fetchBuffers{} // they leave the ledger
	p.closeRetired(c)
	p.abandonOpening(c)
	p.compaction.abandon()
	if p.log == nil || p.phase == deleting {
		return
	}
	c.Publish(nil)
	if p.phase == open {
		p.commits.flush(c, p.localLog())
	}
	if err := p.detachLog(c).Close(); err != nil {
		c.Log().Error("log not closed cleanly", "err", err)
	}
}

// detachLog returns the log to be closed, and keeps what the next opening needs.
func (p *Partition) detachLog(c stage.Context) *log.Log {
	if p.producers.bytesSinceSnapshot >= snapshotMinBytes { // the next opening would have much to read
		p.producers.save(c, p.localLog())
	}
	p.recovered = message.Recovered{RecoveryPoint: p.replica.SyncedEnd(), LogStart: p.log.Start()}
	p.retention.setSweepDue(c, p.localLog())
	l := p.log
	p.log = nil
	p.phase = closed
	p.producers.Clear()
	return l
}

// abandonOpening has a log closed that is still being opened.
func (p *Partition) abandonOpening(c stage.Context) {
	if p.handover == nil {
		return
	}
	p.openTurn.end(c, p.carried)
	if err := p.handover.Abandon(); err != nil {
		c.Log().Error("log not closed cleanly", "err", err)
	}
	p.handover = nil
}

// fail ends this instance. The stage starts another one, which begins with what is on disk. Pending
// appends, whose bytes a commit may still be reading, get a Down from the stage.
func (p *Partition) fail(c stage.Context, err error) {
	p.refuseWaiting(c, message.KafkaStorageError)
	p.carried.memory.count(c.Self().Node, nil, 0)
	p.carried.producers.set(c, 0)
	p.carried.countScan(c, 0)
	c.Publish(nil) // the files are closed now: readers wait for the next instance's view
	p.closeRetired(c)
	p.abandonOpening(c)
	p.compaction.abandon()
	if p.log != nil {
		if closing := p.log.Close(); closing != nil {
			err = fmt.Errorf("%w (and closing: %w)", err, closing)
		}
	}
	c.Fail(err)
}

// refuseWaiting answers all waiting requests with an error code, except for pending appends.
func (p *Partition) refuseWaiting(c stage.Context, code message.Code) {
	p.watchers.refuse(c, code)
	p.followers.refuse(c, &p.replica, code)
	p.refuseAllHeld(c, code)
	p.endHolds(c, code)
	p.answerUnwritten(c)
	for _, r := range p.waitingRequests {
		p.refuse(c, r, code)
	}
	p.waitingRequests = nil
}

// refuseAppended refuses the appends that are in the log but may never be committed. The journal
// must no longer be reading their bytes.
func (p *Partition) refuseAppended(c stage.Context, code message.Code) {
	p.deletions.answer(c, code, -1)
	p.deletions = nil
	for _, q := range p.acks.queues() {
		p.answerUpTo(c, q, math.MaxInt64, code)
	}
}

// refuse answers a request with an error code, in the type of answer that it expects.
func (p *Partition) refuse(c stage.Context, r request, code message.Code) {
	switch m := r.message.(type) {
	case *message.Append:
		p.carried.refused.Note(m.Batch, code, "the partition is not served here now", c.Now())
		refusal := p.appendError(code, "the partition is not served here now")
		if p.phase == shortage && code == message.KafkaStorageError {
			p.refuseUnwritten(c, r.from, refusal)
			return
		}
		c.Answer(r.from, refusal)
	case *message.RestoreBatches, *message.MirrorBatches:
		c.Answer(r.from, p.appendError(code, "the partition is not served here now"))
	case *message.WatchLog:
		c.Answer(r.from, &message.LogChanged{Code: code})
	case *message.DeleteRecords:
		c.Answer(r.from, &message.RecordsDeleted{Code: code, LowWatermark: -1})
	case *message.DescribeProducers:
		c.Answer(r.from, &message.ProducersDescribed{Code: code})
	case *message.WriteTxnMarker:
		c.Answer(r.from, txnMarkerFailed(code, "the partition is not served here now"))
	case *message.FindEpochStart:
		c.Answer(r.from, &message.EpochStartFound{Code: code})
	case *message.RepairFetch:
		c.Answer(r.from, &message.RepairFetched{Code: code})
	case *message.RefillFetch:
		c.Answer(r.from, &message.RefillFetched{Code: code})
	case *message.ReplicaFetch:
		c.Answer(r.from, p.replica.EmptyFetched(code, -1))
	case *message.ReplicaFetched:
		p.fetcher.ended(c, 0) // a leader that sends ahead would not send these records again
		bufpool.Put(m.PooledBuffer)
	}
}
