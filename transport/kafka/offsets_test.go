package kafka

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

func listOf(committed int8, millis ...int64) *kmsg.ListOffsetsRequest {
	q := kmsg.NewPtrListOffsetsRequest()
	q.IsolationLevel = committed
	t := kmsg.ListOffsetsRequestTopic{Topic: "t"}
	for i, m := range millis {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = int32(i)
		p.Timestamp = m
		t.Partitions = append(t.Partitions, p)
	}
	q.Topics = append(q.Topics, t)
	return q
}

// TestOffsetsAreFoundByTime checks the special timestamps of ListOffsets, the versions that have
// them, and the search by time (S48).
func TestOffsetsAreFoundByTime(t *testing.T) {
	l := newLog(2, 3)
	l.bounds.LogStart = 1
	l.bounds.LastStableOffset = 3
	late := noon.UnixMilli() + 1
	for _, c := range []struct {
		version   int16
		committed int8
		millis    int64
		code      int16
		offset    int64
		time      int64
	}{
		{1, 0, -1, 0, 5, -1}, {2, 1, -1, 0, 3, -1}, {1, 0, -2, 0, 1, -1}, {7, 0, -3, 0, 4, noon.UnixMilli()}, {6, 0, -3, 35, -1, -1},
		{8, 0, -4, 0, 1, -1}, {7, 0, -4, 35, -1, -1}, {9, 0, -5, 0, -1, -1}, {8, 0, -5, 35, -1, -1}, {11, 0, -6, 0, -1, -1}, {10, 0, -6, 35, -1, -1},
		{1, 0, 0, 0, 1, noon.UnixMilli()}, {11, 0, late, 0, -1, -1}, {11, 0, -7, 35, -1, -1},
	} {
		h := library(t, 1, func(int) *log { return l })
		p := call(h, listOf(c.committed, c.millis), kmsg.NewPtrListOffsetsResponse(), c.version).Topics[0].Partitions[0]
		if p.ErrorCode != c.code || p.Offset != c.offset || p.Timestamp != c.time {
			t.Errorf("%+v: %+v", c, p)
		}
		if c.version >= 4 && p.Offset >= 0 && p.LeaderEpoch != epoch {
			t.Errorf("%+v: leader epoch %d", c, p.LeaderEpoch)
		}
	}
}

// TestANewLeaderDoesNotKnowTheLatestOffset checks the error of a new leader whose high watermark is
// not up to date (KIP-207, S49). It returns only offsets that the records above the high watermark
// cannot change.
func TestANewLeaderDoesNotKnowTheLatestOffset(t *testing.T) {
	late := noon.UnixMilli() + 1
	for _, c := range []struct {
		what    string
		high    int64
		resigns bool
		millis  int64
		unknown bool
	}{
		{"latest", 4, false, -1, true}, {"latest, nothing is known to be committed", 0, false, -1, true}, {"latest, committed", 5, false, -1, false},
		{"latest, resigned", 7, true, -1, true}, {"earliest", 4, false, -2, false}, {"largest time", 4, false, -3, true},
		{"a time that is found", 4, false, 0, false}, {"a time that is not found", 4, false, late, true}, {"a time after the end", 5, false, late, false},
	} {
		for version := int16(1); version <= 11; version++ {
			l := newLog(3, 2, 2)
			l.epochs = [][2]int64{{3, 3}, {epoch - 1, 5}, {epoch, 7}}
			l.bounds.HighWatermark = c.high
			l.bounds.LastStableOffset = c.high
			l.bounds.Resigned = c.resigns
			if c.millis == -3 && version < 7 {
				continue
			}
			want := int16(0)
			if c.unknown {
				want = int16(message.OffsetNotAvailable)
			}
			if c.unknown && version < 5 {
				want = int16(message.LeaderNotAvailable)
			}
			h := library(t, 1, func(int) *log { return l })
			for committed := range int8(min(version, 2)) {
				if p := call(h, listOf(committed, c.millis), kmsg.NewPtrListOffsetsResponse(), version).Topics[0].Partitions[0]; p.ErrorCode != want {
					t.Errorf("%s, version %d: %+v", c.what, version, p)
				}
			}
		}
	}
}

// TestAViewOfAnEarlierLeaderEpochIsNotServed checks that a node that leads again does not use the
// view of its earlier leader epoch. It has that view for a moment, and the view may be old.
func TestAViewOfAnEarlierLeaderEpochIsNotServed(t *testing.T) {
	l := newLog(3)
	l.bounds.LeaderEpoch = epoch - 2
	h := library(t, 1, func(int) *log { return l })
	if p := call(h, listOf(0, -1), kmsg.NewPtrListOffsetsResponse(), 7).Topics[0].Partitions[0]; p.ErrorCode != int16(message.NotLeaderOrFollower) {
		t.Errorf("%+v", p)
	}
}

// TestOffsetsOfAnEmptyPartition checks that an empty partition has the current leader epoch. An
// isolation level other than 0 and 1 is refused.
func TestOffsetsOfAnEmptyPartition(t *testing.T) {
	h := library(t, 1, empty)
	for _, millis := range []int64{-1, -2} {
		if p := call(h, listOf(0, millis), kmsg.NewPtrListOffsetsResponse(), 7).Topics[0].Partitions[0]; p.ErrorCode != 0 || p.Offset != 0 || p.LeaderEpoch != epoch {
			t.Errorf("time %d: %+v", millis, p)
		}
	}
	if p := call(h, listOf(2, -1), kmsg.NewPtrListOffsetsResponse(), 7).Topics[0].Partitions[0]; p.ErrorCode != -1 || p.Offset != -1 {
		t.Errorf("isolation level 2: %+v", p)
	}
}

// TestAPartitionNamedTwiceIsRefused checks that a partition that a request names twice is refused,
// and the others are not (S49).
func TestAPartitionNamedTwiceIsRefused(t *testing.T) {
	h := library(t, 2, empty)
	q := listOf(0, -1, -1)
	q.Topics[0].Partitions = append(q.Topics[0].Partitions, q.Topics[0].Partitions[0])
	ps := call(h, q, kmsg.NewPtrListOffsetsResponse(), 4).Topics[0].Partitions
	if ps[0].ErrorCode != 42 || ps[1].ErrorCode != 0 || ps[2].ErrorCode != 42 {
		t.Errorf("%+v", ps)
	}
}

// TestOffsetsOfFailedPartitions checks that partitions that have not opened their logs do so.
// Errors of the file system are errors of the partition.
func TestOffsetsOfFailedPartitions(t *testing.T) {
	h := library(t, 3, func(i int) *log { return []*log{nil, {failing: errors.New("broken")}, nil}[i] })
	h.views[address("t", 1)].(*log).bounds = newLog(1).bounds
	h.ask(listOf(0, -1, 5, -1), 4, 1)
	h.silent()
	h.answer(h.asks[1], &stage.Down{})
	h.change(0, newLog(7))
	ps := read(h, kmsg.NewPtrListOffsetsResponse(), 4, 1).Topics[0].Partitions
	if ps[0].Offset != 7 || ps[1].ErrorCode != 56 || ps[2].ErrorCode != 56 {
		t.Errorf("%+v", ps)
	}
}

// TestOffsetForLeaderEpoch checks the end offsets of leader epochs, and the check of the current
// leader epoch (S51).
func TestOffsetForLeaderEpoch(t *testing.T) {
	l := newLog(5, 5)
	l.epochs = [][2]int64{{2, 5}, {5, 10}}
	for _, c := range []struct {
		asked, theirs int32
		code          int16
		epoch         int32
		end           int64
	}{{2, -1, 0, 2, 5}, {4, 5, 0, 2, 5}, {5, -1, 0, 5, 10}, {6, -1, 0, -1, -1},
		{1, -1, 0, 1, 0}, {2, 4, 74, -1, -1}, {2, 6, 75, -1, -1}} {
		for version := int16(2); version <= 4; version++ {
			h := library(t, 1, func(int) *log { return l })
			q := kmsg.NewPtrOffsetForLeaderEpochRequest()
			q.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: c.theirs, LeaderEpoch: c.asked}}}}
			p := call(h, q, kmsg.NewPtrOffsetForLeaderEpochResponse(), version).Topics[0].Partitions[0]
			if p.ErrorCode != c.code || p.LeaderEpoch != c.epoch || p.EndOffset != c.end {
				t.Errorf("%+v: %+v", c, p)
			}
		}
	}
}

// TestALeaderCatchesUpWithItsClient checks a request with a leader epoch that reaches first the
// image and then the partition.
func TestALeaderCatchesUpWithItsClient(t *testing.T) {
	l := newLog(5, 5)
	l.epochs = [][2]int64{{epoch, 10}}
	h := library(t, 1, func(int) *log { return l })
	q := kmsg.NewPtrOffsetForLeaderEpochRequest()
	q.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t",
		Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: epoch + 1, LeaderEpoch: epoch}}}}
	h.ask(q, 4, 1)
	h.sleep(epochTimeout / 4)
	h.views[message.BrokerAt(me)] = cluster(map[string]int{"t": 1},
		&message.PartitionRecord{Partition: at("t", 0), Leader: me, LeaderEpoch: epoch + 1, Replicas: []message.NodeID{me}, ISR: []message.NodeID{me}})
	h.sleep(epochTimeout / 4)
	h.silent()
	next := *l
	next.bounds.LeaderEpoch++
	h.views[address("t", 0)] = &next
	h.sleep(awaitImageBackoff)
	if p := read(h, kmsg.NewPtrOffsetForLeaderEpochResponse(), 4, 1).Topics[0].Partitions[0]; p.ErrorCode != 0 || p.EndOffset != 10 {
		t.Errorf("the answer is %+v", p)
	}
}

// TestIdempotentProducersGetIDs checks InitProducerId without a transactional id, and the error for
// an empty one (S88).
func TestIdempotentProducersGetIDs(t *testing.T) {
	name, none := "txn", ""
	for version := int16(0); version <= 5; version++ {
		h := newHarness(t, cluster(nil))
		h.reply = func(to message.Address, what any) any {
			if _, ok := what.(*message.AssignProducerID); !ok || to != message.BrokerAt(me) {
				t.Errorf("%v was asked %T", to, what)
			}
			return &message.ProducerIDAssigned{ID: 4711}
		}
		if r := call(h, kmsg.NewPtrInitProducerIDRequest(), kmsg.NewPtrInitProducerIDResponse(), version); r.ErrorCode != 0 || r.ProducerID != 4711 || r.ProducerEpoch != 0 {
			t.Errorf("version %d: %+v", version, r)
		}
		for id, code := range map[*string]int16{&none: 42, &name: 15} {
			q := kmsg.NewPtrInitProducerIDRequest()
			q.TransactionalID = id
			if r := call(h, q, kmsg.NewPtrInitProducerIDResponse(), version); r.ErrorCode != code || r.ProducerID != -1 || r.ProducerEpoch != -1 {
				t.Errorf("version %d, %q: %+v", version, *id, r)
			}
		}
	}
}
