package broker

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/snapshots"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/actors/stage"
)

// saveSnapshotTimeout bounds how long one replica can hold up the snapshots of the others.
const saveSnapshotTimeout = 10 * time.Second

// snapshotRounds keeps what a start would read within the node's budget. It asks the replicas for
// snapshots that save most. Far below the budget it has no timer.
//
//	SnapshotsDue ─▶ SaveSnapshot ─▶ replicas ─▶ SnapshotSaved ─▶ pause ─▶ SaveSnapshot …
type snapshotRounds struct {
	ledgers *restart.Node
	// pace is nil while there is neither a round nor a timer.
	pace *snapshots.Pace
	// requests has the round's requests that have no answer yet.
	requests []stage.RequestID
	began    time.Time
}

// snapshotRoundDue is a message to self.
type snapshotRoundDue struct{}

// watch begins the rounds, unless they run.
func (s *snapshotRounds) watch(c stage.Context) {
	if s.pace == nil {
		s.pace = snapshots.NewPace(s.ledgers.Limits, s.ledgers.Scans.Appended(), c.Now())
		s.beginRound(c)
	}
}

func (s *snapshotRounds) beginRound(c stage.Context) {
	scans := &s.ledgers.Scans
	s.pace.Observe(scans.Appended(), c.Now())
	s.began = c.Now()
	for _, id := range scans.TakeLargest(s.pace.Budget(), s.pace.RoundLogs()) {
		replica := message.PartitionAt(c.Self().Node, id)
		s.requests = append(s.requests, c.Ask(replica, &message.SaveSnapshot{}, saveSnapshotTimeout))
	}
	switch {
	case len(s.requests) > 0:
	case scans.Unwatch():
		s.pace = nil
	default:
		c.After(snapshots.CheckInterval, &snapshotRoundDue{})
	}
}

// answered reports whether the message ends a request of the round. The last one begins the pause.
func (s *snapshotRounds) answered(c stage.Context) bool {
	at := slices.Index(s.requests, c.Answers())
	if at < 0 {
		return false
	}
	s.requests = slices.Delete(s.requests, at, at+1)
	if len(s.requests) == 0 {
		c.After(s.pace.Pause(c.Now().Sub(s.began)), &snapshotRoundDue{})
	}
	return true
}
