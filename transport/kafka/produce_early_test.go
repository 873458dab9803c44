package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// KAFKA-15591: a leader learns of a new topic between a producer's first batches.
func TestANewReplicaGetsTheFirstRefusalBeforeTheNextBatch(t *testing.T) {
	for _, version := range []int16{9, 13} {
		for pause, want := range map[time.Duration][]int32{0: {0, 0}, time.Minute: {2}} {
			h := newHarness(t, cluster(nil))
			send := func(sequence int32, answer any) {
				h.reply = func(message.Address, any) any { return answer }
				b := batch(1, func(b *record.Builder) {
					b.ProducerID = 7
					b.BaseSequence = sequence
				})
				call(h, produceOf(-1, "t", b), kmsg.NewPtrProduceResponse(), version)
			}
			send(0, nil)
			send(1, nil)
			h.sleep(pause)
			h.views[message.BrokerAt(me)] = cluster(map[string]int{"t": 1})
			send(2, &stage.Down{})
			send(3, &message.Appended{Code: message.NotLeaderOrFollower})
			send(0, &message.Appended{})
			var reported []int32
			for _, s := range h.sent {
				reported = append(reported, record.Batch(s.what.(*message.AppendRefused).Header).BaseSequence())
			}
			if !slices.Equal(reported, want) {
				t.Errorf("version %d, after %v: the replica gets %v, want %v", version, pause, reported, want)
			}
		}
	}
}
