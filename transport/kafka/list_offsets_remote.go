package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// setOffset answers with an offset and its leader epoch. That is -1 for an offset that only the
// object store has, so that the answer does not depend on the store.
func setOffset(rp *kmsg.ListOffsetsResponseTopicPartition, view logview.View, offset int64) {
	rp.Offset = offset
	rp.LeaderEpoch = view.EpochAt(offset)
	if b := view.Bounds(); offset == b.LogEnd {
		rp.LeaderEpoch = b.LeaderEpoch
	}
}

// isTiered reports whether a topic, which must exist, uses the object store.
func (r *Request) isTiered(topic string) bool {
	return r.Image.TopicConfig(r.Image.Topic(topic), r.Image.Layers(r.Node(), r.conn.opts.Static)).Remote.Enabled
}

// searchRemote searches the object store, if it has records that the disk lacks.
func (r *Request) searchRemote(c stage.Context, id message.PartitionID, b logview.Bounds, millis int64,
	then func(stage.Context, *message.RemoteFound)) {
	if b.Start() >= b.LogStart {
		then(c, &message.RemoteFound{})
		return
	}
	ask := &message.SearchRemote{Partition: id, Tier: b.Tier, Millis: millis, Largest: millis == maxTimestamp}
	r.Ask(c, message.RemoteReaderAt(r.Node()), ask, remoteTimeout, func(c stage.Context, answer any) {
		m, ok := answer.(*message.RemoteFound)
		// The record may be in an object that this node does not know yet.
		if !ok || m.Code == message.OK && b.Tier.End < b.LogStart && (ask.Largest || !m.Found) {
			m = &message.RemoteFound{Code: message.KafkaStorageError}
		}
		then(c, m)
	})
}
