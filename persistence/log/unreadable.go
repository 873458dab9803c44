package log

import (
	"sync"

	"github.com/troupe-broker/troupe/persistence/record"
)

// maxDecompressedBytes is the largest decompressed size of a batch whose records are read.
const maxDecompressedBytes = 1 << 30

// Unreadable remembers the batches of a log whose records cannot be read though their checksums are
// right. Earlier versions stored such batches without reading the records. They are kept and
// skipped. It may outlive the log, so that each batch counts once.
type Unreadable struct {
	// Report is called with the first one, on any goroutine; nil: there is no report.
	Report func(offset int64, why error)

	mu      sync.Mutex
	offsets map[int64]struct{}
}

// maxUnreadable is how many are remembered and counted.
const maxUnreadable = 10_000

func (u *Unreadable) add(b record.Batch, why error) {
	u.mu.Lock()
	first := len(u.offsets) == 0
	if first {
		u.offsets = map[int64]struct{}{}
	}
	if len(u.offsets) < maxUnreadable {
		u.offsets[b.BaseOffset()] = struct{}{}
	}
	u.mu.Unlock()
	if first && u.Report != nil {
		u.Report(b.BaseOffset(), why)
	}
}

func (u *Unreadable) count() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.offsets)
}

// Unreadable implements logview.InspectableView.
func (v *view) Unreadable() int {
	if len(v.layout.segments) == 0 {
		return 0
	}
	return v.layout.segments[0].log.dir.unreadable.count()
}
