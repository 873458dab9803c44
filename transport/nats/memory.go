package nats

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"time"

	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// memoryMax is the largest limit of memory that makes a difference to the listener.
const memoryMax = 16 << 30

// limitMemory takes the bridge's shares of the node's memory. It is called before the bridge is
// used.
func (b *bridge) limitMemory(o *Options) {
	limit := min(cmp.Or(o.MemoryBytes, memoryMax), memoryMax, math.MaxInt)
	b.readers.budget = int(shares.NATSUnread.Of(limit))
	b.payloads = newPayloads(int(shares.NATSIncoming.Of(limit)))
	b.queueBytes = int(shares.NATSUnsynced.Of(limit))
	if o.Cluster.Name != "" {
		// Clients cannot guess it, and it reveals nothing to leaf nodes, which see all subscriptions.
		token := sha256.Sum256([]byte("slow readers " + o.Cluster.Name + " " + o.Cluster.Secret))
		b.subscribers.slowPrefix = fmt.Sprintf("$TROUPE.slow.%x.", token[:12])
		b.subscribers.pausedPrefix = fmt.Sprintf("$TROUPE.paused.%x.", token[:12])
	}
}

const (
	// backlogBytes is enough to keep the server busy while a stream pauses.
	backlogBytes = 4 << 20
	// turnMin is the least that a consumer delivers at a time: one read of the log.
	turnMin = 1 << 20
)

// runLimit is the most that is read for a run. A run costs a PING and a step of each of its
// streams, so long ones are cheaper. But every client may hold such a read, or get a copy of its
// messages before the readers are checked. Together that stays far below their budget.
func (d *door) runLimit() int {
	const share = 16
	d.mu.Lock()
	defer d.mu.Unlock()
	return min(max(d.bridge.readers.budget/share/max(len(d.gates), 1), runBytes), runBytesMax)
}

// Room implements message.NATSInterest.
func (l *Listener) Room(subject string) int {
	if l.bridge.subscribers.isSlow(subject) {
		return 0
	}
	return max(l.bridge.readers.share()/4, turnMin)
}

// Backlogged implements message.NATSInterest.
func (l *Listener) Backlogged() bool {
	l.bridge.mu.Lock()
	defer l.bridge.mu.Unlock()
	return l.bridge.conn.out.bytes > backlogBytes || l.bridge.readers.exceeded.Load()
}

// QueueBytes implements message.NATSInterest.
func (l *Listener) QueueBytes() int { return memory.Shrink(l.bridge.queueBytes, memory.IsExceeded()) }

// queueReserveMin has room for what other nodes forward until their publishers are paused.
const queueReserveMin = 32 << 20

// QueueReserve implements message.NATSInterest. It does not shrink, because these messages are in
// memory already.
func (l *Listener) QueueReserve() int { return max(2*l.bridge.queueBytes, queueReserveMin) }

// MemoryUses returns how full the shares for incoming and unread messages are.
func (l *Listener) MemoryUses() []shares.Use {
	readers, incoming := &l.bridge.readers, shares.Use{Share: shares.NATSIncoming}
	for _, room := range []*payloadRoom{&l.bridge.payloads.usual, &l.bridge.payloads.large} {
		bytes, _ := room.usage()
		incoming.Bytes += int64(bytes)
		incoming.BytesMax += int64(room.size)
		incoming.Waits += room.waits.Load()
	}
	readers.check(time.Now())
	return []shares.Use{incoming, {Share: shares.NATSUnread, Bytes: readers.unread.Load(),
		BytesMax: int64(readers.budget), Waits: readers.fullChecks.Load()}}
}

// setSlow has the consumers of all nodes wait for the subscriber of a filter, or ends that. Other
// nodes learn it from a subscription, which ends by itself if this node is lost.
func (b *bridge) setSlow(filter string, slow bool) {
	b.subscribers.noteSlow(filter, slow)
	if b.subscribers.slowPrefix == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := (subscription{subject: b.subscribers.slowPrefix + filter}); slow {
		b.addSubscription(s)
	} else {
		b.removeSubscription(s)
	}
}
