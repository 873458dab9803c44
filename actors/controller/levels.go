package controller

import (
	"maps"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/controller/floor"
	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// floorWatch is the guard of the floor, with the questions that it has asked other nodes.
type floorWatch struct {
	floor.Guard
	// questions has the last one to each node, until another may follow.
	questions map[message.NodeID]floorQuestion
}

type floorQuestion struct {
	// request is 0 once it is answered.
	request stage.RequestID
	tick    uint64
}

func peerAt(c stage.Context, n message.NodeID) floor.Peer {
	return floor.Peer{Node: n, MayBeOlder: c.Link(n).MayBeOlder}
}

// ask asks a node whether the cluster is at the floor, at most once in an election timeout.
func (w *floorWatch) ask(c stage.Context, n message.NodeID, tick uint64) {
	maps.DeleteFunc(w.questions, func(_ message.NodeID, q floorQuestion) bool {
		return q.request == 0 && tick-q.tick >= electionTicks
	})
	if _, isAsked := w.questions[n]; !isAsked {
		w.questions[n] = floorQuestion{c.Ask(message.ControllerAt(n), w.Question(), floorTimeout), tick}
	}
}

// floorTimeout bounds how long a node may take to answer that question.
const floorTimeout = 2 * electionTicks * tickInterval

// receive handles the answer to such a question, and reports whether it is one.
func (w *floorWatch) receive(c stage.Context, answer any) bool {
	for n, q := range w.questions {
		if q.request != 0 && q.request == c.Answers() {
			w.questions[n] = floorQuestion{tick: q.tick}
			w.Answered(answer)
			return true
		}
	}
	return false
}

// maySendRaft reports whether a raft message may go to its member.
func (k *Controller) maySendRaft(c stage.Context, m *raftpb.Message) bool {
	to := peerAt(c, nodeID(m.GetTo()))
	if raft.IsResponseMsg(m.GetType()) {
		return k.floor.Accepts(k.image, to)
	}
	return k.floor.MayAsk(k.image, to)
}

// registrationTarget returns the node to which a registration may be forwarded: the given one, or
// NoNode while that node may belong to a cluster below the floor.
func (k *Controller) registrationTarget(c stage.Context, to message.NodeID) message.NodeID {
	if to == message.NoNode || k.floor.MayRegisterAt(k.image, peerAt(c, to)) {
		return to
	}
	k.floor.ask(c, to, k.sessions.ticks)
	return message.NoNode
}

// floorRefusal returns the answer to a registration if this node has had no leader for a while
// because of the floor; nil otherwise.
func (k *Controller) floorRefusal(c stage.Context, m *message.RegisterBroker) any {
	if !k.maybeRemoved() {
		return nil
	}
	p := k.floor.Waiting(k.image)
	if m.Node != c.Self().Node {
		p = k.floor.Joining(k.image, m.Node)
	}
	if p.Code == message.OK {
		return nil
	}
	return &message.BrokerRegistered{Problem: p}
}

// storedLevels returns what the files show about levels. An entry that cannot be read fails later,
// when it is applied.
func (l *loadResult) storedLevels() floor.Stored {
	s := floor.StoredIn(l.image)
	for _, e := range l.entries {
		records, _ := recordsOf(e)
		s.Add(int64(e.GetIndex()), records)
	}
	return s
}

// raiseLevel proposes a higher feature level if the metadata is below the floor, or if
// registrations with an earlier leader allow it.
func (k *Controller) raiseLevel(c stage.Context) {
	if !k.leading || k.proposedImage.RecordedLevel() >= message.NewestLevel {
		return
	}
	from := k.proposedImage.RecordedLevel()
	d, _ := k.machine.Decide(k.proposedImage, k.store.nextIndex(), &metadata.RaiseLevel{})
	if len(d.Records) == 0 {
		return
	}
	if from < k.floor.Floor {
		c.Log().Info("migrating the metadata: older releases cannot open it afterwards", "level", d.Image.RecordedLevel())
	}
	k.propose(c, d, request{})
}

// logTooOld logs a registration that is refused for the node's release. The node itself may end
// before it gets the answer, at the first record that it cannot read.
func logTooOld(c stage.Context, reply any) {
	if m, ok := reply.(*message.BrokerRegistered); ok && m.Code == message.UnsupportedVersion {
		c.Log().Warn("registration refused", "err", m.Message)
	}
}
