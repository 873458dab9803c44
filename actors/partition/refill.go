package partition

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/removal"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// refill heals a replica that cannot copy its log anew: the ISR needs it, or the leader is damaged
// too. It writes new segments beside the damaged ones, and stays in sync meanwhile.
//
//	own intact batches, or RefillFetch ─▶ log.Refill ─▶ Commit ─▶ … ─▶ truncating ─▶ InstallRefill
//
// The replacement runs as a truncation that removes nothing. That waits for the last sync, has the
// log to itself, and loads the producers again.
type refill struct {
	// request is the RefillFetch or the read in flight.
	request pendingAsk
	// missingTo is the end of the range that another replica is asked for; 0 while this log is read.
	missingTo int64
	// commit is the number of the Commit that must be answered before the next part is read.
	commit uint64
	// isPrefix: the next attempt begins at the log start.
	isPrefix bool
	// failures counts the failed attempts. It chooses the other replica and the pause.
	failures int
	// retryAt is the end of that pause.
	retryAt time.Time
}

const (
	refillPauseMin = 250 * time.Millisecond
	refillPauseMax = time.Minute
)

// refillRead is the result of reading this log's own batches off the actor.
type refillRead struct {
	of  *log.Refill
	raw []byte
	err error
}

// begin starts an attempt on the first damaged range, unless one runs or has just failed.
func (r *refill) begin(c stage.Context, l localLog, d logview.Damaged, passes *compaction) {
	if l.Refill() != nil || c.Now().Before(r.retryAt) || d.Next > l.shared || !passes.cancel(c, l) {
		return
	}
	*r = refill{isPrefix: r.isPrefix, failures: r.failures}
	if _, err := l.StartRefill(d, r.isPrefix); err != nil {
		r.fail(c, l, err)
	}
}

// fail gives the attempt up. The next one asks another replica.
func (r *refill) fail(c stage.Context, l localLog, cause error) {
	l.DiscardRefill()
	pause := min(refillPauseMin<<min(r.failures, 10), refillPauseMax)
	*r = refill{failures: r.failures + 1, retryAt: c.Now().Add(pause)}
	if r.failures&(r.failures-1) == 0 { // a power of two
		c.Log().Warn("damaged segments not replaced; it is tried again", "topic", l.leadership.TopicName,
			"partition", l.carried.ID.Index, "err", cause)
	}
}

// advance reads or requests the next part. It reports whether the new segments are complete.
func (r *refill) advance(c stage.Context, l localLog, disk *commits) (isComplete bool) {
	if !l.open || l.Refill() == nil || r.request.IsOpen() || disk.answered < r.commit {
		return false
	}
	to := l.Refill()
	switch next := to.Next(); {
	case to.End() > l.shared:
	case next >= to.End():
		if err := to.Finish(); err != nil {
			r.fail(c, l, err)
			return false
		}
		disk.commit(c, l, nil, message.Trace{})
		return true
	case to.IsPrefix():
		r.missingTo = to.End()
		r.ask(c, l)
	case next < r.missingTo:
		r.ask(c, l)
	default:
		v, end, maxBytes, gaps := l.View(logview.Bounds{}), to.End(), int(l.carried.FetchMaxBytes), l.Gaps()
		r.request.Offload(c, readCost, func() any {
			raw, err := readBatches(v, next, end, maxBytes, gaps)
			return &refillRead{to, raw, err}
		})
	}
	return false
}

func (r *refill) ask(c stage.Context, l localLog) {
	others := repairSources(l.leadership, c.Self().Node)
	if len(others) == 0 {
		r.fail(c, l, errors.New("there is no other replica"))
		return
	}
	m := &message.RefillFetch{LogStart: l.Start(), RepairFetch: message.RepairFetch{From: l.Refill().Next(),
		Next: r.missingTo, LeaderEpoch: l.leadership.LeaderEpoch, MaxBytes: l.carried.FetchMaxBytes}}
	to := message.PartitionAt(others[r.failures%len(others)], l.carried.ID)
	r.request.Ask(c, to, m, repairTimeout, func(p *Partition, c stage.Context) {
		p.refill.fetched(c, p.localLog(), &p.commits, &message.RefillFetched{Code: message.RequestTimedOut})
	})
}

// read takes this log's own batches. At damage it turns to another replica.
func (r *refill) read(c stage.Context, l localLog, disk *commits, m *refillRead) {
	defer bufpool.Put(m.raw)
	if !l.open || l.Refill() != m.of {
		return
	}
	r.request.End()
	switch d, isDamaged := errors.AsType[*logview.Damaged](m.err); {
	case isDamaged && d.Next > m.of.Next():
		r.missingTo = min(d.Next, m.of.End())
	case m.err != nil:
		r.fail(c, l, m.err)
	default:
		r.write(c, l, disk, &message.RefillFetched{Batches: m.raw, IsCompacted: l.Compacted()}, m.of.End())
	}
}

// fetched takes another replica's answer, and reports whether it has brought the refill further.
func (r *refill) fetched(c stage.Context, l localLog, disk *commits, m *message.RefillFetched) bool {
	if !r.request.IsAnswered(c) {
		return false
	}
	r.request.End()
	switch {
	case !l.open || l.Refill() == nil:
	case m.MissesTombstones && !l.Refill().IsPrefix():
		l.DiscardRefill()
		r.isPrefix = true
	case m.MissesTombstones:
		r.fail(c, l, errMissedTombstones)
	case m.Code != message.OK:
		r.fail(c, l, fmt.Errorf("another replica answers with error code %d", m.Code))
	case hasNewerEpoch(m.Batches, l.leadership.LeaderEpoch):
		r.fail(c, l, errors.New("another replica has a batch with a corrupt leader epoch"))
	default:
		return r.write(c, l, disk, m, r.missingTo)
	}
	return false
}

// write adds batches that were asked for up to an offset, and has them synced. One part is synced
// while the next is read, so that acknowledgements never wait for more than two.
func (r *refill) write(c stage.Context, l localLog, disk *commits, m *message.RefillFetched, end int64) bool {
	if len(m.Batches) == 0 && m.IsCompacted {
		l.Refill().SkipTo(end)
		return true
	}
	err := errors.New("no batch was found")
	if len(m.Batches) > 0 {
		err = l.Refill().Write(m.Batches, m.IsCompacted)
	}
	if err != nil {
		r.fail(c, l, err)
		return false
	}
	r.commit = disk.sent
	disk.commit(c, l, nil, message.Trace{})
	return true
}

// advanceRefill goes on with a refill, and installs it when it is complete.
func (p *Partition) advanceRefill(c stage.Context) {
	if p.phase == open && p.log.Refill() != nil && p.refill.advance(c, p.localLog(), &p.commits) {
		p.truncate(c, truncation{Truncation: removal.Truncation{To: p.log.End()}, installsRefill: true,
			isTxnStateLost: p.producers.incomplete})
	}
}
