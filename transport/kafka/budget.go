package kafka

import (
	"sync/atomic"

	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// Memory bounds the memory that the clients of all listeners of a node may use. Batches that are
// rewritten have a budget of their own: they wait for one another and never for requests, which
// wait for them.
type Memory struct {
	requests *intake
	batches  *budget
	// responses has the buffers into which records are copied for a write. Nobody waits for it.
	responses *budget
	// remote has records from the object store, until they are sent. Producers never wait for it.
	remote *budget
}

// NewMemory returns a Memory with that many bytes for requests, and remoteBytes for records from
// the object store. Its other shares keep their ratio to that of requests.
func NewMemory(bytes, remoteBytes int64) *Memory {
	whole := min(bytes, 1<<50) * shares.Requests.Divisor
	// A reader's next fetch can arrive before its last response has returned the memory.
	remoteBytes = max(remoteBytes, remoteReadsMax*remoteAnswerBytes)
	return &Memory{requests: newIntake(bytes, memory.IsExceeded), batches: newBudget(shares.Rewrites.Of(whole)),
		responses: newBudget(shares.Responses.Of(whole)), remote: newBudget(remoteBytes)}
}

// Uses returns how full its shares are. Only requests count their waits: the other budgets are
// used up by design whenever there is enough work.
func (m *Memory) Uses() []shares.Use {
	return []shares.Use{m.requests.use(), m.batches.use(shares.Rewrites), m.responses.use(shares.Responses),
		m.remote.use(shares.RemoteResponses)}
}

// budget bounds how many bytes are held at once.
type budget struct {
	max  int64
	used atomic.Int64
}

func newBudget(max int64) *budget { return &budget{max: max} }

// tryAcquire takes n bytes if they are free or nothing is held, so that one always gets in.
func (b *budget) tryAcquire(n int64) bool {
	if now := b.used.Add(n); now <= b.max || now == n {
		return true
	}
	b.used.Add(-n)
	return false
}

func (b *budget) isHalfUsed() bool { return b.used.Load() > b.max/2 }

// release returns n bytes.
func (b *budget) release(n int64) { b.used.Add(-n) }

func (b *budget) use(s *shares.Share) shares.Use {
	return shares.Use{Share: s, Bytes: b.used.Load(), BytesMax: b.max}
}
