// Package link is one end of the link between two nodes: sequence numbers, credits, splitting
// messages into frames and reassembling them, and above all resets. It only decides: frames and the
// time go in, frames and messages come out.
//
// Each lane of a link is a stream of messages, each after its size. A frame carries any piece of
// that stream. Numbers are big endian:
//
//	 0  "TRP1"
//	 4  version (2), kind, lane, flags; a byte each
//	 8  node that sends (4)
//	12  from: the sender's session id = incarnation (16), session (8)
//	36  to: the receiver's session id
//	60  sequence (8); in a hello the sender's feature level, or 0 up to release 0.7.0
//	68  credit on the control lane (8)
//	76  credit on the bulk lane (8)
//	84  size of the cluster's id (1), zeros (3)
//	88  size of the payload (4)
//	92  CRC-32C of everything else (4); of a bulk frame's payload, of the first 4 KiB
//	96  cluster's id, payload
//
//	payload of data  = a piece of: size (4), message, size (4), message, ...
//	payload of hello = Self.HelloPayload
//
// A link has sessions. Within a session and lane, no message is lost or duplicated, and only an
// urgent one overtakes others. When that can no longer be guaranteed, the session ends on both
// ends, and everything in transit or in a queue is dropped:
//
//	Down ─hello─▶ Opening ─frames on both lanes─▶ Up
//	Up ─gap, silence, lost route, other session, overflow─▶ Broken ─StartNextSession─▶ Down
//
// Each end counts its own sessions. A frame names the sessions of both ends and is ignored if one
// of them is wrong, so that frames of an older session are never accepted.
//
// An end is up once it has received an answer on both lanes. An answer on a lane also shows that
// the peer has read what was sent there before. So a blocked lane keeps the link from coming up,
// and no credit is given twice for the same buffer space.
//
// A link stays Broken until the owner has notified everybody who waits for the other node and calls
// StartNextSession. Otherwise messages of the next session could be taken for those of the last
// one. For the same reason, a message that is pushed while the link is down is dropped and then
// reported.
package link

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// Limits are the limits of one end of a link. The other end may have different ones.
type Limits struct {
	// FrameBytes is the largest payload of a frame, per lane.
	FrameBytes [Lanes]int
	// MessageBytes is the largest size of a message.
	MessageBytes int
	// Window is how many bytes the peer may have in transit to this end, per lane.
	Window [Lanes]int
	// WindowMax is the size up to which a window grows with the round trip; 0: it does not grow.
	WindowMax [Lanes]int
	// Queue is how many bytes may wait here to be sent, per lane. The message that exceeds it is
	// still queued, and the next one resets the link.
	Queue [Lanes]int
	// HeartbeatInterval is how often an idle lane sends an empty frame. A link that is not up sends
	// hellos twice as often.
	HeartbeatInterval time.Duration
	// SilenceTimeout is how long a lane may be without a frame before the link is reset. Four
	// round trips are added to it.
	SilenceTimeout time.Duration

	// GetBuffer returns an empty buffer with at least that capacity, for a message that arrives in
	// pieces; nil: make. PutBuffer takes buffers back that are no longer needed, from GetBuffer or
	// from messages that were pushed; nil: they are left to the garbage collector, as are the
	// buffers of messages that are dropped.
	GetBuffer func(size int) []byte
	PutBuffer func([]byte)
}

func (l *Limits) getBuffer(size int) []byte {
	if l.GetBuffer == nil {
		return make([]byte, 0, size)
	}
	return l.GetBuffer(size)
}

func (l *Limits) putBuffer(b []byte) {
	if l.PutBuffer != nil && b != nil {
		l.PutBuffer(b)
	}
}

// State is the state of a link.
type State uint8

// The states of a link.
const (
	Down    State = iota // nothing was received from the peer
	Opening              // something arrived from the peer on some lane; messages are queued
	Up
	Broken // waits for StartNextSession
)

var stateNames = [...]string{"down", "opening", "up", "broken"}

// String is the state's name.
func (s State) String() string { return stateNames[s] }

// Self identifies the owner of one end of a link.
type Self struct {
	Cluster      string
	Node         message.NodeID
	Incarnation  message.TopicID
	Level        message.Level // of the owner's release
	HelloPayload []byte        // sent to the peer with every hello; the link does not interpret it
}

// Link is this node's end of the link to one peer.
type Link struct {
	limits Limits
	owner  Self

	state         State
	breakReason   string        // set while the link is Broken
	self          SessionID     // sent in every frame
	peer          SessionID     // of the peer's session, once known
	peerLevel     message.Level // from the hello of that session
	lanes         [Lanes]lane
	openingSince  time.Time // when the state became Opening
	lastHello     time.Time // when the last hello was scheduled
	helloDue      [Lanes]bool
	hasDropped    bool // a message was pushed while the link was down
	peerSaidHello bool // the peer has sent a hello while the link was broken
	roundTrip     roundTrip
	silence       silence
}

// New returns an end of a link. It is down.
func New(self Self, limits Limits) *Link {
	l := &Link{limits: limits, owner: self, self: SessionID{Incarnation: self.Incarnation}}
	l.startSession(Down)
	return l
}

// startSession starts a session without any state of the previous one.
func (l *Link) startSession(s State) {
	l.state = s
	l.breakReason = ""
	l.peer = SessionID{}
	l.peerLevel = 0
	l.hasDropped = false
	l.peerSaidHello = false
	l.self.Session++
	for i := range l.lanes {
		l.lanes[i].reset(uint64(l.limits.Window[i]))
	}
	l.lastHello = time.Time{}
	l.helloDue = [Lanes]bool{}
}

// State returns the link's state.
func (l *Link) State() State { return l.state }

// Session is the number of this end's current session.
func (l *Link) Session() uint64 { return l.self.Session }

// PeerLevel is the feature level of the peer's release; 0 until a hello has reported one.
func (l *Link) PeerLevel() message.Level { return l.peerLevel }

// InSession reports whether a frame belongs to the current sessions of both ends.
func (l *Link) InSession(f *Frame) bool { return f.To == l.self && f.From == l.peer }

// FromKnownSession reports whether a frame comes from the peer's current session, as far as known.
func (l *Link) FromKnownSession(f *Frame) bool { return f.From == l.peer && f.From.Session != 0 }

// BreakReason is why the link broke; empty unless it is Broken.
func (l *Link) BreakReason() string { return l.breakReason }

// Push queues a message. It returns false if it has dropped the message: the link is then broken,
// now or at the next Tick.
func (l *Link) Push(on message.Lane, msg Message) bool {
	switch l.state {
	case Down:
		l.hasDropped = true
		return false
	case Broken:
		return false
	}
	if size := msg.size() - SizePrefix; size > l.limits.MessageBytes {
		return l.breakSession("a message of %d bytes exceeds the limit of %d", size, l.limits.MessageBytes)
	}
	if waits := l.lanes[on].countedBytes; waits > l.limits.Queue[on] {
		return l.breakSession("%d bytes wait in lane %d: the peer does not keep up", waits, on)
	}
	l.lanes[on].push(msg)
	return true
}

// Full reports whether a lane's queue is more than half full. A Retryable message should then be
// refused instead of pushed: once pushed it is queued, however large it is.
func (l *Link) Full(on message.Lane) bool { return l.lanes[on].queuedBytes > l.limits.Queue[on]/2 }

// Reset ends the session for a reason that only the owner can see.
func (l *Link) Reset(reason string) {
	if l.state == Up || l.state == Opening {
		l.breakSession("%s", reason)
	}
}

// breakSession breaks the link and returns false.
func (l *Link) breakSession(format string, args ...any) bool {
	l.state = Broken
	l.breakReason = fmt.Sprintf(format, args...)
	for i := range l.lanes {
		l.lanes[i].reset(0)
	}
	return false
}

// StartNextSession starts the next session of a broken link, once everybody who waited for the
// other node has been notified.
func (l *Link) StartNextSession(now time.Time) {
	if l.state != Broken {
		return
	}
	if !l.peerSaidHello {
		l.startSession(Down)
		l.scheduleHello(now) // a dropped message may end this session before Tick would do so
		return
	}
	l.startSession(Opening)
	l.openingSince = now
	l.scheduleHello(now)
}

// scheduleHello has a hello sent on both lanes.
func (l *Link) scheduleHello(now time.Time) {
	l.lastHello = now
	l.helloDue = [Lanes]bool{true, true}
}

// Tick checks the timeouts. It has to be called several times per HeartbeatInterval.
func (l *Link) Tick(now time.Time) {
	l.tickSilence(now)
	switch l.state {
	case Down:
		if l.hasDropped {
			l.breakSession("messages were dropped while the link was down")
			return
		}
		l.repeatHello(now)
	case Opening:
		if now.Sub(l.openingSince) > l.silenceTimeout() {
			l.breakSession("the peer has sent nothing but hellos for %v", l.silenceTimeout().Round(time.Millisecond))
			return
		}
		l.repeatHello(now)
	case Up:
		l.tickUp(now)
	}
}

func (l *Link) repeatHello(now time.Time) {
	if now.Sub(l.lastHello) >= l.limits.HeartbeatInterval/2 {
		l.scheduleHello(now)
	}
}

func (l *Link) tickUp(now time.Time) {
	l.roundTrip.tick(now, l.limits.HeartbeatInterval, l.silenceTimeout())
	for i := range l.lanes {
		if silent := now.Sub(l.lanes[i].lastReceived); silent > l.silenceTimeout() {
			l.breakSession("lane %d has been silent for %v", i, silent.Round(time.Millisecond))
			return
		}
		if now.Sub(l.lanes[i].lastSent) >= l.limits.HeartbeatInterval {
			l.lanes[i].frameDue = true
		}
	}
}

// HasFrame reports whether NextFrame has a frame for the lane.
func (l *Link) HasFrame(on message.Lane) bool {
	if l.state == Broken {
		return false
	}
	return l.helloDue[on] || l.state == Up && (l.lanes[on].ready() || l.isProbeDue(on))
}

func (l *Link) isProbeDue(on message.Lane) bool { return on == message.Control && l.roundTrip.probeDue }

// NextFrame fills p with the lane's next frame, and returns false if there is none. The earlier
// content of p is discarded.
func (l *Link) NextFrame(on message.Lane, now time.Time, p *FrameBuffers) bool {
	if !l.HasFrame(on) {
		return false
	}
	lane := &l.lanes[on]
	f := Frame{Kind: Hello, Lane: on, Cluster: l.owner.Cluster, Node: l.owner.Node, From: l.self, To: lane.peer, WantsHello: !lane.confirmed}
	f.Sequence = uint64(l.owner.Level)
	for i := range l.lanes {
		f.Credit[i] = l.lanes[i].grantedCredit
	}
	p.reset(&l.limits)
	switch {
	case l.helloDue[on]:
		l.helloDue[on] = false
		p.add(l.owner.HelloPayload)
	case l.isProbeDue(on):
		l.roundTrip.probeSent(now)
		f.WantsHello = true
		f.Credit = [Lanes]uint64{} // an older release would take it for its next session
		p.add(l.owner.HelloPayload)
	default:
		lane.lastSequenceSent++
		lane.lastSent = now
		lane.frameDue = false
		f.Kind = Data
		f.Sequence = lane.lastSequenceSent
		lane.fillFrame(p, l.limits.FrameBytes[on])
	}
	p.finish(&f)
	return true
}

// Receive handles a frame from the peer, and returns the messages that it completes. Those have a
// Body only, which is a part of the frame's payload unless PooledBuffer is set. The caller has
// checked the frame's cluster. The payload uses up the peer's credit until Consumed is called.
func (l *Link) Receive(f *Frame, now time.Time) []Message {
	if f.From.Session == 0 {
		return nil
	}
	l.silence.lastFrame = now
	l.silence.isSilent = false
	if f.Kind == Hello {
		l.receiveHello(f, now)
		return nil
	}
	lane := &l.lanes[f.Lane]
	if l.state != Up && l.state != Opening || f.To != l.self || f.From != lane.peer {
		return nil
	}
	l.becomeUp(now)
	lane.lastReceived = now
	l.updateCredit(f)
	return l.receiveData(lane, f)
}

func (l *Link) receiveData(lane *lane, f *Frame) []Message {
	switch {
	case f.Sequence <= lane.lastSequenceReceived:
		return nil // a duplicate
	case f.Sequence != lane.lastSequenceReceived+1:
		l.breakSession("frame %d of lane %d follows frame %d", f.Sequence, f.Lane, lane.lastSequenceReceived)
		return nil
	}
	lane.lastSequenceReceived = f.Sequence
	lane.receivedBytes += uint64(len(f.Payload))
	if lane.receivedBytes > lane.grantedCredit {
		l.breakSession("%d bytes arrived on lane %d and %d were granted", lane.receivedBytes, f.Lane, lane.grantedCredit)
		return nil
	}
	messages, err := lane.assembler.add(f.Payload, &l.limits)
	if err != nil {
		l.breakSession("lane %d: %v", f.Lane, err)
	}
	return messages
}

// receiveHello handles the peer's first hello, and notices when the peer has started another
// session.
func (l *Link) receiveHello(f *Frame, now time.Time) {
	switch {
	case l.state == Broken:
		l.peerSaidHello = true
		return
	case l.state == Down && l.hasDropped:
		l.breakSession("messages were dropped before the link came up")
		l.peerSaidHello = true
		return
	case l.state == Down:
		l.state = Opening
		l.openingSince = now
		l.scheduleHello(now)
	}
	lane := &l.lanes[f.Lane]
	if f.From != l.peer && !l.learnSession(f) {
		return
	}
	lane.peer = f.From
	if f.To == l.self {
		if f.Lane == message.Control && !f.WantsHello && l.state == Up {
			took := l.roundTrip.answerArrived(now)
			l.silence.noteDelay(took-l.RoundTrip(), l.limits.SilenceTimeout)
		}
		l.updateCredit(f)
		lane.lastReceived = now
		lane.confirmed = true
		l.becomeUpIfConfirmed(now)
	}
	if f.WantsHello {
		l.helloDue[f.Lane] = true
	}
}

// learnSession handles a session id that differs from the known one. It returns true if that is now
// the peer's session.
func (l *Link) learnSession(f *Frame) bool {
	same := f.From.Incarnation == l.peer.Incarnation
	switch {
	case same && f.From.Session < l.peer.Session:
		return false // an older session
	case l.state == Up && same:
		l.breakSession("the peer has started another session")
		l.peerSaidHello = true
		return false
	case l.state == Up:
		return false // the connected process keeps the node id until it is lost or silent
	}
	l.peer = f.From
	l.peerLevel = message.Level(f.Sequence)
	for i := range l.lanes {
		l.lanes[i].peer = SessionID{}
		l.lanes[i].confirmed = false
	}
	return true
}

func (l *Link) becomeUpIfConfirmed(now time.Time) {
	for i := range l.lanes {
		if !l.lanes[i].confirmed {
			return
		}
	}
	l.becomeUp(now)
}

// becomeUp is called when the peer is known to receive on both lanes.
func (l *Link) becomeUp(now time.Time) {
	if l.state != Opening {
		return
	}
	l.state = Up
	l.roundTrip.restart(now)
	for i := range l.lanes {
		l.lanes[i].lastReceived = now
		l.lanes[i].confirmed = true
		l.lanes[i].frameDue = true
	}
}

// updateCredit takes the credits in a frame. Credits never shrink, so the largest one applies.
func (l *Link) updateCredit(f *Frame) {
	for i, granted := range f.Credit {
		l.lanes[i].sendCredit = max(l.lanes[i].sendCredit, granted)
	}
}

// Consumed returns the credit for a frame's payload once its messages have been delivered. A frame
// of an older session is ignored.
func (l *Link) Consumed(f *Frame) {
	if f.Kind != Data || l.state != Up || f.To != l.self {
		return
	}
	l.lanes[f.Lane].consume(len(f.Payload), l.limits.window(f.Lane, l.RoundTrip()))
}
