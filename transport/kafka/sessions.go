package kafka

import (
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/transport/kafka/referral"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// Sessions are the slots for fetch sessions (KIP-227) of all connections of a node. A session
// belongs to its connection; only the slots are shared. The zero value has none.
type Sessions struct {
	mu    sync.Mutex
	slots session.Slots
	// bytes is the memory of all sessions' partitions, and bytesMax its limit; 0: there is none.
	bytes, bytesMax int64
	refusals        int64
	// handovers are the only other state that passes from one connection to the next.
	handovers referral.Handovers
}

// NewSessions returns that many slots (max.incremental.fetch.session.cache.slots). 0 turns sessions
// off.
func NewSessions(slots int) *Sessions { return &Sessions{slots: session.Slots{Max: slots}} }

// LimitMemory bounds what connections keep of their partitions. They keep what they have.
func (s *Sessions) LimitMemory(bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytesMax = bytes
}

// resize changes what a connection holds, unless that exceeds the limit.
func (s *Sessions) resize(from, to int64) bool {
	if s == nil || from == to {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if to > from && s.bytesMax > 0 && s.bytes+to-from > s.bytesMax {
		s.refusals++
		return false
	}
	s.bytes += to - from
	return true
}

// Uses returns how full the share of the sessions is.
func (s *Sessions) Uses() []shares.Use {
	s.mu.Lock()
	defer s.mu.Unlock()
	return []shares.Use{{Share: shares.FetchSessions, Bytes: s.bytes, BytesMax: s.bytesMax, Waits: s.refusals}}
}

// SessionEvicted notifies a connection that its fetch session has lost its slot.
type SessionEvicted struct{ ID int32 }

// acquire returns the id of a slot for a session of this connection, 0 if there is none. It
// notifies the connection whose session was evicted for it.
func (s *Sessions) acquire(c stage.Context, size int) int32 {
	if s == nil {
		return 0
	}
	proposal := int32(c.Rand().Uint32() >> 1)
	s.mu.Lock()
	slot, evicted, ok := s.slots.Acquire(c.Now(), proposal, c.Self().Number, size)
	s.mu.Unlock()
	if evicted != nil {
		c.Send(message.ConnectionAt(c.Self().Node, evicted.Owner), &SessionEvicted{ID: evicted.ID})
	}
	if !ok {
		return 0
	}
	return slot.ID
}

func (s *Sessions) touch(now time.Time, id int32, size int) {
	s.mu.Lock()
	s.slots.Touch(now, id, size)
	s.mu.Unlock()
}

func (s *Sessions) release(id int32) {
	s.mu.Lock()
	s.slots.Release(id)
	s.mu.Unlock()
}
