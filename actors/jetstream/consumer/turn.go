package consumer

import (
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
)

// TurnCost limits the cost of the deliveries that one call of Deliver returns. A client can ask for
// a whole stream at once.
const TurnCost = 4 << 20

// deliveryBytes is about the memory of a delivery with its reply.
const deliveryBytes = 256

// turn collects what one call of Deliver returns. It allocates nothing for most deliveries.
type turn struct {
	out  []Delivery
	cost int
	// room is Consumer.Room.
	room func(string) int
	// unsaved is Consumer.UnsavedCost.
	unsaved int
	// to is the last subject that had room, and limit the cost at which the turn ends.
	to    string
	limit int
	// slowReader is set if a subject had no room.
	slowReader bool
	// replies has the text of the last replies.
	replies strings.Builder
}

// growth is the factor by which the memory of a turn grows. A turn may end after any delivery.
const growth = 8

// repliesMax limits the replies that share memory, since one of them keeps all.
const repliesMax = 32 << 10

// unsavedTurnsMax is how many full turns may wait until they are stored.
const unsavedTurnsMax = 2

// hasRoom reports whether the turn may deliver to a subject. The listener has not seen unsaved
// deliveries, so they count here: otherwise a client would get its whole batch at once.
func (t *turn) hasRoom(to string) bool {
	if t.room == nil || to == t.to {
		return true
	}
	room := t.room(to)
	if t.unsaved >= unsavedTurnsMax*room {
		t.slowReader = true
		return false
	}
	t.to = to
	t.limit = min(room, TurnCost)
	return true
}

func (t *turn) isFull() bool { return t.cost >= t.limit }

// add adds the delivery of a message, after which about so many more are expected.
func (t *turn) add(d Delivery, expected uint64) {
	t.cost += d.Cost
	if len(t.out) == cap(t.out) {
		most := max(min((growth-1)*len(t.out), (t.limit-t.cost)/d.Cost+1), 0)
		t.out = slices.Grow(t.out, 1+int(min(expected, uint64(most))))
	}
	t.out = append(t.out, d)
}

// addStatuses adds deliveries without a message.
func (t *turn) addStatuses(all []Delivery) { t.out = append(t.out, all...) }

// ackSubject returns the reply of a consumer's next delivery. times is how often the message was
// delivered before, and size what limits count for it.
func (t *turn) ackSubject(k *Consumer, m index.Message, times int) (reply string, size int) {
	left := k.undelivered
	if times == 0 && left > 0 {
		left--
	}
	var room [256]byte
	b := append(append(append(append(room[:0], "$JS.ACK."...), k.Stream...), '.'), k.Name...)
	for _, n := range [...]uint64{uint64(times) + 1, m.Sequence, k.delivered.Consumer + 1, uint64(m.Time) * 1e6, left} {
		b = strconv.AppendUint(append(b, '.'), n, 10)
	}
	size = k.sentBytes(m) + len(b)
	b = append(append(b, '@'), m.Subject...)
	if before := t.replies.Cap(); before-t.replies.Len() < len(b) {
		t.replies.Reset()
		t.replies.Grow(max(len(b), min(growth*before, repliesMax)))
	}
	start := t.replies.Len()
	t.replies.Write(b)
	return t.replies.String()[start:], size
}

// sentBytes returns the bytes of a message that a client gets. The index does not have the size of
// a message's own headers, so they do not count if the payload is left out.
func (k *Consumer) sentBytes(m index.Message) int {
	size := max(int(m.Size)-k.Overhead, 0)
	if !k.Config.HeadersOnly {
		return size
	}
	var digits [20]byte
	return len(m.Subject) + len(sizeHeader) + len(strconv.AppendInt(digits[:0], int64(max(size-len(m.Subject), 0)), 10))
}

// sizeHeader is the header block that replaces a payload, without the number.
const sizeHeader = "NATS/1.0\r\n" + server.JSMsgSize + ": \r\n\r\n"
