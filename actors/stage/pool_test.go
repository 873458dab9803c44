package stage

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestTheDiskGoesBeforeOtherReadyActors(t *testing.T) {
	p, disk := newPool(0), message.DiskAt(1)
	for _, ready := range [][]message.Address{{disk, at(1), at(2)}, {at(1), disk, at(2)}, {at(1), at(2), disk}} {
		for _, a := range ready {
			p.put(&mailboxRunner{address: a}, false)
		}
		for _, want := range []message.Address{disk, at(1), at(2)} {
			if got := p.takeShared().address; got != want {
				t.Fatalf("of %v, %v runs in the place of %v", ready, got, want)
			}
		}
	}
}
