package bounded

import (
	"context"
	"sync/atomic"

	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// shrinkMax is the factor by which a buffer shrinks at most.
const shrinkMax = 32

// wanted is the sum of the usual sizes of the process's buffers.
var wanted atomic.Int64

// Buffer is the size of a task's buffer. While the buffers of the process together exceed
// shares.TaskBuffers, all shrink in proportion.
type Buffer struct {
	usual   int64
	isFixed bool
}

// NewBuffer counts a buffer of a usual size until ctx ends. A fixed one, whose size the user has
// chosen, never shrinks.
func NewBuffer(ctx context.Context, usual int64, isFixed bool) Buffer {
	wanted.Add(usual)
	context.AfterFunc(ctx, func() { wanted.Add(-usual) })
	return Buffer{usual, isFixed}
}

// Bytes returns the size at the moment. It takes a lock of the runtime: call it for a batch, not
// for each record.
func (b Buffer) Bytes() int {
	if b.isFixed {
		return int(b.usual)
	}
	return int(shrink(b.usual, wanted.Load(), shares.TaskBuffers.Of(memory.Limit())))
}

func shrink(usual, wanted, share int64) int64 {
	if wanted <= share {
		return usual
	}
	return max(int64(float64(usual)*float64(share)/float64(wanted)), usual/shrinkMax)
}
