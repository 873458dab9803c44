package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/transport/sockets"
)

// input is the reading half of a socket. Its buffer is pooled, and returned while there is nothing
// in it.
type input struct {
	*socket
	buffer   []byte // read, and not used yet
	pooled   []byte
	size     [4]byte // the buffer of an encrypted connection
	err      error
	deadline time.Time // of reads
	// awaitsLogin is set if the deadline is that of the login.
	awaitsLogin bool

	arrival *Arrival
}

// readAheadBytes is how much is read ahead, in bytes: many small requests at a time.
const readAheadBytes = headBytes

var errIdle = errors.New("the client was silent for longer than connections.max.idle.ms")

// readSize reads a frame's length. Between two frames a client may be silent for Limits.Idle,
// within a frame for Limits.Stall.
func (in *input) readSize() (int, error) {
	var idleSince time.Time
	for len(in.buffer) < 4 {
		err := in.fill()
		if isTimeout(err) {
			if in.awaitsLogin && !in.authenticated.Load() {
				return 0, errLoginTimeout
			}
			if in.awaitsLogin || len(in.buffer) == 0 && in.busy() {
				continue
			}
			if idleSince.IsZero() {
				idleSince = time.Now()
			}
			if time.Since(idleSince) < time.Duration(in.workTime.Load()) {
				continue
			}
			return 0, fmt.Errorf("%w (%v)", errIdle, in.listener.limits.Idle)
		}
		if err != nil {
			return 0, err
		}
	}
	size := int(int32(binary.BigEndian.Uint32(in.buffer)))
	in.buffer = in.buffer[4:]
	return size, nil
}

// fill reads what has arrived, and waits if there is nothing.
func (in *input) fill() error {
	in.awaitsLogin = !in.authenticated.Load()
	if err := in.setIdleDeadline(in.idleLimit()); err != nil {
		return err
	}
	if in.records != nil {
		return in.fillSize()
	}
	if len(in.buffer) == 0 && in.raw != nil {
		in.releaseBuffer()
		if err := in.raw.Read(in.tryRead); err != nil {
			return err
		}
		return in.err
	}
	in.acquireBuffer()
	copy(in.pooled[:cap(in.pooled)], in.buffer)
	n, err := in.conn.Read(in.pooled[len(in.buffer):cap(in.pooled)])
	in.buffer = in.pooled[:len(in.buffer)+n]
	return err
}

// fillSize reads a frame's length from an encrypted connection, which has a buffer of its own.
func (in *input) fillSize() error {
	n, err := in.conn.Read(in.size[len(in.buffer):])
	in.buffer = in.size[:len(in.buffer)+n]
	return err
}

// setIdleDeadline has the next read fail after about d. It does not set a new deadline for every
// request.
func (in *input) setIdleDeadline(d time.Duration) error {
	if left := time.Until(in.deadline); left > d-d/4 && left <= d {
		return nil
	}
	return in.setReadDeadline(d)
}

// setReadDeadline has reads fail after d.
func (in *input) setReadDeadline(d time.Duration) error {
	in.deadline = time.Now().Add(d)
	return in.conn.SetReadDeadline(in.deadline)
}

// tryRead reads without blocking. It returns false if there is nothing to read.
func (in *input) tryRead(fd uintptr) bool {
	in.acquireBuffer()
	n, err := sockets.ReadNow(fd, in.pooled[:cap(in.pooled)])
	if err == syscall.EAGAIN {
		in.releaseBuffer()
		return false
	}
	in.err = err
	if err == nil && n == 0 {
		in.err = io.EOF
	}
	in.buffer = in.pooled[:n]
	return true
}

func (in *input) acquireBuffer() {
	if in.pooled == nil {
		in.pooled = bufpool.Get(readAheadBytes)[:readAheadBytes]
	}
}

func (in *input) releaseBuffer() {
	if in.pooled != nil {
		bufpool.Put(in.pooled)
		in.pooled = nil
		in.buffer = nil
	}
}

func isTimeout(err error) bool {
	var late net.Error
	return errors.As(err, &late) && late.Timeout()
}
