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

// LimitMemory changes Options.MemoryBytes while the listener runs.
func (l *Listener) LimitMemory(bytes int64) { l.bridge.limitMemory(bytes) }

// limitMemory takes the bridge's shares of the node's memory; 0: it has no limit.
func (b *bridge) limitMemory(bytes int64) {
	limit := min(cmp.Or(bytes, memoryMax), memoryMax, math.MaxInt)
	b.readers.budgetBytes.Store(shares.NATSUnread.Of(limit))
	b.payloads.resize(int(shares.NATSIncoming.Of(limit)))
	b.queueBytes.Store(shares.NATSUnsynced.Of(limit))
}

// setPrefixes chooses the subjects by which the bridges of a cluster hold each other back.
func (s *subscribers) setPrefixes(cluster *ClusterOptions) {
	if cluster.Name == "" {
		return
	}
	// Clients cannot guess it, and it reveals nothing to leaf nodes, which see all subscriptions.
	token := sha256.Sum256([]byte("slow readers " + cluster.Name + " " + cluster.Secret))
	s.slowPrefix = fmt.Sprintf("$TROUPE.slow.%x.", token[:12])
	s.pausedPrefix = fmt.Sprintf("$TROUPE.paused.%x.", token[:12])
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
	return min(max(d.bridge.readers.budget()/share/max(len(d.gates), 1), runBytes), runBytesMax)
}

// Room implements message.NATSInterest.
func (l *Listener) Room(subject string) int {
	if l.bridge.readers.crowded.Load() || l.bridge.subscribers.isSlow(subject) {
		return 0
	}
	return max(l.bridge.readers.share()/4, turnMin)
}

// Backlogged implements message.NATSInterest.
func (l *Listener) Backlogged() bool {
	l.bridge.mu.Lock()
	defer l.bridge.mu.Unlock()
	return l.bridge.conn.out.bytes > backlogBytes || l.bridge.readers.holdsDeliveries()
}

// QueueBytes implements message.NATSInterest.
func (l *Listener) QueueBytes() int {
	return memory.Shrink(int(l.bridge.queueBytes.Load()), memory.IsExceeded())
}

// queueReserveMin has room for what other nodes forward until their publishers are paused.
const queueReserveMin = 32 << 20

// QueueReserve implements message.NATSInterest. It does not shrink, because these messages are in
// memory already.
func (l *Listener) QueueReserve() int { return max(2*int(l.bridge.queueBytes.Load()), queueReserveMin) }

// MemoryUses returns how full the shares for incoming and unread messages are.
func (l *Listener) MemoryUses() []shares.Use {
	readers, incoming := &l.bridge.readers, shares.Use{Share: shares.NATSIncoming}
	for _, room := range []*payloadRoom{&l.bridge.payloads.usual, &l.bridge.payloads.large} {
		bytes, _ := room.usage()
		incoming.Bytes += int64(bytes)
		incoming.BytesMax += room.size.Load()
		incoming.Waits += room.waits.Load()
	}
	readers.check(time.Now())
	return []shares.Use{incoming, {Share: shares.NATSUnread, Bytes: readers.unread.Load(),
		BytesMax: readers.budgetBytes.Load(), Waits: readers.fullChecks.Load()}}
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
