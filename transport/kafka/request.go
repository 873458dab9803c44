package kafka

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Request is a client's request from its arrival to its response. It has what a handler needs, and
// its place in the order of responses. Every request is completed exactly once.
type Request struct {
	Key, Version int16
	// Body is part of the frame. It is valid until the response, or until releaseFrame.
	Body []byte
	// Image is the metadata when the request started. It is never nil.
	Image *image.Image

	conn        *connection
	api         *api
	frame       *Frame
	correlation int32
	clientID    string
	arrived     time.Time
	// awaitsLeaseSince is when the node's lease was first found missing; zero: it was not.
	awaitsLeaseSince time.Time
	// lease is the policy of the request's API.
	lease leasePolicy
	// isDoubted is set if the request starts only to be refused: the client's rights are in doubt.
	isDoubted bool
	// needsQuorum marks a query that an isolated node refuses, although it serves the query's API.
	needsQuorum bool

	// throttle is how long the client has to wait because of what the request has changed.
	throttle delay
	// throttleAt is where the response has throttle_time_ms. 0: where the API's versions have it.
	throttleAt int

	// changes are those that the audit log does not have yet.
	changes []change
	// deliveries are the jobs in the response to a ShareFetch.
	deliveries []shareDelivery

	// memory is for building the response; nil if it needs none.
	memory *reservation

	completed   bool
	frameInUse  bool // an actor may still read the frame's bytes
	response    *Response
	closeReason error // not nil: the connection is closed instead of a response
	thenClose   bool  // the connection is closed after the response
}

// Node returns this broker's id.
func (r *Request) Node() message.NodeID { return r.conn.opts.Node }

// ClientID returns the client id of the request, empty for null.
func (r *Request) ClientID() string { return r.clientID }

// anonymous is the principal of a client that has not been authenticated.
const anonymous = "User:ANONYMOUS"

// Principal returns whom the client has been authenticated as, like "User:alice".
func (r *Request) Principal() string { return r.conn.principal }

// Layers returns the broker's settings in force, dynamic ones included.
func (r *Request) Layers() setting.Layers { return r.conn.resolveSettings(r.Image).layers }

// Topic returns a topic's effective settings.
func (r *Request) Topic(t *image.Topic) setting.Topic {
	return r.Image.TopicConfig(t, r.Layers())
}

// Endpoint returns a broker's advertised address for this client: that of the listener which the
// client has used (S11). ok is false for a broker without that listener.
func (r *Request) Endpoint(b *image.Broker) (host string, port int32, ok bool) {
	if client := r.conn.opts.direct; client != nil && !client.IsAlone {
		host, port = directEndpoint(r.Image, client.Listener, b)
		return host, port, true
	}
	for _, e := range b.Endpoints {
		if e.Listener != r.conn.opts.Listener {
			continue
		}
		host, port = r.conn.clientConn.Local()
		if e.Host != "" {
			host = e.Host
		}
		if e.Port != 0 {
			port = e.Port
		}
		return host, port, true
	}
	return "", 0, false
}

// Ask sends a request to an actor. then is called with the answer, *stage.TimedOut or *stage.Down,
// unless the connection has ended by then.
func (r *Request) Ask(c stage.Context, to message.Address, msg any, timeout time.Duration, then func(c stage.Context, answer any)) {
	ask := pendingAsk{handler: answerFunc(then), to: to, needsQuorum: r.needsQuorum || r.lease == changesMetadata}
	r.conn.pendingAsks[c.Ask(to, msg, timeout)] = ask
}

// After calls then after a delay, unless the connection has ended by then.
func (r *Request) After(c stage.Context, d time.Duration, then func(c stage.Context)) {
	c.After(d, &delayedCall{then})
}

// Offload runs work that blocks or computes for long. then is called with its result, unless the
// connection has ended by then.
func (r *Request) Offload(c stage.Context, cost time.Duration, work func() any, then func(c stage.Context, result any)) {
	r.conn.onAnswer(c.Offload(cost, work), answerFunc(then), 0)
}

var errLongString = errors.New("the response has a text that is too long for the request's version")

// Respond completes the request with a response, encoded in the request's version.
func (r *Request) Respond(c stage.Context, resp kmsg.Response) {
	resp.SetVersion(r.Version)
	a := r.beginResponse()
	a.Bytes = protocol.Append(a.Bytes, resp)
	if a.Bytes == nil {
		r.Refuse(c, errLongString)
		return
	}
	r.conn.opts.Memory.countResponse(r, a)
	r.endResponse(c, a)
}

// releaseFrame returns the frame's memory before the response, for a request that may wait for
// long. The request must have copied what it still needs.
func (r *Request) releaseFrame() {
	r.frame.done(true)
	r.Body = nil
}

// RespondNothing completes a request that gets no response (S13).
func (r *Request) RespondNothing(c stage.Context) {
	r.conn.completeRequest(c, r, nil)
}

// Refuse closes the connection when the turn of this request has come. It is for requests that
// cannot be answered (S4).
func (r *Request) Refuse(c stage.Context, reason error) {
	if !r.completed {
		r.closeReason = reason
		r.conn.completeRequest(c, r, nil)
	}
}

// beginResponse starts a response: room for its length, then the response header.
func (r *Request) beginResponse() *Response {
	a := newResponse()
	a.Bytes = append(a.Bytes, 0, 0, 0, 0)
	a.Bytes = binary.BigEndian.AppendUint32(a.Bytes, uint32(r.correlation))
	if r.flexible() && r.Key != apiVersionsKey {
		a.Bytes = append(a.Bytes, 0)
	}
	return a
}

// headerBytes returns the size of the response's length and header.
func (r *Request) headerBytes() int {
	if r.flexible() && r.Key != apiVersionsKey {
		return 9
	}
	return 8
}

// flexible reports whether the request's version has compact lengths and tagged fields.
func (r *Request) flexible() bool { return r.Version >= r.api.flexible }

// endResponse fills in the length of a response and completes the request with it.
func (r *Request) endResponse(c stage.Context, a *Response) {
	binary.BigEndian.PutUint32(a.Bytes, uint32(a.Size()-4))
	r.conn.completeRequest(c, r, a)
}
