package jetstream

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// indexCopier fetches the saved index of another replica when this one lacks records that only the
// object store has. That is far less than these records, and works while the store is down. The
// stream has no content meanwhile. If no replica can help, it reads the store.
//
// Any replica's files will do: a leader saves only what it would use itself as a follower.
type indexCopier struct {
	// copy is nil unless one is under way. An offloaded step owns it while indexSaver.request is set.
	copy *index.Copy
	// sources are the replicas that may help, the present one first.
	sources  []message.NodeID
	failures int
	// tried is set from an attempt until the index reaches the disk's log.
	tried bool
	// storeFailed is set if a read from the store has failed since the last attempt.
	storeFailed bool
	// notBefore is the end of the pause after a failure or an attempt.
	notBefore time.Time
	// end is the log end that the copied index needs, as of the leader epoch.
	end   int64
	epoch int32
	// partition has sent AwaitStreamIndex for logStart, unless that is 0.
	partition stage.Caller
	logStart  int64
}

const (
	indexPartBytes = 1 << 20
	// indexCopyFailuresMax leaves sources a moment to save what was just uploaded.
	indexCopyFailuresMax = 15
	// indexCopyPause is the least time between two attempts while the store fails.
	indexCopyPause = 10 * time.Second
)

// readPart answers another replica with a part of the saved index.
func (x *streamIndex) readPart(c stage.Context, m *message.ReadStreamIndex) {
	caller, files := c.Caller(), index.Files{FS: c.FS(), Dir: x.replica.id.Dir()}
	c.Offload(loadCost, func() any {
		data, more, err := files.ReadPart(uint64(m.File), m.Position, indexPartBytes)
		if err != nil {
			return &indexPartRead{caller, &message.StreamIndexRead{Code: message.KafkaStorageError}}
		}
		return &indexPartRead{caller, &message.StreamIndexRead{Data: data, More: more}}
	})
}

// indexPartRead is the result of readPart.
type indexPartRead struct {
	caller stage.Caller
	answer *message.StreamIndexRead
}

// holdPartition has the partition wait for a copy. Otherwise a reassignment could end, and remove
// the only other replica, before that is done.
func (k *indexCopier) holdPartition(c stage.Context, m *message.AwaitStreamIndex) {
	k.answerPartition(c)
	k.partition = c.Caller()
	k.logStart = m.LogStart
}

func (k *indexCopier) answerPartition(c stage.Context) {
	if k.logStart > 0 {
		c.Answer(k.partition, &message.AwaitStreamIndex{LogStart: k.logStart})
		k.logStart = 0
	}
}

// beginCopy begins a copy if that is due, and reports whether it does so. The stream then gives up
// the content. A short gap is read from the store.
func (x *streamIndex) beginCopy(c stage.Context, b logview.Bounds, active bool) bool {
	k := &x.copier
	start := max(b.LogStart, k.logStart)
	if active || x.next() >= start {
		k.tried = false
		k.storeFailed = false
		k.answerPartition(c)
		return false
	}
	isLong := start-x.next() >= x.next()-b.Start()
	due := k.logStart > 0 || isLong && !k.tried || k.storeFailed && !c.Now().Before(k.notBefore)
	sources := slices.DeleteFunc(slices.Clone(x.replica.leadership.ISR), func(n message.NodeID) bool { return n == c.Self().Node })
	if !due || len(sources) == 0 {
		k.answerPartition(c)
		return false
	}
	*k = indexCopier{copy: index.NewCopy(x.newFiles(c), uint64(start)), sources: sources, tried: true,
		epoch: x.replica.leadership.LeaderEpoch, partition: k.partition, logStart: k.logStart}
	return true
}

// askPart asks a source for the next part.
func (x *streamIndex) askPart(c stage.Context) {
	k := &x.copier
	if c.Now().Before(k.notBefore) { // a followAgain is on its way
		return
	}
	file, position := k.copy.Wanted()
	ask := &message.ReadStreamIndex{File: int64(file), Position: position}
	x.follow.watching = false
	x.follow.request = c.Ask(message.StreamAt(k.sources[0], x.replica.id), ask, changeTimeout)
	x.asked.onAnswer(x.follow.request, x.partArrived)
}

func (x *streamIndex) partArrived(c stage.Context, answer any) {
	k := &x.copier
	x.follow.request = 0
	switch m, ok := answer.(*message.StreamIndexRead); {
	case !ok:
		k.sources = k.sources[1:]
		x.copyFailed(c, errors.New("no other replica answers"))
	case m.Code != message.OK:
		x.copyFailed(c, errors.New("no other replica can read its index"))
	default:
		to := k.copy
		x.saver.request = c.Offload(saveIndexCost, func() any {
			last, err := to.Add(m.Data, m.More)
			return &indexPartWritten{last, err}
		})
	}
}

// indexPartWritten has the results of index.Copy.Add.
type indexPartWritten struct {
	last uint64
	err  error
}

func (x *streamIndex) partWritten(c stage.Context, m *indexPartWritten) (follow bool) {
	if c.Answers() != x.saver.request {
		return false
	}
	x.saver.request = 0
	if m.err != nil {
		x.copyFailed(c, m.err)
		return false
	}
	if m.last > 0 {
		x.copier.end = int64(m.last)
		x.copier.finish(c)
	}
	return true
}

// copyFailed goes on with the next source after a pause, or gives up.
func (x *streamIndex) copyFailed(c stage.Context, err error) {
	k := &x.copier
	k.failures++
	c.After(followPause, &followAgain{})
	if len(k.sources) == 0 || k.failures >= indexCopyFailuresMax {
		c.Log().Info("stream: no index was copied, and the records are read from the object store", "topic", x.replica.leadership.TopicName, "err", err)
		k.finish(c)
		return
	}
	k.sources = append(k.sources[1:], k.sources[0])
	k.notBefore = c.Now().Add(followPause)
	k.copy.Restart()
}

func (k *indexCopier) finish(c stage.Context) {
	k.copy = nil
	k.notBefore = c.Now().Add(indexCopyPause)
	k.answerPartition(c)
}

// awaitsLog reports whether a copied index has records that the log is about to get. Opening it
// earlier would drop their blocks, and so perhaps messages that only the store has.
func (k *indexCopier) awaitsLog(l *message.Leadership, b logview.Bounds) bool {
	if b.LogEnd >= k.end || b.IsLeader || l.UncleanEpoch > k.epoch || k.logStart > 0 {
		k.end = 0
	}
	return k.end > 0
}
