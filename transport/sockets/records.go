package sockets

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/persistence/bufpool"
)

const (
	// EncryptBytes is how many bytes are encrypted and sent at a time: whole TLS records.
	EncryptBytes = 8 * 16 << 10
	// unsentBytesMax is how many bytes of records may be waiting. Writers encrypt less at a time. The
	// rest are answers to the peer's own TLS messages, which it could request without end.
	unsentBytesMax = 4 * EncryptBytes
	// overheadShare divides a number of bytes, for what the smallest records of crypto/tls add.
	overheadShare = 32
)

var errUnsentRecords = errors.New("the client reads no answers to its TLS messages")

// RecordBuffer is the TCP connection below a TLS connection.
//
// After the handshake it can collect what is written, so that many TLS records need one system
// call, and so that a write never waits for the peer.
type RecordBuffer struct {
	net.Conn
	raw        syscall.RawConn
	collecting atomic.Bool

	mu sync.Mutex
	// unsent is a pooled buffer, or nil.
	unsent []byte
	// sending is set while a goroutine sends what was in unsent before.
	sending bool
}

// NewRecordBuffer returns a buffer that passes writes on until [RecordBuffer.Collect] is called.
func NewRecordBuffer(conn net.Conn, raw syscall.RawConn) *RecordBuffer {
	return &RecordBuffer{Conn: conn, raw: raw}
}

// Collect keeps all further writes for [RecordBuffer.Send] or [RecordBuffer.TrySend].
func (r *RecordBuffer) Collect() { r.collecting.Store(true) }

// Encrypt writes to the TLS connection above the buffer, with room for all its records reserved.
func (r *RecordBuffer) Encrypt(above net.Conn, plain []byte) error {
	r.mu.Lock()
	r.reserve(len(plain) + len(plain)/overheadShare)
	r.mu.Unlock()
	_, err := above.Write(plain)
	return err
}

// Write implements net.Conn.
func (r *RecordBuffer) Write(b []byte) (int, error) {
	if !r.collecting.Load() {
		return r.Conn.Write(b)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.unsent)+len(b) > unsentBytesMax {
		return 0, errUnsentRecords
	}
	r.reserve(len(b))
	r.unsent = append(r.unsent, b...)
	return len(b), nil
}

func (r *RecordBuffer) reserve(bytes int) {
	if cap(r.unsent)-len(r.unsent) < bytes {
		more := append(bufpool.Get(len(r.unsent)+bytes), r.unsent...)
		r.recycle()
		r.unsent = more
	}
}

func (r *RecordBuffer) recycle() {
	if r.unsent != nil {
		bufpool.Put(r.unsent)
		r.unsent = nil
	}
}

// TrySend sends what the socket takes at once. It reports whether that was everything.
func (r *RecordBuffer) TrySend() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sending {
		return false
	}
	sent := 0
	if len(r.unsent) > 0 {
		// After an error, Send meets it again.
		_ = r.raw.Write(func(fd uintptr) bool {
			sent = WriteNow(fd, r.unsent)
			return true
		})
	}
	if sent == len(r.unsent) {
		r.recycle()
		return true
	}
	r.unsent = r.unsent[:copy(r.unsent, r.unsent[sent:])]
	return false
}

// Send sends everything. Only one goroutine may call it.
func (r *RecordBuffer) Send() error {
	r.mu.Lock()
	b := r.unsent
	r.unsent = nil
	r.sending = true
	r.mu.Unlock()
	_, err := r.Conn.Write(b)
	bufpool.Put(b)
	r.mu.Lock()
	r.sending = false
	r.mu.Unlock()
	return err
}

// Close closes the connection. A last TLS alert is sent if the peer takes it at once.
func (r *RecordBuffer) Close() error {
	_ = r.SetWriteDeadline(time.Time{}) // tls.Conn lets no write follow the alert
	r.TrySend()
	return r.Conn.Close()
}

// encrypted is a TLS connection whose Write sends several records with each system call.
type encrypted struct {
	*tls.Conn
	records *RecordBuffer
}

func (e encrypted) Write(b []byte) (sent int, err error) {
	for part := range slices.Chunk(b, EncryptBytes) {
		if err := e.records.Encrypt(e.Conn, part); err != nil {
			return sent, err
		}
		if err := e.records.Send(); err != nil {
			return sent, err
		}
		sent += len(part)
	}
	return sent, nil
}

// Close does not wait for the peer, and ends a blocked Write.
func (e encrypted) Close() error { return e.records.Close() }
