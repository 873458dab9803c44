package usage

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
)

// Direction is In for what clients send, and Out for what they get.
type Direction int

// The directions.
const (
	In Direction = iota
	Out
)

// Other is the name of the flow that all share who have none of their own. No topic can have it.
const Other = "(other)"

// userBytesMax is the length at which a user's name is cut.
const userBytesMax = 128

// Flow counts the traffic of one topic or user. Its counts only rise.
type Flow struct {
	Bytes, Records [2]atomic.Int64
}

// Add counts without a lock and without an allocation.
func (f *Flow) Add(d Direction, bytes, records int64) {
	f.Bytes[d].Add(bytes)
	f.Records[d].Add(records)
}

// Flows has a flow for each name, up to a limit. A name keeps its flow until it is forgotten, so
// no count moves from one series to another. Any goroutine may use it.
type Flows struct {
	namesMax int
	other    Flow

	mu     sync.RWMutex
	byName map[string]*Flow
}

// Of returns the flow of a name. A caller that keeps it asks again from time to time.
func (f *Flows) Of(name string) *Flow {
	f.mu.RLock()
	flow, isFull := f.byName[name], len(f.byName) >= f.namesMax
	f.mu.RUnlock()
	if flow == nil && !isFull && name != Other {
		flow = f.add(name)
	}
	if flow == nil {
		return &f.other
	}
	return flow
}

// add returns nil if there is no room.
func (f *Flows) add(name string) *Flow {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byName[name] == nil && len(f.byName) < f.namesMax {
		f.byName[strings.Clone(name)] = &Flow{}
	}
	return f.byName[name]
}

// All returns the flows by name. It has Other once that has counted something.
func (f *Flows) All() map[string]*Flow {
	f.mu.RLock()
	all := maps.Clone(f.byName)
	f.mu.RUnlock()
	if f.other.Records[In].Load()+f.other.Records[Out].Load() > 0 {
		all[Other] = &f.other
	}
	return all
}

// Forget drops the flows of some names, which makes room for others.
func (f *Flows) Forget(isGone func(name string) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.byName, func(name string, _ *Flow) bool { return isGone(name) })
}

// Cause is why bytes leave a rack, or may.
type Cause int

// The causes. Only the first two are known to cross racks, since other clients name no rack.
const (
	// Replication is what a node sends to the nodes of other racks.
	Replication Cause = iota
	// FetchFromOtherRack is for consumers whose client.rack is not the node's.
	FetchFromOtherRack
	FetchWithoutRack
	QueueFetch
	Produce
	// Compressible is no cause, but the part of Produce that compression would save, by samples.
	Compressible
	Causes
)

// Traffic has what the clients of a node write and read, over all protocols.
type Traffic struct {
	Topics, Users Flows
	// Racks has bytes by cause.
	Racks [Causes]atomic.Int64
}

// NewTraffic returns a ledger for so many topics, and as many users.
func NewTraffic(namesMax int) *Traffic {
	return &Traffic{Topics: Flows{namesMax: namesMax, byName: map[string]*Flow{}},
		Users: Flows{namesMax: namesMax, byName: map[string]*Flow{}}}
}

// OfUser returns the flow of a principal. Its name is valid UTF-8, as a label must be.
func (t *Traffic) OfUser(principal string) *Flow {
	name := strings.TrimPrefix(principal, "User:")
	return t.Users.Of(strings.ToValidUTF8(name[:min(len(name), userBytesMax)], "?"))
}
