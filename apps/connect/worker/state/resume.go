package state

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Causes of the gaps that a [Verdict] finds.
const (
	causeRecreated = "the topic was created again"
	causeRestored  = "the topic was deleted, and its backup lacks what was written after it"
	causeForeign   = "the sink has begun at the offset of a sink with its name in another group of workers, or in this one before its offsets were lost"
)

// Reason is why a sink continues at an offset.
type Reason int

const (
	// AtStart means that the sink has no offset in this topic.
	AtStart Reason = iota
	// Stored means that it continues after its last commit.
	Stored
	// Reset means that an operator or Java's connector has set the group's offset, which comes first.
	Reset
	// Foreign means that only the group has an offset, which other workers have committed.
	Foreign
	// Restored means that the topic has another ID, but the group has an offset of the sink's lineage.
	// The deletion of a topic deletes such offsets, and a restore brings them back.
	Restored
	// Stray means that the topic has another ID, and the group has an offset of another lineage after
	// its start. The sink must not continue, since it may skip records or write older ones.
	Stray
	// Undeleted means that a topic has its name back, and the sink continues where it had left it.
	Undeleted
)

// earlierMax bounds Progress.Earlier.
const earlierMax = 4

// Log has the facts about a partition that its offsets do not show. A caller that only shows the
// offset needs no more than Topic.
type Log struct {
	Topic      TopicID
	Start, End int64
	// MayBeRestored is false if the log lacks the sink's last record, or the caller does not compare.
	MayBeRestored bool
	// HasRun is set if the task has run with its settings. A partition without an offset has then
	// appeared since, so all its records were to be read.
	HasRun bool
	// Lineage is taken by a sink that begins a new one.
	Lineage string
}

// Verdict is where a sink continues in a partition.
type Verdict struct {
	// Progress has the offset, and includes Gap and Deleted.
	Progress Progress
	Reason   Reason
	// Gap is zero unless this verdict has found one.
	Gap Gap
	// Deleted is the number of offsets from 0 on that have left the log unread.
	Deleted int64
	// IsCommitted is false if Progress must be committed before its use.
	IsCommitted bool
	// NeedsLast is set if a restore is uncertain until the log is compared with Progress.Last. The
	// group's offset may only await its deletion, and would then skip records.
	NeedsLast bool
}

// HasOffset reports whether the sink continues at an offset that it or its group has.
func (v Verdict) HasOffset() bool { return v.Reason != AtStart && v.Reason != Stray }

// Decide returns where the sink continues in a partition.
func (s SinkOffsets) Decide(p connect.Partition, log Log) Verdict {
	stored, hasStored := s.stored[p]
	committed, hasCommitted := s.committed[p]
	lineage, isByWorker := strings.CutPrefix(committed.Metadata, lineagePrefix)
	isOwn, isNewTopic := isByWorker && lineage == stored.Lineage, hasStored && stored.TopicID != log.Topic
	canCompare := stored.Last.Checksum != 0 || stored.Next == 0

	v := Verdict{Progress: Progress{Next: committed.At, Read: committed.At, Lineage: log.Lineage, TopicID: log.Topic}}
	isThisTopic := func(e Earlier) bool { return e.TopicID == log.Topic }
	switch at := slices.IndexFunc(stored.Earlier, isThisTopic); {
	case at >= 0 && (isByWorker || !hasCommitted):
		v.Reason = Undeleted
		v.Progress.Next = stored.Earlier[at].Next
		v.Progress.Read = v.Progress.Next
		v.Progress.Last = stored.Earlier[at].Last
		// The sink has written records of a later topic, which the unread ones could overwrite.
		if (stored.Next > 0 || at < len(stored.Earlier)-1) && v.Progress.Next < log.End {
			v.Reason = Stray
			return v
		}
	case isNewTopic && isOwn && canCompare && log.MayBeRestored:
		stored.TopicID = log.Topic
		stored.Epoch = nil
		stored.Gap = Gap{Cause: causeRestored, From: min(stored.Next, log.End)}
		return Verdict{Progress: stored, Reason: Restored, Gap: stored.Gap, NeedsLast: committed.At == stored.Next && stored.Next != 0}
	case isNewTopic && isByWorker && !isOwn && committed.At > log.Start:
		v.Reason = Stray
		return v
	case isByWorker && !hasStored:
		v.Reason = Foreign
		if committed.At > log.Start {
			v.Gap = Gap{Cause: causeForeign, From: log.Start}
		}
	case hasCommitted && !isByWorker, isOwn && committed.At != stored.Next:
		v.Reason = Reset
	case hasStored && !isNewTopic: // an offset of another lineage belongs to another group of workers
		return Verdict{Progress: stored, Reason: Stored, IsCommitted: hasCommitted}
	default:
		v.Progress.Next = log.Start
		v.Progress.Read = log.Start
		if hasStored || log.HasRun {
			v.Deleted = log.Start
		}
	}
	v.Progress.Lost = v.Deleted
	v.Progress.Earlier = slices.DeleteFunc(slices.Clone(stored.Earlier), isThisTopic)
	if isNewTopic && stored.Next > 0 {
		all := append(v.Progress.Earlier, Earlier{stored.TopicID, stored.Next, stored.Last})
		v.Progress.Earlier = all[max(0, len(all)-earlierMax):]
	}
	if isNewTopic {
		v.Progress.Lost += stored.Lost
		v.Gap = Gap{Cause: causeRecreated, From: stored.Next}
	}
	v.Progress.Gap = v.Gap
	return v
}
