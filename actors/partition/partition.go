// Package partition is the actor of one replica of one partition, and the only one that touches its
// log.
//
// It refuses appends to a follower and batches that are too large, out of sequence, or reserved for
// brokers. It acknowledges an append only when the append is durable under the topic's rule. It
// does not look inside batches: the Kafka listener does that. It opens no file before a request
// needs one. It reads no records for consumers, who read from the view that it publishes.
//
// A follower copies the leader's log by fetching (fetch.go), and truncates what the leader never
// had (truncate.go), after it has copied what was committed (set_aside.go). A leader serves its
// followers (followers.go, send_ahead.go), has the in-sync set changed (isr.go), and gives way to a
// longer log if its own may be an older copy (compare.go). The followers of an idle partition rest
// (rest.go), and a replica with nothing to do becomes dormant (dormant.go).
//
// Work with a state of its own has a type of its own: commits, logProducers, fetcher, followers,
// truncation, setAside, retention, deletions, compaction, holding, tiers, repairs, quotas and the
// two for transactions. These know nothing of the Partition, which carries out what concerns all of
// it. Package removal decides what any of them may remove.
//
// A part's request is a pendingAsk, which has the handler of its failure. State that ends with a
// leader epoch belongs in epochState (epoch.go).
package partition

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Partition is one replica of one partition. Most partitions are idle, so an idle one is this
// struct without its activity.
//
//	Append ─▶ producers ─▶ log ─▶ replica ─▶ Commit ─▶ disk ─▶ Synced ─▶ replica ─▶ view, answers
type Partition struct {
	// carried is what the instances of this actor hand on to each other.
	carried *carried

	phase phase
	// recovered is what is known about the log while it is closed.
	recovered message.Recovered
	// reopened: this instance has had the log open before.
	reopened bool
	// replica knows the leader, the in-sync set and what is committed.
	replica replica.Replica
	// commits has the disk make the log durable.
	commits commits
	// repairs has the damaged parts of the log.
	repairs repairs
	// retention deletes old segments.
	retention retention

	// activity is nil while the replica is dormant.
	*activity
}

// activity is the state that a replica needs only while it has something to do. Its zero value is
// that of a replica with a closed log for which nothing waits.
type activity struct {
	// waking holds requests while a replica that was dormant gets its leadership record.
	waking waking
	// recoverRequest asks the disk what it knows about the log.
	recoverRequest pendingAsk
	// waitingRequests arrived before the log was open or compared. They are served in their order.
	waitingRequests []request

	// log is nil unless the phase is open, truncating or deleting.
	log *log.Log
	// handover takes the log while it is being opened or truncated off the actor; else nil.
	handover *log.Handover
	// openTurn waits for the node's turn to open the log.
	openTurn openTurn
	// retired is closed at the next sweep. Until then its views may be in use.
	retired *log.Log
	// usedSinceSweep: the log was written or watched since the last sweep, and stays open.
	usedSinceSweep bool
	// producers knows the last batches and the open transactions of each idempotent producer.
	producers logProducers

	epochState
	// fetchBuffers has the fetched batches that the disk may still be reading.
	fetchBuffers fetchBuffers
	// followers is the state of this leader towards its followers.
	followers followers
	// serveQuota awaits replication quota if this leader is throttled.
	serveQuota quotaRequest
	// compaction is the compaction pass of this log, and when the next one is due.
	compaction compaction
	// holding keeps records for backups; nil: none is reading.
	holding *holding
	// queues keeps records for share groups.
	queues queueGate
	// truncation is what the phase truncating will do.
	truncation truncation
	// setAside copies committed records before they are truncated.
	setAside setAside
	// refill replaces damaged segments of a replica that stays in sync.
	refill refill
	// damagedFollowers get no readers from this leader.
	damagedFollowers damagedFollowers
	// tiers is the state of this leader towards the object store.
	tiers tiers

	// acks has the appends that wait for an answer. It is the purgatory of produce requests.
	acks pendingAcks
	// roomPoll asks followers for disk space; nil if this leader has never lacked any.
	roomPoll *replica.RoomPoll
	// letterRoom admits dead letters to a full disk.
	letterRoom letterRoom
	// deletions are the DeleteRecords that wait for this node's disk or for followers.
	deletions deletions
	// watchers are the connections that wait for a change of the view.
	watchers watcherQueue
	// notifying: a notifyNextWatchers is in the mailbox.
	notifying bool
	// published are the bounds of the last view, and viewPublished is set when readers have that
	// view.
	published     logview.Bounds
	viewPublished bool
	// recoveryPrioritized: the disk knows that a request waits for the log.
	recoveryPrioritized bool
	// advanceScheduled: an advanceHighWatermark is in the mailbox.
	advanceScheduled bool
	// reassigned: this replica is being deleted, and the partition may come back to this node.
	reassigned bool
	// journalCleared: the disk was asked to replay nothing of the journal for this partition.
	journalCleared bool
}

// phase is a stage in the life of a replica.
type phase uint8

const (
	starting phase = iota // the disk has not answered what it knows about the log
	closed                // no request needs the log
	opening               // the log is being opened off the actor
	shortage              // opening failed for lack of disk space, descriptors or memory
	open
	truncating // the log contradicts the leader's, and is not used until it is truncated
	deleting   // the topic is deleted, or the replica was moved to another node
)

// request is a request that needs the log.
type request struct {
	from    stage.Caller
	message any
}

// Messages of the partition to itself.
type (
	advanceHighWatermark struct{} // a burst of appends is in the page cache
	flush                struct{} // flush.ms has passed, or the delay after a snapshot
	retryOpen            struct{} // the shortage may be over
	refetch              struct{} // the leader may answer now
	updateFollowers      struct{} // followers do not know the high watermark yet
	resumeSending        struct{} // the pause in sending ahead is over
	checkISR             struct{} // a replica in the ISR may lag
	retryRepair          struct{} // another replica may have what is damaged here
)

// Receive handles one message.
func (p *Partition) Receive(c stage.Context) {
	if p.activity == nil {
		if !needsWaking(c, &p.retention, p.carried) {
			return
		}
		p.activity = new(activity)
	}
	if p.carried.dormant {
		p.carried.dormant = false
		p.waking.begin(c)
	}
	if p.waking.request != 0 && p.waking.intercept(c, p) {
		return
	}
	if len(p.queues.asks) > 0 && p.queues.intercept(c, p.replica.Leadership().LeaderEpoch, p) {
		return
	}
	p.dispatch(c)
	if p.phase == open && p.log.HasDamagedCopy() && p.replica.InSync() && p.replica.HasCaughtUp() {
		p.localLog().deleteDamagedCopy(c)
	}
	if p.phase == open && p.replica.Leadership().Mirror != nil && p.setAside.outdated.mayExist() {
		p.setAside.outdated.applyFate(c, p.localLog(), p.replica.HighWatermark())
	}
	if p.carried.unproven {
		p.advanceComparison(c)
	}
	p.carried.memory.count(c.Self().Node, p.followers.fetches, p.fetchBuffers.bytes)
	scanBytes := int64(0)
	if p.phase == open {
		scanBytes = p.producers.advanceSnapshot(c, localLog{Log: p.log, carried: p.carried}, &p.replica)
	}
	p.carried.countScan(c, scanBytes)
	switch account := &p.carried.producers; {
	case p.phase != open:
		account.set(c, 0)
	case account.needsRecount(c, p.producers.Len()):
		p.producers.limit(p.localLog(), &p.replica).recount(c)
	}
	switch {
	case !p.carried.Rests:
	case p.phase == open:
		p.waker.wake(c, &p.replica, &p.carried.Options)
	case p.phase == closed:
		p.becomeDormant(c)
	}
}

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
	case *message.FindEpochStart:
		p.epochStartRequested(c, m)
	case *message.AppendRefused:
		p.carried.refused.Note(m.Header, m.Code, cmp.Or(m.Message, refusalReasons[m.Code]), c.Now())
	case *evictProducers:
		if p.phase == open {
			p.producers.limit(p.localLog(), &p.replica).evict(c, m.Allowance)
		}
	case *message.ReadHighWatermark:
		p.readHighWatermark(c)
	case *message.ReadLogStart:
		c.Answer(c.Caller(), &message.LogStartRead{Offset: p.knownLogStart()})
	case *message.DescribeFollowers:
		c.Answer(c.Caller(), &message.FollowersDescribed{Followers: p.replica.Lags(c.Now())})
	case *message.TxnVerified, *message.CoordinatorInactive, *retryVerifyTxn, *message.TxnOutcomeFound, *message.TxnMarkerWritten, *retryDoubtfulTxn:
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
	case *message.ReplicaFetched, *followerRead, *message.QuotaGranted, *retryQuota, *refetch, *updateFollowers, *resumeSending, *message.AwaitStreamIndex,
		*message.LeaderIdle, *message.WakeFollower, *retryWake:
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
	case *retryOpen:
		p.retryOpen(c)
	case *checkDirty, *message.MessagesDeleted, *message.Compact, *stepped, *continuePass, *swapped, *deleteReplaced, *leftoversDeleted:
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
			c.Log().Warn("leftover files of compaction not deleted", "topic", p.replica.Leadership().TopicName, "err", m.err)
		}
	}
}

// handleRequest serves a request now, or opens the log first and serves it then.
func (p *Partition) handleRequest(c stage.Context, r request) {
	switch m := r.message.(type) {
	case *message.Sweep:
		p.closeRetired(c)
		p.carried.refused.Expire(c.Now())
	case *message.ReplicaFetch:
		if code := p.replica.CheckFollower(r.from.Address.Node, m.LeaderEpoch); code != message.OK {
			p.refuse(c, r, code)
			return
		}
	case *message.FollowerDiskFull:
		p.followerDiskFull(c, r.from.Address.Node, m)
		return
	}
	switch p.phase {
	case open:
		if p.awaitsComparison(r) {
			p.waitingRequests = append(p.waitingRequests, r)
			return
		}
		p.serveRequest(c, r)
	case deleting:
		p.refuse(c, r, message.UnknownTopicOrPartition)
	case shortage:
		p.refuse(c, r, message.KafkaStorageError)
	case closed:
		if p.worthOpening(c, r) {
			p.waitingRequests = append(p.waitingRequests, r)
			p.openLog(c)
		}
	default:
		p.waitingRequests = append(p.waitingRequests, r)
		p.prioritizeRecovery(c)
	}
}

// serveRequest dispatches the requests that need an open log.
func (p *Partition) serveRequest(c stage.Context, r request) {
	switch m := r.message.(type) {
	case *message.Append:
		p.usedSinceSweep = true
		p.append(c, r.from, m)
	case *message.RestoreBatches:
		p.usedSinceSweep = true
		copyLeader{p}.restoreBatches(c, r.from, m)
	case *message.MirrorBatches:
		p.usedSinceSweep = true
		copyLeader{p}.appendMirrored(c, r.from, m)
	case *abortMirrored:
		copyLeader{p}.abortOpen(c)
	case *message.WriteTxnMarker:
		p.usedSinceSweep = true
		p.writeTxnMarker(c, r.from, m)
	case *message.WatchLog:
		p.usedSinceSweep = true
		p.watchLog(c, r.from, m)
	case *message.DeleteRecords:
		if m.OfMirror != p.replica.Leadership().Mirrored {
			p.refuse(c, r, message.PolicyViolation)
			return
		}
		wanted := deletion{target: m.Offset, from: r.from}
		if d, ok := p.queues.limitTrim(c, p.localLog(), p.replica.Leads(), wanted); ok {
			p.deleteRecords(c, d.from, d.target)
		}
	case *message.DescribeProducers:
		p.describeProducers(c, r.from)
	case *message.FindEpochStart:
		p.findEpochStart(c, r.from, m)
	case *message.ReplicaFetch:
		p.serveFetch(c, r.from, m)
	case *message.ReplicaFetched:
		p.takeFetched(c, m)
	case *message.RepairFetch:
		p.serveRepair(c, r.from, m)
	case *message.RefillFetch:
		p.usedSinceSweep = true
		p.copies.refills.serveRefill(c, p.localLog(), r.from, m)
	case *message.SetAsideReplica:
		p.setAsideAndDelete(c, m)
	case *logview.Damaged: // a reader has found it
		p.damageFound(c, *m)
	case *message.Sweep:
		if m.ForSpace {
			p.sweepForSpace(c)
		} else if p.sweep(c) {
			if p.usedSinceSweep { // a log that is not in use may be closed
				p.repairs.scrub(c, p.localLog(), p.published)
			}
			p.closeIfIdle(c)
		}
	}
}

// setLeadership takes a new leadership record and keeps it for the next instance. It ends the epoch
// if the leader or its epoch has changed.
func (p *Partition) setLeadership(c stage.Context, m *message.Leadership) {
	if m.LeaderEpoch > p.replica.Leadership().LeaderEpoch && p.carried.Rests {
		p.replica.Rest()
	}
	cut := p.replica.Leadership().Mirror
	out := p.replica.UpdateLeadership(m, c.Now())
	p.carried.Leadership = p.replica.Leadership()
	p.retention.sweepDue = time.Time{} // retention may have changed
	if out.Changed || m.Config.NATSStream == "" {
		p.compaction.deleted.forget()
	}
	if out.Changed {
		p.endEpoch(c)
	}
	if out.Changed || !p.replica.LeadsTier() {
		p.tiers.end(c)
	}
	p.followers.releaseUnknownProgress(c, &p.replica)
	if p.phase == closed && p.replica.LeadsTier() { // it may have records without an upload
		p.openLog(c)
	}
	if p.phase == open && !p.truncateByMetadata(c) {
		p.replica.SetLogStart(p.startForFollowers()) // it rises when tiering is switched off
		p.followers.updateSoon(c, &p.replica)
		p.log.Configure(logConfig(p.replica.Leadership()))
		p.compaction.sealedAtCheck = -1 // the compaction settings may have changed
		p.compaction.checkSoon(c, p.localLog())
		p.doubtfulTxns.leadAfterUncleanElection(c, p.localLog(), &p.producers)
		p.applyEffects(c, out)
		if p.viewPublished && (p.published.Tier != p.replica.Leadership().Tier || cut != p.replica.Leadership().Mirror) {
			p.publish(c)
		}
		if out.Changed {
			copyLeader{p}.abortSoon(c)
		}
		p.advanceTier(c)
		p.followers.checkISRSoon(c, &p.replica, p.carried.LagMax)
		p.repairs.fetch(c, p.localLog(), &p.repairRequest)
	}
	p.proposeISR(c) // also while the log is closed
	p.fetch(c)
}

// applyEffects is the only place where a decision of the replica takes effect. It syncs, publishes
// and answers producers, and notifies watchers last, because there may be many of them.
func (p *Partition) applyEffects(c stage.Context, out replica.Effects) {
	if out.Flush {
		p.commits.commit(c, p.localLog(), nil, message.Trace{})
	}
	if out.HighWatermarkMoved || out.Changed {
		p.carried.committed = max(p.carried.committed, out.HighWatermark)
		p.publishBounds(c)
		p.followers.updateSoon(c, &p.replica)
		p.proposeISR(c)
	}
	p.publishResigned(c)
	p.answerDurable(c, out)
	if out.HighWatermarkMoved || out.Changed {
		p.notifyWatchers(c)
	}
}
