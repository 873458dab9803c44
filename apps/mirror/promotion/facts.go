// Package promotion decides when the copies of a mirror may take writes, and what a failover
// loses. It has no input or output and reads no clock. Package mirror gathers the facts, acts on
// the decisions, and turns their reasons into sentences.
package promotion

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// Job is what the operator has asked for.
type Job struct {
	NamesTopics bool
	// NamesGroups is false in a failover.
	NamesGroups bool
	DryRun      bool
	// Quiet is how long the source must have had no new record; 0 stands for two seconds.
	Quiet time.Duration
}

// IsWhole reports whether the job is for all topics and groups, and ends the mirror.
func (j Job) IsWhole() bool { return !j.NamesTopics && !j.NamesGroups }

// Chooses reports whether the job is for a topic or a group.
func (j Job) Chooses(isNamed bool) bool { return isNamed || j.IsWhole() }

// Copies reports whether a topic is one of the job that still has to get records.
func (j Job) Copies(t Topic) bool { return j.Chooses(t.IsNamed) && !t.IsPromoted && !t.IsDeleted }

// Mirror is a mirror with all its topics and groups, also those that the job does not choose.
// Topics, Conflicts and Groups are ordered by name.
type Mirror struct {
	IsDeleted bool
	State     message.MirrorState
	Topics    []Topic
	Conflicts []Conflict
	Groups    []Group
	// UnknownTopics are the job's patterns that no topic of the mirror fits.
	UnknownTopics []string
}

// Topic is one that the mirror copies or has promoted.
type Topic struct {
	Name string
	// IsNamed: a pattern of the job fits it.
	IsNamed    bool
	IsPromoted bool
	// IsDeleted: the source no longer has it.
	IsDeleted bool
	// IsStartingOver: a partition was emptied, and has reached no cut since.
	IsStartingOver bool
	// Stopped is why it is no longer copied.
	Stopped string
	// CompleteAt is a time of which readers have all records; zero if there is none.
	CompleteAt       time.Time
	SourcePartitions int
	Partitions       []Partition
}

// Partition has the offsets of a copy and of its source.
type Partition struct {
	// SourceEnd is the source's high watermark. Without IsCurrent it is from an earlier reading.
	SourceEnd int64
	IsCurrent bool
	// SourceStable is the source's last stable offset.
	SourceStable int64
	SourceStart  int64
	// Start is the log start here, if HasStart is set.
	Start    int64
	HasStart bool
	// End is how far clients can read here.
	End int64
	// LogEnd includes the records beyond the cut.
	LogEnd int64
	// IsConfirmed: the log is known to be a beginning of the source's.
	IsConfirmed bool
	// FetchedEnd is the source's high watermark in the copier's last response.
	FetchedEnd int64
	// QuietMillis is for how long the copier has seen no new record.
	QuietMillis int64
}

// Conflict is a topic of the source that has no copy.
type Conflict struct {
	Name    string
	IsNamed bool
	Cause   string
}

// Group is a group of the source that the mirror selects.
type Group struct {
	Name string
	// IsNamed: a pattern of the job fits it.
	IsNamed bool
	IsShare bool
	// HasMembers: it runs at the source.
	HasMembers bool
	// HasMoved: it gets no more offsets.
	HasMoved bool
	// IsBehind: it has an offset at the source that is beyond the end of a copy.
	IsBehind bool
	// IsBeyondSource: each such offset is beyond the source's end too, so no wait helps.
	IsBeyondSource bool
	// OffsetsErr is why its offsets are not copied. With IsLasting, no wait changes that.
	OffsetsErr error
	IsLasting  bool
	// StateErr is why its settings, or its state as a share group, are not copied.
	StateErr error
}

// Facts are what the steps of an attempt at a promotion have found. Each Step names its own.
type Facts struct {
	Mirror
	// Err is why the last step has failed. With IsFinal, no later attempt overcomes it.
	Err     error
	IsFinal bool
	// EndsAt is when the reading of the source's ends began.
	EndsAt time.Time
	// EndsErr is why some ends are not current, if the source has given a reason.
	EndsErr error
	// UnknownGroups are the job's patterns that fit no group of the source, and none that has moved.
	UnknownGroups []string
	// IsCutPending: no cut has been reached that the source took after CopyRest began.
	IsCutPending bool
}

type partitionID struct {
	topic string
	index int
}

func (p partitionID) String() string { return fmt.Sprintf("%s/%d", p.topic, p.index) }

func (t Topic) name() string    { return t.Name }
func (c Conflict) name() string { return c.Name }
func (g Group) name() string    { return g.Name }

// namesOf returns the names of the elements for which a condition holds.
func namesOf[T interface{ name() string }](all []T, holds func(T) bool) (names []string) {
	for _, one := range all {
		if holds(one) {
			names = append(names, one.name())
		}
	}
	return names
}
