package chaos

import (
	"cmp"
	"errors"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/history"
)

// connection is the tap on one connection of an instance. The watch's lock guards it.
type connection struct {
	watch   *watch
	process *process
	// traffic names the connection in the history.
	traffic history.Traffic
	// pending has the requests without a response, by their correlation IDs.
	pending map[int32]*exchange
}

// exchange is a request that waits for its response.
type exchange struct {
	request kmsg.Request
	action  action
	extents []extent
	// shot is the fault that has fired at the request; nil if there is none.
	shot *shot
}

var _ tap = (*connection)(nil)

func (c *connection) request(frame []byte) (forward []byte, keep bool) {
	q, correlation := decodeRequest(frame)
	w := c.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.process.isMuted {
		return nil, true
	}
	sent := c.traffic
	sent.Request = frame
	defer w.recorder.observe(sent) // after the fault, which must not wait for it
	if q == nil {
		return frame, true
	}
	if q.Key() == kmsg.JoinGroup.Int16() {
		w.traffic.library = cmp.Or(w.traffic.library, familyOf(clientIDOf(frame)))
	}
	e := &exchange{request: q}
	e.action, e.extents = w.traffic.request(c.process.client, q)
	produce, isProduce := q.(*kmsg.ProduceRequest)
	hasResponse := !isProduce || produce.Acks != 0
	if hasResponse {
		c.pending[correlation] = e
	} else if w.kind == lostAck {
		return frame, true
	}
	e.shot = w.consider(c.process, e.action, e.extents)
	switch {
	case e.shot == nil:
	case w.kind == killBeforeCommit:
		return nil, true
	case w.kind == rejectedWrite:
		// Kafka closes the connection if a write with acks=0 fails.
		return placeholder(correlation), hasResponse
	}
	return frame, true
}

func (c *connection) response(frame []byte) []byte {
	w, correlation := c.watch, correlationOf(frame)
	w.mu.Lock()
	defer w.mu.Unlock()
	if e := c.pending[correlation]; e != nil {
		delete(c.pending, correlation)
		if e.shot != nil && w.kind == rejectedWrite {
			frame = rejection(e.request.(*kmsg.ProduceRequest), correlation)
		}
		response := decodeResponse(frame, e.request)
		c.finish(e, hasSucceeded(response))
		if e.shot != nil && w.kind == lostAck {
			return nil
		}
		w.consider(c.process, fetching, w.traffic.response(c.process.client, e.request, response, time.Now()))
	}
	received := c.traffic
	received.Response = frame
	w.recorder.observe(received)
	return frame
}

// finish ends an exchange, with or without a response.
func (c *connection) finish(e *exchange, hasSucceeded bool) {
	if e.request.Key() == kmsg.JoinGroup.Int16() {
		c.process.client.joining--
	}
	if hasSucceeded && e.action == committing && len(e.extents) > 0 {
		c.watch.traffic.accept(c.process.client, e.extents, time.Now())
	}
	if e.shot != nil {
		e.shot.answered <- hasSucceeded
	}
}

func (c *connection) closed(err error) {
	w := c.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range c.pending {
		c.finish(e, false)
	}
	c.process.client.connections--
	w.traffic.isSecured = w.traffic.isSecured || errors.Is(err, errNotKafka)
	end := c.traffic
	end.Closed = errors.Is(err, io.EOF)
	end.Lost = !end.Closed
	w.recorder.observe(end)
}
