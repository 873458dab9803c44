package nats

import (
	"errors"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/bufpool"
)

// outlet queues the messages that go from the bridge to one client without passing the server. It
// writes them as the server would, to the same connection and with the same limits.
//
// The server sets a deadline before it writes and resets it afterwards, and its output ends with a
// whole message. Between these calls it has the connection to itself. The queue is written first,
// so nothing of the server overtakes it: neither a later message nor a PONG.
type outlet struct {
	gate *gate
	// conn is the gate, or its socket if the session need not see the output.
	conn net.Conn
	// slowConsumers counts the clients that are disconnected because they do not read.
	slowConsumers *atomic.Uint64
	// closed is set when the gate closes. The queue is dropped then.
	closed atomic.Bool
	// pending is how many bytes are queued or being written.
	pending atomic.Int64

	mu sync.Mutex
	// chunks are of package bufpool. They end with a whole message while mu is free.
	chunks [][]byte
	// running is set while a goroutine will write the chunks.
	running bool

	// writing is held during writes to conn. serverWrites is set while the server holds it, and
	// belongs to the server's writer.
	writing      sync.Mutex
	serverWrites bool
	// unsent is the argument of one write, which consumes it, and vector is its memory.
	unsent net.Buffers
	vector [writeChunksMax][]byte
}

// chunkBytes is the size of each chunk but the first, which may be smaller.
const chunkBytes = 64 << 10

// add queues messages for a subscription, up to the first that needs the server. It returns what it
// has queued. start has to follow.
func (o *outlet) add(id string, all []message.NATSMessage) (added Traffic) {
	var room [256]byte
	queued := 0
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range all {
		m := &all[i]
		if isReserved(m.Reply) || concernsServer(m.Header) {
			break
		}
		line := appendClientLine(room[:0], m, id)
		for _, piece := range [...][]byte{line, m.Header, m.Data, lineEnd} {
			o.appendBytes(piece)
			queued += len(piece)
		}
		added.Messages++
		added.Bytes += uint64(len(m.Header) + len(m.Data))
	}
	if o.pending.Add(int64(queued)) > server.MAX_PENDING_SIZE && !o.closed.Swap(true) {
		o.slowConsumers.Add(1)
		_ = o.gate.Close()
	}
	return added
}

func (o *outlet) appendBytes(p []byte) {
	for len(p) > 0 {
		n := len(o.chunks)
		switch {
		case n == 0:
			o.chunks = append(o.chunks, bufpool.Get(min(len(p), chunkBytes)))
		case len(o.chunks[n-1]) == cap(o.chunks[n-1]):
			o.chunks = append(o.chunks, bufpool.Get(chunkBytes))
		}
		last := &o.chunks[len(o.chunks)-1]
		fit := min(len(p), cap(*last)-len(*last))
		*last = append(*last, p[:fit]...)
		p = p[fit:]
	}
}

// appendClientLine appends the line that begins a message for a client's subscription:
//
//	VERB subject id [reply] [header-size] size
func appendClientLine(out []byte, m *message.NATSMessage, id string) []byte {
	if len(m.Header) > 0 {
		out = append(out, 'H')
	}
	to, reply := clientSubjects(m)
	out = append(append(append(out, "MSG "...), to...), ' ')
	out = append(append(out, id...), ' ')
	if reply != "" {
		out = append(append(out, reply...), ' ')
	}
	if len(m.Header) > 0 {
		out = append(strconv.AppendInt(out, int64(len(m.Header)), 10), ' ')
	}
	return append(strconv.AppendInt(out, int64(len(m.Header)+len(m.Data)), 10), lineEnd...)
}

// ackDots is how many dots the subject of an acknowledgement has at least.
const ackDots = 8

// clientSubjects returns the subject and the reply that a client sees. The reply of a delivery ends
// with @ and the subject of the stored message. Names of streams and consumers may have an @, too.
func clientSubjects(m *message.NATSMessage) (to, reply string) {
	if !strings.HasPrefix(m.Reply, ackPrefix) {
		return m.Subject, m.Reply
	}
	for from := 0; ; from++ {
		i := strings.IndexByte(m.Reply[from:], '@')
		from += i
		if i < 0 || from == len(m.Reply)-1 {
			return m.Subject, m.Reply
		}
		if strings.Count(m.Reply[:from], ".") >= ackDots {
			return m.Reply[from+1:], m.Reply[:from]
		}
	}
}

// start has the queue written. An idle outlet has no goroutine.
func (o *outlet) start() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.running {
		o.running = true
		go o.writeUntilEmpty()
	}
}

func (o *outlet) writeUntilEmpty() {
	for more := true; more; {
		o.writing.Lock()
		o.writeQueue()
		o.writing.Unlock()
		o.mu.Lock()
		more = len(o.chunks) > 0
		o.running = more
		o.mu.Unlock()
	}
}

// writeQueue writes what is queued now. The caller holds writing.
func (o *outlet) writeQueue() {
	o.mu.Lock()
	chunks := o.chunks
	o.chunks = nil
	o.mu.Unlock()
	if len(chunks) == 0 {
		return
	}
	err := net.ErrClosed
	if !o.closed.Load() {
		// A closed socket fails in the write.
		_ = o.conn.SetWriteDeadline(time.Now().Add(server.DEFAULT_FLUSH_DEADLINE))
		chunks, err = o.writeChunks(chunks)
		err = errors.Join(err, o.conn.SetWriteDeadline(time.Time{}))
	}
	var failure net.Error
	if errors.As(err, &failure) && failure.Timeout() {
		o.slowConsumers.Add(1)
	}
	if err != nil {
		o.abort()
	}
	o.free(chunks)
}

// writeChunksMax is how many chunks one write takes.
const writeChunksMax = 8

// writeChunks frees chunks as it writes them, so that a client which reads does not look stalled.
// It returns the rest.
func (o *outlet) writeChunks(chunks [][]byte) (rest [][]byte, err error) {
	for len(chunks) > 0 && err == nil {
		n := min(len(chunks), writeChunksMax)
		o.unsent = append(o.vector[:0], chunks[:n]...)
		_, err = o.unsent.WriteTo(o.conn)
		o.free(chunks[:n])
		clear(chunks[:n])
		chunks = chunks[n:]
	}
	return chunks, err
}

func (o *outlet) free(chunks [][]byte) {
	for _, chunk := range chunks {
		o.pending.Add(-int64(len(chunk)))
		bufpool.Put(chunk)
	}
}

// abort closes the socket at once, so that nothing follows a message that is lost or incomplete.
func (o *outlet) abort() {
	_ = o.gate.socket.Close()
	_ = o.gate.Close()
}

// setServerDeadline is the server's SetWriteDeadline, which begins and ends its writes.
func (o *outlet) setServerDeadline(t time.Time) error {
	if !knownServer {
		return o.conn.SetWriteDeadline(t)
	}
	if !o.serverWrites {
		began := time.Now()
		o.writing.Lock()
		o.serverWrites = true
		o.writeQueue()
		if !t.IsZero() {
			t = t.Add(time.Since(began))
		}
	}
	before := o.gate.writeDeadline
	expired := t.IsZero() && !before.IsZero() && !time.Now().Before(before)
	err := o.conn.SetWriteDeadline(t)
	o.gate.writeDeadline = t
	if expired || err != nil {
		o.abort()
	}
	if t.IsZero() {
		o.serverWrites = false
		o.writing.Unlock()
	}
	return err
}
