package kafka

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/troupe-broker/troupe/persistence/bufpool"
)

const (
	// headBytes is what each connection may hold without the intake. A heartbeat therefore never
	// waits for memory, and a client that announces a large request and sends nothing takes none.
	headBytes = 16 << 10
	// After its head a request gets at least frameBytesInitial, and as much as the client's largest
	// request so far, up to frameBytesTrustedMax. It gets more only as more arrives, which costs a
	// copy.
	frameBytesInitial    = 2 << 20
	frameBytesTrustedMax = 16 << 20

	// A request is slow if less than paceBytes arrive in paceInterval. While others wait, it then
	// gives up the memory that it has not filled.
	paceInterval = 100 * time.Millisecond
	paceBytes    = 32 << 10
	// overdraftIntervals is how long a request with the overdraft may take for paceBytes while others
	// wait. They may all depend on it.
	overdraftIntervals = 20
)

var errTooSlow = errors.New("the client sends too slowly while other requests wait for memory")

// body is a request that is being read.
type body struct {
	in    *input
	size  int
	bytes []byte
	// room is how many bytes it may hold now, and trusted how many it gets after its head.
	room, trusted int
	// stallsAt is when it must be whole. Waiting for memory moves that time.
	stallsAt time.Time
	// pacedBytes had arrived when it was last fast enough, slowIntervals ago.
	pacedBytes, slowIntervals int
}

// readBody reads the rest of a frame into memory of its own. If isCounted, the intake counts size
// bytes for it afterwards.
func (in *input) readBody(size int, isCounted bool) ([]byte, error) {
	b := body{in: in, size: size, room: min(size, headBytes), trusted: max(frameBytesInitial, in.largestBytes)}
	intake := in.listener.intake
	if size > headBytes && intake.takeSpare(&in.claim, min(size, b.trusted)) {
		b.room = min(size, b.trusted)
	}
	b.bytes = bufpool.Get(b.room)
	err := b.read()
	if err == nil && isCounted && size <= headBytes && !intake.take(&in.claim, size, in.ended) {
		err = net.ErrClosed
	}
	if err != nil {
		bufpool.Put(b.bytes)
		intake.end(&in.claim, 0)
		return nil, fmt.Errorf("reading a request of %d bytes: %w", size, err)
	}
	if isCounted {
		intake.end(&in.claim, size)
	}
	in.largestBytes = max(in.largestBytes, min(size, frameBytesTrustedMax))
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
		left = min(left, paceInterval)
	}
	return b.in.setReadDeadline(left)
}

// grow waits for more room. The last step is a large one, since old and new memory are both held
// during the copy.
func (b *body) grow() error {
	room := max(2*b.room, b.trusted)
	if b.size < 2*room {
		room = b.size
	}
	began := time.Now()
	if !b.in.listener.intake.take(&b.in.claim, room, b.in.ended) {
		return net.ErrClosed
	}
	b.stallsAt = b.stallsAt.Add(time.Since(began))
	b.move(room)
	return b.setDeadline()
}

func (b *body) move(room int) {
	moved := append(bufpool.Get(room), b.bytes...)
	bufpool.Put(b.bytes)
	b.bytes = moved
	b.room = room
}

// checkPace keeps a slow client from holding up the others. It counts intervals and not time, so a
// pause of this process is not held against the client.
func (b *body) checkPace() error {
	intake := b.in.listener.intake
	othersWait, hasOverdraft := intake.blocks(&b.in.claim)
	if !othersWait || len(b.bytes)-b.pacedBytes >= paceBytes {
		b.pacedBytes = len(b.bytes)
		b.slowIntervals = 0
		return b.setDeadline()
	}
	if b.slowIntervals++; hasOverdraft && b.slowIntervals >= overdraftIntervals {
		return errTooSlow
	}
	if room := max(2*len(b.bytes), headBytes); !hasOverdraft && room <= b.room/2 {
		b.move(room)
		b.trusted = 0
		if room == headBytes {
			room = 0
		}
		intake.shrink(&b.in.claim, room)
	}
	return b.setDeadline()
}
