package controller_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

const forever = 1000 * time.Hour

// withDisks starts three nodes with real disk actors. Each leads one partition of the topic T.
func withDisks(t *testing.T, racks string, configs ...message.ConfigEntry) *world {
	w := newWorld(t, controller.Options{Contacts: []message.NodeID{1, 2, 3}})
	w.realDisk = true
	for id, n := range w.nodes {
		n.rack = racks[id-1 : id]
	}
	w.start(1, 2, 3)
	w.serving(1, 2, 3)
	w.pass(3 * time.Second)
	topic := message.NewTopic{Name: "T", Partitions: -1, ReplicationFactor: -1, Configs: configs}
	for i, replicas := range [][]message.NodeID{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}} {
		topic.Assignment = append(topic.Assignment, message.Assignment{Partition: int32(i), Replicas: replicas})
	}
	w.ask(message.ControllerAt(1), &message.CreateTopics{Topics: []message.NewTopic{topic}})
	w.pass(time.Second)
	t.Cleanup(w.unhurt)
	return w
}

// setSyncTime ends the running work of a node's disk, and sets the time of all further work.
func (w *world) setSyncTime(id message.NodeID, d time.Duration) {
	w.nodes[id].syncTime = func() time.Duration { return d }
	for i, t := range w.timers {
		if t.envelope.work && t.envelope.to.Node == id {
			w.timers[i].at = w.now
		}
	}
}

// writeFor has every disk write twice a second.
func (w *world) writeFor(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); w.pass(500 * time.Millisecond) {
		w.send(message.ControllerAt(1), &message.AssignNodeID{})
	}
}

// share describes a node's part in the topic T, as another node sees it.
func (w *world) share(of, at message.NodeID) string {
	leads, inSync := 0, 0
	for _, p := range w.image(at).Topic("T").Partitions {
		if p.IsLeader(of) {
			leads++
		}
		if p.InSync(of) {
			inSync++
		}
	}
	return fmt.Sprintf("leads %d, in sync %d, %s", leads, inSync, w.image(at).Broker(of).Probation.Reason)
}

func (w *world) wantShare(of message.NodeID, want string) {
	w.t.Helper()
	for at := range w.nodes {
		if got := w.share(of, at); got != want {
			w.t.Fatalf("at node %d, node %d %s; want: %s\n%s", at, of, got, want, &w.logs)
		}
	}
}

// fillISRs proposes what the leaders would once all followers have caught up.
func (w *world) fillISRs() {
	topic := w.image(1).Topic("T")
	for i, p := range topic.Partitions {
		all := message.NewISR{Partition: topic.PartitionID(int32(i)), LeaderEpoch: p.LeaderEpoch,
			PartitionEpoch: p.PartitionEpoch, ISR: p.Replicas}
		w.ask(message.BrokerAt(p.Leader), &message.AlterPartition{Partitions: []message.NewISR{all}})
	}
}

func (w *world) setConfig(of message.Resource, name, value string) {
	change := message.AlterResource{Resource: of, Ops: []message.ConfigOp{{Name: name, Value: &value}}}
	w.ask(message.ControllerAt(1), &message.AlterConfigs{Resources: []message.AlterResource{change}})
	w.pass(time.Second)
}

// TestASickNodeStepsAside tries each node, so also the quorum's leader. The sick node has to learn
// of it without its disk.
func TestASickNodeStepsAside(t *testing.T) {
	for _, c := range []struct {
		sync, within time.Duration
		reason       string
	}{
		{forever, 3 * time.Second, "disk_hangs"},
		{4 * time.Second, 3 * time.Second, "disk_hangs"},
		{1500 * time.Millisecond, 13 * time.Second, "disk_slow"},
		{300 * time.Millisecond, 13 * time.Second, "disk_slow"},
	} {
		for sick := message.NodeID(1); sick <= 3; sick++ {
			t.Run(fmt.Sprint(c.sync, sick), func(t *testing.T) {
				w := withDisks(t, "abc")
				w.setSyncTime(sick, c.sync)
				w.writeFor(c.within)
				w.wantShare(sick, "leads 0, in sync 0, "+c.reason)
				w.pass(50 * time.Second)
				w.wantShare(sick, "leads 0, in sync 0, "+c.reason)
				if img := w.image(sick); img.Leader == sick || img.Outdated(w.now) {
					t.Errorf("node %d leads the quorum; outdated: %t", img.Leader, img.Outdated(w.now))
				}
			})
		}
	}
}

func TestAProbationGrowsAndLeadersReturn(t *testing.T) {
	w := withDisks(t, "abc")
	for _, length := range []time.Duration{30 * time.Second, time.Minute} {
		w.setSyncTime(2, forever)
		w.writeFor(4 * time.Second)
		w.setSyncTime(2, 0)
		w.pass(length - time.Second)
		w.wantShare(2, "leads 0, in sync 0, disk_hangs")
		w.pass(5 * time.Second)
		w.fillISRs()
		w.pass(6 * time.Second)
		w.wantShare(2, "leads 1, in sync 3, ")
	}
	w.lose = func(l envelope) bool {
		_, isReport := l.msg.(*message.DiskReport)
		return isReport
	}
	w.writeFor(5 * time.Second)
	if w.lost > 0 {
		t.Errorf("a healthy cluster has sent %d reports", w.lost)
	}
}

func TestASickNodeStaysInISRsThatNeedIt(t *testing.T) {
	for name, least := range map[string]string{"min.insync.replicas": "3", setting.MinInsyncRacks: "2"} {
		w := withDisks(t, "aab", message.ConfigEntry{Name: name, Value: &least})
		w.setSyncTime(3, forever)
		w.writeFor(4 * time.Second)
		w.ask(message.ControllerAt(1), &message.ElectLeaders{All: true})
		w.wantShare(3, "leads 0, in sync 3, disk_hangs")
		w.setConfig(message.Resource{Kind: message.ResourceTopic, Name: "T"}, name, "1")
		w.wantShare(3, "leads 0, in sync 0, disk_hangs")
	}
}

func TestWhatEndsAProbation(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(w *world)
		want []message.NodeID
	}{
		"a new controller": {func(w *world) {
			leader := w.image(1).Leader
			w.die(leader)
			w.start(leader)
		}, []message.NodeID{3}},
		"a restart": {func(w *world) {
			w.die(3)
			w.start(3)
		}, []message.NodeID{3}},
		"a new disk": {func(w *world) {
			w.die(3)
			w.wipe(3)
			w.start(3)
		}, nil},
		"another disk hangs": {func(w *world) { w.setSyncTime(2, forever) }, []message.NodeID{2}},
		"the setting": {func(w *world) {
			w.setSyncTime(3, forever)
			w.setConfig(message.Resource{Kind: message.ResourceBroker}, setting.ProbationEnable, "false")
		}, nil},
	} {
		w := withDisks(t, "abc")
		w.setSyncTime(3, forever)
		w.writeFor(4 * time.Second)
		w.setSyncTime(3, 0)
		w.pass(time.Second)
		c.do(w)
		w.writeFor(10 * time.Second)
		if got := w.image(1).NodesOnProbation(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v are on probation, want %v", name, got, c.want)
		}
	}
}

func TestNewPartitionsAvoidASickNode(t *testing.T) {
	w := withDisks(t, "abc")
	w.setSyncTime(3, forever)
	w.writeFor(4 * time.Second)
	w.ask(message.ControllerAt(1), &message.CreatePartitions{Topics: []message.NewPartitions{{Name: "T", Count: 9}}})
	w.pass(time.Second)
	w.wantShare(3, "leads 0, in sync 0, disk_hangs")
}

func TestANodeThatIsFencedAgainAndAgainIsPutOnProbation(t *testing.T) {
	w := withDisks(t, "abc")
	flapping := others(w.image(1).Leader, 1, 2, 3)[0]
	for _, reason := range []string{"", "", "link_unstable"} {
		w.cut[flapping] = true
		w.down(flapping)
		w.pass(3 * time.Second)
		w.cut[flapping] = false
		w.pass(5 * time.Second)
		w.wantShare(flapping, "leads 0, in sync 0, "+reason)
	}
	w.pass(30 * time.Second)
	w.wantShare(flapping, "leads 0, in sync 0, ")
}
