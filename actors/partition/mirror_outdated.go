package partition

import (
	"iter"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// outdatedCopy has the records of a log that its mirror has emptied to copy it again. They are all
// that a failover has until the new copy is whole, so they wait in a file beside the log.
//
//	RewindOutdated ─▶ file ─▶ deleted, once the new copy is whole or the disk is full
//	                       ─▶ set aside, if the topic is promoted earlier
type outdatedCopy struct {
	// isListed is set once file is known.
	isListed bool
	// file is nil if there is none.
	file *aside.File
}

func (o *outdatedCopy) mayExist() bool { return !o.isListed || o.file != nil }

// outdatedFate is what becomes of that file.
type outdatedFate uint8

const (
	outdatedStays outdatedFate = iota
	outdatedIsReplaced
	outdatedYieldsSpace
	outdatedIsSetAside
)

// recopyState is how far the new copy is.
type recopyState struct {
	message.MirroredPartition
	// highWatermark is this replica's.
	highWatermark int64
	// hasCaughtUp is set if the topic has reached the end of its source since it was emptied.
	hasCaughtUp bool
	isDiskFull  bool
}

// fateOf decides on the records that ended at an offset. A compacted log can pass that offset and
// still lack keys, so it must also have reached a cut or the source's end.
func (s recopyState) fateOf(end int64) outdatedFate {
	hasCuts, isPromoted := s.Limited || s.Rewind.Cause == message.RewindToCut, s.PromotedEpoch > 0
	isWhole := hasCuts || s.hasCaughtUp
	reached := s.highWatermark
	if isPromoted {
		reached = s.End
	} else if hasCuts {
		reached = min(reached, s.End)
	}
	switch {
	case isWhole && reached >= end:
		return outdatedIsReplaced
	case isPromoted:
		return outdatedIsSetAside
	case s.isDiskFull:
		return outdatedYieldsSpace
	}
	return outdatedStays
}

// isOutdated reports whether the log is from before its mirror has begun to copy it again.
func (l localLog) isOutdated() bool {
	m := l.leadership.Mirror
	return l.leadership.Mirrored && m != nil && m.Rewind.Cause == message.RewindOutdated &&
		l.LastEpoch() < m.Rewind.LeaderEpoch
}

// outdatedWriter returns what writes the file of an outdated log, off the actor. An earlier file
// stays, since its log was whole and this one is not.
func outdatedWriter(l localLog) func(vfs.FS, aside.File, iter.Seq2[[]byte, error]) error {
	dir, size := l.carried.ID.Dir(), l.Bytes()
	return func(files vfs.FS, f aside.File, batches iter.Seq2[[]byte, error]) error {
		if earlier, err := aside.FindPending(files, dir, f.Topic); earlier != nil || err != nil {
			return err
		}
		if disk := vfs.SpaceOf(files).State(); disk.Total > 0 && disk.Free-size < 2*disk.Reserve {
			return vfs.ErrReserved
		}
		return aside.WritePending(files, dir, f, batches)
	}
}

// written takes the result of that. The log is emptied in any case, or the mirror would stop.
func (o *outdatedCopy) written(c stage.Context, f aside.File, err error) {
	*o = outdatedCopy{}
	if err != nil {
		c.Log().Warn("records of a copy not kept while it is copied again: a failover until then lacks them",
			"topic", f.Topic, "partition", f.Partition, "err", err)
	}
}

// outdatedMoved is the result of deleting the file or setting it aside, off the actor. After an
// error, the next instance of the actor finds the file again.
type outdatedMoved struct{ err error }

func (m *outdatedMoved) log(c stage.Context, topic string) {
	if m.err != nil {
		c.Log().Warn("former records of a copy stay in the directory of their replica", "topic", topic, "err", m.err)
	}
}

// applyFate deletes the file or sets it aside, if that is due. The log must be open.
func (o *outdatedCopy) applyFate(c stage.Context, l localLog, highWatermark int64) {
	files, dir, topic := c.FS(), l.carried.ID.Dir(), l.leadership.TopicName
	if !o.isListed {
		o.isListed = true
		o.file, _ = aside.FindPending(files, dir, topic) // the file stays until the log is opened again
	}
	if o.file == nil {
		return
	}
	f := *o.file
	fate := recopyState{MirroredPartition: *l.leadership.Mirror, highWatermark: highWatermark,
		hasCaughtUp: hasCaughtUp(c, l.carried.ID), isDiskFull: l.DiskFull()}.fateOf(f.Next)
	switch fate {
	case outdatedStays:
		return
	case outdatedIsSetAside:
		c.Log().Error("committed records set aside: the topic was promoted before its new copy was whole",
			"topic", topic, "partition", f.Partition, "first", f.First, "next", f.Next, "file", f.Path())
	case outdatedYieldsSpace:
		o.written(c, f, vfs.ErrDiskFull)
	}
	*o = outdatedCopy{isListed: true}
	c.Offload(removeCost, func() any {
		if fate == outdatedIsSetAside {
			return &outdatedMoved{aside.KeepPending(files, dir, f)}
		}
		return &outdatedMoved{aside.RemovePending(files, dir, f)}
	})
}

func hasCaughtUp(c stage.Context, id message.PartitionID) bool {
	img := nodeImage(c)
	if img == nil {
		return false
	}
	t := img.TopicByID(id.Topic)
	return t != nil && t.Mirror != nil && t.Mirror.CaughtUp
}
