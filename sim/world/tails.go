package world

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// tails draws bounds that a short run with small batches reaches. One world in five has too
// little memory for any tail.
func (o Options) tails() vfs.TailOptions {
	if o.NoTails {
		return vfs.TailOptions{Bytes: -1}
	}
	chance := rand.New(rand.NewPCG(o.Seed, 0))
	chunk := int64(64) << chance.IntN(5)
	return vfs.TailOptions{
		Bytes:       []int64{1, 8 * chunk, 64 * chunk, 1 << 20, 1 << 20}[chance.IntN(5)],
		ChunkBytes:  chunk,
		Interval:    []time.Duration{50 * time.Millisecond, time.Second}[chance.IntN(2)],
		BusyAppends: 1 + chance.IntN(3),
		FewLogs:     []int{1, 4, 64}[chance.IntN(3)],
	}
}
