package kafka

import (
	"errors"
	"time"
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

	// PaceInterval is how often the pace of a client is checked. A request is slow if less than
	// paceBytes arrive in that time. While others wait, it then gives up the memory that it has not
	// filled.
	PaceInterval = 100 * time.Millisecond
	paceBytes    = 32 << 10
	// overdraftIntervals is how long a request with the overdraft may take for paceBytes while others
	// wait. They may all depend on it.
	overdraftIntervals = 20
)

var errTooSlow = errors.New("the client sends too slowly while other requests wait for memory")

// Arrival decides how much memory each request of a connection has while it arrives. It belongs to
// the connection's reader, except for Release.
type Arrival struct {
	intake *intake
	claim  claim
	// largestBytes is the size of the largest request that has arrived whole.
	largestBytes int

	size      int
	isCounted bool
	// isUnclaimed is set while a small request counts and has not asked the intake.
	isUnclaimed bool
	// room is how many bytes the request may hold, and trusted how many it gets after its head.
	room, trusted int
	// pacedBytes had arrived when it was last fast enough, slowIntervals ago.
	pacedBytes, slowIntervals int
}

// NewArrival returns the Arrival of a connection from a host.
func (m *Memory) NewArrival(host string) *Arrival {
	return &Arrival{intake: m.requests, claim: claim{host: host}}
}

// Begin starts a request. isCounted is the result of Window.Admit.
func (a *Arrival) Begin(size int, isCounted bool) {
	a.size = size
	a.isCounted = isCounted
	a.isUnclaimed = isCounted && size <= headBytes
	a.room = min(size, headBytes)
	a.trusted = max(frameBytesInitial, a.largestBytes)
	a.pacedBytes = 0
	a.slowIntervals = 0
	if size > headBytes && a.intake.takeSpare(&a.claim, min(size, a.trusted)) {
		a.room = min(size, a.trusted)
	}
}

// Room returns how many bytes of the request may be read.
func (a *Arrival) Room() int { return a.room }

// MustGrow reports whether a request that has filled its room needs Grow before it can end.
func (a *Arrival) MustGrow() bool { return a.room < a.size || a.isUnclaimed }

// Grow asks for more room. Unless granted is nil, the reader must wait until that is closed. The
// last step is a large one, since old and new memory are both held during the copy.
func (a *Arrival) Grow() (granted <-chan struct{}) {
	a.isUnclaimed = false
	a.room = max(2*a.room, a.trusted)
	if a.size < 2*a.room {
		a.room = a.size
	}
	if a.intake.takeOrQueue(&a.claim, int64(a.room)) {
		return nil
	}
	return a.claim.granted
}

// CheckPace keeps a slow client from holding up the others, and may reduce its room. It is called
// after each PaceInterval of reading. It counts intervals and not time, so a pause of this process
// is not held against the client. An error ends the connection.
func (a *Arrival) CheckPace(arrived int) error {
	othersWait, hasOverdraft := a.intake.blocks(&a.claim)
	if !othersWait || arrived-a.pacedBytes >= paceBytes {
		a.pacedBytes = arrived
		a.slowIntervals = 0
		return nil
	}
	if a.slowIntervals++; hasOverdraft && a.slowIntervals >= overdraftIntervals {
		return errTooSlow
	}
	if room := max(2*arrived, headBytes); !hasOverdraft && room <= a.room/2 {
		a.room = room
		a.trusted = 0
		if room == headBytes {
			room = 0
		}
		a.intake.shrink(&a.claim, room)
	}
	return nil
}

// End ends a request that is whole. If it is counted, its size stays counted until Release.
func (a *Arrival) End() {
	if a.isCounted {
		a.intake.end(&a.claim, a.size)
	}
	a.largestBytes = max(a.largestBytes, min(a.size, frameBytesTrustedMax))
}

// Abandon returns the memory of a request that will not be whole.
func (a *Arrival) Abandon() { a.intake.end(&a.claim, 0) }

// Release returns the memory of counted requests that have ended. Any goroutine may call it.
func (a *Arrival) Release(bytes int) { a.intake.release(a.claim.host, bytes) }
