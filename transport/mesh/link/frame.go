package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/troupe-broker/troupe/actors/message"
)

// Kind is what a frame is for. The numbers are part of the wire format.
type Kind uint8

// The kinds of frames.
const (
	Hello Kind = iota + 1 // reports the sender's session, and the peer's as far as known
	Data                  // a piece of the lane's stream of messages; may be empty
)

// Lanes is the number of lanes of a link: message.Control and message.Bulk.
const Lanes = int(message.Bulk) + 1

// SessionID identifies one session of one end of a link: the process, and how often its end has
// started a session.
type SessionID struct {
	Incarnation message.TopicID
	Session     uint64 // from 1; 0: unknown
}

// Frame is the unit that one node sends to another.
type Frame struct {
	Kind Kind
	Lane message.Lane
	// WantsHello, in a hello, asks for a hello: the sender does not know yet that the peer receives
	// on this lane.
	WantsHello bool
	Cluster    string         // at most 255 bytes
	Node       message.NodeID // the sender
	// From is the sender's session, To the receiver's as the sender knows it from this lane.
	From, To SessionID
	// Sequence numbers the data frames of this lane and session, from 1. A hello has Self.Level
	// in its place, where earlier releases ignore it.
	Sequence uint64
	// Credit is how many bytes of data the receiver may send in this session in all, per lane.
	Credit [Lanes]uint64
	// Payload of data is a piece of the lane's messages. Payload of a hello is Self.HelloPayload.
	Payload []byte
}

// Version is the only supported version of the frame format.
const Version = 2

const (
	magic = 0x54525031 // "TRP1"

	offsetVersion     = 4
	offsetLane        = 6
	offsetNode        = 8
	offsetFrom        = 12
	offsetTo          = 36
	offsetSequence    = 60
	offsetCredit      = 68
	offsetClusterSize = 84
	offsetPayloadSize = 88
	offsetChecksum    = 92
	headerSize        = 96 // without the cluster's id
)

// HeaderMin and HeaderMax limit the size of a frame without its payload.
const (
	HeaderMin = headerSize
	HeaderMax = headerSize + 255
)

// Reasons why a frame is invalid.
var (
	ErrShort   = errors.New("the frame is shorter than its header says")
	ErrMagic   = errors.New("it is not a mesh frame")
	ErrVersion = fmt.Errorf("the frame's version is not %d", Version)
	ErrKind    = errors.New("the frame's kind or lane is unknown")
	ErrCRC     = errors.New("the frame's checksum is wrong")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendFrame appends the frame's bytes to b.
func AppendFrame(b []byte, f *Frame) []byte {
	start := len(b)
	b = appendHeader(b, f)
	finishHeader(b[start:], f.Payload)
	return append(b, f.Payload...)
}

// appendHeader appends all of a frame except its payload. finishHeader then fills in its size and
// checksum.
func appendHeader(b []byte, f *Frame) []byte {
	flags := byte(0)
	if f.WantsHello {
		flags = 1
	}
	b = binary.BigEndian.AppendUint32(b, magic)
	b = append(b, Version, byte(f.Kind), byte(f.Lane), flags)
	b = binary.BigEndian.AppendUint32(b, uint32(f.Node))
	b = appendSessionID(b, f.From)
	b = appendSessionID(b, f.To)
	b = binary.BigEndian.AppendUint64(b, f.Sequence)
	for _, granted := range f.Credit {
		b = binary.BigEndian.AppendUint64(b, granted)
	}
	b = append(b, byte(len(f.Cluster)), 0, 0, 0)
	b = append(b, 0, 0, 0, 0) // payload size
	b = append(b, 0, 0, 0, 0) // checksum
	return append(b, f.Cluster...)
}

func appendSessionID(b []byte, m SessionID) []byte {
	return binary.BigEndian.AppendUint64(append(b, m.Incarnation[:]...), m.Session)
}

// finishHeader fills in the payload's size and the checksum in a frame's header. The payload is in
// pieces.
func finishHeader(header []byte, payload ...[]byte) {
	size := 0
	for _, piece := range payload {
		size += len(piece)
	}
	binary.BigEndian.PutUint32(header[offsetPayloadSize:], uint32(size))
	binary.BigEndian.PutUint32(header[offsetChecksum:], checksum(header, payload...))
}

// bulkChecksumBytes is how much of a bulk frame's payload the checksum covers: messages without
// their records, and small ones. Records have checksums of their own, which are verified where they
// are appended.
const bulkChecksumBytes = 4 << 10

// checksum covers a frame's header without the checksum itself, and its payload, which is in
// pieces.
func checksum(header []byte, payload ...[]byte) uint32 {
	crc := crc32.Update(0, castagnoli, header[:offsetChecksum])
	crc = crc32.Update(crc, castagnoli, header[headerSize:])
	left := math.MaxInt
	if message.Lane(header[offsetLane]) == message.Bulk {
		left = bulkChecksumBytes
	}
	for _, piece := range payload {
		n := min(left, len(piece))
		crc, left = crc32.Update(crc, castagnoli, piece[:n]), left-n
	}
	return crc
}

// FrameSize is the size of the frame that begins with b, of which only HeaderMin bytes are needed.
// Apart from magic and version, it checks nothing.
func FrameSize(b []byte) (int, error) {
	switch {
	case len(b) < HeaderMin:
		return 0, ErrShort
	case binary.BigEndian.Uint32(b) != magic:
		return 0, ErrMagic
	case b[offsetVersion] != Version:
		return 0, ErrVersion
	}
	return headerSize + int(b[offsetClusterSize]) + int(binary.BigEndian.Uint32(b[offsetPayloadSize:])), nil
}

// DecodeFrame decodes the one frame that is all of b. Its payload is a part of b.
func DecodeFrame(b []byte) (Frame, error) {
	size, err := FrameSize(b)
	if err != nil {
		return Frame{}, err
	}
	f := Frame{Kind: Kind(b[5]), Lane: message.Lane(b[offsetLane]), WantsHello: b[7] == 1, Node: message.NodeID(binary.BigEndian.Uint32(b[offsetNode:]))}
	if f.Kind != Hello && f.Kind != Data || int(f.Lane) >= Lanes || b[7] > 1 || b[85]|b[86]|b[87] != 0 || f.Node < 0 {
		return Frame{}, ErrKind
	}
	f.From = decodeSessionID(b[offsetFrom:])
	f.To = decodeSessionID(b[offsetTo:])
	f.Sequence = binary.BigEndian.Uint64(b[offsetSequence:])
	for i := range f.Credit {
		f.Credit[i] = binary.BigEndian.Uint64(b[offsetCredit+8*i:])
	}
	if len(b) != size {
		return Frame{}, ErrShort
	}
	header := b[:headerSize+int(b[offsetClusterSize])]
	f.Cluster = string(header[headerSize:])
	f.Payload = b[len(header):]
	if binary.BigEndian.Uint32(b[offsetChecksum:]) != checksum(header, f.Payload) {
		return Frame{}, ErrCRC
	}
	return f, nil
}

func decodeSessionID(b []byte) (m SessionID) {
	copy(m.Incarnation[:], b)
	m.Session = binary.BigEndian.Uint64(b[16:])
	return m
}
