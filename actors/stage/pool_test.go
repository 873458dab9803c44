package stage

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

// queueOf returns a pool without workers in which so many actors are ready.
func queueOf(length uint64) *pool {
	p := newPool(0)
	for i := range length {
		p.put(&mailboxRunner{address: at(i)}, false)
	}
	return p
}

func TestTheDiskGoesBeforeALongQueue(t *testing.T) {
	for length, want := range map[uint64]int{0: 0, 2: 2, shortQueueMax: shortQueueMax, shortQueueMax + 1: 0} {
		p, disk := queueOf(length), &mailboxRunner{address: message.DiskAt(1)}
		p.put(disk, false)
		for place := range int(length) + 1 {
			if isDisk := p.takeShared() == disk; isDisk != (place == want) {
				t.Fatalf("behind %d actors, place %d is the disk's: %v", length, place, isDisk)
			}
		}
		if left := p.length.Load(); left != 0 {
			t.Errorf("an empty queue has a length of %d", left)
		}
	}
}

func TestHeartbeatsDoNotWaitForALongQueue(t *testing.T) {
	for _, address := range []message.Address{message.BrokerAt(1), message.ControllerAt(1)} {
		p, actor := queueOf(2000), &mailboxRunner{address: address}
		p.put(actor, false)
		if p.takeShared() != actor {
			t.Errorf("%v waits", address)
		}
	}
}

func TestNoActorOvertakesAShortQueue(t *testing.T) {
	for length, want := range map[uint64]bool{0: true, 1: false, shortQueueMax: false, shortQueueMax + 1: true} {
		w, receiver := &worker{pool: queueOf(length)}, &mailboxRunner{address: at(length)}
		w.offer(receiver)
		if isNext := w.next() == receiver; isNext != want {
			t.Errorf("behind %d actors, it runs next: %v", length, isNext)
		}
	}
}
