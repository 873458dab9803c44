package kafka

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// viewTimeout is how long a partition may take to open its log.
const viewTimeout = 10 * time.Second

// view returns what a partition of this node publishes, and has the partition open its log if it
// has not yet. Either view is not nil or code is not OK.
func (r *Request) view(c stage.Context, id message.PartitionID, then func(c stage.Context, view logview.View, code message.Code)) {
	at := message.PartitionAt(r.Node(), id)
	if view, ok := c.Published(at).(logview.View); ok {
		then(c, view, message.OK)
		return
	}
	r.Ask(c, at, &message.WatchLog{HighWatermark: -1}, viewTimeout, func(c stage.Context, answer any) {
		view, ok := c.Published(at).(logview.View)
		code := watchError(answer)
		if code == message.OK && !ok {
			code = message.NotLeaderOrFollower
		}
		then(c, view, code)
	})
}

// leaderView returns the view of a partition that this node leads, by the name of its topic. epoch
// is the client's leader epoch, -1 if it has sent none.
func (r *Request) leaderView(c stage.Context, topic string, index, epoch int32, then func(c stage.Context, view logview.View, code message.Code)) {
	t, code := findTopic(r.Image, topic, message.TopicID{}, false)
	if code != message.OK {
		then(c, nil, code)
		return
	}
	at := t.Partition(index)
	switch {
	case at == nil:
		then(c, nil, message.UnknownTopicOrPartition)
		return
	case t.Restoring:
		then(c, nil, notYetRestored)
		return
	case !at.IsLeader(r.Node()):
		then(c, nil, checkLeaderEpoch(epoch, at.LeaderEpoch, message.NotLeaderOrFollower))
		return
	}
	r.view(c, t.PartitionID(index), func(c stage.Context, view logview.View, code message.Code) {
		if code == message.OK {
			b := view.Bounds()
			// Otherwise the view is of an earlier leader epoch.
			leads := b.IsLeader && b.LeaderEpoch >= at.LeaderEpoch
			code = checkLeaderEpoch(epoch, b.LeaderEpoch, message.OK)
			if code == message.OK && !leads {
				code = message.NotLeaderOrFollower
			}
		}
		then(c, view, code)
	})
}

// epochEnd returns the largest leader epoch that is at most epoch, and its end offset. It returns
// (-1, -1) if epoch has not begun. The current leader epoch counts even before it has records.
//
// An epoch below all that the disk has, such as one of an earlier topic of that name or of uploaded
// records, has ended where the disk begins, as in Kafka. Without that answer a consumer would go to
// the end of the log.
func epochEnd(view logview.View, epoch int32) (found int32, end int64) {
	switch b := view.Bounds(); {
	case epoch > b.LeaderEpoch:
		return -1, -1
	case epoch == b.LeaderEpoch:
		return epoch, b.LogEnd
	}
	found, end = view.EpochEnd(epoch)
	if found < 0 && epoch >= 0 {
		return epoch, view.Bounds().LogStart
	}
	return found, end
}
