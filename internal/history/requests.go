package history

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// Traffic is a frame between a client and a node, or the end of their connection.
type Traffic struct {
	Node int
	// Connection is a number that no other connection has.
	Connection int
	// Client names the connection's host. If it is empty, the client's own name is shown.
	Client string
	// Request and Response are frames without their length prefix. At most one is set.
	Request, Response []byte
	// NATS is set if Request and Response are bytes of the NATS protocol.
	NATS bool
	// Lost is set if the connection was lost, and Closed if the client has ended it.
	Lost, Closed bool
}

// RequestLog pairs requests with their responses, and keeps a bounded number of them.
type RequestLog struct {
	connections map[int]*observedConn
	// topics has the names of the topic ids that Metadata responses have shown.
	topics   map[[16]byte]string
	finished []Request
	omitted  int
	// payloadBytes is the size of the payloads that were kept.
	payloadBytes int
}

// observedConn is what is known of an open connection.
type observedConn struct {
	// client is the name of its host or, without one, the name that the client has sent.
	client string
	node   int
	// pending are the requests without a response, oldest first.
	pending []pendingRequest
	// fetched are the topics of the last Fetch that named any. A fetch session leaves them out.
	fetched string
	// sent and received are the incomplete operations of a NATS connection.
	sent, received []byte
}

type pendingRequest struct {
	Request
	// key, version and correlation are from the header of a Kafka request.
	key, version int16
	correlation  int32
	// reply is the subject of a NATS request's response.
	reply string
}

const (
	// requestsMax is how many requests are kept.
	requestsMax = 150_000
	// pendingMax is how many requests of a connection may wait for a response.
	pendingMax = 1000
	// payloadBytesMax bounds the records that are kept. Later requests show no values.
	payloadBytesMax = 32 << 20
)

// The errors of requests without a response.
const (
	connectionLost = "connection lost"
	noResponse     = "no response"
)

// Observe records traffic. It keeps no reference to the frames.
func (l *RequestLog) Observe(now time.Duration, t Traffic) {
	if l.connections == nil {
		l.connections = map[int]*observedConn{}
		l.topics = map[[16]byte]string{}
	}
	c := l.connections[t.Connection]
	if c == nil {
		if t.Request == nil {
			return
		}
		c = &observedConn{client: t.Client, node: t.Node}
		l.connections[t.Connection] = c
	}
	switch {
	case t.Lost || t.Closed:
		for _, p := range c.pending {
			l.finish(now, p.unanswered(now, t.Lost))
		}
		delete(l.connections, t.Connection)
	case t.NATS && t.Request != nil:
		l.natsSent(now, c, t.Request)
	case t.NATS:
		l.natsReceived(now, c, t.Response)
	case t.Request != nil:
		l.kafkaRequest(now, c, t.Request)
	default:
		l.kafkaResponse(now, c, t.Response)
	}
}

// usualWait is how long a request may be on its way when its client closes, without that being
// shown as an error. Clients end their long polls so.
const usualWait = 5 * time.Second

// unanswered returns the request as one that gets no response.
func (p *pendingRequest) unanswered(now time.Duration, lost bool) Request {
	q := p.Request
	q.Took = now - q.At
	switch {
	case lost:
		q.Error = connectionLost
	case q.API == "Fetch" && q.Took <= usualWait:
		q.Detail = "ended by the client"
	default:
		q.Error = noResponse
	}
	return q
}

// newRequest returns a request of this connection.
func (c *observedConn) newRequest(now time.Duration, api string) Request {
	return Request{At: now, Client: cmp.Or(c.client, "client"), Node: c.node, API: api}
}

// await adds a request that waits for its response.
func (l *RequestLog) await(now time.Duration, c *observedConn, p pendingRequest) {
	if len(c.pending) == pendingMax {
		oldest := c.pending[0].Request
		c.pending = c.pending[1:]
		l.finish(now, oldest)
	}
	c.pending = append(c.pending, p)
}

// answered removes and returns the first pending request that matches.
func (c *observedConn) answered(matches func(*pendingRequest) bool) (p pendingRequest, found bool) {
	for i := range c.pending {
		if matches(&c.pending[i]) {
			p = c.pending[i]
			c.pending = slices.Delete(c.pending, i, i+1)
			return p, true
		}
	}
	return p, false
}

func (l *RequestLog) finish(now time.Duration, q Request) {
	if len(l.finished) == requestsMax {
		l.thin()
	}
	q.Took = now - q.At
	q.Topic = Clip(q.Topic, TextMax)
	q.Detail = Clip(q.Detail, TextMax)
	l.finished = append(l.finished, q)
}

// thin drops half of the requests of one class: of those without records and errors if they are
// many, else of those with records, else of those with errors. It chooses them by chance, because
// every second one could be all of one client's.
func (l *RequestLog) thin() {
	class := func(q *Request) int {
		if q.Error != "" {
			return 2
		}
		return min(q.Records, 1)
	}
	var counts [3]int
	for i := range l.finished {
		counts[class(&l.finished[i])]++
	}
	thinned := slices.IndexFunc(counts[:], func(n int) bool { return n >= len(l.finished)/5 })
	chance := rand.New(rand.NewPCG(uint64(l.omitted), 0))
	l.finished = slices.DeleteFunc(l.finished, func(q Request) bool {
		return class(&q) == thinned && chance.IntN(2) == 0
	})
	l.omitted += requestsMax - len(l.finished)
}

// keep adds a copy of records to a request, as long as there is room.
func (l *RequestLog) keep(q *Request, p payload) {
	if l.payloadBytes+len(p.bytes) <= payloadBytesMax {
		l.payloadBytes += len(p.bytes)
		p.bytes = slices.Clone(p.bytes)
		q.payloads = append(q.payloads, p)
	}
}

// All returns the requests in the order in which they were sent, the pending ones included.
func (l *RequestLog) All(now time.Duration) []Request {
	all := slices.Clone(l.finished)
	for _, number := range slices.Sorted(maps.Keys(l.connections)) {
		for _, p := range l.connections[number].pending {
			all = append(all, p.unanswered(now, false))
		}
	}
	slices.SortStableFunc(all, func(a, b Request) int { return cmp.Compare(a.At, b.At) })
	return all
}
