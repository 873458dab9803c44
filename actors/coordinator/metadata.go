package coordinator

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// nodeImage returns the node's metadata; nil while the node stops.
func nodeImage(c stage.Context) *image.Image {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	return img
}

// refreshMetadata gives the state machine the newest metadata. On a stopping node it keeps the last
// metadata, without the lease: the state machine deletes the state of topics that it does not find.
func (k *Coordinator) refreshMetadata(c stage.Context) {
	before, img := k.image, nodeImage(c)
	if img == nil {
		img = new(*before)
		img.Stale = true
	}
	k.image = img
	if before.Index != img.Index {
		k.machine.SetMetadata(img, img.Layers(c.Self().Node, k.opts.Static))
	}
	// The broker's TopicsChanged would come too late for the request at hand.
	f, follows := k.machine.(brain.RenameFollower)
	if follows && k.phase == active && before.Renames() != img.Renames() {
		out := f.TopicsRenamed(c.Now())
		if len(out.Records) > 0 {
			k.readBarrier.voidOffsets()
		}
		k.applyEffects(c, out)
	}
}

// verifiesOtherTopic reports whether a partition asks to join a transaction by a name that belongs
// to another topic here. The marker would go to that topic, so both nodes have to agree first.
func (k *Coordinator) verifiesOtherTopic(from message.Address, request any) bool {
	m, verifies := request.(*message.VerifyTxn)
	if !verifies || from.Kind != message.KindPartition || len(m.Partitions) != 1 {
		return false
	}
	t := k.image.Topic(m.Partitions[0].Topic)
	return t != nil && t.ID != from.Partition.Topic
}

// maybeDeposed reports whether another node may coordinate by now. Then even a request that writes
// nothing must not be answered, because sessions continue and offsets are committed on the other
// node.
func (k *Coordinator) maybeDeposed(c stage.Context) bool {
	view, _ := c.Published(k.partition(c)).(logview.View)
	return k.image.MaybeDeposed(k.opts.ID, k.leaderEpoch, view, c.Now())
}
