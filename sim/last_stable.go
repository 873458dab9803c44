package sim

import (
	"io"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// lastStableChecker replays every replica's log between two steps, and checks its last stable
// offset against the transactions in it.
type lastStableChecker struct {
	trial        *trial
	check        *check.LastStableOffsets
	incarnations map[message.NodeID]uint64 // that were seen last
	lastBounds   map[message.Address]logview.Bounds
}

// newLastStableChecker returns a checker if the scenario has transactions, else nil.
func newLastStableChecker(t *trial) *lastStableChecker {
	if !slices.ContainsFunc(t.scenario.Clients, func(c workload.Spec) bool { return c.Kind == workload.MarkerWriter }) {
		return nil
	}
	return &lastStableChecker{t, check.NewLastStableOffsets(t.history), map[message.NodeID]uint64{}, map[message.Address]logview.Bounds{}}
}

func (w *lastStableChecker) inspect() {
	if w == nil {
		return
	}
	for _, h := range w.trial.hosts {
		if incarnation := uint64(h.Incarnation); w.incarnations[h.ID] != incarnation {
			w.incarnations[h.ID] = incarnation
			w.check.ForgetNode(h.ID)
		}
		for _, t := range w.trial.topics {
			for _, p := range t.Partitions {
				w.checkReplica(h, p)
			}
		}
	}
}

// checkReplica replays what is new in one replica's log.
func (w *lastStableChecker) checkReplica(h *host, p *check.Partition) {
	at, view := message.PartitionAt(h.ID, p.ID()), h.View(p.ID())
	if view == nil {
		w.check.ForgetReplica(h.ID, p)
		delete(w.lastBounds, at)
		return
	}
	if view.Bounds() == w.lastBounds[at] {
		return
	}
	b := view.Bounds()
	read := w.read(view, w.check.NextOffset(h.ID, p, b), func(bytes record.Batch, next int64) { w.check.Replay(h.ID, p, bytes, next) })
	if !read {
		return
	}
	w.lastBounds[at] = b
	w.check.CheckBounds(h.ID, p, b)
}

// read reads a log from an offset up to its high watermark.
func (w *lastStableChecker) read(view logview.View, next int64, each func(bytes record.Batch, next int64)) bool {
	for high := view.Bounds().HighWatermark; next < high; {
		s, err := view.Read(next, high, 1<<20, true)
		if err != nil || s.Bytes == 0 {
			return false
		}
		bytes := make([]byte, s.Bytes)
		if _, err := s.File.ReadAt(bytes, s.Position); err != nil && err != io.EOF {
			return false
		}
		each(record.Batch(bytes), s.Next)
		next = s.Next
	}
	return true
}

// checkCompacted reads all compacted logs from their start.
func (w *lastStableChecker) checkCompacted() {
	if w == nil {
		return
	}
	for _, h := range w.trial.hosts {
		for _, t := range w.trial.topics {
			for _, p := range t.Partitions {
				view := h.View(p.ID())
				if view == nil || !t.Compacted {
					continue
				}
				var all record.Batch
				if w.read(view, view.Bounds().LogStart, func(bytes record.Batch, _ int64) { all = append(all, bytes...) }) {
					w.check.CheckMarkers(h.ID, p, all)
				}
			}
		}
	}
}
