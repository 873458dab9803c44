package partition

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// readCost is the expected duration of reading what was just written.
	readCost = 50 * time.Microsecond
	// updateFollowersDelay is how long followers may not know the new high watermark, unless
	// records carry it to them earlier. All partitions send it at multiples of this time, so that
	// their messages share a frame.
	updateFollowersDelay = 10 * time.Millisecond
	// fetchBytesLimit bounds one answer, whatever the follower asks for.
	fetchBytesLimit = 16 << 20
	// oldArrival is the age from which a follower learns when the records that it copies arrived.
	oldArrival = time.Minute
)

// followers is the state of a leader towards its followers.
type followers struct {
	// fetches wait for records or offsets, or are being answered; at most one for each follower.
	fetches     []followerFetch
	updating    stage.Once    // sends updateFollowers
	resuming    stage.Once    // sends resumeSending
	checkingISR stage.Once    // sends checkISR
	isrCheck    stage.Timer   // stops that timer
	isrBackoff  time.Duration // the last pause before a proposal was repeated
	isrRefusals uint8         // counts the refusals since a proposal was granted
	catchUp     catchUp
}

// followerFetch is a follower's fetch that has no answer yet.
type followerFetch struct {
	from    stage.Caller
	message *message.ReplicaFetch
	reading bool // its records are being read
	// ahead is set once records are sent ahead. The follower's log then no longer ends at the
	// fetch's LogEnd, so the answer must have no records.
	ahead bool
	// aheadBytes is how much both nodes allow in flight to the follower's node.
	aheadBytes int32
	window     replica.Window
}

func (q *followerFetch) node() message.NodeID { return q.from.Address.Node }

// of returns the index of a follower's fetch, or -1.
func (f *followers) of(node message.NodeID) int {
	for i := range f.fetches {
		if f.fetches[i].node() == node {
			return i
		}
	}
	return -1
}

// serveFetch takes the progress that a fetch reports, and parks the fetch if it expects an answer.
func (p *Partition) serveFetch(c stage.Context, from stage.Caller, m *message.ReplicaFetch) {
	if from.Request != 0 {
		p.replica.FollowerAwake(from.Address.Node)
	}
	if p.replica.Unproven() && p.questionFollower(c, from, m) {
		return
	}
	node := from.Address.Node
	out, answer := p.replica.HandleFetch(node, m, p.history(), c.Now())
	if p.replica.LeadsTier() {
		p.tiers.guardGap(c, p.tierLog(), node, m, answer)
	}
	if answer != nil {
		p.applyEffects(c, out)
		if p.repairs.truncatesDamaged(m, answer) {
			answer = p.replica.EmptyFetched(message.KafkaStorageError, -1)
			if slices.Contains(p.replica.Leadership().ISR, node) {
				p.resignLeadership(c, damagedLeaderEvent, &p.repairs.damaged[0])
			} else if yieldsToEligible(c, p.localLog(), &p.replica, node) {
				p.proposeISR(c)
			}
		}
		p.producers.attach(answer, &p.replica)
		c.Answer(from, answer)
		p.followers.stopSendingAhead(c, &p.replica, node)
		return
	}
	if from.Request != 0 {
		p.followers.park(c, &p.replica, followerFetch{from: from, message: m, window: replica.NewWindow(m),
			aheadBytes: min(m.AheadBytes, p.carried.memory.aheadBytes(c))})
	} else if i := p.followers.of(node); i >= 0 {
		p.followers.fetches[i].window.Reported(m.LogEnd, c.Now())
	}
	p.applyEffects(c, out)
	p.proposeISR(c)
	p.serveParkedFetches(c, nil)
	p.followers.updateSoon(c, &p.replica)
	reportLateFollowers(c, &p.replica)
}

// reportLateFollowers has the broker actor probe the followers that are late, and not just distant.
func reportLateFollowers(c stage.Context, r *replica.Replica) {
	for _, late := range r.TakeLateFollowers() {
		if !late.IsOnlyDistant(c.Link(late.Node).RoundTrip) {
			c.Send(message.BrokerAt(c.Self().Node), &message.FollowerLate{Node: late.Node})
		}
	}
}

// park parks a follower's fetch, and answers the one that it replaces.
func (f *followers) park(c stage.Context, r *replica.Replica, q followerFetch) {
	if i := f.of(q.node()); i >= 0 {
		q.window.Inherit(&f.fetches[i].window)
		c.Answer(f.fetches[i].from, r.EmptyFetched(message.OK, r.LogStart()))
		f.fetches[i] = q
		return
	}
	f.fetches = append(f.fetches, q)
}

// serveParkedFetches has the records read that followers wait for, whether they are synced here or
// not. All replicas sync them at the same time. appended is the batch at the log's end if the
// caller has it: a follower that lacks only this one gets it without a read.
func (p *Partition) serveParkedFetches(c stage.Context, appended record.Batch) {
	p.carried.memory.count(c.Self().Node, p.followers.fetches, p.fetchBuffers.bytes)
	for i := 0; i < len(p.followers.fetches); i++ {
		switch q := &p.followers.fetches[i]; {
		case q.reading:
		case q.maySendAhead(&p.replica) && p.copies.followers.admitsAhead(q.node(), q.window.Next(), p.log):
			if !p.followers.aheadDue(c, q, p.log.End(), &p.carried.memory) {
				continue
			}
			q.ahead = true
			if appended != nil && appended.BaseOffset() == q.window.Next() {
				q.sendRecords(c, &p.replica, append(bufpool.Get(len(appended)), appended...), p.log.End(), p.log.Compacted())
			} else {
				p.readForFollower(c, q, 0)
			}
		case q.ahead:
			p.followers.stopSendingAhead(c, &p.replica, q.node())
			i--
		case p.replica.NewsFor(q.node()) != replica.NewRecords:
		case p.replica.ThrottlesFollower(q.node()):
			p.serveQuota.acquire(c, message.LeaderReplicationQuota, q.message.MaxBytes)
		default:
			p.readForFollower(c, q, 0)
		}
	}
}

// followerRead is the result of reading records for a follower off the actor.
type followerRead struct {
	from       stage.Caller
	quotaBytes int32  // granted for this read; 0: not throttled
	logEnd     int64  // when the read began
	raw        []byte // from bufpool
	arrivedBy  int64  // as in ReplicaFetched
	err        error
}

// arrivalOfOld returns ReplicaFetched.ArrivedBy for the batches of the segment with an offset.
func arrivalOfOld(v logview.View, offset int64, now time.Time) int64 {
	at := logview.ArrivalOf(v, offset, now)
	if now.Sub(at) < oldArrival {
		return 0
	}
	return max(at.UnixMilli(), 0)
}

// readForFollower reads whole batches for a follower into one buffer. A throttled follower gets no
// more than quotaBytes.
func (p *Partition) readForFollower(c stage.Context, q *followerFetch, quotaBytes int32) {
	q.reading = true
	// The disk keeps records below the tier's start until enough followers are in sync.
	onDisk := p.published
	onDisk.Tier = nil
	v, from, gaps := p.log.View(onDisk), q.from, p.log.Gaps()
	at, maxBytes := max(q.window.Next(), p.log.Start()), int(min(max(q.message.MaxBytes, 0), fetchBytesLimit))
	if quotaBytes > 0 {
		maxBytes = min(maxBytes, int(quotaBytes))
	}
	admitted := q.ahead ||
		p.copies.followers.admit(from.Address.Node, q.message, p.log, p.replica.HighWatermark(), c.Now())
	now, sendsArrival := c.Now(), !q.ahead && hasLevel8(c)
	work := func() any {
		if !admitted {
			return &followerRead{from: from, quotaBytes: quotaBytes, err: errMissedTombstones}
		}
		read := &followerRead{from: from, quotaBytes: quotaBytes, logEnd: v.Bounds().LogEnd}
		read.raw, read.err = readBatches(v, at, read.logEnd, maxBytes, gaps)
		if sendsArrival && len(read.raw) > 0 { // they are all in one segment
			read.arrivedBy = arrivalOfOld(v, record.Batch(read.raw).BaseOffset(), now)
		}
		return read
	}
	isInSync := slices.Contains(p.replica.Leadership().ISR, q.node())
	if !isInSync && p.followers.catchUp.readsBacklog(at, p.log.End(), now) {
		c.OffloadBacklog(readCost, work)
	} else {
		c.Offload(readCost, work)
	}
}

// serveWithQuota reads records for one throttled follower.
func (p *Partition) serveWithQuota(c stage.Context, granted int32) {
	i := slices.IndexFunc(p.followers.fetches, func(q followerFetch) bool {
		return !q.reading && !q.ahead && p.replica.ThrottlesFollower(q.node()) && p.replica.NewsFor(q.node()) == replica.NewRecords
	})
	if i < 0 {
		returnQuota(c, message.LeaderReplicationQuota, 0, granted)
	} else {
		p.readForFollower(c, &p.followers.fetches[i], granted)
	}
	p.serveParkedFetches(c, nil)
}

// followerReadDone sends the records, unless their fetch was answered in the meantime.
func (p *Partition) followerReadDone(c stage.Context, m *followerRead) {
	returnQuota(c, message.LeaderReplicationQuota, len(m.raw), m.quotaBytes)
	i := slices.IndexFunc(p.followers.fetches, func(q followerFetch) bool { return q.from == m.from })
	if i < 0 || p.phase != open {
		bufpool.Put(m.raw)
		return
	}
	if q := &p.followers.fetches[i]; m.err == nil && len(m.raw) > 0 && q.ahead {
		q.sendRecords(c, &p.replica, m.raw, m.logEnd, p.log.Compacted())
		p.serveParkedFetches(c, nil)
		return
	}
	if m.err == nil && len(m.raw) > 0 {
		p.copies.followers.sending(m.from.Address.Node, m.raw)
		answer := fetchedWith(&p.replica, m.raw, p.log.Compacted())
		answer.ArrivedBy = m.arrivedBy
		c.Answer(p.followers.take(i).from, answer)
		return
	}
	if errors.Is(m.err, errMissedTombstones) {
		p.answerStartOver(c, p.followers.take(i))
		return
	}
	// Otherwise retention was faster, and the answer to the next fetch shows where to start.
	if !errors.Is(m.err, logview.ErrOffsetOutOfRange) {
		c.Log().Error("fetch of a follower failed", "topic", p.replica.Leadership().TopicName, "node", m.from.Address.Node, "err", m.err)
	}
	c.Answer(p.followers.take(i).from, p.replica.EmptyFetched(message.KafkaStorageError, -1))
	if damage, damaged := errors.AsType[*logview.Damaged](m.err); damaged {
		p.damageFound(c, *damage)
	}
}

// fetchedWith returns the message that brings a follower batches in a pooled buffer, or none.
func fetchedWith(r *replica.Replica, raw []byte, gaps bool) *message.ReplicaFetched {
	m := r.EmptyFetched(message.OK, r.LogStart())
	m.Gaps = gaps
	m.Batches = raw
	m.PooledBuffer = raw
	return m
}

// take removes a fetch and returns it.
func (f *followers) take(i int) followerFetch {
	q := f.fetches[i]
	f.fetches = slices.Delete(f.fetches, i, i+1)
	return q
}

// updateSoon schedules answers for followers that do not know the new high watermark.
// Under load the next records carry it to them earlier.
func (f *followers) updateSoon(c stage.Context, r *replica.Replica) {
	if !f.updating.IsSet() && slices.ContainsFunc(f.fetches, func(q followerFetch) bool { return q.needsUpdate(r) }) {
		delay := updateFollowersDelay - time.Duration(c.Now().UnixNano())%updateFollowersDelay
		f.updating.Set(c, delay, &updateFollowers{})
	}
}

// needsUpdate reports whether a follower lacks only offsets.
func (q *followerFetch) needsUpdate(r *replica.Replica) bool {
	return !q.reading && r.HasNewOffsets(q.node(), &q.window)
}

func (f *followers) update(c stage.Context, l localLog, r *replica.Replica) {
	f.updating.Clear()
	for i := len(f.fetches) - 1; l.open && i >= 0; i-- {
		switch q := &f.fetches[i]; {
		case !q.needsUpdate(r):
		case q.maySendAhead(r):
			q.sendAhead(c, fetchedWith(r, nil, l.Compacted()))
		default:
			c.Answer(f.take(i).from, fetchedWith(r, nil, l.Compacted()))
		}
	}
}

// releaseUnknownProgress answers the fetches of followers whose progress no longer counts, so that
// they report it again, and of those that may no longer be sent ahead to.
func (f *followers) releaseUnknownProgress(c stage.Context, r *replica.Replica) {
	f.fetches = slices.DeleteFunc(f.fetches, func(q followerFetch) bool {
		ends := r.ProgressUnknown(q.node()) || q.ahead && !q.maySendAhead(r)
		if ends {
			c.Answer(q.from, r.EmptyFetched(message.OK, r.LogStart()))
		}
		return ends
	})
}

// refuse answers all parked fetches with an error code.
func (f *followers) refuse(c stage.Context, r *replica.Replica, code message.Code) {
	for _, q := range f.fetches {
		c.Answer(q.from, r.EmptyFetched(code, -1))
	}
	f.fetches = nil
}

// busy reports whether a fetch is being answered or will be soon, or whether the in-sync set will
// be checked.
func (f *followers) busy() bool {
	return f.updating.IsSet() || f.resuming.IsSet() || f.checkingISR.IsSet() ||
		slices.ContainsFunc(f.fetches, func(q followerFetch) bool { return q.reading })
}
