// Package replica is the state machine of one replica of one partition. It knows the leader and its
// epoch, the in-sync set, how far the log is durable on this node, and how far it is committed. Its
// inputs are offsets, messages and the time; its outputs are Effects. It touches no disk, sends
// nothing and reads no clock.
//
// Each fetch of a follower reports how far the follower has appended and how far it has synced.
// Only the end that is durable under the topic's rule moves the high watermark. The high watermark
// is the smallest durable end in the maximal ISR: the in-sync set, and the followers that were
// proposed for it. So a proposed follower holds back the high watermark before the controller has
// answered (KIP-497). A follower's own high watermark is the leader's, as far as the follower's log
// goes.
package replica

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// unknown is an offset that was not reported yet.
const unknown int64 = -1

// Replica is the state of one replica of one partition, as a leader or as a follower.
type Replica struct {
	self message.NodeID

	// leadership is the newest valid leadership record. It is never replaced by an older one.
	leadership *message.Leadership
	// follows: another node leads, and this node keeps a copy.
	follows bool
	// leaderHighWatermark is the high watermark that the leader of this epoch has sent; unknown
	// before its first answer.
	leaderHighWatermark int64
	// firstLeaderHighWatermark is the first value that leaderHighWatermark has had in this epoch.
	firstLeaderHighWatermark int64
	// followers are the other nodes in Replicas while this node leads, else empty.
	followers []follower
	// pendingISR is the proposed in-sync set while this node leads.
	pendingISR pendingISR
	// ackTiming compares the followers while this node leads.
	ackTiming ackTiming
	// epochStart is where this replica's log ended when the leader epoch began.
	epochStart int64
	// logStart is the log start that followers are sent. It falls only with a truncation, or to
	// the start of a tier that ends below it.
	logStart int64
	// mustResign: this node leads and cannot append any more, so another replica should lead.
	mustResign bool
	// resigned: this leader has proposed an in-sync set without itself, so another node may lead by
	// now.
	resigned bool
	// resting: this replica has sent no fetch since it was allowed to rest, and was not woken.
	resting bool
	// comparison keeps an older copy from leading over a longer log.
	comparison comparison

	// end is the end of this replica's log.
	end int64
	// synced: everything below it is synced on this node.
	synced int64
	// unjournaledEnd is the end of the last append whose bytes were not given to the journal.
	unjournaledEnd int64
	// journaledEnd is the end of the last append whose bytes the journal may still be reading.
	journaledEnd int64
	// durable is the end that counts as durable on this node under the topic's rule. It falls only
	// when the log is truncated.
	durable int64
	// highWatermark is unknown until everything that was in the log when it was opened is durable.
	highWatermark int64
	// openedEnd is where the log ended when it was opened. A new leader commits nothing before
	// everything below it is durable.
	openedEnd int64
}

// LogHistory is what the state machine must know about the log's history.
type LogHistory interface {
	// Start is the first offset that may be read. First is the base offset of the batch that holds
	// it.
	Start() int64
	First() int64
	// EpochEnd returns the largest leader epoch that is at most epoch, and the offset at which it
	// ends; (-1, -1) if there is none.
	EpochEnd(epoch int32) (found int32, end int64)
}

// Effects are what the actor has to do: answer the requests that wait for Durable and
// HighWatermark, publish if HighWatermarkMoved, and notify every watcher if Changed.
type Effects struct {
	// Durable: everything below it is durable on this node.
	Durable int64
	// HighWatermark: everything below it is committed; -1 while it is unknown.
	HighWatermark int64
	// HighWatermarkMoved: the high watermark has changed.
	HighWatermarkMoved bool
	// Changed: the leader or its epoch has changed, or the log was opened.
	Changed bool
	// Flush: the topic asks for syncs from now on. Commit what is only in the page cache.
	Flush bool
	// MayJournal: the journal may make the append's bytes durable.
	MayJournal bool
}

// New returns a replica whose log is not open yet.
func New(self message.NodeID, leadership *message.Leadership) Replica {
	r := Replica{self: self, highWatermark: unknown, leaderHighWatermark: unknown, openedEnd: math.MaxInt64}
	r.setLeadership(leadership, time.Time{})
	return r
}

// Leads reports whether this node leads the partition.
func (r *Replica) Leads() bool { return r.leadership.Leader == r.self }

// LeadsTier reports whether this node leads a tiered partition, and so changes its tier.
func (r *Replica) LeadsTier() bool { return r.leadership.Config.Remote.Enabled && r.Leads() }

// Resigned reports whether this node leads as far as it knows, and has asked for another leader.
// Another node may lead already while the controller's answer and the new leadership record are on
// their way.
func (r *Replica) Resigned() bool { return r.resigned }

// Leadership returns the leader, its epoch and the topic's configuration.
func (r *Replica) Leadership() *message.Leadership { return r.leadership }

// HighWatermark is where the committed part of the log ends; -1 while it is unknown.
func (r *Replica) HighWatermark() int64 { return r.highWatermark }

// SyncedEnd is how far the log is synced on this node, whatever the topic's rule is.
func (r *Replica) SyncedEnd() int64 { return r.synced }

// CheckAppend decides whether an append may be tried. It returns OK, NotLeaderOrFollower, or
// NotEnoughReplicas for acks=all with too few replicas in sync (S26, S28).
func (r *Replica) CheckAppend(acks int16) message.Code {
	switch {
	case !r.Leads():
		return message.NotLeaderOrFollower
	case acks < 0 && !r.HasMinISR():
		return message.NotEnoughReplicas
	}
	return message.OK
}

// CommitsLeaderAck reports whether an append with acks=1 waits until it is committed, so that a
// failover keeps it. Some clients send that by default. Under durability=replicated the topic has
// chosen Kafka's rules.
func (r *Replica) CommitsLeaderAck(acks int16) bool { return acks == 1 && r.leadership.Config.Fsync }

// HasMinISR reports whether the in-sync set is large enough for acks=all: min.insync.replicas, or
// all replicas if there are fewer, as in Kafka (Partition.effectiveMinIsr). With fewer, nothing is
// committed either. Committed records must survive the loss of all but one of these replicas,
// because each replica that was in sync at the commit may be elected later (KIP-966). The same
// holds for min.insync.racks.
func (r *Replica) HasMinISR() bool {
	if r.leadership.TooFewRacks {
		return false
	}
	return len(r.leadership.ISR) >= min(int(r.leadership.Config.MinInsyncReplicas), len(r.leadership.Replicas))
}

// UpdateLeadership takes a new leadership record. A record that is older than the known one changes
// nothing.
func (r *Replica) UpdateLeadership(leadership *message.Leadership, now time.Time) Effects {
	if old := r.leadership; leadership.LeaderEpoch < old.LeaderEpoch ||
		leadership.LeaderEpoch == old.LeaderEpoch && leadership.PartitionEpoch < old.PartitionEpoch {
		return r.advance()
	}
	changed := leadership.LeaderEpoch != r.leadership.LeaderEpoch || leadership.Leader != r.leadership.Leader
	flush := leadership.Config.Fsync && !r.leadership.Config.Fsync && r.synced < r.end
	r.setLeadership(leadership, now)
	out := r.advance()
	out.Changed = changed
	out.Flush = flush
	return out
}

// setLeadership installs a new leadership record and resets the progress of followers.
//
// Progress survives only within one leader epoch, and so does the high watermark that a leader has
// sent. A follower outside the ISR also starts from unknown when the partition epoch changes: it
// may have come back with an empty disk, and has to report its progress again.
func (r *Replica) setLeadership(leadership *message.Leadership, now time.Time) {
	again := r.leadership != nil && r.leadership.LeaderEpoch == leadership.LeaderEpoch
	unchanged := again && r.leadership.PartitionEpoch == leadership.PartitionEpoch
	if !again {
		r.leaderHighWatermark = unknown
		r.epochStart = r.end
	}
	if t := leadership.Tier; !again && t.HasRecords() && r.logStart > t.End {
		r.logStart = t.Start // the start from before tiering would delete records that lack an upload
	}
	if !unchanged {
		r.pendingISR = pendingISR{}
		r.resigned = false
		r.ackTiming.reset(r.followers)
	}
	old := r.followers
	r.leadership = leadership
	r.followers = nil
	if !again {
		r.restartComparison()
	}
	r.mustResign = r.mustResign && r.Leads()
	r.follows = !r.Leads() && leadership.Leader != message.NoNode && slices.Contains(leadership.Replicas, r.self)
	if !r.Leads() {
		return
	}
	for _, node := range leadership.Replicas {
		if node == r.self {
			continue
		}
		f := follower{node: node, appended: unknown, synced: unknown, highWatermark: unknown, logStart: unknown, targetEnd: r.end, targetAt: now, caughtUpAt: now, reportedEnd: max(r.end, 0)}
		if i := indexOf(old, node); i >= 0 && again && (unchanged || slices.Contains(leadership.ISR, node)) {
			f = old[i]
		} else if i >= 0 {
			f.reportedEnd = old[i].reportedEnd
			f.fetchedAt = old[i].fetchedAt
			f.compared = old[i].compared && again
			if again {
				f.mustReach = old[i].mustReach
			}
		}
		f.inMaximalISR = slices.Contains(leadership.ISR, node) || slices.Contains(r.pendingISR.added, node)
		r.followers = append(r.followers, f)
	}
}

// Opened reports that the log was opened and ends at end. Everything below synced is known to be
// durable. Followers could not fetch before, so they count as caught up now.
//
// The caller commits the rest at once. The disk keeps the order of commits, so later appends may
// take the journal. Otherwise each sync of a busy log would be followed by another.
func (r *Replica) Opened(end, synced int64, now time.Time) Effects {
	if r.openedEnd == math.MaxInt64 {
		r.epochStart = end
	}
	r.end = end
	r.openedEnd = end
	r.synced = min(synced, end)
	for i := range r.followers {
		r.followers[i].caughtUpAt = now
		r.followers[i].targetAt = now
	}
	out := r.advance()
	out.Changed = true
	return out
}

// Appended reports that the log now ends at end. If the page cache counts as durable, the append
// counts from the next Advance on, so that a burst of appends is one decision.
//
// While something below the append is only in the page cache, the journal must not have the append:
// a crash would leave a gap in front of the journal's entry. The files themselves are synced then.
func (r *Replica) Appended(end int64, now time.Time) Effects {
	for i := range r.followers {
		r.followers[i].noteAppend(r.end, end, r.leadership.Config.Fsync, now)
	}
	r.ackTiming.start(r.followers, r.leadership.ISR, end, now)
	journal := r.leadership.Config.Fsync && r.synced >= r.unjournaledEnd
	if journal {
		r.journaledEnd = end
	} else {
		r.unjournaledEnd = end
	}
	r.end = end
	r.mustResign = false
	r.comparison.unproven = r.comparison.unproven && !r.Leads()
	return Effects{Durable: r.durable, HighWatermark: r.highWatermark, MayJournal: journal}
}

// BypassJournal keeps the next append from the journal, so that its bytes need not stay in memory.
func (r *Replica) BypassJournal() { r.unjournaledEnd = math.MaxInt64 }

// JournaledEnd is the end of the last append whose bytes were given to the journal.
func (r *Replica) JournaledEnd() int64 { return r.journaledEnd }

// Advance returns the effects of everything that was appended so far.
func (r *Replica) Advance() Effects { return r.advance() }

// Synced reports that everything below end is synced on this node.
func (r *Replica) Synced(end int64) Effects {
	r.synced = max(r.synced, min(end, r.end))
	return r.advance()
}

// Truncated reports that the log was truncated, or emptied and started at another offset. It ends
// at end, and the disk makes all of that durable. The high watermark can fall here only after an
// unclean election.
func (r *Replica) Truncated(end int64) Effects {
	r.end = end
	r.synced = min(r.synced, end)
	r.durable = min(r.durable, end)
	r.unjournaledEnd = end
	r.journaledEnd = min(r.journaledEnd, end)
	r.logStart = min(r.logStart, end)
	r.epochStart = min(r.epochStart, end)
	r.openedEnd = min(r.openedEnd, end)
	before := r.highWatermark
	r.highWatermark = min(r.highWatermark, end)
	out := r.advance()
	out.HighWatermarkMoved = r.highWatermark != before
	return out
}

// advance computes the durable end and the high watermark. Every event ends here.
func (r *Replica) advance() Effects {
	before := r.highWatermark
	r.durable = max(r.durable, r.localDurableEnd())
	switch {
	case r.Compares():
	// Without records there is nothing to commit, so readers need not wait for min.insync.replicas.
	case r.Leads() && r.end == 0 && r.openedEnd == 0 && !r.HasMinISR():
		r.highWatermark = 0
	case r.Leads():
		if c := r.committedEnd(); c > r.highWatermark && (r.highWatermark != unknown || c >= r.openedEnd) && r.HasMinISR() {
			r.highWatermark = c
		}
	case r.leaderHighWatermark != unknown:
		r.highWatermark = max(r.highWatermark, min(r.leaderHighWatermark, r.end))
	}
	return Effects{Durable: r.durable, HighWatermark: r.highWatermark, HighWatermarkMoved: r.highWatermark != before}
}

// localDurableEnd is the durable end of this replica. If the page cache counts, that is the
// log's end. While the journal may be reading an append's bytes it is the synced end, because the
// answer to the append releases that memory.
func (r *Replica) localDurableEnd() int64 {
	if r.leadership.Config.Fsync || r.synced < r.journaledEnd {
		return r.synced
	}
	return r.end
}

// committedEnd is the smallest durable end in the maximal ISR.
func (r *Replica) committedEnd() int64 {
	end := r.durable
	for i := range r.followers {
		if f := &r.followers[i]; f.inMaximalISR {
			end = min(end, f.durableEnd(r.leadership.Config.Fsync))
		}
	}
	return end
}
