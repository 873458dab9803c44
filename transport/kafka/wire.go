package kafka

import "github.com/troupe-broker/troupe/persistence/logview"

// Frame is one request as the listener read it, sent to the connection actor.
type Frame struct {
	// Bytes are the request after its length: header and body. They belong to the connection until
	// it calls Done.
	Bytes []byte
	// Done may be nil. It is called once: when the request is completed or dropped, or needs its
	// bytes no longer, and before its response is sent. If reusable is false, an actor may still
	// read Bytes, and their memory is left to the garbage collector.
	Done func(reusable bool)
}

// Closed reports to a connection actor that its client connection has ended, by either side. It is
// the last message from there.
type Closed struct {
	Err error // the cause; nil: the client closed it between two requests
	// ByNode: the node has ended it, for example because it stops or the client was idle.
	ByNode bool
	// ReadFailed: a response's records could not be read, so the client has got neither that
	// response nor a later one.
	ReadFailed bool
}

// ClientConn is a connection actor's way to its client. The broker has a TCP socket, the simulator
// a model of one. The actor calls the methods; they must not block and must not call back into it.
type ClientConn interface {
	// Respond sends a response after all earlier ones. It calls a.Finish once, when it needs the
	// response no longer, and a's memory is reused from then on. Each call is the response to one
	// request, and only a socket may get several in one. A request without a response makes no call.
	Respond(a *Response)
	// Close ends the connection after all responses are written. The actor then receives *Closed.
	Close()
	// Authenticated reports that the client has authenticated with SASL. Until then the connection
	// may refuse large requests, and end when that takes long.
	Authenticated()
	// Local returns the address that the client connected to.
	Local() (host string, port int32)
	// Remote returns the client's address, for log lines.
	Remote() string
}

// Response is a response with its length prefix: Bytes, with ranges of log files between them.
type Response struct {
	Bytes  []byte
	Slices []EmbeddedSlice

	reservation reservation // memory that the response holds until Finish
	// finished is closed by Finish. It is nil unless requests can wait for that memory.
	finished chan struct{}
}

// EmbeddedSlice is a slice of a log that belongs before Bytes[At]. A response has them in ascending
// order, and holds them until Finish.
type EmbeddedSlice struct {
	At    int
	Slice logview.Slice
}

// Size returns the number of bytes to send.
func (a *Response) Size() int {
	n := len(a.Bytes)
	for i := range a.Slices {
		n += a.Slices[i].Slice.Bytes
	}
	return n
}

// Finish returns the response's memory.
func (a *Response) Finish() {
	for i := range a.Slices {
		a.Slices[i].Slice.Release()
	}
	a.reservation.release()
	if a.finished != nil {
		close(a.finished)
	}
	recycle(a)
}
