package controller

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// handleRequest decides a request, forwards it, or keeps it until there is a leader. A request that
// would be out of date by then is refused, and its sender sends another.
func (k *Controller) handleRequest(c stage.Context, r request) {
	k.notePeerMessage(c)
	if refusal := metadata.RefuseTooLarge(r.msg); refusal != nil {
		c.Answer(r.caller, refusal)
		return
	}
	if r.caller.Address == message.BrokerAt(c.Self().Node) && !k.handleOwnRequest(c, &r) {
		return
	}
	if k.leading {
		k.decide(c, r)
		return
	}
	if refusal := metadata.RefuseForwarding(k.image, r.msg); refusal != nil {
		c.Answer(r.caller, refusal)
		return
	}
	to, refusal := k.forwardTarget(c, r), k.refusalWithoutLeader(r.msg)
	if m, registers := r.msg.(*message.RegisterBroker); registers && k.raft != nil {
		to = k.registrationTarget(c, to)
		refusal = cmp.Or(k.floorRefusal(c, m), refusal)
		if to == message.NoNode && k.isMisdirected(c, r) {
			refusal = &message.BrokerRegistered{Problem: message.Problem{Code: message.NotController}}
		}
	}
	switch {
	case to != message.NoNode:
		k.forwarded[c.Ask(message.ControllerAt(to), r.msg, forwardTimeout)] = forward{request: r, to: to}
	case refusal != nil:
		c.Answer(r.caller, refusal)
	case k.followsOther(c) && !isOwnRegistration(c, r):
		// The sender's node leads now, or finds the leader by itself.
		c.Answer(r.caller, &message.SenderLeads{})
	case len(k.waitingForLeader) < waitingForLeaderMax:
		k.waitingForLeader = append(k.waitingForLeader, r)
	default:
		c.Log().Warn("request dropped: too many wait for a leader of the metadata quorum", "request", fmt.Sprintf("%T", r.msg))
	}
}

// forwardTarget returns the node to which a request is forwarded, NoNode if there is none.
//
// That is the leader, unless the request comes from there or may have been taken back. A node that
// knows no leader because it is outside of the quorum, or may have been removed from it, tries its
// contacts in turn.
func (k *Controller) forwardTarget(c stage.Context, r request) message.NodeID {
	switch leader := k.leader(); {
	case k.raft == nil || leader == c.Self().Node || leader == r.caller.Address.Node || k.mayBeTakenBack(c, r):
		return message.NoNode
	case leader != message.NoNode || k.isMisdirected(c, r) || k.isMember(k.raftID) && !(k.maybeRemoved() && isOwnRegistration(c, r)):
		return leader
	}
	// This node may have been a founder with another data directory.
	if to := k.nextContact(); to != c.Self().Node {
		return to
	}
	return message.NoNode
}

// nextContact returns in turn the nodes that may know the quorum: the contacts, and the members as
// of the last entry applied here.
func (k *Controller) nextContact() message.NodeID {
	all := slices.Concat(k.opts.Contacts, k.memberNodes())
	if len(all) == 0 {
		return message.NoNode
	}
	k.contactIndex++
	return all[k.contactIndex%len(all)]
}

func isOwnRegistration(c stage.Context, r request) bool {
	_, registers := r.msg.(*message.RegisterBroker)
	return registers && r.caller.Address == message.BrokerAt(c.Self().Node)
}

// maybeRemoved reports whether this node has known no leader for so long that it may have been
// removed from the quorum. That happens if its data directory was out of use for a while and
// another was registered. Registering this one again makes it a member again.
func (k *Controller) maybeRemoved() bool { return k.sessions.ticks-k.leaderSeenAt >= 2*electionTicks }

// isMisdirected reports whether a request was forwarded to this node although it is outside of the
// quorum. It is not forwarded again, since it could go round in circles.
func (k *Controller) isMisdirected(c stage.Context, r request) bool {
	from := r.caller.Address
	return from.Kind == message.KindController && from.Node != c.Self().Node && !k.isMember(k.raftID)
}

// refusalWithoutLeader returns the answer to a request that must not wait for a leader; nil if it
// may wait.
func (k *Controller) refusalWithoutLeader(msg any) any {
	switch m := msg.(type) {
	case *message.BrokerHeartbeat:
		return &message.BrokerHeartbeatResponse{Code: message.NotController}
	case *message.RegisterBroker:
		if refusal := k.lostMajorityRefusal(m); refusal != nil {
			return refusal
		}
	case *message.AlterPartition:
		return &message.PartitionsAltered{Codes: slices.Repeat([]message.Code{message.NotController}, len(m.Partitions))}
	}
	return nil
}

// retryWaitingForLeader handles the requests again that waited for a leader.
func (k *Controller) retryWaitingForLeader(c stage.Context) {
	parked := k.waitingForLeader
	k.waitingForLeader = nil
	for _, r := range parked {
		k.handleRequest(c, r)
	}
}

// dropRequestsFrom drops the requests of another node's controller after the connection to it was
// lost.
//
// That controller knows that there will be no answer, and has forwarded its requests elsewhere. If
// they were retried here, after a partition of the network, an old change could follow a newer one
// that was acknowledged.
func (k *Controller) dropRequestsFrom(asker message.Address) {
	asked := func(r request) bool { return r.caller.Address == asker }
	read := func(r readRequest) bool { return asked(r.request) }
	k.waitingForLeader = slices.DeleteFunc(k.waitingForLeader, asked)
	k.readIndexWaiters = slices.DeleteFunc(k.readIndexWaiters, func(u readIndexWaiter) bool { return read(u.readRequest) })
	for i := range k.proposals {
		p := &k.proposals[i]
		p.reads = slices.DeleteFunc(p.reads, read)
		if asked(p.request) {
			p.request.caller = stage.Caller{}
		}
	}
}

// handleForwardedReply handles the answer to a forwarded request. After a timeout the sender's own
// timeout ends its wait. If the target was down or did not lead, the request waits for the next
// leader.
func (k *Controller) handleForwardedReply(c stage.Context, r request, answer any) {
	switch m := answer.(type) {
	case *stage.TimedOut:
	case *stage.Down, *message.SenderLeads:
		if refusal := k.refusalWithoutLeader(r.msg); refusal != nil {
			c.Answer(r.caller, refusal)
		} else if len(k.waitingForLeader) < waitingForLeaderMax {
			k.waitingForLeader = append(k.waitingForLeader, r)
		}
	case *message.BrokerHeartbeatResponse, *message.PartitionsAltered, *message.QuorumDescribed:
		c.Answer(r.caller, answer)
	case *message.BrokerRegistered:
		k.handleForwardedRegistration(c, r, m)
	default:
		k.forwardReply(c, r, answer)
	}
}

// handleForwardedRegistration handles the answer to a forwarded registration. If the target was
// outside of the quorum, another node is tried.
func (k *Controller) handleForwardedRegistration(c stage.Context, r request, m *message.BrokerRegistered) {
	switch {
	case m.Code == message.NotController && len(k.waitingForLeader) < waitingForLeaderMax:
		k.waitingForLeader = append(k.waitingForLeader, r)
	case m.Code == message.OK:
		k.forwardReply(c, r, m)
	default:
		c.Answer(r.caller, m)
	}
}

// forwardedReply is the leader's answer to a forwarded request.
//
// It is sent on once this node's broker has every image that the leader had then: a client that
// learns that a topic was created must find it here (S138).
type forwardedReply struct {
	number uint64
	caller stage.Caller
	reply  any
}

// forwardReply sends a leader's answer on: at once for this node's own registration, otherwise once
// this node is current.
func (k *Controller) forwardReply(c stage.Context, r request, answer any) {
	if isOwnRegistration(c, r) {
		c.Answer(r.caller, answer)
		k.sendImage(c, nil) // the broker was restarted and has no image
		return
	}
	k.replyWhenCurrent(c, r.caller, answer)
}

// replyWhenCurrent answers once this node's broker has everything that is committed by now.
//
// Requests that arrive while a read index is on its way share the next one, so the quorum's work
// does not grow with the clients.
func (k *Controller) replyWhenCurrent(c stage.Context, caller stage.Caller, answer any) {
	k.lastReadNumber++
	k.forwardedReplies = append(k.forwardedReplies, forwardedReply{k.lastReadNumber, caller, answer})
	if len(k.forwardedReplies) == 1 {
		k.requestReadIndex()
		k.processReady(c)
	}
}

// readBarrier answers a sender that needs current metadata. There is no answer before the log has
// been read; the sender asks again.
func (k *Controller) readBarrier(c stage.Context) {
	if k.raft != nil {
		k.replyWhenCurrent(c, c.Caller(), &message.ReadBarrierReached{})
	}
}

// requestReadIndex requests raft's read index from the leader. The request or its answer may be
// lost, so it is repeated with every tick.
func (k *Controller) requestReadIndex() {
	if len(k.forwardedReplies) > 0 || len(k.readIndexWaiters) > 0 {
		k.raft.ReadIndex(binary.BigEndian.AppendUint64(nil, k.lastReadNumber))
	}
}

// readIndexConfirmed handles a read index: everything that was committed when the leader confirmed
// it is at or below that index. If this node is the leader, it still led then.
func (k *Controller) readIndexConfirmed(c stage.Context, s raft.ReadState) {
	number := binary.BigEndian.Uint64(s.RequestCtx)
	for len(k.readIndexWaiters) > 0 && k.readIndexWaiters[0].number <= number {
		u := k.readIndexWaiters[0]
		k.readIndexWaiters = k.readIndexWaiters[1:]
		k.answerWhenApplied(c, u.request, u.reply)
	}
	waiting := len(k.forwardedReplies)
	for len(k.forwardedReplies) > 0 && k.forwardedReplies[0].number <= number {
		b := k.forwardedReplies[0]
		k.forwardedReplies = k.forwardedReplies[1:]
		k.addApplyWaiter(applyWaiter{index: int64(s.Index), caller: b.caller, reply: b.reply})
	}
	if left := len(k.forwardedReplies); left > 0 && left < waiting {
		k.requestReadIndex()
	}
	k.answerApplied(c)
}

// decide decides a request on the proposed image and proposes its records. It runs on the leader
// only.
func (k *Controller) decide(c stage.Context, r request) {
	if _, describes := r.msg.(*message.DescribeQuorum); describes {
		c.Answer(r.caller, k.quorumDescription(c))
		return
	}
	k.machine.Now = c.Now()
	d, ok := k.machine.Decide(k.proposedImage, k.store.nextIndex(), r.msg)
	if !ok {
		panic(fmt.Sprintf("controller: the state machine does not know %T", r.msg))
	}
	logTooOld(c, d.Reply)
	if m, registers := r.msg.(*message.RegisterBroker); registers {
		k.sessions.running[m.Node] = true
	}
	m, isHeartbeat := r.msg.(*message.BrokerHeartbeat)
	if isHeartbeat {
		k.sessions.noteHeartbeat(m, d.Reply)
		if d.Image != nil && d.Image.Alive(m.Node) && !k.proposedImage.Alive(m.Node) {
			k.probations.judge.Unfenced(d.Image.Broker(m.Node))
		}
	}
	if m, leaves := r.msg.(*message.UnregisterBroker); leaves && len(d.Records) > 0 && len(k.membersOf(m.Node)) > 0 {
		k.unregistering = append(k.unregistering, r)
		return
	}
	if len(d.Records) > 0 {
		k.propose(c, d, r)
		return
	}
	if r.caller.IsZero() { // the leader's own check needs no answer, and must not reach a successor
		return
	}
	if isHeartbeat { // it rests on nothing that is only proposed
		c.Answer(r.caller, k.heartbeatResponse(d.Reply))
		return
	}
	if n := len(k.proposals); n > 0 {
		k.proposals[n-1].reads = append(k.proposals[n-1].reads, readRequest{r, d.Reply})
		return
	}
	if isOwnRegistration(c, r) {
		c.Answer(r.caller, d.Reply)
		k.sendImage(c, nil) // the broker was restarted and has no image
		return
	}
	k.awaitReadIndex(c, readRequest{r, d.Reply})
}

// heartbeatResponse completes the response to a broker's heartbeat.
//
// A leader that is cut off from the quorum may have a successor, which fences the brokers on this
// side. They must notice that, so their heartbeats are not accepted.
func (k *Controller) heartbeatResponse(reply any) any {
	a, ok := reply.(*message.BrokerHeartbeatResponse)
	switch {
	case !ok:
	case !k.isQuorumActive():
		return &message.BrokerHeartbeatResponse{Code: message.NotController}
	default:
		a.Index = k.image.Index
	}
	return reply
}

// readIndexWaiter is an answer that needs no record.
//
// It leaves once the quorum has confirmed that this node still led when it decided. A leader that
// was paused, and does not know yet that another leads, would otherwise deny what has been created
// since.
type readIndexWaiter struct {
	number uint64
	readRequest
}

// awaitReadIndex answers a read once the quorum has confirmed that this node leads.
func (k *Controller) awaitReadIndex(c stage.Context, r readRequest) {
	k.awaitReadIndexes([]readRequest{r})
	k.processReady(c)
}

// awaitReadIndexes does the same for several reads. Those that rested on a committed proposal need
// it too: a successor may have committed that proposal, and decided more.
func (k *Controller) awaitReadIndexes(reads []readRequest) {
	for _, r := range reads {
		if !k.leading {
			k.waitingForLeader = append(k.waitingForLeader, r.request)
			continue
		}
		k.lastReadNumber++
		k.readIndexWaiters = append(k.readIndexWaiters, readIndexWaiter{k.lastReadNumber, r})
	}
	if len(reads) > 0 && k.leading {
		k.requestReadIndex()
	}
}

// answerWhenApplied answers a read once the broker has the image on which the answer rests: a
// client that learns that a topic exists must find it (S138).
func (k *Controller) answerWhenApplied(c stage.Context, r request, reply any) {
	if n := len(k.applyWaiters); n > 0 {
		k.addApplyWaiter(applyWaiter{index: k.applyWaiters[n-1].index, caller: r.caller, reply: reply})
		return
	}
	c.Answer(r.caller, reply)
}

// addApplyWaiter inserts an answer by its index.
func (k *Controller) addApplyWaiter(w applyWaiter) {
	at := len(k.applyWaiters)
	for at > 0 && k.applyWaiters[at-1].index > w.index {
		at--
	}
	k.applyWaiters = slices.Insert(k.applyWaiters, at, w)
}

// propose proposes records to raft, at the index for which they were decided.
func (k *Controller) propose(c stage.Context, d metadata.Effects, r request) {
	index := k.store.nextIndex()
	err := k.raft.Propose(message.EncodeMetadata(d.Records))
	if errors.Is(err, raft.ErrProposalDropped) {
		if !r.caller.IsZero() {
			k.waitingForLeader = append(k.waitingForLeader, r)
		}
		return
	}
	if err != nil {
		c.Fail(fmt.Errorf("controller: propose: %w", err))
	}
	k.proposals = append(k.proposals, proposal{index: uint64(index), term: k.raft.BasicStatus().GetTerm(), decision: d, request: r})
	k.proposedImage = d.Image
	k.processReady(c)
}

// imageApplied handles the broker's report that it has applied an image.
func (k *Controller) imageApplied(c stage.Context, m *message.ImageApplied) {
	k.appliedIndex = m.Index
	k.answerApplied(c)
}

// answerApplied sends the answers whose images are applied.
func (k *Controller) answerApplied(c stage.Context) {
	for len(k.applyWaiters) > 0 && k.applyWaiters[0].index <= k.appliedIndex {
		c.Answer(k.applyWaiters[0].caller, k.applyWaiters[0].reply)
		k.applyWaiters = k.applyWaiters[1:]
	}
	if len(k.applyWaiters) == 0 {
		k.applyWaiters = nil
	}
}
