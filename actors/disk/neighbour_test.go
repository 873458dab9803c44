package disk

import (
	"path"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	slowSync, moment      = 10 * time.Second, 100 * time.Millisecond
	bulkBatch, smallBatch = 300 << 10, 100
	otherTopic            = topicPartitions
)

// startWithSlow returns a node on which each sync of the files with a pattern takes long.
func startWithSlow(t *testing.T, pattern string, partitions ...int) *node {
	var n *node
	files := vfs.Memory(vfs.MemoryOptions{Latency: func(op vfs.Op, name string, _ int) time.Duration {
		if isSlow, _ := path.Match(pattern, name); isSlow && op == vfs.OpSync {
			n.stage.DelayJob(slowSync)
		}
		return 0
	}})
	n = newNode(t, files, Options{})
	for _, i := range partitions {
		n.startPartition(i)
	}
	n.run(time.Second)
	return n
}

func (n *node) syncFile(i int) {
	n.send(i, &message.Commit{LogEnd: n.ends[id(i)], Files: []logsync.Syncer{n.logs[id(i)]}})
}

func TestASlowSegmentDelaysNoOtherTopic(t *testing.T) {
	for name, also := range map[string]*message.Commit{
		"batch": {LogEnd: 1}, "log start": {BaseOffset: 1, LogEnd: 1, MoveLogStart: true},
		"truncation": {BaseOffset: 1, LogEnd: 1, Truncate: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := startWithSlow(t, "log0", 0, 1, otherTopic, 2*otherTopic)
			n.commit(0, bulkBatch)
			n.send(0, also)
			for _, want := range []string{"synced 1", "synced 2", "synced 3"} {
				n.commit(1, smallBatch)
				n.commit(otherTopic, smallBatch)
				n.commit(2*otherTopic, bulkBatch)
				n.run(moment)
				n.want(0)
				n.want(1, want)
				n.want(otherTopic, want)
				n.want(2*otherTopic, want)
			}
			if got := n.ask(&message.DescribeSync{}).(*message.SyncDescribed); got.Running < moment {
				t.Errorf("the slow round is not reported: %+v", got)
			}
			n.run(slowSync)
			n.want(0, "synced 1")
		})
	}
}

func TestASlowJournalDelaysNoBulk(t *testing.T) {
	n := startWithSlow(t, "journal/*", 0, 1)
	n.commit(0, smallBatch)
	n.run(moment)
	n.commit(1, bulkBatch)
	n.run(moment)
	n.want(0)
	n.want(1, "synced 1")
}

func TestASmallBatchWaitsForItsPartitionsSync(t *testing.T) {
	n := startWithSlow(t, "log0", 0)
	n.commit(0, bulkBatch)
	n.run(slowSync / 2)
	n.commit(0, smallBatch)
	n.run(time.Second)
	n.want(0)
	n.run(2 * slowSync)
	n.want(0, "synced 1", "synced 2")
}

func TestManyTopicsShareTheLastRound(t *testing.T) {
	n := startWithSlow(t, "log0")
	for i := range 3 * directRoundsMax {
		n.startPartition(i * otherTopic)
		n.syncFile(i * otherTopic)
	}
	n.run(2 * slowSync)
	if s := n.stats(); s.Direct.Rounds != directRoundsMax || s.Commits != 3*directRoundsMax {
		t.Errorf("%d rounds have synced %d commits", s.Direct.Rounds, s.Commits)
	}
}

func TestAQuietTopicPassesTheJournalsBacklog(t *testing.T) {
	w := newWorld(t, 1)
	w.prefer(true)
	busy, quiet := w.replicas[0], w.replicas[2]
	for range 8 {
		w.append(busy, int(small.RoundBytes/2), true)
	}
	w.append(quiet, 10, true)
	for len(quiet.sent) > 0 && w.fake.step(false) {
		w.read()
	}
	if len(busy.sent) != 6 {
		t.Errorf("the quiet topic has waited for %d of 8 batches", 8-len(busy.sent))
	}
}

// The log start of a deleted replica must not follow the marker of its successor.
func TestADeletedPartitionsSyncWritesNoEntry(t *testing.T) {
	n := startWithSlow(t, "log0", 0)
	n.commit(0, bulkBatch)
	n.send(0, &message.Commit{BaseOffset: 1, LogEnd: 1, MoveLogStart: true})
	n.run(moment)
	n.syncFile(0)
	n.stage.Send(message.DiskAt(1), &message.PartitionDeleted{Partition: id(0)})
	done := false
	n.stage.Ask(message.DiskAt(1), &message.CloseDisk{}, time.Hour, func(any) { done = true })
	n.run(2 * slowSync)
	n.want(0)
	if rounds := n.stats().Journal.Rounds; rounds > 0 || !done {
		t.Errorf("the journal has %d rounds; closed: %v", rounds, done)
	}
}
