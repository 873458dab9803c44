package partition

import (
	"errors"
	"iter"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/removal"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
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
	// outdated has the records that a mirror copies again.
	outdated outdatedCopy
}

// setAsideDone is the result of a copy.
type setAsideDone struct {
	file aside.File
	// reverted is set if the reason is Leadership.SetAsideFirst.
	reverted bool
	// isOutdated is set if the file belongs to an outdatedCopy.
	isOutdated bool
	// damaged counts the offsets that the file lacks because they cannot be read.
	damaged int64
	err     error
}

// holdsLog begins the copy of a log whose settings a recovery has reverted, and reports whether
// deletions still wait for it. After an error the next call tries again.
func (s *setAside) holdsLog(c stage.Context, l localLog, state removal.State) bool {
	switch {
	case !state.MustSetAsideLog():
	case l.Start() == l.End():
		l.carried.noteLogSetAside(c)
	default:
		s.begin(c, l, l.Start(), true)
		return true
	}
	return false
}

// noteLogSetAside ends that wait.
func (k *carried) noteLogSetAside(c stage.Context) {
	k.logSetAside = true
	c.Send(message.BrokerAt(c.Self().Node), &message.LogSetAside{Partition: k.ID})
}

// covers reports whether the log from an offset on is set aside. If not, it begins the copy.
func (s *setAside) covers(c stage.Context, l localLog, from int64) bool {
	f := asideFile(l, from)
	if s.saved == f {
		s.saved = aside.File{}
		return true
	}
	s.begin(c, l, from, false)
	return false
}

// asideFile describes the log from an offset on.
func asideFile(l localLog, from int64) aside.File {
	id := l.carried.ID
	return aside.File{Topic: l.leadership.TopicName, TopicID: id.Topic.String(), Partition: id.Index,
		First: from, Next: l.End(), LastEpoch: l.LastEpoch()}
}

// begin begins a copy, unless one is running.
func (s *setAside) begin(c stage.Context, l localLog, from int64, reverted bool) {
	if s.running {
		return
	}
	s.running = true
	f, files, view, gaps := asideFile(l, from), c.FS(), l.View(logview.Bounds{}), l.Gaps()
	done, write := &setAsideDone{file: f, reverted: reverted, isOutdated: !reverted && l.isOutdated()}, aside.Write
	if done.isOutdated {
		write = outdatedWriter(l)
	}
	c.Offload(setAsideCost, func() any {
		done.err = write(files, f, intactBatches(view, from, gaps, &done.damaged))
		return done
	})
}

// intactBatches yields the batches from an offset to the end of the log. It skips damaged ones, and
// adds the number of their offsets to skipped.
func intactBatches(v logview.View, at int64, gaps bool, skipped *int64) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for end := v.Bounds().LogEnd; at < end; {
			raw, err := readBatches(v, at, end, setAsideReadBytes, gaps)
			if damage, damaged := errors.AsType[*logview.Damaged](err); damaged && damage.Next > at {
				*skipped += min(damage.Next, end) - at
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

// asideRemedy returns the advice for a topic's records. Old state must not replace newer state.
func asideRemedy(topic string) string {
	switch topic {
	case message.SchemasTopic:
		return "register the missing schemas again, since their IDs may be taken"
	case message.OffsetsTopic, message.TransactionStateTopic, message.ShareStateTopic, message.StreamStateTopic:
		return "they are the cluster's own state, and must not be written back"
	}
	return "'troupe salvage produce' brings them back"
}

// done logs the result of a copy.
func (s *setAside) done(c stage.Context, m *setAsideDone) {
	s.running = false
	f := m.file
	where := []any{"topic", f.Topic, "partition", f.Partition, "first", f.First, "next", f.Next}
	reason, meanwhile := "the cluster has continued without them", "stays out of sync until it works"
	if m.reverted {
		reason = "the recovered settings may delete them"
		meanwhile = "neither deletes nor copies any until it works or the settings are corrected"
	}
	switch {
	case m.isOutdated:
		s.saved = f
		s.outdated.written(c, f, m.err)
		m.err = nil
	case m.err == nil:
		s.saved = f
		c.Log().Error("committed records set aside: "+reason+"; "+asideRemedy(f.Topic),
			append(where, "file", f.Path())...)
		if m.damaged > 0 {
			c.Log().Error("damaged records not set aside: another replica may have them", append(where, "offsets", m.damaged)...)
		}
	case !s.failed:
		c.Log().Error("committed records not set aside: the replica keeps them, and "+meanwhile, append(where, "err", m.err)...)
	}
	s.failed = m.err != nil
}

// setAsideAndDelete deletes the replica once its whole log is set aside, if it needs to be.
func (p *Partition) setAsideAndDelete(c stage.Context, m *message.SetAsideReplica) {
	p.setAside.deletes = p.setAside.deletes || p.removal().MustSetAsideReplica(m)
	if !p.setAside.deletes || p.log.Start() == p.log.End() || p.setAside.covers(c, p.localLog(), p.log.Start()) {
		p.deleteReplica(c, &message.DeleteReplica{Reassigned: true})
	}
}

func (p *Partition) setAsideDone(c stage.Context, m *setAsideDone) {
	p.setAside.done(c, m)
	if p.truncation.SetAside && m.err != nil {
		c.After(diskFullRetryDelay, &retrySetAside{})
	} else {
		p.truncateOnceSetAside(c)
	}
	if m.reverted && m.err == nil {
		p.carried.noteLogSetAside(c)
	}
	if p.setAside.deletes && m.err == nil {
		p.handleRequest(c, request{message: &message.SetAsideReplica{}})
	}
}
