package node

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/objstore"
)

const (
	// A node looks for a twin four times within the collector's grace for garbage, so the wait after
	// a start rarely delays a deletion.
	twinIntervalMin = 250 * time.Millisecond
	twinIntervalMax = 15 * time.Second

	twinBarrierTimeout = 5 * time.Second
)

func incarnationOf(b *image.Broker) uint64 { return binary.BigEndian.Uint64(b.Incarnation[:]) }

// beginTwinWatch starts to look for this node in a copy of the cluster. It needs the registration.
func (n *Node) beginTwinWatch() {
	img := n.currentImage()
	self := img.Broker(n.config.ID)
	if self == nil { // it was removed, and deletes nothing
		return
	}
	interval := img.Layers(n.config.ID, n.config.Values).Millis("remote.storage.collect.interval.ms") / 4
	interval = min(max(interval, twinIntervalMin), twinIntervalMax)
	n.store.start.Store(&objstore.Start{Epoch: self.Epoch, Incarnation: incarnationOf(self), Interval: interval})
	go n.watchTwins(interval)
}

func (n *Node) watchTwins(interval time.Duration) {
	for {
		select {
		case <-n.closed:
			return
		case <-time.After(interval):
		}
		if n.closing.Load() {
			return
		}
		_ = n.store.twins.Watch() // watchStore reports the store's failures
	}
}

// registeredIncarnation returns the process that the metadata quorum knows for this node.
func (n *Node) registeredIncarnation() (uint64, error) {
	answer := ask(n.stage, message.ControllerAt(n.config.ID), &message.ReadBarrier{}, twinBarrierTimeout)
	_, isReached := answer.(*message.ReadBarrierReached)
	img := n.currentImage()
	if !isReached || img == nil || img.Broker(n.config.ID) == nil {
		return 0, errors.New("the metadata quorum has not confirmed this node's registration")
	}
	return incarnationOf(img.Broker(n.config.ID)), nil
}
