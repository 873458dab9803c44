package jetstream

import (
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// newConsumerBytesMin is what a new consumer may always take: the last messages of 2,048 subjects.
const newConsumerBytesMin = 16 << 10

// consumerMemory is the consumers' part of the node's memory. It outlives a failure of the actor,
// or its bytes would stay counted.
type consumerMemory struct {
	pool *shares.Pool
	held *shares.Holding
	// counted has each consumer's bytes as of its last turn, and bytes is their sum.
	counted map[*consumer.Consumer]int64
	bytes   int64
}

func newConsumerMemory(pool *shares.Pool) *consumerMemory {
	return &consumerMemory{pool: pool, held: pool.NewHolding(), counted: map[*consumer.Consumer]int64{}}
}

// allowance returns how much a consumer may hold.
func (m *consumerMemory) allowance(k *consumer.Consumer) int64 {
	return m.pool.HalfOfRest(m.counted[k])
}

// admits reports whether there is room for a new consumer.
func (m *consumerMemory) admits(k *consumer.Consumer) bool {
	fits := k.Bytes() <= max(m.allowance(k), newConsumerBytesMin)
	if !fits {
		m.pool.AddWaits(1)
	}
	return fits
}

// count notes what a consumer of a topic holds.
func (m *consumerMemory) count(topic string, k *consumer.Consumer) {
	m.bytes += k.Bytes() - m.counted[k]
	m.counted[k] = k.Bytes()
	m.held.Set(topic, m.bytes)
	if k.AwaitsMemory() {
		m.pool.AddWaits(1)
	}
}

func (m *consumerMemory) release(topic string, k *consumer.Consumer) {
	m.bytes -= m.counted[k]
	delete(m.counted, k)
	m.held.Set(topic, m.bytes)
}

func (m *consumerMemory) releaseAll() {
	clear(m.counted)
	m.bytes = 0
	m.held.Set("", 0)
}
