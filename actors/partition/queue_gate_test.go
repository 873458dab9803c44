package partition

import (
	"math"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// queueCluster is a cluster with a share group. The test gives the answers of its actor.
type queueCluster struct {
	*cluster
	// permitted is the answer; negative: there is none.
	permitted int64
	asked     int
}

// newQueueCluster has three replicas whose records have expired. The group reads the named topic.
func newQueueCluster(t *testing.T, topic string, change ...func(*setting.Topic)) *queueCluster {
	w := &queueCluster{permitted: -1}
	w.cluster = newClusterWith(t, 1, 3, func(w *cluster) {
		w.rests = true
		w.leadership.Config.RetentionBytes = 0
		for _, f := range change {
			f(&w.leadership.Config)
		}
		group := message.Resource{Kind: message.ResourceGroup, Name: "g"}
		queue := message.Resource{Kind: message.ResourceQueue, Name: "g"}
		w.metadata = []message.MetadataRecord{&message.ConfigRecord{Resource: queue, Key: topic, Value: new("true")},
			&message.ConfigRecord{Resource: group, Key: setting.DeadLetterTopic, Value: new("dlq.t")}}
	})
	for _, m := range w.nodes {
		m.stage.Spawn(message.SharesAt(m.id), func() stage.Actor { return w })
	}
	w.appendAcked(60)
	w.world.RunFor(time.Second)
	return w
}

// Receive is the share actor.
func (w *queueCluster) Receive(c stage.Context) {
	if _, asks := c.Message().(*message.PermitRemoval); asks {
		w.asked++
		if w.permitted >= 0 {
			c.Answer(c.Caller(), &message.RemovalPermitted{Below: w.permitted})
		}
	}
}

func (w *queueCluster) sweep(forSpace bool) {
	for range 3 {
		for _, m := range w.nodes {
			m.stage.Send(message.PartitionAt(m.id, here), &message.Sweep{ForSpace: forSpace})
		}
		w.world.RunFor(permitTimeout + time.Second)
	}
}

func (w *queueCluster) wantStarts(least, most int64) {
	w.t.Helper()
	for _, m := range w.nodes {
		if _, b := w.read(m); b.LogStart < least || b.LogStart > most {
			w.t.Fatalf("node %d has %+v, want a start from %d to %d", m.id, b, least, most)
		}
	}
}

func TestNoReplicaDeletesWithoutAPermit(t *testing.T) {
	for _, forSpace := range []bool{false, true} {
		w := newQueueCluster(t, "t")
		end := int64(w.next)
		w.sweep(forSpace)
		w.wantStarts(0, 0)
		w.permitted = end / 2
		w.sweep(forSpace)
		w.wantStarts(1, end/2)
		w.permitted = math.MaxInt64
		w.sweep(forSpace)
		w.wantStarts(end, end)

		w.permitted = -1 // the last permit is used up
		w.appendAcked(20)
		w.sweep(forSpace)
		w.wantStarts(end, end)
	}
}

func TestRestingFollowersOfAQueueDelete(t *testing.T) {
	w := newQueueCluster(t, "t", func(c *setting.Topic) { c.RetentionBytes = 1 << 30 })
	w.sweep(false)
	w.sweep(false)
	if w.asked > 0 || !w.nodes[1].dormant {
		t.Fatalf("there were %d requests, and the follower is dormant: %v", w.asked, w.nodes[1].dormant)
	}
	w.permitted = math.MaxInt64
	w.leadership.Config.RetentionBytes = 0
	w.nodes[0].dormant = false // new settings always reach a replica
	w.sendLeadership()
	w.sweep(false)
	w.wantStarts(int64(w.next), int64(w.next))
}

func TestOtherTopicsAskNoShareGroup(t *testing.T) {
	w := newQueueCluster(t, "other")
	w.sweep(true)
	w.wantStarts(int64(w.next), int64(w.next))
	if w.asked > 0 {
		t.Errorf("there were %d requests", w.asked)
	}
}

func TestNoReplicaCompactsWithoutAPermit(t *testing.T) {
	w := newQueueCluster(t, "t", func(c *setting.Topic) {
		c.CleanupDelete = false
		c.CleanupCompact = true
		c.CleanerBackoff = time.Second
	})
	all, _ := w.read(w.nodes[0])
	for _, m := range w.nodes {
		m.stage.Send(message.DiskAt(m.id), &message.CleanerConfig{Enabled: true, Threads: 1,
			DedupeBufferBytes: 1 << 12, DedupeBufferLoadFactor: 0.9, IOBufferBytes: 300})
	}
	for _, step := range []struct {
		permitted   int64
		mirrored    bool
		least, most int
	}{
		{-1, false, len(all), len(all)},
		{math.MaxInt64, true, len(all), len(all)},
		{int64(w.next) / 2, false, len(all) * 2 / 5, len(all) - 1},
		{math.MaxInt64, false, 1, len(all) / 3},
	} {
		w.permitted = step.permitted
		w.leadership.Mirrored = step.mirrored
		w.sendLeadership()
		w.sweep(false)
		for _, m := range w.nodes {
			if left, _ := w.read(m); len(left) < step.least || len(left) > step.most {
				t.Fatalf("%+v: node %d has %d of %d bytes", step, m.id, len(left), len(all))
			}
		}
	}
}

// trimmer deletes records as a stream does.
type trimmer struct{ answer *message.RecordsDeleted }

func (s *trimmer) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.DeleteRecords:
		c.Ask(message.PartitionAt(1, here), m, time.Minute)
	case *message.RecordsDeleted:
		s.answer = m
	}
}

func TestOnlyAStreamsDeletionNeedsAPermit(t *testing.T) {
	w, stream := newQueueCluster(t, "t"), new(trimmer)
	leader, at := w.nodes[0].stage, message.Address{Node: 1, Kind: message.KindStream, Partition: here}
	leader.Spawn(at, func() stage.Actor { return stream })
	for _, permitted := range []int64{-1, 10, 25} {
		w.permitted = permitted
		leader.Send(at, &message.DeleteRecords{Offset: 20})
		w.world.RunFor(2 * permitTimeout)
		start := min(max(permitted, 0), 20)
		w.wantStarts(start, start)
		if (stream.answer.Code == message.OK) != (start == 20) {
			t.Errorf("a permit below %d gives %+v", permitted, stream.answer)
		}
	}
	leader.Ask(message.PartitionAt(1, here), &message.DeleteRecords{Offset: 30}, time.Minute, func(any) {})
	w.world.RunFor(time.Second)
	w.wantStarts(30, 30)
}
