package usage

import (
	"strings"
	"sync/atomic"
)

// Direction is In for what clients send, and Out for what they get.
type Direction int

// The directions.
const (
	In Direction = iota
	Out
)

// Backups stands among the topics for what backups read, so that no team is billed for it.
const Backups = "(backups)"

// labelBytesMax is the length at which the name of a user or a client is cut.
const labelBytesMax = 128

// Flow counts the traffic of one topic or user. Its counts only rise.
type Flow struct {
	Bytes, Records [2]atomic.Int64
}

// Add counts without a lock and without an allocation.
func (f *Flow) Add(d Direction, bytes, records int64) {
	f.Bytes[d].Add(bytes)
	f.Records[d].Add(records)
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

// Traffic has what the clients of a node write and read, and how long they wait, over all
// protocols.
type Traffic struct {
	Topics, Users *Table[Flow]
	Throttles     Throttles
	// Racks has bytes by cause.
	Racks [Causes]atomic.Int64

	serials atomic.Int64
}

// NewTraffic returns a ledger for so many topics, and as many users.
func NewTraffic(namesMax int) *Traffic {
	t := &Traffic{}
	t.Topics = newTable[Flow](namesMax, &t.serials)
	t.Users = newTable[Flow](namesMax, &t.serials)
	t.Throttles.Quotas = newTable[Delays](namesMax, &t.serials)
	t.Throttles.Topics = newTable[Delays](namesMax, &t.serials)
	t.Throttles.clients = map[throttledKey]*Throttled{}
	return t
}

// NamesMax returns how many topics have their own entries.
func (t *Traffic) NamesMax() int { return t.Topics.namesMax }

// Serial returns the serial of the newest entry.
func (t *Traffic) Serial() int64 { return t.serials.Load() }

// OfUser returns the flow of a principal.
func (t *Traffic) OfUser(principal string) *Flow { return t.Users.Of(userName(principal)) }

// IsUser reports whether a user's name in the ledger stands for this principal alone.
func IsUser(name, principal string) bool {
	return name != "" && name != Other && name == strings.TrimPrefix(principal, "User:")
}

func userName(principal string) string { return label(strings.TrimPrefix(principal, "User:")) }

// label returns a short name in valid UTF-8, as a metric's label must be.
func label(name string) string { return strings.ToValidUTF8(name[:min(len(name), labelBytesMax)], "?") }
