package coordinator

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// refreshMetadata gives the state machine the newest metadata.
func (k *Coordinator) refreshMetadata(c stage.Context) {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil {
		img = image.Empty()
	}
	before := k.image
	k.image = img
	if before == nil || before.Index != img.Index {
		k.machine.SetMetadata(img, img.Layers(c.Self().Node, k.opts.Static))
	}
}

// maybeDeposed reports whether another node may coordinate by now. Then even a request that writes
// nothing must not be answered, because sessions continue and offsets are committed on the other
// node.
func (k *Coordinator) maybeDeposed(c stage.Context) bool {
	view, _ := c.Published(k.partition(c)).(logview.View)
	return k.image.MaybeDeposed(k.opts.ID, k.leaderEpoch, view, c.Now())
}
