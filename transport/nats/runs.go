package nats

import (
	"bytes"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// run is a client's publishes in a row, which its gate offers to the bridge instead of the server.
//
// The server has parsed all earlier bytes of the client. The bridge sends it a PING, and takes the
// run at the PONG. By then it has every message and every subscription that the server had when the
// run was offered. So the run overtakes nothing, and misses no subscriber.
type run struct {
	// input has passed the session, and begins with a line.
	input []byte
	// claimed is set by the bridge when it takes the run, or by the gate when it withdraws it.
	claimed atomic.Bool
	// taken gets how many bytes of input the bridge has taken, if it has claimed the run.
	taken chan int
}

const (
	// runMin is how many messages make up for the cost of the PING.
	runMin = 8
	// runTimeout limits how long a busy bridge delays a client, whose run then goes to the server.
	runTimeout = 50 * time.Millisecond
	// runLineMax is below the server's limit for a line, so the server decides on long ones.
	runLineMax = controlLineMax / 2
)

// publication is a message within a client's input.
type publication struct {
	subject, reply []byte
	// payload begins with headerBytes of headers.
	payload     []byte
	headerBytes int
}

// cutPublication returns the first message of what a session has written. ok is false for another
// line, for an incomplete message, and for one that the server would do more with than route it.
func cutPublication(input []byte) (p publication, rest []byte, ok bool) {
	sizes, args := 1, input
	if len(args) > 0 && args[0] == 'H' {
		sizes = 2
		args = args[1:]
	}
	args, ok = bytes.CutPrefix(args, []byte("PUB "))
	end := bytes.IndexByte(args, '\r')
	if !ok || end < 0 || end > runLineMax || end+len(lineEnd) > len(args) {
		return p, nil, false
	}
	var room [4][]byte
	fields, rest := splitFields(room[:0], args[:end]), args[end+len(lineEnd):]
	if len(fields) != 1+sizes && len(fields) != 2+sizes {
		return p, nil, false
	}
	size, err := strconv.Atoi(string(fields[len(fields)-1]))
	if err != nil || size < 0 || size > len(rest) || !bytes.HasPrefix(rest[size:], lineEnd) {
		return p, nil, false
	}
	p = publication{subject: fields[0], payload: rest[:size]}
	if len(fields) == 2+sizes {
		p.reply = fields[1]
	}
	if sizes == 2 {
		p.headerBytes, err = strconv.Atoi(string(fields[len(fields)-2]))
		if err != nil || p.headerBytes < 0 || p.headerBytes > size || concernsServer(p.payload[:p.headerBytes]) {
			return p, nil, false
		}
	}
	ok = !isReserved(p.subject) && !isReserved(p.reply) && !hasPrefix(p.reply, jetStreamPrefix)
	return p, rest[size+len(lineEnd):], ok
}

const (
	// jetStreamPrefix begins the replies that no client may give to a message.
	jetStreamPrefix = "$JS."
	// ackPrefix begins the replies of deliveries.
	ackPrefix = jetStreamPrefix + "ACK."
)

// isReserved reports whether a subject is one of those that the server keeps for itself.
func isReserved[S string | []byte](s S) bool {
	return hasPrefix(s, "_R_.") || hasPrefix(s, "_GR_.") || hasPrefix(s, "$GR.") || hasPrefix(s, "$NRG.")
}

func hasPrefix[S string | []byte](s S, prefix string) bool {
	return len(s) >= len(prefix) && string(s[:len(prefix)]) == prefix
}

// concernsServer reports whether a header block may have a header that the server acts on.
func concernsServer(header []byte) bool {
	return len(header) > 0 && (bytes.Contains(header, []byte(server.MsgTraceDest)) || bytes.Contains(header, []byte(server.ClientInfoHdr)))
}

// message returns the message with memory of its own, since a stream may keep it for long.
func (p *publication) message(subject string) message.NATSMessage {
	from := p.payload
	payload := make([]byte, len(from))
	copy(payload, from)
	m := message.NATSMessage{Subject: subject, Reply: string(p.reply), Data: payload[p.headerBytes:]}
	if p.headerBytes > 0 {
		m.Header = payload[:p.headerBytes:p.headerBytes]
	}
	return m
}

// soleOwner returns the actor that gets the messages of a subject, if nobody else gets them.
func (b *bridge) soleOwner(to string) (owner message.Address, ok bool) {
	var room [2]message.Address
	owners := b.owners(room[:0], to)
	if len(owners) != 1 || b.subscribers.hasOther(to, "") || !subject.Literal(to) {
		return owner, false
	}
	return owners[0], true
}

// beginsRun reports whether the bridge is likely to take enough of a client's input.
func (b *bridge) beginsRun(input []byte) bool {
	var subjects [runMin][]byte
	for i := range subjects {
		p, rest, ok := cutPublication(input)
		if !ok {
			return false
		}
		subjects[i] = p.subject
		input = rest
	}
	return !slices.ContainsFunc(slices.CompactFunc(subjects[:], bytes.Equal), func(to []byte) bool {
		_, ok := b.soleOwner(string(to))
		return !ok
	})
}

// offer passes the first messages of a client's input to their actors, and returns their size. The
// server gets the rest. Only the server's read of that client may call it.
func (b *bridge) offer(input []byte) (taken int) {
	if !b.beginsRun(input) {
		return 0
	}
	b.mu.Lock()
	c := b.conn
	if !c.bypasses.Load() {
		b.mu.Unlock()
		return 0
	}
	r := &run{input: input, taken: make(chan int, 1)}
	c.out.answers = append(c.out.answers, outgoing{line: pingLine, run: r})
	c.wake.Signal()
	b.mu.Unlock()
	limit := time.NewTimer(runTimeout)
	defer limit.Stop()
	select {
	case taken = <-r.taken:
		return taken
	case <-limit.C:
	}
	if r.claimed.CompareAndSwap(false, true) {
		r.input = nil
		return 0
	}
	return <-r.taken
}

// runTarget is where the messages of one subject of a run go.
type runTarget struct {
	subject string
	owner   message.Address
	batch   *message.ReceivedNATS
}

// takeRun adds the messages of a run to the batches, up to the first that needs the server.
func (c *connection) takeRun(r *run) {
	if !r.claimed.CompareAndSwap(false, true) {
		return
	}
	var total Traffic
	var last message.Address
	input := r.input
	for p, rest, ok := cutPublication(input); ok; p, rest, ok = cutPublication(input) {
		to, known := c.targets[string(p.subject)]
		if !known {
			to.subject = string(p.subject)
			to.owner, known = c.bridge.soleOwner(to.subject)
			if !known {
				break
			}
			to.batch = c.batchOf(to.owner)
			c.targets[to.subject] = to
		}
		m := p.message(to.subject)
		to.batch.Messages = append(to.batch.Messages, m)
		c.unpaced += receivedSize(&m)
		total.Messages++
		total.Bytes += uint64(len(p.payload))
		last = to.owner
		input = rest
	}
	clear(c.targets)
	c.bridge.bypassedIn.add(total)
	r.taken <- len(r.input) - len(input)
	if total.Messages > 0 {
		c.paceIfDue(last)
	}
}
