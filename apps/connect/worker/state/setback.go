package state

import (
	"github.com/troupe-broker/troupe/sdk/connect"
)

// causeFailover is that of a gap whose From is exactly where the copy of a log has ended.
const causeFailover = "the brokers have failed over to a copy that ended there"

// CauseMoved is that of a gap which is not reported, since nothing shows a loss.
const CauseMoved = "the topic was restored or mirrored from another cluster"

// CopyEnd is where a mirror's copy of a partition ended when it became writable.
type CopyEnd struct {
	// Cluster and Source are where it was copied from; zero if the partition is no copy.
	Cluster string
	Source  TopicID
	Offset  int64
	// IsComplete is set if the source is not known or suspected to have more.
	IsComplete bool
}

// InCopy returns the verdict for a sink that has read the source of a copy. It reports false for
// any other sink, and for one whose offset an operator has set.
func (s SinkOffsets) InCopy(p connect.Partition, topic TopicID, end CopyEnd) (Verdict, bool) {
	at, isStored := s.stored[p]
	committed, hasCommitted := s.committed[p]
	isForeign := hasCommitted && committed.Metadata != lineagePrefix+at.Lineage
	if !isStored || isForeign || at.Cluster == "" || at.Cluster != end.Cluster || at.TopicID != end.Source {
		return Verdict{}, false
	}
	v := Verdict{Reason: Restored}
	read := at.ReadEnd()
	// The other system can still be in the history before an earlier setback.
	if earlier, isPending := at.CommonEnd(); isPending {
		end = CopyEnd{Offset: min(end.Offset, earlier)}
	}
	if !end.IsComplete || read > end.Offset {
		v.Gap = Gap{Cause: causeFailover, From: end.Offset}
		at.Gap = v.Gap
	}
	if read > end.Offset {
		if at.Next < read {
			at.State = nil // it can describe records that were held back, whose offsets others have now
		}
		at.Next = min(at.Next, end.Offset)
		at.Last = Last{}
	}
	at.Read = min(at.Read, end.Offset)
	at.TopicID = topic
	at.Epoch = nil
	v.Progress = at
	return v, true
}

// Committed returns the offset of the sink's group, or 0. Neither a backup nor a mirror brings one
// that is past the end of its log.
func (s SinkOffsets) Committed(p connect.Partition) int64 { return s.committed[p].At }

// ReadEnd returns the offset after the last record that the sink has got.
func (p Progress) ReadEnd() int64 {
	if p.Last.Checksum == 0 {
		return p.Next
	}
	return max(p.Next, p.Last.Offset+1)
}

// HasSetback reports whether the latest gap is that of a failover or a restore.
func (p Progress) HasSetback() bool {
	return p.Gap.Cause == causeFailover || p.Gap.Cause == causeRestored || p.Gap.Cause == CauseMoved
}

// CommonEnd returns an offset below which the log is the one that the sink read before a setback.
// It reports false once the sink has continued past it.
func (p Progress) CommonEnd() (int64, bool) {
	return p.Gap.From, p.HasSetback() && (p.Epoch == nil || p.Next <= p.Gap.From)
}

// FailoverEnd is CommonEnd for a failover, where all records from that offset on are new.
func (p Progress) FailoverEnd() (int64, bool) {
	end, isKnown := p.CommonEnd()
	return end, isKnown && p.Gap.Cause == causeFailover
}
