package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// openTurn opens a log when the node has a turn for it: see restart.Recovery.
type openTurn struct {
	// work opens the log; nil unless it waits for its turn.
	work func() any
	// isRecovery: the node's start is the reason for opening the log.
	isRecovery bool
}

// begin offloads the work if it is this log's turn. Otherwise an OpenLog follows.
func (t *openTurn) begin(c stage.Context, shared *carried) {
	if t.work == nil || !shared.Restart.Recovery.BeginOpen(shared.ID, t.isRecovery) {
		return
	}
	work, pass := t.work, shared.pass
	t.work = nil
	shared.pass = nil
	c.Offload(openCost, func() any {
		if pass != nil { // an earlier instance's pass may be using the files
			_ = pass.Close() // opening the log deletes its leftovers
		}
		return work()
	})
}

// end passes the turn on, or gives up the wait for it.
func (t *openTurn) end(c stage.Context, shared *carried) {
	*t = openTurn{}
	if next, ok := shared.Restart.Recovery.EndOpen(shared.ID, c.Now()); ok {
		c.Send(message.PartitionAt(c.Self().Node, next), &message.OpenLog{})
	}
}

// noteLag reports the progress of a follower that has not caught up since the node's start. Its
// log ends at end before the fetched records. A follower that lacks nothing makes no progress.
func (k *carried) noteLag(c stage.Context, leaderHighWatermark, end int64) {
	if lag := leaderHighWatermark - end; k.unproven && lag > 0 && lag < k.leastLag {
		k.leastLag = lag
		k.rejoin.isInUse = true
		k.Restart.Recovery.Progressed(c.Now())
	}
}
