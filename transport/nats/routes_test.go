package nats

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestRoutesOfPartitions(t *testing.T) {
	r := newRoutes()
	stream := func(i int32) message.Address {
		return message.StreamAt(1, message.PartitionID{Topic: message.TopicID{7}, Index: i})
	}
	lastDigit := func(subject string) int32 { return int32(subject[len(subject)-1] - '0') }
	expect := func(subject string, want ...message.Address) {
		t.Helper()
		if got := r.match(nil, subject); !slices.Equal(got, want) {
			t.Errorf("%s goes to %v, want %v", subject, got, want)
		}
	}
	r.set(stream(0), &message.SubscribeNATS{Subjects: []string{"ack.>"}, Published: []string{"orders.>"}})
	expect("orders.2", stream(0))

	r.set(stream(0), &message.SubscribeNATS{Subjects: []string{"ack.>"}, Published: []string{"orders.>"}, PartitionOf: lastDigit})
	r.set(stream(2), &message.SubscribeNATS{Published: []string{"orders.>"}, PartitionOf: lastDigit})
	expect("orders.0", stream(0))
	expect("orders.1") // another node leads it
	expect("orders.2", stream(2))
	expect("ack.2", stream(0))

	r.set(stream(0), &message.SubscribeNATS{})
	expect("orders.0")
	expect("orders.2", stream(2))
	r.set(stream(2), &message.SubscribeNATS{})
	expect("orders.2")
	if left := len(r.uses) + len(r.owned) + len(r.topics); left > 0 {
		t.Errorf("%d entries are left", left)
	}
}
