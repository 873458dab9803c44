package publishing

import (
	"encoding/binary"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
)

// overflow has the messages without a reply that have found the queue full, in order. Their
// publishers would not notice a refusal, and are being paused. They may have sent millions of tiny
// messages by then, so these take no more memory here than in the network's buffers.
type overflow struct {
	// chunks have the subject, header and data of the messages, each after its length.
	chunks [][]byte
	// bytes is the sum of their lengths.
	bytes int
}

const overflowChunkBytes = 64 << 10

func (o *overflow) push(subject string, m *message.NATSMessage) {
	const parts = 3
	size := len(subject) + len(m.Header) + len(m.Data) + parts*binary.MaxVarintLen32
	last := len(o.chunks) - 1
	if last < 0 || cap(o.chunks[last])-len(o.chunks[last]) < size {
		// Only small messages share a chunk, or much of each would stay unused.
		if size < overflowChunkBytes/8 {
			size = overflowChunkBytes
		}
		o.chunks = append(o.chunks, make([]byte, 0, size))
		last++
	}
	chunk := o.chunks[last]
	for _, part := range [parts][]byte{[]byte(subject), m.Header, m.Data} {
		chunk = append(binary.AppendUvarint(chunk, uint64(len(part))), part...)
	}
	o.bytes += len(chunk) - len(o.chunks[last])
	o.chunks[last] = chunk
}

// pop removes the first message. Its subject is the one that push has got.
func (o *overflow) pop() message.NATSMessage {
	rest := o.chunks[0]
	next := func() []byte {
		size, n := binary.Uvarint(rest)
		end := n + int(size)
		part := rest[n:end:end]
		rest = rest[end:]
		return part
	}
	m := message.NATSMessage{Subject: string(next()), Header: next(), Data: next()}
	o.bytes -= len(o.chunks[0]) - len(rest)
	o.chunks[0] = rest
	if len(rest) == 0 {
		o.chunks[0] = nil
		o.chunks = o.chunks[1:]
	}
	return m
}

// publishFlooded keeps a message that finds the queue full in the overflow, or refuses it. Only
// senders that cannot be paused, such as leaf nodes, use the reserve up.
func (p *Publisher[R]) publishFlooded(v *View, subject string, in *message.NATSMessage) {
	reply, q := v.replyOf(in), v.Queues
	hasReserve := p.overflow.bytes < QueuedMin || q.Others+p.queued+p.overflow.bytes-q.Reserve < q.Max
	if reply == "" && hasReserve {
		p.overflow.push(subject, in)
		return
	}
	p.warnFlood(v.Now)
	p.refuse(v.Name, reply, server.NewJSStreamTooManyRequestsError())
}

// Refill moves messages from the overflow to the queue while that is short.
func (p *Publisher[R]) Refill(v *View) *Effects[R] {
	for p.overflow.bytes > 0 && p.queued < QueuedMin {
		m := p.overflow.pop()
		p.publish(v, m.Subject, &m)
	}
	return p.takeEffects()
}
