package kafka

import "github.com/troupe-broker/troupe/actors/stage"

// joinedBytesMax bounds the responses that are joined. A socket counts them as one.
const joinedBytesMax = 4 << 10

// joinedResponses collects small responses until the actor has worked through its mailbox. One sync
// completes many Produce requests of a connection, and one write then answers them all.
type joinedResponses struct {
	// first has the bytes of all; nil if there is none.
	first *Response
}

// sendJoined is behind the messages that may complete more requests.
type sendJoined struct{}

// respond sends a response after all earlier ones. It waits for others only if more may follow.
func (j *joinedResponses) respond(c stage.Context, conn ClientConn, a *Response, mayFollow bool) {
	_, isStream := conn.(*socket)
	isPlain := isStream && len(a.Slices) == 0
	if isPlain && j.first != nil && len(j.first.Bytes)+len(a.Bytes) <= joinedBytesMax {
		j.first.Bytes = append(j.first.Bytes, a.Bytes...)
		a.Finish()
		return
	}
	j.send(conn)
	if !isPlain || !mayFollow || len(a.Bytes) >= joinedBytesMax {
		conn.Respond(a)
		return
	}
	j.first = a
	c.Send(c.Self(), &sendJoined{})
}

func (j *joinedResponses) send(conn ClientConn) {
	if a := j.first; a != nil {
		j.first = nil
		conn.Respond(a)
	}
}
