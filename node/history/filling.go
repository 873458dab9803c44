package history

import (
	"time"

	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// fillingSpan is the time between two baselines of growth.
const fillingSpan = 15 * time.Minute

// diskContent is the use of a disk at a time.
type diskContent struct {
	at   time.Time
	used int64
	// topics has the bytes of each topic that has any. The map does not change.
	topics map[string]int64
}

// filling finds out what fills the disk.
type filling struct {
	// baseline is what latest is compared with. nextBaseline replaces it.
	baseline, nextBaseline, latest diskContent
}

// record takes a measurement. A full disk keeps its baseline, because nothing grows any more.
func (f *filling) record(now time.Time, s vfs.SpaceState, topics map[string]int64) {
	if topics == nil || s.Total == 0 {
		return
	}
	f.latest = diskContent{now, s.Total - s.Free - s.Ballast, topics}
	switch {
	case f.baseline.at.IsZero():
		f.baseline = f.latest
		f.nextBaseline = f.latest
	case !s.Full && now.Sub(f.nextBaseline.at) >= fillingSpan:
		f.baseline = f.nextBaseline
		f.nextBaseline = f.latest
	}
}

func (f filling) growth() vitals.Filling {
	g := vitals.Filling{Span: f.latest.at.Sub(f.baseline.at)}
	for _, bytes := range f.baseline.topics {
		g.LogBytes -= bytes
	}
	for name, bytes := range f.latest.topics {
		g.LogBytes += bytes
		if name == deletedTopics { // a deletion is no growth
			continue
		}
		if grown := bytes - f.baseline.topics[name]; grown > g.TopicBytes || (grown == g.TopicBytes && name < g.Topic) {
			g.Topic = name
			g.TopicBytes = grown
		}
	}
	g.OtherBytes = f.latest.used - f.baseline.used - g.LogBytes
	return g
}

// Filling returns what has filled the disk lately.
func (h *History) Filling() vitals.Filling {
	h.mu.Lock()
	f := h.filling
	h.mu.Unlock()
	return f.growth()
}

// DeletedBytes returns the size of this node's logs of deleted topics at the last measurement.
func (h *History) DeletedBytes() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.filling.latest.topics[deletedTopics]
}
