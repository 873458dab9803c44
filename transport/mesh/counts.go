package mesh

import (
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

// Counts are totals since the mesh was opened.
type Counts struct {
	FramesIn, FramesOut uint64
	BytesIn, BytesOut   uint64 // of frames with their headers
	Resets              uint64 // links that were up and broke, except by a controlled shutdown
	Refused             uint64 // invalid frames, and unknown messages
}

type counts struct {
	framesIn, framesOut, bytesIn, bytesOut, resets atomic.Uint64
	refused, unreachable                           logLimit

	// mu guards bulkTo, which has the bytes of bulk connections since TakeBulkBytes.
	mu     sync.Mutex
	bulkTo map[message.NodeID]int64
}

func (c *counts) sentBulk(to message.NodeID, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bulkTo == nil {
		c.bulkTo = map[message.NodeID]int64{}
	}
	c.bulkTo[to] += int64(bytes)
}

// TakeBulkBytes returns what the bulk connections have carried to each node since the last call.
func (m *Mesh) TakeBulkBytes() map[message.NodeID]int64 {
	c := &m.counts
	c.mu.Lock()
	defer c.mu.Unlock()
	taken := maps.Clone(c.bulkTo)
	clear(c.bulkTo)
	return taken
}

func (c *counts) sent(bytes int) {
	c.framesOut.Add(1)
	c.bytesOut.Add(uint64(bytes))
}

// Counts returns the current totals.
func (m *Mesh) Counts() Counts {
	c := &m.counts
	return Counts{FramesIn: c.framesIn.Load(), FramesOut: c.framesOut.Load(), BytesIn: c.bytesIn.Load(), BytesOut: c.bytesOut.Load(),
		Resets: c.resets.Load(), Refused: c.refused.count.Load()}
}

var (
	errTooLarge     = errors.New("the frame is too large")
	errSelf         = errors.New("the sender has the same node id as this node")
	errLane         = errors.New("the frame arrived on another lane than it names")
	errSender       = errors.New("the frame arrived in another node's stream")
	errTooManyPeers = fmt.Errorf("there are more than %d nodes", peersMax)
)

// decodeFrame decodes a frame that arrived on a lane, and checks that it is for this mesh and lane.
func (m *Mesh) decodeFrame(b []byte, on message.Lane) (link.Frame, error) {
	if len(b) > m.opts.Limits.FrameBytes[on]+link.HeaderMax {
		return link.Frame{}, errTooLarge
	}
	f, err := link.DecodeFrame(b)
	switch {
	case err != nil:
		return f, err
	case f.Cluster != m.opts.Cluster:
		return f, fmt.Errorf("the frame is from cluster %q, and this is cluster %q", f.Cluster, m.opts.Cluster)
	case f.Node == m.opts.Node:
		return f, errSelf
	case f.Lane != on:
		return f, errLane
	}
	return f, nil
}

// logDropped counts what was dropped, and logs it once a minute.
func (m *Mesh) logDropped(err error, bytes int, now time.Time) {
	if m.counts.refused.add(now) {
		m.opts.Log.Warn("mesh: invalid frame or message dropped", "err", err, "bytes", bytes, "dropped", m.counts.refused.count.Load())
	}
}
