package partition

import (
	"errors"
	"iter"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	setAsideCost = 2 * time.Millisecond
	// setAsideReadBytes is how much is copied at a time.
	setAsideReadBytes = 1 << 20
)

// setAside copies committed records that the leader lacks, before they are truncated. That happens
// after an unclean election, and if the leader has started from an older copy.
//
// The log stays open meanwhile, and the follower goes on fetching. The first diverging answer after
// the copy is durable truncates the log.
type setAside struct {
	// running is set while a copy is written off the actor.
	running bool
	// saved is the last file that is durable.
	saved aside.File
	// failed is set once an error was logged, until a copy succeeds.
	failed bool
	// deletes is set if the replica is deleted after the copy.
	deletes bool
}

// setAsideDone is the result of a copy.
type setAsideDone struct {
	file aside.File
	err  error
}

// maybeCommittedEnd returns the end of the records that are not truncated without a copy. In a log
// from before a recovery these are all: the saved high watermark lacks its last second.
func (p *Partition) maybeCommittedEnd() int64 {
	if p.log.LastEpoch()/image.RecoveryEpochStep < p.replica.Leadership().LeaderEpoch/image.RecoveryEpochStep {
		return p.log.End()
	}
	return min(p.carried.committed, p.log.End())
}

// covers reports whether the log from an offset on is set aside. If not, it begins the copy.
func (s *setAside) covers(c stage.Context, l localLog, from int64) bool {
	id := l.carried.ID
	f := aside.File{Topic: l.leadership.TopicName, TopicID: id.Topic.String(), Partition: id.Index,
		First: from, Next: l.End(), LastEpoch: l.LastEpoch()}
	if s.saved == f {
		s.saved = aside.File{}
		return true
	}
	if !s.running {
		s.running = true
		files, batches := c.FS(), intactBatches(l.View(message.Bounds{}), from, l.Gaps())
		c.Offload(setAsideCost, func() any { return &setAsideDone{f, aside.Write(files, f, batches)} })
	}
	return false
}

// intactBatches yields the batches from an offset to the end of the log, except for damaged ones.
func intactBatches(v message.View, at int64, gaps bool) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for end := v.Bounds().LogEnd; at < end; {
			raw, err := readBatches(v, at, end, setAsideReadBytes, gaps)
			if damage, damaged := errors.AsType[*message.Damaged](err); damaged && damage.Next > at {
				at = damage.Next
				continue
			}
			more := yield(raw, err) && len(raw) > 0
			at = nextOffset(raw)
			bufpool.Put(raw)
			if !more {
				return
			}
		}
	}
}

// nextOffset returns the offset after the last of some checked batches.
func nextOffset(raw []byte) (next int64) {
	for b := record.Batch(raw); len(b) > 0; b = b[b.Size():] {
		next = b.NextOffset()
	}
	return next
}

// done logs the result of a copy.
func (s *setAside) done(c stage.Context, m *setAsideDone) {
	s.running = false
	f := m.file
	where := []any{"topic", f.Topic, "partition", f.Partition, "first", f.First, "next", f.Next}
	switch {
	case m.err == nil:
		s.saved = f
		c.Log().Error("committed records set aside: the cluster has continued without them; 'troupe salvage produce' brings them back",
			append(where, "file", f.Path())...)
	case !s.failed:
		c.Log().Error("committed records not set aside: the replica keeps them, and stays out of sync until it works",
			append(where, "err", m.err)...)
	}
	s.failed = m.err != nil
}

// setAsideAndDelete deletes the replica once its whole log is set aside.
func (p *Partition) setAsideAndDelete(c stage.Context) {
	p.setAside.deletes = true
	if p.log.Start() == p.log.End() || p.setAside.covers(c, p.localLog(), p.log.Start()) {
		p.deleteReplica(c, &message.DeleteReplica{Reassigned: true})
	}
}

func (p *Partition) setAsideDone(c stage.Context, m *setAsideDone) {
	p.setAside.done(c, m)
	if p.setAside.deletes && m.err == nil {
		p.handleRequest(c, request{message: &message.SetAsideReplica{}})
	}
}
