package image

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// Produce and Fetch make these look-ups. A key or a callback that escapes is allocated whether or
// not anything is found.
func TestLookupsDoNotAllocate(t *testing.T) {
	i, found := Empty(), 0
	allocations := testing.AllocsPerRun(10, func() {
		i.Topic("orders")
		i.Partition(message.PartitionID{Topic: message.TopicID{1}})
		i.Broker(1000)
		for range i.Brokers() {
			found++
		}
		for range i.ACLsFor(kmsg.ACLResourceTypeTopic, "orders") {
			found++
		}
	})
	if allocations != 0 || found != 0 {
		t.Errorf("%v allocations and %d results, want none", allocations, found)
	}
}
