package usage

import "sync"

// StreamTotals is what JetStream streams hold. Memory and Store are the bytes of their messages, by
// the storage that clients have asked for.
type StreamTotals struct {
	Streams, Consumers int
	Memory, Store      uint64
}

// StreamID is the partition that a stream shows.
type StreamID struct {
	Topic [16]byte
	Index int32
}

// Streams adds up the streams that a node leads. Clients ask for the totals whenever they create a
// bucket. The zero value is empty, and nil counts nothing.
type Streams struct {
	mu     sync.Mutex
	each   map[StreamID]StreamTotals
	totals StreamTotals
}

// Set replaces what one stream holds. The zero value removes the stream.
func (s *Streams) Set(id StreamID, now StreamTotals) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.each[id]
	s.totals.Streams += now.Streams - before.Streams
	s.totals.Consumers += now.Consumers - before.Consumers
	s.totals.Memory += now.Memory - before.Memory
	s.totals.Store += now.Store - before.Store
	if now == (StreamTotals{}) {
		delete(s.each, id)
		return
	}
	if s.each == nil {
		s.each = map[StreamID]StreamTotals{}
	}
	s.each[id] = now
}

// Totals returns the sum of all streams.
func (s *Streams) Totals() StreamTotals {
	if s == nil {
		return StreamTotals{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.totals
}
