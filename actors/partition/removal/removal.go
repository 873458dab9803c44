// Package removal decides which records a replica may remove, and which it must set aside first. It
// does no input or output.
//
// Nothing is removed from a log in two states, because any record may be the only copy:
//
//	reverted    a recovery has reverted the topic's settings; ends when the whole log is set aside
//	uncompared  the log is from before an unclean election; ends when it agrees with the leader's
//
// A leader also keeps what running backups need: see [Holds].
package removal

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// State is what the decisions must know about a replica and its log.
type State struct {
	Leadership *message.Leadership
	Leads      bool
	// LogSetAside: the copy that Leadership.SetAsideFirst asks for is durable.
	LogSetAside bool
	// Compared: the log is known to agree with the leader's.
	Compared bool
	// HighWatermark is -1 while it is unknown. Committed is the highest one, also before a restart.
	HighWatermark, Committed int64
	// The other fields are those of log.Log.
	Start, End, CompactedThrough int64
	LastEpoch                    int32
	Compacted                    bool
}

// MustSetAsideLog reports whether the log is reverted. It then takes nothing from its leader.
func (s State) MustSetAsideLog() bool { return s.Leadership.SetAsideFirst && !s.LogSetAside }

func (s State) beforeUncleanElection() bool { return s.LastEpoch < s.Leadership.UncleanEpoch }

func (s State) uncompared() bool { return s.beforeUncleanElection() && !s.Compared }

// RemovableEnd returns the offset below which retention and compaction may remove records, or -1.
func (s State) RemovableEnd() int64 {
	if s.MustSetAsideLog() || s.uncompared() {
		return -1
	}
	return s.HighWatermark
}

// CheckDeleteRecords checks whether a client may move the log start to an offset.
func (s State) CheckDeleteRecords(target int64) message.Code {
	switch l := s.Leadership; {
	case l.Internal:
		return message.InvalidTopicException
	case !s.Leads:
		return message.NotLeaderOrFollower
	case !l.Config.CleanupDelete && !l.Mirrored:
		return message.PolicyViolation
	case s.HighWatermark < 0:
		return message.OffsetNotAvailable
	case s.MustSetAsideLog(), l.Tier.HasRecords() && !l.Config.Remote.Enabled:
		return message.KafkaStorageError
	case target < 0 || target > s.HighWatermark:
		return message.OffsetOutOfRange
	}
	return message.OK
}

// MustSetAsideReplica reports whether the log is set aside before its replica is deleted.
func (s State) MustSetAsideReplica(m *message.SetAsideReplica) bool {
	return !m.UnlessCompared || s.uncompared()
}

// MayHaveLostState reports whether the log has no records that the leader could compare, while its
// producers and leader epochs may be from before an unclean election.
func (s State) MayHaveLostState() bool {
	return s.Start >= s.End && s.Leadership.UncleanEpoch > 0 && s.uncompared()
}

// Truncation removes the log's tail from To on. With Fully it empties the log, which starts at To.
type Truncation struct {
	To    int64
	Fully bool
	// SetAside: the log from the offset From on must be set aside first.
	SetAside bool
	From     int64
}

// truncation decides whether the log from an offset on may have acknowledged records. If it is from
// before an unclean election, any record may be: this replica learns the high watermark late, and
// saves it later still. After clean elections the leader has all that was acknowledged, unless it
// is an older copy that went unnoticed.
func (s State) truncation(to int64, fully bool, from int64) Truncation {
	from = max(from, s.Start)
	return Truncation{To: to, Fully: fully, From: from, SetAside: from < s.End && (s.beforeUncleanElection() || from < s.Committed)}
}

// Diverged returns the truncation of a follower whose log diverges from the leader's at an offset.
//
// A cut does not undo what a lost history has done below it. Below CompactedThrough, records may be
// missing because records above the cut have replaced them. After an unclean election that holds
// for any gap: it may be copied from the lost leader, or be a message that only the lost history
// has deleted. The log is then emptied, and starts at the offset in the leader's next answer.
func (s State) Diverged(at int64) Truncation {
	if at < s.CompactedThrough || s.Compacted && s.uncompared() {
		return s.truncation(0, true, at)
	}
	return s.truncation(at, false, at)
}

// Rewind returns the truncation of a log whose tail a mirror has voided.
func (s State) Rewind(r message.Rewind) Truncation {
	t := Truncation{To: r.To, Fully: r.To <= s.Start, From: max(r.To, r.AsideFrom, s.Start)}
	t.SetAside = t.From < s.End
	if r.Cause == message.RewindDiverged && r.To < s.CompactedThrough { // as in Diverged
		t.To = 0
		t.Fully = true
	}
	return t
}

// StartOver returns the truncation of a follower that its leader has start again at an offset. The
// leader has the records below it, or has deleted them: see replica.HandleFetch.
func (s State) StartOver(at, divergingEnd int64) Truncation {
	switch {
	case divergingEnd == s.End: // the leader has all of these records
		return s.truncation(at, true, s.End)
	// Neither the tier nor the leader has the records from divergingEnd up to at.
	case s.Leadership.Tier.HasRecords() && 0 < divergingEnd && divergingEnd < at:
		return Truncation{To: at, Fully: true, From: s.Start, SetAside: s.Start < s.End}
	case s.uncompared(): // the leader no longer knows where the logs diverge
		return s.truncation(at, true, s.Start)
	}
	return s.truncation(at, true, at)
}

// RestartAtTier returns the truncation of a leader whose log does not continue the tier. The tier
// has the acknowledged records below its end, unless an unclean election between the two has
// replaced some. The elections are nil if they are unknown.
func (s State) RestartAtTier(elections message.UncleanElections) Truncation {
	tier, shared := s.Leadership.Tier, int64(0)
	switch {
	case tier.LastEpoch < 0: // DeleteRecords has deleted everything below the end
		shared = tier.End
	case s.LastEpoch > tier.LastEpoch:
	case s.LastEpoch == tier.LastEpoch || !s.beforeUncleanElection():
		shared = tier.End
	case elections != nil:
		afterTier := func(e message.UncleanElection) bool { return e.LeaderEpoch > tier.LastEpoch }
		shared = min(tier.End, slices.DeleteFunc(slices.Clone(elections), afterTier).SharedEnd(s.LastEpoch))
	}
	return s.truncation(tier.End, true, shared)
}
