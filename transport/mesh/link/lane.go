package link

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// SizePrefix is the space before a message for its size.
const SizePrefix = 4

// initialBufferMax is the largest buffer that is allocated for a message when only its size has
// arrived.
const initialBufferMax = 1 << 20

// Message is a sequence of bytes that the link does not interpret:
//
//	size (4), head, body
type Message struct {
	Head []byte // its first SizePrefix bytes are reserved for the size
	Body []byte // follows Head without a copy; may be empty
	// PooledBuffer is the buffer that holds Body, if that came from GetBuffer. The link returns it
	// when the message was sent. Of a received message, the receiver owns it.
	PooledBuffer []byte
	// Retryable: the message can be requested again. It counts towards Limits.Queue only in
	// Link.Full.
	Retryable bool
	// Urgent: the message is sent before all that wait, are not urgent, and have not begun.
	Urgent bool
}

func (l *Message) size() int { return len(l.Head) + len(l.Body) }

// countedSize is how much the message adds to the queue size that resets the link.
func (l *Message) countedSize() int {
	if l.Retryable {
		return 0
	}
	return l.size()
}

// bytesFrom returns what is left of Head or Body after the first at bytes of the message.
func (l *Message) bytesFrom(at int) []byte {
	if at < len(l.Head) {
		return l.Head[at:]
	}
	return l.Body[at-len(l.Head):]
}

// lane is the state of one lane, in both directions.
type lane struct {
	peer      SessionID // as received on this lane
	confirmed bool      // the peer receives on this lane

	queue            messageQueue // with their sizes filled in
	urgent           messageQueue // the same for those that are Urgent
	sendsUrgent      bool         // the message that is being sent is the first in urgent
	firstSent        int          // sent bytes of that message
	queuedBytes      int          // not sent yet
	countedBytes     int          // of messages in the queue that are not Retryable
	lastSequenceSent uint64       // of the last frame
	sentBytes        uint64       // of payload in this session
	sendCredit       uint64       // limit of sentBytes
	lastSent         time.Time
	frameDue         bool // a frame is due, even if it is empty

	assembler            assembler
	lastSequenceReceived uint64 // of the last frame
	receivedBytes        uint64 // of payload in this session
	grantedCredit        uint64 // limit of receivedBytes, sent to the peer with the next frame
	consumedBytes        uint64
	lastReceived         time.Time
}

// reset clears the session's state. granted is the peer's initial credit in the next one.
func (l *lane) reset(granted uint64) {
	*l = lane{grantedCredit: granted}
}

func (l *lane) push(msg Message) {
	binary.BigEndian.PutUint32(msg.Head, uint32(msg.size()-SizePrefix))
	if msg.Urgent {
		l.urgent.push(msg)
	} else {
		l.queue.push(msg)
	}
	l.queuedBytes += msg.size()
	l.countedBytes += msg.countedSize()
}

// ready reports whether there is something to send and credit for it, or an empty frame is due.
func (l *lane) ready() bool { return l.frameDue || l.queuedBytes > 0 && l.sentBytes < l.sendCredit }

// nextQueue returns the queue whose first message is sent next.
func (l *lane) nextQueue() *messageQueue {
	if l.firstSent == 0 {
		l.sendsUrgent = len(l.urgent.waiting) > 0
	}
	if l.sendsUrgent {
		return &l.urgent
	}
	return &l.queue
}

// ownFrameMin is the size from which a message gets frames of its own. The receiver can then leave
// it in the buffer that the frame was read into. Below it, a copy costs less than a system call.
const ownFrameMin = 128 << 10

// fillFrame adds the next piece of the stream to a frame, up to the frame's size and the credit.
func (l *lane) fillFrame(p *FrameBuffers, frameBytes int) {
	room := int(min(uint64(frameBytes), l.sendCredit-min(l.sendCredit, l.sentBytes)))
	for first := true; room > 0 && l.queuedBytes > 0; first = false {
		queue := l.nextQueue()
		msg := &queue.waiting[0]
		large := msg.size() >= ownFrameMin
		if large && !first {
			return
		}
		for room > 0 && l.firstSent < msg.size() {
			piece := msg.bytesFrom(l.firstSent)
			n := min(room, len(piece))
			p.add(piece[:n])
			room -= n
			l.queuedBytes -= n
			l.firstSent += n
			l.sentBytes += uint64(n)
		}
		if l.firstSent == msg.size() {
			p.releaseLater(msg.PooledBuffer)
			l.countedBytes -= msg.countedSize()
			queue.pop()
			l.firstSent = 0
		}
		if large {
			return
		}
	}
}

// window returns how many bytes the peer may have in transit on a lane: one for each nanosecond of
// the round trip, which allows about a gigabyte a second at any distance.
func (l *Limits) window(on message.Lane, roundTrip time.Duration) int {
	return max(l.Window[on], int(min(roundTrip.Nanoseconds(), int64(l.WindowMax[on]))))
}

// consume grants credit for n more bytes. Once a quarter of the window is free, a frame is sent for
// it. Credit is never taken back, so a smaller window applies once the larger one is used up.
func (l *lane) consume(n, window int) {
	l.consumedBytes += uint64(n)
	if free := l.consumedBytes + uint64(window); free >= l.grantedCredit+uint64(max(1, window/4)) {
		l.grantedCredit = free
		l.frameDue = true
	}
}

// assembler reassembles messages from pieces.
type assembler struct {
	size       [SizePrefix]byte // of the current message, as far as received
	sizeBytes  int
	partial    []byte // what was received of it
	wantedSize int    // its size, once known
}

// add takes the next piece and returns the completed messages. Those that lie within the piece are
// not copied.
func (s *assembler) add(b []byte, limits *Limits) (messages []Message, err error) {
	for len(b) > 0 {
		if s.sizeBytes < SizePrefix {
			n := copy(s.size[s.sizeBytes:], b)
			s.sizeBytes, b = s.sizeBytes+n, b[n:]
			if s.sizeBytes < SizePrefix {
				return messages, nil
			}
			s.wantedSize = int(binary.BigEndian.Uint32(s.size[:]))
			if s.wantedSize > limits.MessageBytes {
				return messages, fmt.Errorf("a message of %d bytes exceeds the limit of %d", s.wantedSize, limits.MessageBytes)
			}
		}
		if len(s.partial) == 0 && len(b) >= s.wantedSize {
			messages = append(messages, Message{Body: b[:s.wantedSize:s.wantedSize]})
			b = b[s.wantedSize:]
			*s = assembler{}
			continue
		}
		b = s.appendPart(b, limits)
		if len(s.partial) == s.wantedSize {
			messages = append(messages, Message{Body: s.partial, PooledBuffer: s.partial})
			*s = assembler{}
		}
	}
	return messages, nil
}

// appendPart takes what belongs to the current message, and returns the rest.
func (s *assembler) appendPart(b []byte, limits *Limits) []byte {
	n := min(len(b), s.wantedSize-len(s.partial))
	if s.partial == nil {
		s.partial = limits.getBuffer(min(s.wantedSize, initialBufferMax))
	} else if len(s.partial)+n > cap(s.partial) {
		more := append(limits.getBuffer(min(s.wantedSize, 2*cap(s.partial))), s.partial...)
		limits.putBuffer(s.partial)
		s.partial = more
	}
	s.partial = append(s.partial, b[:n]...)
	return b[n:]
}
