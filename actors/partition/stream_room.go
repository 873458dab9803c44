package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

const streamIsFull = "the topic's JetStream stream discards new messages, and its max_msgs or max_bytes " +
	"leaves no room for the batch"

// fitsStream reports whether the topic's stream, if it has any, has room for a client's batch. It
// is asked after the check for duplicates, since a retry needs no room.
func fitsStream(c stage.Context, l *message.Leadership, m *message.Append) bool {
	if m.Client == nil || l.Config.NATSStream == "" {
		return true
	}
	room, isServing := c.Published(message.StreamAt(c.Self().Node, c.Self().Partition)).(message.StreamRoom)
	return !isServing || room.Fits(int64(record.Batch(m.Batch).Count()), int64(len(m.Batch)-record.HeaderSize))
}
