package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// epochTimeout is how long a request waits for leader epochs that this node does not have.
const epochTimeout = 500 * time.Millisecond

// clientEpoch is the leader epoch that a client has sent for a partition, or -1.
type clientEpoch struct {
	topic        string
	index, epoch int32
}

// awaitEpochs calls then once this node has reached a client's epochs, or after epochTimeout.
//
// A client can learn of a new leader from another node, a moment before the leader itself does.
// After UNKNOWN_LEADER_EPOCH it would back off for seconds.
func (r *Request) awaitEpochs(c stage.Context, epochs []clientEpoch, then func(c stage.Context)) {
	r.await(c, epochTimeout, func(c stage.Context) bool {
		for len(epochs) > 0 && !r.lacksEpoch(c, epochs[0]) {
			epochs = epochs[1:]
		}
		return len(epochs) == 0
	}, then)
}

// lacksEpoch reports whether the image, or the partition that is to lead here, is behind a client.
func (r *Request) lacksEpoch(c stage.Context, e clientEpoch) bool {
	t := r.Image.Topic(e.topic)
	if e.epoch < 0 || t == nil || t.Partition(e.index) == nil || !r.maySee(kmsg.ACLResourceTypeTopic, e.topic) {
		return false
	}
	if at := t.Partition(e.index); at.LeaderEpoch != e.epoch || !at.IsLeader(r.Node()) {
		return at.LeaderEpoch < e.epoch
	}
	view, isOpen := c.Published(message.PartitionAt(r.Node(), t.PartitionID(e.index))).(logview.View)
	return isOpen && view.Bounds().LeaderEpoch < e.epoch
}
