// Package sockets reads and writes TCP connections without involving Go's scheduler.
//
// A socket never blocks, but package net announces each call as one that might. That wakes the
// runtime's monitor thread, which then often moves the processor to another thread. With small
// messages, these wake-ups cost more than the calls.
package sockets

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"syscall"
)

// Conn is a TCP connection whose Read and Write use ReadNow and WriteNow.
type Conn struct {
	net.Conn
	raw     syscall.RawConn
	reading call
	writing call
}

// call has the argument and the results of a system call, so that none needs a closure of its own.
type call struct {
	mu    sync.Mutex
	try   func(fd uintptr) bool
	bytes []byte
	count int
	err   error
}

// Wrap returns a Conn for a TCP connection. A connection from [DialTLS] then sends its records
// together, and only one goroutine may write to it. Any other connection is returned as it is.
func Wrap(conn net.Conn) net.Conn {
	if secure, ok := conn.(*tls.Conn); ok {
		if records, ok := secure.NetConn().(*RecordBuffer); ok {
			records.Collect()
			return encrypted{secure, records}
		}
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	c := &Conn{Conn: conn, raw: raw}
	c.reading.try = c.reading.read
	c.writing.try = c.writing.write
	return c
}

func (k *call) read(fd uintptr) bool {
	k.count, k.err = ReadNow(fd, k.bytes)
	return k.err != syscall.EAGAIN
}

func (k *call) write(fd uintptr) bool {
	k.count = WriteNow(fd, k.bytes)
	return true
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	k := &c.reading
	k.mu.Lock()
	defer k.mu.Unlock()
	k.bytes = b
	err := c.raw.Read(k.try)
	k.bytes = nil
	switch {
	case err != nil:
		return 0, err
	case k.err != nil:
		return 0, &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: k.err}
	case k.count == 0 && len(b) > 0:
		return 0, io.EOF
	}
	return k.count, nil
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
	k := &c.writing
	k.mu.Lock()
	defer k.mu.Unlock()
	k.bytes = b
	err := c.raw.Write(k.try)
	k.bytes = nil
	switch {
	case err != nil:
		return 0, err
	case k.count == len(b):
		return k.count, nil
	}
	rest, err := c.Conn.Write(b[k.count:])
	return k.count + rest, err
}

// ReadNow reads what has arrived. The error is syscall.EAGAIN if there is nothing.
func ReadNow(fd uintptr, b []byte) (int, error) {
	n, err := read(fd, b)
	for err == syscall.EINTR {
		n, err = read(fd, b)
	}
	return max(n, 0), err
}

// WriteNow writes what the socket takes at once, and returns the number of bytes. After an error,
// the write of the rest fails too.
func WriteNow(fd uintptr, b []byte) int {
	n, err := write(fd, b)
	for err == syscall.EINTR {
		n, err = write(fd, b)
	}
	return max(n, 0)
}
