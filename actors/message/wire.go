package message

import (
	"fmt"
	"slices"
)

// A message between nodes is its tag and then its fields in the order of the struct, in msgpack.
// Record batches and raft's messages follow the last field as they are, up to the end.
//
//	byte 0   1 ...                                 ... end
//	┌──────┬─────────────────────────────────────┬──────────────────────────────┐
//	│ tag  │ int, bool, nil | str, bin 16 (ids), │ raw bytes (Raft.Message,     │
//	│      │ nil | array n, n times its fields   │ ReplicaFetched.Batches, ...) │
//	└──────┴─────────────────────────────────────┴──────────────────────────────┘
//
// Fields have neither names nor numbers: a message with other fields gets another tag.

// WireMessage is a message that may cross between nodes. All others stay on the node that made
// them.
type WireMessage interface {
	tag() wireTag
	fields(c *codec) // encodes or decodes the fields, in order
}

// AppendWireMessage appends a message's bytes to b. It fails only for nil.
func AppendWireMessage(b []byte, m WireMessage) ([]byte, error) {
	b, raw, err := AppendWireHead(b, m)
	return append(b, raw...), err
}

// AppendWireHead appends a message's bytes to b, except for the raw ones at its end. Those it
// returns as they are in the message, without a copy. It fails only for nil.
func AppendWireHead(b []byte, m WireMessage) (head, raw []byte, err error) {
	if m == nil {
		return b, nil, errNoMessage
	}
	c := new(codec)
	c.encode(append(slices.Grow(b, headCapacity), byte(m.tag())), m)
	if c.err != nil {
		return b, nil, fmt.Errorf("message: a %T cannot be written: %w", m, c.err)
	}
	return c.out, c.tail, nil
}

// DecodeWireMessage decodes the one message that is all of b. Raw bytes of the message are a part
// of b. An unknown or invalid message is an error.
func DecodeWireMessage(b []byte) (WireMessage, error) {
	if len(b) == 0 {
		return nil, errNoMessage
	}
	if int(b[0]) >= len(newWireMessage) || newWireMessage[b[0]] == nil {
		return nil, fmt.Errorf("message: unknown message tag %d: start the newer program on every node", b[0])
	}
	m := newWireMessage[b[0]]()
	c := new(codec)
	c.decode(b[1:], m)
	if c.err != nil {
		return nil, fmt.Errorf("message: a %T cannot be read: %w", m, c.err)
	}
	return m, nil
}
