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
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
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
	if j := &p.carried.rejoin; j.isPending && j.advance(c, p.localLog(), &p.replica, &p.commits, &p.fetcher.rejoining) {
		p.reportSynced(c)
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
			if err := p.compaction.hurryForBudget(c, p.localLog(), &p.commits); err != nil {
				p.fail(c, err)
			}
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
	if m.Config.FullBudget == "" {
		p.carried.budgetReserve = usage.BudgetReserve{}
	}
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
