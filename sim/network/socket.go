package network

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka"
)

// Line is how fast a client moves bytes.
type Line struct {
	// SendBytes and ReadBytes are for each second. A client with no ReadBytes never reads a large
	// response.
	SendBytes, ReadBytes int
	// StopsAt is how many bytes of a request the client sends at most; 0: all.
	StopsAt int `json:",omitempty"`
}

// FastLine is the line of every client that Options.Lines does not name.
var FastLine = Line{SendBytes: 100 << 20, ReadBytes: 100 << 20}

const (
	// writeBytes is the size of a socket's writes.
	writeBytes = 256 << 10
	// bufferedBytes is the largest response that the kernel takes whatever the client does.
	bufferedBytes = 16 << 10
)

var errUnread = errors.New("the client does not read a response whose memory others need")

// socket is the node's end of a connection if the node has a kafka.Memory. Bytes take time to move,
// and hold their share meanwhile. It makes no decision itself: it asks the same types as a real
// socket, and replaces only that socket's goroutines and system calls.
type socket struct {
	nodeEnd
	line    Line
	window  kafka.Window
	arrival *kafka.Arrival
	// request is being read; nil between requests.
	request *request
	// counted is the memory of the requests that have arrived.
	counted int
	// responses are not written yet. The first one is being written.
	responses []*kafka.Response
	writes    int64
	isClosing bool
}

// request is a frame on its way into the node's memory.
type request struct {
	frame     []byte
	isCounted bool
	arrived   int
	// granted is set while it waits for memory.
	granted <-chan struct{}
}

// newSocket gives a connection a socket, and returns the options of its actor.
func newSocket(c *Conn, opts kafka.Options) kafka.Options {
	line, isNamed := c.net.opts.Lines[c.client]
	if !isNamed {
		line = FastLine
	}
	s := &socket{nodeEnd: nodeEnd{c}, line: line, arrival: opts.Memory.NewArrival(c.client)}
	c.socket = s
	opts.Notify = func(msg any) { c.listener.stage.Send(c.address, msg) }
	opts.SetPermit = func(p kafka.ReadPermit) {
		s.window.SetPermit(p)
		s.admitLater()
	}
	return opts
}

// after calls do after d, unless the connection has ended.
func (s *socket) after(d time.Duration, do func()) {
	s.net.time.After(d, func() {
		if !s.nodeClosed {
			do()
		}
	})
}

func transferTime(bytes, perSecond int) time.Duration {
	return time.Duration(bytes) * time.Second / time.Duration(perSecond)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (s *socket) admitLater() {
	if len(s.backlog) > 0 {
		s.after(0, s.admit)
	}
}

// admit begins to read the next request, if the window allows it.
func (s *socket) admit() {
	if s.nodeClosed || s.request != nil || len(s.backlog) == 0 ||
		!s.window.MayRead(len(s.backlog[0]), &s.listener.limits) {
		return
	}
	frame := s.backlog[0]
	s.backlog = s.backlog[1:]
	s.request = &request{frame: frame, isCounted: s.window.Admit(len(frame))}
	s.arrival.Begin(len(frame), s.request.isCounted)
	s.read()
}

// read takes the request's next step.
func (s *socket) read() {
	r := s.request
	switch {
	case r.arrived < s.arrival.Room():
		s.fillRoom()
	case s.arrival.MustGrow():
		r.granted = s.arrival.Grow()
		if r.granted == nil {
			s.read()
		}
	default:
		s.deliver()
	}
}

// fillRoom reads until the request's room is full, or until its pace is to be checked.
func (s *socket) fillRoom() {
	r, room := s.request, s.arrival.Room()
	end := min(room, r.arrived+s.line.SendBytes/int(time.Second/kafka.PaceInterval))
	if s.line.StopsAt > 0 {
		end = min(end, s.line.StopsAt)
	}
	took := kafka.PaceInterval
	if end == room {
		took = transferTime(end-r.arrived, s.line.SendBytes)
	}
	s.after(took, func() {
		r.arrived = end
		if end < room {
			if err := s.arrival.CheckPace(end); err != nil {
				s.disconnect(err)
				return
			}
			s.listener.wakeGranted()
		}
		s.read()
	})
}

// wakeGranted continues the requests that have got their memory. It follows every change that can
// make room.
func (d *listener) wakeGranted() {
	for _, c := range d.conns {
		if r := c.socket.request; r != nil && isClosed(r.granted) {
			r.granted = nil
			c.socket.after(0, c.socket.read)
		}
	}
}

// deliver passes a whole request to the actor.
func (s *socket) deliver() {
	frame, counted := s.request.frame, 0
	if s.request.isCounted {
		counted = len(frame)
	}
	s.request = nil
	s.counted += counted
	s.arrival.End()
	s.listener.wakeGranted()
	s.window.NoteFrame(frame)
	s.listener.stage.Send(s.address, &kafka.Frame{Bytes: frame, Done: func(reusable bool) {
		overwrite(frame, reusable)
		s.window.Done(len(frame))
		if !s.nodeClosed {
			s.release(counted)
			s.admitLater()
		}
	}})
	s.admit()
}

func (s *socket) release(bytes int) {
	s.counted -= bytes
	s.arrival.Release(bytes)
	s.listener.wakeGranted()
}

// Respond is part of kafka.ClientConn.
func (s *socket) Respond(a *kafka.Response) {
	if s.nodeClosed {
		a.Finish()
		return
	}
	s.window.AddUnwritten(1)
	s.responses = append(s.responses, a)
	if watch := a.WatchReader(s.writes); watch != nil {
		s.watchReader(watch)
	}
	if len(s.responses) == 1 {
		s.writeRest(a.Size())
	}
}

func (s *socket) watchReader(w *kafka.ReaderWatch) {
	s.after(kafka.PaceInterval, func() {
		switch {
		case isClosed(w.Finished()):
		case w.MustDisconnect(s.writes):
			s.disconnect(errUnread)
		default:
			s.watchReader(w)
		}
	})
}

// writeRest writes the last bytes of the first response, and then the other responses.
func (s *socket) writeRest(bytes int) {
	s.writes++
	chunk, rate := min(bytes, writeBytes), s.line.ReadBytes
	if s.responses[0].Size() <= bufferedBytes {
		rate = FastLine.ReadBytes
	}
	if rate == 0 {
		return
	}
	s.after(transferTime(chunk, rate), func() {
		if chunk < bytes {
			s.writeRest(bytes - chunk)
			return
		}
		a := s.responses[0]
		s.responses = slices.Delete(s.responses, 0, 1)
		s.window.AddUnwritten(-1)
		s.undelivered++
		s.write(a)
		s.admitLater()
		if len(s.responses) > 0 {
			s.writeRest(s.responses[0].Size())
		} else if s.isClosing {
			s.nodeEnd.Close()
		}
	})
}

// Close is part of kafka.ClientConn.
func (s *socket) Close() {
	s.isClosing = true
	if len(s.responses) == 0 {
		s.nodeEnd.Close()
	}
}

func (s *socket) disconnect(why error) {
	s.closeNode(kafka.Closed{Err: why, ByNode: true})
	s.closeClientLater()
}

// releaseAll returns the memory of a connection that has ended.
func (s *socket) releaseAll() {
	if s.request != nil {
		s.arrival.Abandon()
	}
	s.release(s.counted)
	for _, a := range s.responses {
		a.Finish()
	}
	s.responses = nil
}
