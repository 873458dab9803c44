package kafka

import (
	"fmt"
	"net"
	"time"

	"github.com/troupe-broker/troupe/persistence/bufpool"
)

// body is a request that is being read.
type body struct {
	in    *input
	size  int
	bytes []byte
	// room is how many bytes fit into its memory.
	room int
	// stallsAt is when it must be whole. Waiting for memory moves that time.
	stallsAt time.Time
}

// readBody reads the rest of a frame into memory of its own. If isCounted, the intake counts size
// bytes for it afterwards.
func (in *input) readBody(size int, isCounted bool) ([]byte, error) {
	in.arrival.Begin(size, isCounted)
	b := body{in: in, size: size, room: in.arrival.Room()}
	b.bytes = bufpool.Get(b.room)
	err := b.read()
	if err == nil && in.arrival.MustGrow() {
		err = b.awaitRoom()
	}
	if err != nil {
		bufpool.Put(b.bytes)
		in.arrival.Abandon()
		return nil, fmt.Errorf("reading a request of %d bytes: %w", size, err)
	}
	in.arrival.End()
	return b.bytes, nil
}

func (b *body) read() error {
	in := b.in
	n := min(b.size, len(in.buffer)) // what is read ahead is no longer than a head
	b.bytes = append(b.bytes, in.buffer[:n]...)
	in.buffer = in.buffer[n:]
	if n == b.size {
		return nil
	}
	in.releaseBuffer()
	// At a megabyte a second and more a client is not stalling, whatever the size.
	b.stallsAt = time.Now().Add(in.listener.limits.Stall + time.Duration(b.size)*time.Microsecond)
	err := b.setDeadline()
	for err == nil && len(b.bytes) < b.size {
		if len(b.bytes) == b.room {
			err = b.grow()
			continue
		}
		n, err = in.conn.Read(b.bytes[len(b.bytes):b.room])
		b.bytes = b.bytes[:len(b.bytes)+n]
		if isTimeout(err) && time.Now().Before(b.stallsAt) {
			err = b.checkPace()
		}
	}
	if len(b.bytes) == b.size {
		return nil
	}
	return err
}

// setDeadline has reads end when the pace is to be checked, or else when the client has stalled.
func (b *body) setDeadline() error {
	left := time.Until(b.stallsAt)
	if b.room > headBytes {
		left = min(left, PaceInterval)
	}
	return b.in.setReadDeadline(left)
}

// awaitRoom waits until the request has more room, or the connection has ended.
func (b *body) awaitRoom() error {
	granted := b.in.arrival.Grow()
	if granted == nil {
		return nil
	}
	select {
	case <-granted:
		return nil
	case <-b.in.ended:
		return net.ErrClosed
	}
}

func (b *body) grow() error {
	began := time.Now()
	if err := b.awaitRoom(); err != nil {
		return err
	}
	b.stallsAt = b.stallsAt.Add(time.Since(began))
	b.fitRoom()
	return b.setDeadline()
}

// fitRoom moves the bytes to memory of the size that the request may have.
func (b *body) fitRoom() {
	room := b.in.arrival.Room()
	if room == b.room {
		return
	}
	moved := append(bufpool.Get(room), b.bytes...)
	bufpool.Put(b.bytes)
	b.bytes = moved
	b.room = room
}

func (b *body) checkPace() error {
	if err := b.in.arrival.CheckPace(len(b.bytes)); err != nil {
		return err
	}
	b.fitRoom()
	return b.setDeadline()
}
