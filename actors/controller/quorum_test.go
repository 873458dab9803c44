package controller_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// three starts three voters.
func three(t *testing.T, o controller.Options) *world {
	o.Contacts = []message.NodeID{1, 2, 3}
	w := newWorld(t, o)
	w.start(1, 2, 3)
	w.serving(1, 2, 3)
	w.run("all nodes are registered", func() bool {
		return w.image(1).BrokerCount() == 3 && w.image(2).BrokerCount() == 3 && w.image(3).BrokerCount() == 3
	})
	return w
}

// others returns the nodes of a list except one.
func others(not message.NodeID, of ...message.NodeID) []message.NodeID {
	return slices.DeleteFunc(of, func(n message.NodeID) bool { return n == not })
}

// die cuts a node's power, and with it all connections to the node.
func (w *world) die(id message.NodeID) {
	w.crash(id)
	w.down(id)
}

// pass lets time pass.
func (w *world) pass(d time.Duration) {
	w.t.Helper()
	end := w.now.Add(d)
	w.run(fmt.Sprint(d), func() bool { return !w.now.Before(end) })
}

func (w *world) quorum(at message.NodeID) *message.QuorumDescribed {
	w.t.Helper()
	return w.ask(message.ControllerAt(at), &message.DescribeQuorum{}).(*message.QuorumDescribed)
}

func nodes(members []message.QuorumMember) (ids []message.NodeID) {
	for _, m := range members {
		ids = append(ids, m.Node)
	}
	return ids
}

// TestAnAcknowledgedTopicIsOnTheNodeThatAnswered checks that a topic whose creation was
// acknowledged is found on the node that got the request, whichever that was (S138).
func TestAnAcknowledgedTopicIsOnTheNodeThatAnswered(t *testing.T) {
	w := three(t, controller.Options{})
	for i := range 30 {
		at := message.NodeID(1 + i%3)
		name := fmt.Sprint("T", i)
		w.create(at, name, 1)
		if w.image(at).Topic(name) == nil {
			t.Fatalf("node %d answered that %s is there and does not have it; %d leads", at, name, w.image(at).Leader)
		}
	}
	w.unhurt()
}

// TestADeadLeaderIsReplacedAndFencedInHalfASecond checks that no timeout is waited for when a
// process dies, because that closes its connections.
func TestADeadLeaderIsReplacedAndFencedInHalfASecond(t *testing.T) {
	for range 10 {
		w := three(t, controller.Options{})
		w.pass(3 * time.Second)
		dead := w.image(1).Leader
		rest := others(dead, 1, 2, 3)
		died := w.now
		w.die(dead)
		w.run("another leader, and the dead broker fenced", func() bool {
			i := w.image(rest[0])
			return i.Leader != dead && i.Leader != message.NoNode && !i.Alive(dead)
		})
		if took := w.now.Sub(died); took > 600*time.Millisecond {
			t.Fatalf("that took %v", took)
		}
		w.start(dead)
		w.serving(dead)
		w.run("it is back", func() bool { return w.image(rest[0]).Alive(dead) && w.image(dead).Alive(dead) })
		w.unhurt()
	}
}

// TestAFullDiskDelaysNoQuorum checks that metadata changes while any single node has no disk space,
// and that this node learns of it, whether it leads or not.
func TestAFullDiskDelaysNoQuorum(t *testing.T) {
	for full := range message.NodeID(3) {
		full++
		w := three(t, controller.Options{})
		w.nodes[full].files.SetCapacity(1)
		began := w.now
		for i := range 9 {
			at, name := message.NodeID(1+i%3), fmt.Sprint("T", i)
			w.create(at, name, 1)
			if w.image(at).Topic(name) == nil {
				t.Fatalf("node %d answered that %s is there and does not have it", at, name)
			}
		}
		if took := w.now.Sub(began); took > time.Second {
			t.Errorf("node %d is full, and %d leads: nine topics took %v", full, w.image(1).Leader, took)
		}
		w.nodes[full].files.SetCapacity(1 << 30)
		w.run("the log is written again", func() bool { return strings.Contains(w.logs.String(), "metadata log written again") })
		w.nodes[full].files.SetCapacity(1)
		w.create(1, "lost-here", 1)
		w.die(full)
		w.nodes[full].files.SetCapacity(1 << 30)
		w.start(full)
		w.serving(full)
		w.run("it has the topic again", func() bool { return w.image(full).Topic("lost-here") != nil })
		w.unhurt()
	}
}

// askDeposed cuts a leader off and sends it a request. Meanwhile another leader creates the topic
// T. The old one must not answer before it knows of that.
func (w *world) askDeposed(t *testing.T, old message.NodeID, question any) any {
	t.Helper()
	rest := others(old, 1, 2, 3)
	w.cut = map[message.NodeID]bool{old: true}
	id := w.send(message.ControllerAt(old), question)
	w.run("another leader", func() bool {
		l := w.image(rest[0]).Leader
		return l != old && l != message.NoNode
	})
	w.create(rest[0], "T", 1)
	if w.answers[id] != nil {
		t.Fatalf("a leader that is cut off answered %+v", w.answers[id])
	}
	w.cut = nil
	w.run("an answer", func() bool { return w.answers[id] != nil })
	return w.answers[id]
}

// TestADeposedLeaderDeniesNothing checks that a leader that is cut off, and has not noticed it,
// does not report a newer topic as missing.
func TestADeposedLeaderDeniesNothing(t *testing.T) {
	w := three(t, controller.Options{})
	old := w.image(1).Leader
	answer := w.askDeposed(t, old, &message.DeleteTopics{Topics: []message.TopicRef{{Name: "T"}}})
	if a := answer.(*message.TopicsDeleted); a.Results[0].Code != message.OK {
		t.Fatalf("%+v", a.Results[0])
	}
}

// TestADeposedLeaderConfirmsNothing checks that a deposed leader does not answer a ReadBarrier of
// its own node before the node is current.
func TestADeposedLeaderConfirmsNothing(t *testing.T) {
	w := three(t, controller.Options{})
	old := w.image(1).Leader
	rest := others(old, 1, 2, 3)
	confirmed := func(at message.NodeID) bool {
		_, ok := w.ask(message.ControllerAt(at), &message.ReadBarrier{}).(*message.ReadBarrierReached)
		return ok
	}
	if !confirmed(old) || !confirmed(rest[0]) {
		t.Fatal("no answer although all nodes are current")
	}
	w.askDeposed(t, old, &message.ReadBarrier{})
	if w.image(old).Topic("T") == nil {
		t.Fatal("it was answered before the topic was there")
	}
}

// TestReadBarriersShareReadIndexes checks that many clients cause few rounds of the quorum, and
// that none waits for a tick.
func TestReadBarriersShareReadIndexes(t *testing.T) {
	w := three(t, controller.Options{})
	follower := others(w.image(1).Leader, 1, 2, 3)[0]
	w.idle()
	messages := 0
	w.lose = func(l envelope) bool {
		if _, isRaft := l.msg.(*message.Raft); isRaft {
			messages++
		}
		return false
	}
	var asked []requestID
	for range 1000 {
		asked = append(asked, w.send(message.ControllerAt(follower), &message.ReadBarrier{}))
	}
	w.idle()
	for i, id := range asked {
		if _, reached := w.answers[id].(*message.ReadBarrierReached); !reached {
			t.Fatalf("barrier %d has the answer %v", i, w.answers[id])
		}
	}
	if messages == 0 || messages > 20 {
		t.Errorf("they have cost %d messages of raft", messages)
	}
}

// TestADeposedLeadersProposalProvesNothing checks reads that wait for a proposal of a deposed
// leader. Its successor may commit that proposal, but this does not confirm that the old leader
// still led when the read arrived.
func TestADeposedLeadersProposalProvesNothing(t *testing.T) {
	w := three(t, controller.Options{})
	old := w.image(1).Leader
	rest := others(old, 1, 2, 3)
	w.lose = func(l envelope) bool {
		return l.to.Node == old && l.from.Address.Kind == message.KindController && l.from.Address.Node != old
	}
	w.send(message.ControllerAt(old), &message.CreateTopics{Topics: []message.NewTopic{{Name: "S", Partitions: 1, ReplicationFactor: 1}}})
	w.idle()
	w.lose = nil
	w.cut = map[message.NodeID]bool{old: true}
	for _, n := range rest {
		w.queue = append(w.queue, envelope{to: message.ControllerAt(n), msg: &stage.Terminated{Address: message.ControllerAt(old)}})
	}
	w.run("another leader", func() bool {
		l := w.image(rest[0]).Leader
		return l != old && l != message.NoNode
	})
	w.create(rest[0], "T", 1)
	id := w.send(message.ControllerAt(old), &message.DeleteTopics{Topics: []message.TopicRef{{Name: "T"}}})
	w.idle()
	w.cut = nil
	w.run("an answer", func() bool { return w.answers[id] != nil })
	if a := w.answers[id].(*message.TopicsDeleted); a.Results[0].Code != message.OK {
		t.Fatalf("%+v", a.Results[0])
	}
}

// TestAForwardedRequestReturnsToTheLeader checks a request that was forwarded to a former leader
// and arrives when the sender's own node leads. It is returned to the sender. If it were kept, it
// would be carried out when the former leader leads again, long after its sender has gone.
func TestAForwardedRequestReturnsToTheLeader(t *testing.T) {
	w := three(t, controller.Options{})
	leader := w.image(1).Leader
	w.asked++
	id := w.asked
	w.queue = append(w.queue, envelope{to: message.ControllerAt(others(leader, 1, 2, 3)[0]), msg: &message.DeleteTopics{Topics: []message.TopicRef{{Name: "T"}}},
		from: stage.Caller{Address: message.Address{Node: leader, Kind: message.KindOther}, Request: id}})
	w.run("an answer", func() bool { return w.answers[id] != nil })
	if _, back := w.answers[id].(*message.SenderLeads); !back {
		t.Fatalf("%+v", w.answers[id])
	}
	w.unhurt()
}

// A frozen leader keeps its connections. Its successor answers what was forwarded to it, and the
// copy that it finds when it thaws has no effect.
func TestARequestToAFrozenLeaderIsCarriedOutOnce(t *testing.T) {
	w := three(t, controller.Options{})
	w.pass(3 * time.Second)
	old := w.image(1).Leader
	sender := others(old, 1, 2, 3)[0]
	w.create(sender, "T", 1)
	var unread []envelope
	w.lose = func(l envelope) bool {
		_, isRequest := l.msg.(*message.DeleteTopics)
		if isRequest && l.to.Node == old {
			unread = append(unread, l)
		}
		return (l.to.Node == old) != (l.from.Address.Node == old) && l.from.Address.Kind == message.KindController
	}
	began := w.now
	id := w.send(message.ControllerAt(sender), &message.DeleteTopics{Topics: []message.TopicRef{{Name: "T"}}})
	w.run("an answer", func() bool { return w.answers[id] != nil })
	deleted, isAnswered := w.answers[id].(*message.TopicsDeleted)
	if !isAnswered || deleted.Results[0].Code != message.OK || w.now.Sub(began) > 10*time.Second || len(unread) != 1 {
		t.Fatalf("after %v and %d requests to the old leader: %+v", w.now.Sub(began), len(unread), w.answers[id])
	}
	w.create(sender, "T", 1)
	w.lose = nil
	w.queue = append(w.queue, unread...)
	w.pass(10 * time.Second)
	if w.image(sender).Topic("T") == nil {
		t.Error("the new topic was deleted")
	}
	w.unhurt()
}

// TestALostConnectionCausesNoElection checks that a lost connection between a follower and the
// leader causes no election, because the others are still connected to the leader.
func TestALostConnectionCausesNoElection(t *testing.T) {
	w := three(t, controller.Options{})
	w.pass(3 * time.Second)
	leader, term := w.image(1).Leader, w.quorum(1).Term
	follower := others(leader, 1, 2, 3)[0]
	for range 5 {
		w.down(follower)
		w.pass(time.Second)
	}
	if q := w.quorum(leader); q.Leader != leader || q.Term != term {
		t.Fatalf("%d led in term %d, and now %d in %d", leader, term, q.Leader, q.Term)
	}
	if !w.image(leader).Alive(follower) {
		t.Fatal("a broker that is connected again was fenced")
	}
	w.unhurt()
}

// TestARegisteredNodeUsesTheHeartbeatIntervalOfTheController checks that a node sends heartbeats at
// the configured interval from its registration on, even before it knows its topics. Otherwise it
// would be fenced at once.
func TestARegisteredNodeUsesTheHeartbeatIntervalOfTheController(t *testing.T) {
	w := three(t, controller.Options{Static: setting.NewValues(map[string]string{"broker.heartbeat.interval.ms": "50", "broker.session.timeout.ms": "300"})})
	leader := w.image(1).Leader
	again := others(leader, 1, 2, 3)[0]
	w.die(again)
	w.run("it is fenced", func() bool { return !w.image(leader).Alive(again) })
	// The response to its registration arrives before its own image has the registration.
	behind := false
	w.lose = func(l envelope) bool {
		switch l.msg.(type) {
		case *message.RegisterBroker:
			behind = true
		case *message.BrokerHeartbeatResponse:
			behind = false
		case *message.Raft:
			return behind && l.to.Node == again
		}
		return false
	}
	w.start(again)
	w.run("it is back", func() bool { return w.image(leader).Alive(again) })
	w.lose = nil
	for range 40 {
		if w.pass(50 * time.Millisecond); !w.image(leader).Alive(again) {
			t.Fatal("it is fenced again")
		}
	}
	w.unhurt()
}

// TestASilentBrokerIsFencedAndServesNothing checks that a broker without heartbeats for
// broker.session.timeout.ms is fenced, whichever node leads, and serves nothing afterwards.
func TestASilentBrokerIsFencedAndServesNothing(t *testing.T) {
	w := three(t, controller.Options{Static: setting.NewValues(map[string]string{"broker.session.timeout.ms": "4000"})})
	leader := w.image(1).Leader
	silent := others(leader, 1, 2, 3)[0]
	r := w.ask(message.ControllerAt(leader), &message.CreateTopics{Topics: []message.NewTopic{{Name: "T", Partitions: -1, ReplicationFactor: -1,
		Assignment: []message.Assignment{{Replicas: []message.NodeID{silent}}}}}}).(*message.TopicsCreated).Results[0]
	at := message.PartitionAt(silent, message.PartitionID{Topic: r.ID})
	w.run("the partition is led", func() bool { return w.last(at) == silent })

	// Its controller lives, so that no connection is lost.
	w.nodes[silent].actors[message.BrokerAt(silent)] = nil
	quiet := w.now
	w.run("it is fenced", func() bool { return !w.image(leader).Alive(silent) })
	if took := w.now.Sub(quiet); took < 3*time.Second || took > 5*time.Second {
		t.Fatalf("it was fenced after %v", took)
	}
	if p := w.image(leader).Topic("T").Partition(0); p.Leader != message.NoNode {
		t.Fatalf("%d leads", p.Leader)
	}
	w.spawn(message.BrokerAt(silent), w.broker(w.nodes[silent]))
	w.run("it is back and leads", func() bool { return w.image(leader).Alive(silent) && w.last(at) == silent })
	w.unhurt()
}

// last returns the leader in the last leadership record that a partition was sent.
func (w *world) last(at message.Address) message.NodeID {
	received := w.nodes[at.Node].received[at]
	for _, m := range slices.Backward(received) {
		if l, ok := m.(*message.Leadership); ok {
			return l.Leader
		}
	}
	return message.NoNode
}

// TestAFencedBrokersPartitionsAreSentNoLeader checks that the partitions of a fenced broker are
// sent a leadership record without a leader before the next one with a leader.
func TestAFencedBrokersPartitionsAreSentNoLeader(t *testing.T) {
	w := three(t, controller.Options{})
	leader := w.image(1).Leader
	lost := others(leader, 1, 2, 3)[0]
	r := w.ask(message.ControllerAt(leader), &message.CreateTopics{Topics: []message.NewTopic{{Name: "T", Partitions: -1, ReplicationFactor: -1,
		Assignment: []message.Assignment{{Replicas: []message.NodeID{leader, lost}}}}}}).(*message.TopicsCreated).Results[0]
	at := message.PartitionAt(lost, message.PartitionID{Topic: r.ID})
	w.run("the follower knows its leader", func() bool { return w.last(at) == leader })
	w.cut[lost] = true
	w.down(lost)
	w.run("it is fenced", func() bool { return !w.image(leader).Alive(lost) })
	delete(w.cut, lost)
	before := len(w.nodes[lost].received[at])
	w.run("it is back", func() bool { return w.image(lost).Alive(lost) && w.image(leader).Alive(lost) && w.last(at) == leader })
	nobody := slices.ContainsFunc(w.nodes[lost].received[at][before:], func(m any) bool {
		l, ok := m.(*message.Leadership)
		return ok && l.Leader == message.NoNode
	})
	if !nobody {
		t.Fatalf("it was sent %+v", w.nodes[lost].received[at][before:])
	}
	w.unhurt()
}

// TestControlledShutdownMovesLeaderships checks that leadership moves off a node before a
// controlled shutdown.
func TestControlledShutdownMovesLeaderships(t *testing.T) {
	w := three(t, controller.Options{})
	leaving := w.image(1).Leader
	other := others(leaving, 1, 2, 3)[0]
	w.ask(message.ControllerAt(leaving), &message.CreateTopics{Topics: []message.NewTopic{{Name: "T", Partitions: -1, ReplicationFactor: -1,
		Assignment: []message.Assignment{{Replicas: []message.NodeID{leaving, other}}}}}})
	asked := w.now
	if _, ok := w.ask(message.BrokerAt(leaving), &message.PrepareShutdown{}).(*message.ShutdownPrepared); !ok || w.now.Sub(asked) > time.Second {
		t.Fatalf("after %v", w.now.Sub(asked))
	}
	if p := w.image(leaving).Topic("T").Partition(0); p.Leader != other || p.InSync(leaving) {
		t.Fatalf("%+v", p)
	}
	w.unhurt()
}

// TestLeadershipGoesBack checks that leadership returns to the preferred replica once that is in
// sync again.
func TestLeadershipGoesBack(t *testing.T) {
	w := three(t, controller.Options{Static: setting.NewValues(map[string]string{"leader.imbalance.check.interval.seconds": "5"})})
	leader := w.image(1).Leader
	preferred := others(leader, 1, 2, 3)[0]
	id := w.ask(message.ControllerAt(leader), &message.CreateTopics{Topics: []message.NewTopic{{Name: "T", Partitions: -1, ReplicationFactor: -1,
		Assignment: []message.Assignment{{Replicas: []message.NodeID{preferred, leader}}}}}}).(*message.TopicsCreated).Results[0].ID
	w.die(preferred)
	w.run("the other leads", func() bool { return w.image(leader).Topic("T").Partition(0).Leader == leader })
	w.start(preferred)
	w.serving(preferred)
	p := w.image(leader).Topic("T").Partition(0)
	w.ask(message.BrokerAt(leader), &message.AlterPartition{Partitions: []message.NewISR{{Partition: message.PartitionID{Topic: id},
		LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, ISR: []message.NodeID{preferred, leader}}}})
	w.run("it leads again", func() bool { return w.image(preferred).Topic("T").Partition(0).Leader == preferred })
	w.unhurt()
}

// TestControlledShutdownOfASingleNode checks that a node without others is ready to shut down at
// once.
func TestControlledShutdownOfASingleNode(t *testing.T) {
	w := alone(t, controller.Options{})
	w.idle()
	id := w.send(message.BrokerAt(1), &message.PrepareShutdown{})
	w.idle()
	// The only timer left is that of the first sweep.
	if _, ok := w.answers[id].(*message.ShutdownPrepared); !ok || len(w.timers) > 1 {
		t.Fatalf("answered %+v, timers %+v", w.answers[id], w.timers)
	}
}

func TestAnotherClustersDataIsRefused(t *testing.T) {
	w := newWorld(t, controller.Options{Contacts: []message.NodeID{1}, Cluster: "AAAAAAAAAAAAAAAAAAAAAA"})
	w.start(1)
	w.serving(1)
	if id := w.image(1).Cluster; id != "AAAAAAAAAAAAAAAAAAAAAA" {
		t.Fatalf("the cluster is %s", id)
	}
	w.crash(1)
	w.opts.Cluster = "BBBBBBBBBBBBBBBBBBBBBB"
	w.start(1)
	for len(w.failures) == 0 && w.step() {
	}
	if len(w.failures) == 0 || !strings.Contains(w.failures[0].Error(), "is of the cluster AAAAAAAAAAAAAAAAAAAAAA") {
		t.Fatalf("failures: %v", w.failures)
	}
}

// TestALostSnapshotIsSentAgain checks that raft sends a lost snapshot again.
func TestALostSnapshotIsSentAgain(t *testing.T) {
	w := three(t, controller.Options{SnapshotEntries: 4, SegmentBytes: 1 << 10})
	behind := others(w.image(1).Leader, 1, 2, 3)[0]
	other := others(behind, 1, 2, 3)[0]
	w.crash(behind)
	for i := range 20 {
		w.create(other, fmt.Sprint("T", i), 1)
	}
	w.start(behind)
	w.lose = func(l envelope) bool {
		m, ok := l.msg.(*message.Raft)
		return ok && l.to.Node == behind && l.from.Request != 0 && len(m.Message) > 0
	}
	w.run("a snapshot is lost", func() bool { return w.lost > 0 })
	w.lose = nil
	w.down(behind)
	w.run("it has caught up", func() bool {
		i := w.image(behind)
		return i != nil && i.TopicCount() == 20
	})
	w.unhurt()
}

// TestNothingAcknowledgedIsLost runs three nodes with real disks, and cuts their power and their
// connections at any moment. In the end everything that was acknowledged is there, and all images
// are equal.
func TestNothingAcknowledgedIsLost(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { chaos(t, seed) })
	}
}

func chaos(t *testing.T, seed uint64) {
	w := newWorld(t, controller.Options{Contacts: []message.NodeID{1, 2, 3}, SnapshotEntries: 5, SegmentBytes: 1 << 9})
	w.chance = rand.New(rand.NewPCG(seed, 1))
	w.realDisk = true
	w.start(1, 2, 3)
	asked := map[string]any{}
	for round := range 40 {
		n := message.NodeID(1 + w.chance.IntN(3))
		switch w.chance.IntN(8) {
		case 0:
			w.die(n)
			w.start(n)
		case 1:
			w.cut[n] = true
			if w.chance.IntN(2) == 0 {
				w.down(n)
			}
		case 2, 3:
			clear(w.cut)
		case 4:
			w.nodes[n].files.SetCapacity(1)
		case 5:
			w.makeRoom()
		}
		for range w.chance.IntN(4) {
			name := fmt.Sprintf("T%d-%d", round, len(asked))
			asked[name] = w.send(message.ControllerAt(message.NodeID(1+w.chance.IntN(3))),
				&message.CreateTopics{Topics: []message.NewTopic{{Name: name, Partitions: 1, ReplicationFactor: 1}}})
		}
		for range w.chance.IntN(300) {
			if !w.step() {
				w.wait()
			}
		}
	}
	clear(w.cut)
	w.makeRoom()
	w.serving(1, 2, 3)
	w.create(1, "last", 1)
	w.run("all images are equal", func() bool {
		return w.image(1).Index == w.image(2).Index && w.image(2).Index == w.image(3).Index && w.image(1).Topic("last") != nil
	})
	made := 0
	for name, id := range asked {
		a, _ := w.answers[id.(requestID)].(*message.TopicsCreated)
		if a == nil || a.Results[0].Code != message.OK {
			continue
		}
		made++
		for n := range w.nodes {
			if topic := w.image(n).Topic(name); topic == nil || topic.ID != a.Results[0].ID {
				t.Fatalf("%s was acknowledged, and node %d does not have it", name, n)
			}
		}
	}
	for n := range w.nodes {
		if one, other := records(w, 1), records(w, n); one != other {
			t.Fatalf("at index %d nodes 1 and %d differ:\n%s\n%s", w.image(1).Index, n, one, other)
		}
	}
	w.unhurt()
	t.Logf("%d of %d topics were acknowledged, index %d", made, len(asked), w.image(1).Index)
}

// makeRoom frees space on all disks.
func (w *world) makeRoom() {
	for _, n := range w.nodes {
		n.files.SetCapacity(1 << 30)
	}
}

func records(w *world, n message.NodeID) string {
	return string(message.EncodeMetadata(w.image(n).Records()))
}

// TestANodeThatFallsBehindIsStale checks a node that is connected but whose disk syncs nothing.
// After half a session without the controller's changes it marks its metadata as stale, because
// other nodes may lead its partitions.
func TestANodeThatFallsBehindIsStale(t *testing.T) {
	w := three(t, controller.Options{Static: setting.NewValues(map[string]string{"broker.session.timeout.ms": "4000", "broker.heartbeat.interval.ms": "500"})})
	w.pass(time.Second)
	slow := others(w.image(1).Leader, 1, 2, 3)[0]
	rest := others(slow, 1, 2, 3)
	n := w.nodes[slow]
	n.unsynced = true
	w.create(rest[0], "T", 1)
	w.pass(time.Second)
	if w.image(slow).Topic("T") != nil || w.image(slow).Stale {
		t.Fatalf("stale at once: %+v", w.image(slow))
	}
	w.pass(3 * time.Second)
	if b := w.image(rest[0]).Broker(slow); b.Fenced || !w.image(slow).Stale || w.image(rest[0]).Stale {
		t.Fatalf("fenced: %v, stale: %v", b.Fenced, w.image(slow).Stale)
	}
	n.unsynced = false
	w.queue = append(w.queue, n.held...)
	w.run("it has caught up, and knows", func() bool { return w.image(slow).Topic("T") != nil && !w.image(slow).Stale })
	w.unhurt()
}

// TestQuorumMembersHaveTheirLastFetch checks the times of each member's last message and of its
// last complete log. Tools compute from them how far the members lag.
func TestQuorumMembersHaveTheirLastFetch(t *testing.T) {
	w := three(t, controller.Options{})
	w.create(1, "t", 1)
	w.pass(time.Second)
	d := w.quorum(1)
	now := w.now.UnixMilli()
	for _, m := range d.Voters {
		if m.LastFetch < now-1000 || m.LastFetch > now || m.LastCaughtUp < now-1000 || m.LastCaughtUp > m.LastFetch {
			t.Errorf("at %d: %+v", now, m)
		}
	}
	lost := others(d.Leader, 1, 2, 3)[0]
	w.die(lost)
	w.pass(5 * time.Second)
	for _, m := range w.quorum(d.Leader).Voters {
		if behind := w.now.UnixMilli()-m.LastFetch > 4000; behind != (m.Node == lost) {
			t.Errorf("%d is lost: %+v", lost, m)
		}
	}
}
