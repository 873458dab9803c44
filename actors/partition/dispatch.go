package partition

import (
	"cmp"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// dispatch passes every message to its handler.
func (p *Partition) dispatch(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started:
		p.start(c)
	case *message.Recovered:
		p.recoveryReceived(c, m)
	case *message.OpenLog:
		p.openTurn.begin(c, p.carried)
	case *openedLog:
		p.logOpened(c, m)
	case *message.SaveSnapshot:
		p.carried.scanBytes = -1 // the broker actor has taken the entry, so it is set again
		p.producers.stage(c, p.localLog(), &p.commits, c.Caller())
	case *snapshotSynced:
		p.producers.synced(c, p.localLog(), m)
	case *message.Append, *message.WatchLog, *message.DeleteRecords, *message.DescribeProducers, *message.Sweep,
		*message.ReplicaFetch, *message.FollowerDiskFull, *message.RepairFetch, *message.WriteTxnMarker,
		*message.RestoreBatches, *message.MirrorBatches, *abortMirrored, *message.RefillFetch:
		p.handleRequest(c, request{c.Caller(), m})
	case *message.FindEpochStart, *message.ReadHighWatermark, *message.ReadLogStart, *message.DescribeFollowers:
		p.receiveQuery(c)
	case *message.AppendRefused:
		p.carried.refused.Note(m.Header, m.Code, cmp.Or(m.Message, refusalReasons[m.Code]), c.Now())
	case *evictProducers:
		if p.phase == open {
			p.producers.limit(p.localLog(), &p.replica).evict(c, m.Allowance)
		}
	case *message.TxnVerified, *message.CoordinatorInactive, *retryVerifyTxn, *message.TxnOutcomeFound,
		*message.TxnMarkerWritten, *retryDoubtfulTxn:
		p.receiveVerification(c)
	case *message.UnwatchLog:
		p.unwatchLog(c, c.Caller().Address)
	case *notifyNextWatchers:
		p.notifyNextWatchers(c)
	case *message.Synced:
		p.synced(c, m)
	case *message.SyncFailed:
		p.syncFailed(c, m)
	case *advanceHighWatermark:
		p.advanceHighWatermark(c)
	case *message.ReplicaFetched, *followerRead, *message.QuotaGranted, *retryQuota, *refetch, *updateFollowers,
		*resumeSending, *message.AwaitStreamIndex, *message.LeaderIdle, *message.WakeFollower, *retryWake:
		p.receiveReplication(c)
	case *setAsideDone:
		p.setAsideDone(c, m)
	case *retrySetAside:
		p.truncateOnceSetAside(c)
	case *message.SetAsideReplica:
		c.After(diskFullRetryDelay, m) // until the replica has ended
		p.handleRequest(c, request{message: m})
	case *message.WatermarkLowered:
		p.watermarkLowered(c)
	case *truncatedLog:
		p.logTruncated(c, m)
	case *repairRead, *message.RepairFetched, *logview.Damaged, *scrubbed, *retryRepair, *checkDamage, *logProved,
		*damagedCopyDeleted, *refillRead, *message.RefillFetched, *forgetDamagedFollowers:
		p.receiveRepair(c)
	case *checkISR, *message.NodeUnreachable, *message.PartitionsAltered, *successorMissing, *patienceOver,
		*message.DiskRoom:
		p.receiveISR(c)
	case *outdatedMoved:
		m.log(c, p.replica.Leadership().TopicName)
	case *checkTier, *message.TierPrepared, *message.TierCommitted, *message.RemovalPermitted, *message.ShareResult:
		p.receiveTier(c)
	case *reportElectionBase:
		m.send(c, p.replica.Leadership())
	case *message.ElectionBaseRecorded: // the metadata shows it
	case *flush:
		p.commits.flushing.Clear()
		if p.phase == open {
			p.commits.flush(c, p.localLog())
		}
	case *checkRejoin:
		p.fetcher.rejoining.Clear()
	case *retryOpen:
		p.retryOpen(c)
	case *checkDirty, *message.MessagesDeleted, *message.Compact, *stepped, *continuePass, *swapped,
		*deleteReplaced, *leftoversDeleted:
		p.receiveCompaction(c)
	case *message.HoldLog:
		p.holdLog(c, m)
	case *checkHolds:
		p.checkHolds(c)
	case *message.Leadership:
		p.setLeadership(c, m)
	case *message.DeleteReplica:
		p.deleteReplica(c, m)
	case *filesRemoved:
		p.filesRemoved(c, m)
	case *stage.Stopping:
		p.stop(c)
	case *stage.TimedOut, *stage.Down:
		stage.HandleFailure(c, p)
	default:
		c.Unhandled()
	}
}

// receiveQuery answers the requests that only read the replica's state. Of these, only the start of
// an epoch needs the open log.
func (p *Partition) receiveQuery(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.FindEpochStart:
		if m.Epoch == message.BeforeAllEpochs && m.LeaderEpoch == message.BeforeAllEpochs {
			c.Answer(c.Caller(), &message.EpochStartFound{Offset: p.knownLogStart()})
		} else {
			p.handleRequest(c, request{c.Caller(), m})
		}
	case *message.ReadHighWatermark:
		p.readHighWatermark(c)
	case *message.ReadLogStart:
		c.Answer(c.Caller(), &message.LogStartRead{Offset: p.knownLogStart()})
	case *message.DescribeFollowers:
		c.Answer(c.Caller(), &message.FollowersDescribed{Followers: p.replica.Lags(c.Now())})
	}
}

// receiveReplication dispatches the messages about copying records between replicas.
func (p *Partition) receiveReplication(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.ReplicaFetched:
		if p.fetcher.fetched(c, m) {
			p.handleRequest(c, request{message: m})
		}
	case *message.LeaderIdle, *message.WakeFollower, *retryWake:
		p.receiveRest(c)
	case *message.AwaitStreamIndex:
		if p.fetcher.request.IsAnswered(c) {
			p.fetcher.request.End()
			p.fetch(c)
		}
	case *followerRead:
		p.followerReadDone(c, m)
	case *message.QuotaGranted:
		p.quotaGranted(c, m)
	case *retryQuota:
		p.retryQuota(c, m)
	case *refetch:
		p.fetcher.refetch.Clear()
		p.fetch(c)
	case *updateFollowers:
		p.followers.update(c, p.localLog(), &p.replica)
	case *resumeSending:
		p.followers.resuming.Clear()
		if p.phase == open {
			p.serveParkedFetches(c, nil)
		}
	}
}

// receiveVerification dispatches what coordinators answer about transactions.
func (p *Partition) receiveVerification(c stage.Context) {
	if p.doubtfulTxns.answered(c) {
		return
	}
	switch m := c.Message().(type) {
	case *retryDoubtfulTxn:
		p.doubtfulTxns.retry(c, m)
	case *message.TxnVerified:
		p.releaseHeld(c, p.txnVerifications.answered(c, verifiedCode(m), m.Message))
	case *message.CoordinatorInactive:
		p.releaseHeld(c, p.txnVerifications.answered(c, m.Code, ""))
	case *retryVerifyTxn:
		p.releaseHeld(c, p.txnVerifications.retry(c, m))
	}
}

// receiveRepair dispatches the messages about damaged ranges.
func (p *Partition) receiveRepair(c stage.Context) {
	switch m := c.Message().(type) {
	case *repairRead:
		if damage := m.answer(c, p.copies.refills); damage != nil && p.phase == open {
			p.damageFound(c, *damage)
		}
	case *message.RepairFetched:
		p.repairFetched(c, m)
	case *logview.Damaged:
		p.handleRequest(c, request{message: m})
	case *checkDamage:
		p.checkDamage(c)
	case *refillRead:
		p.refill.read(c, p.localLog(), &p.commits, m)
		p.advanceRefill(c)
	case *message.RefillFetched:
		if p.refill.fetched(c, p.localLog(), &p.commits, m) {
			p.repairs.stalls = 0
		}
		p.advanceRefill(c)
	case *forgetDamagedFollowers:
		p.damagedFollowers.forget(c)
		p.damageFound(c)
	case *logProved:
		if damaged := p.proof.proved(c, p.localLog(), m); len(damaged) > 0 {
			p.damageFound(c, damaged...)
		}
	case *damagedCopyDeleted:
		if m.err != nil {
			c.Log().Warn("damaged copy of a log not deleted", "topic", p.replica.Leadership().TopicName, "err", m.err)
		}
	case *scrubbed:
		if p.repairs.scrubDone(m) && p.phase == open {
			p.damageFound(c, m.damaged...)
		}
	case *retryRepair:
		p.repairs.retry.Clear()
		p.repairs.fetch(c, p.localLog(), &p.repairRequest)
	}
}

// receiveISR dispatches what can change the in-sync set.
func (p *Partition) receiveISR(c stage.Context) {
	switch m := c.Message().(type) {
	case *checkISR:
		p.checkISR(c)
	case *message.NodeUnreachable:
		p.replica.MarkUnreachable(m.Node, c.Now())
		p.proposeISR(c)
	case *message.PartitionsAltered:
		p.isrAltered(c, m)
	case *message.DiskRoom:
		switch handsOver, decided := roomVerdict(c, p.roomPoll, &p.replica, m); {
		case handsOver:
			p.resignLeadership(c, shortageEvent, vfs.ErrDiskFull)
		case decided:
			p.answerUnwritten(c)
		}
	case *successorMissing:
		p.answerUnwritten(c)
	case *patienceOver:
		p.endPatience(c, m)
	}
}

// receiveCompaction dispatches the messages of a compaction pass.
func (p *Partition) receiveCompaction(c stage.Context) {
	switch m := c.Message().(type) {
	case *checkDirty:
		p.compaction.check(c, p.localLog())
	case *message.MessagesDeleted:
		p.compaction.messagesDeleted(c, p.localLog(), m)
	case *message.Compact:
		p.compaction.begin(c, p.localLog(), &p.producers.Producers, p.copies, m)
	case *stepped:
		if p.compaction.stepped(c, p.localLog(), m) {
			p.passCanceled(c)
		}
	case *continuePass:
		if p.compaction.resume(c, p.localLog(), m) {
			p.passCanceled(c)
		}
	case *swapped:
		p.swapped(c, m)
	case *deleteReplaced:
		deleteReplacedFiles(c, p.log)
	case *leftoversDeleted:
		if m.err != nil {
			c.Log().Warn("leftover files of compaction not deleted",
				"topic", p.replica.Leadership().TopicName, "err", m.err)
		}
	}
}
