package jetstream

import (
	"strconv"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// After an unclean election, the stored state of a stream can be about messages that the log does
// not have, and other messages can have their sequences. So the state names the election whose
// history it is about (electionValue). A leader in another history moves the state back to where
// the two diverge. It serves only once that is stored, so the state never mixes two histories.

// stateLoss is how a stored state relates to the leader's log.
type stateLoss struct {
	// otherHistory is set if there was an unclean election since the state was stored.
	otherHistory bool
	// kept is the last sequence of the log to which the state applies.
	kept uint64
}

// storedElection returns the leader epoch in an electionValue; 0 if there is none.
func storedElection(value string) int32 {
	epoch, _ := strconv.ParseInt(value, 10, 32)
	return int32(epoch)
}

// isCurrentElection reports whether an electionValue names the history of a leadership.
func isCurrentElection(value string, l *message.Leadership) bool {
	return storedElection(value) >= l.UncleanEpoch
}

// compareState compares the stored electionValue with the log; ok is false if the node's metadata
// or the log is not that of the stream's leadership.
func (s *Stream) compareState(c stage.Context, stored string) (loss stateLoss, ok bool) {
	if isCurrentElection(stored, s.leadership) {
		return stateLoss{kept: uint64(s.follow.start)}, true
	}
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	view, _ := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View)
	elections := img.ElectionsUpTo(s.id, s.leadership.UncleanEpoch)
	if elections == nil || view == nil {
		return loss, false
	}
	kept := elections.Kept(storedElection(stored), view, view.Bounds().LogStart)
	return stateLoss{otherHistory: true, kept: uint64(min(kept, s.follow.start))}, true
}
