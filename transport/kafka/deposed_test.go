package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// stale returns the image as a node publishes it that has not reached the controller for long.
func stale(i *image.Image) *image.Image {
	old := *i
	old.Stale = true
	return &old
}

// leased returns the image with a lease that lasts for some time more. It is negative for a node
// that wakes from a pause.
func leased(i *image.Image, left time.Duration) *image.Image {
	with := *i
	with.LeaseEnd = noon.Add(left)
	return &with
}

// TestALeaderWithoutControllerDoesNotKnowTheLatestOffset checks that a node that another one may
// have replaced as leader does not give the end of its own log as that of the partition. Programs
// that read to the end would miss what was acknowledged since.
func TestALeaderWithoutControllerDoesNotKnowTheLatestOffset(t *testing.T) {
	for _, c := range []struct {
		what   string
		img    *image.Image
		millis int64
		want   message.Code
	}{
		{"latest", stale(threeRacks(1, 1, 2, 3)), -1, message.OffsetNotAvailable},
		{"largest time", stale(threeRacks(1, 1, 2, 3)), -3, message.OffsetNotAvailable},
		{"a time after the end", stale(threeRacks(1, 1, 2, 3)), noon.UnixMilli() + 1, message.OffsetNotAvailable},
		{"earliest", stale(threeRacks(1, 1, 2, 3)), -2, message.OK},
		{"latest, no other replica can lead", stale(cluster(map[string]int{"t": 1})), -1, message.OK},
		{"latest, with a controller", threeRacks(1, 1, 2, 3), -1, message.OK},
		{"latest, with a lease", leased(threeRacks(1, 1, 2, 3), time.Second), -1, message.OK},
		{"latest, after a pause", leased(threeRacks(1, 1, 2, 3), -time.Second), -1, message.OffsetNotAvailable},
		{"latest, after a pause of the only replica", leased(cluster(map[string]int{"t": 1}), -time.Second), -1, message.OK},
	} {
		h := newHarness(t, c.img)
		h.views[address("t", 0)] = newLog(3)
		if p := call(h, listOf(0, c.millis), kmsg.NewPtrListOffsetsResponse(), 7).Topics[0].Partitions[0]; p.ErrorCode != int16(c.want) {
			t.Errorf("%s: %+v", c.what, p)
		}
	}
}

// TestALeaderWithoutControllerDoesNotCallOffsetsOutOfRange checks the fetch of a consumer that has
// read further from the next leader. OFFSET_OUT_OF_RANGE would make it begin again, or skip
// records.
func TestALeaderWithoutControllerDoesNotCallOffsetsOutOfRange(t *testing.T) {
	for _, c := range []struct {
		img  *image.Image
		want message.Code
	}{
		{stale(threeRacks(1, 1, 2, 3)), message.NotLeaderOrFollower},
		{leased(threeRacks(1, 1, 2, 3), -time.Second), message.NotLeaderOrFollower},
		{threeRacks(1, 1, 2, 3), message.OffsetOutOfRange},
	} {
		h := newHarness(t, c.img)
		h.views[address("t", 0)] = newLog(3)
		q := fetchOf(0, 1, "t", 0)
		q.Topics[0].Partitions[0].FetchOffset = 4
		if p := call(h, q, kmsg.NewPtrFetchResponse(), 11).Topics[0].Partitions[0]; p.ErrorCode != int16(c.want) {
			t.Errorf("stale is %v, the lease ends at %v: %+v", c.img.Stale, c.img.LeaseEnd, p)
		}
	}
}

// TestRefusedBatchesAreReported checks that the replica here learns of a batch with a sequence that
// was refused because of the metadata. The replica may lead when the producer's next batch arrives,
// and must not call that one out of order.
func TestRefusedBatchesAreReported(t *testing.T) {
	elsewhere := cluster(map[string]int{"t": 1}, &message.PartitionRecord{Partition: at("t", 0), Leader: 2, LeaderEpoch: epoch, Replicas: []message.NodeID{2}, ISR: []message.NodeID{2}})
	for _, c := range []struct {
		what  string
		img   *image.Image
		batch []byte
		want  int
	}{
		{"no controller", stale(threeRacks(1, 1, 2, 3)), flagged(0), 1},
		{"after a pause", leased(threeRacks(1, 1, 2, 3), -time.Second), flagged(0), 1},
		{"a follower", threeRacks(2, 1, 2, 3), flagged(0), 1},
		{"no replica", elsewhere, flagged(0), 0},
		{"no sequence", threeRacks(2, 1, 2, 3), batch(1), 0},
		{"not a batch", threeRacks(2, 1, 2, 3), []byte{0}, 0},
	} {
		h := newHarness(t, c.img)
		p := call(h, produceOf(-1, "t", c.batch), kmsg.NewPtrProduceResponse(), 9).Topics[0].Partitions[0]
		if p.ErrorCode != int16(message.NotLeaderOrFollower) || len(h.sent) != c.want {
			t.Errorf("%s: %+v, sent %+v", c.what, p, h.sent)
		}
		for _, s := range h.sent {
			m := s.what.(*message.AppendRefused)
			if s.to != address("t", 0) || m.Code != message.NotLeaderOrFollower || string(m.Header) != string(c.batch[:len(m.Header)]) {
				t.Errorf("%s: %+v", c.what, s)
			}
		}
	}
}
