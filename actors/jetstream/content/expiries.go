package content

import (
	"cmp"
	"container/heap"
	"encoding/binary"
	"slices"
)

// expiry is a message with a time to live.
type expiry struct {
	at       int64 // milliseconds
	sequence uint64
}

func (e expiry) compare(other expiry) int {
	if e.at != other.at {
		return cmp.Compare(e.at, other.at)
	}
	return cmp.Compare(e.sequence, other.sequence)
}

// expiries is a queue by time that takes two to eight bytes for a message. It is a heap of sorted
// runs. A new expiry is a run of its own, until there are enough of them to be packed into one.
type expiries struct {
	runs runHeap
	// count is the number of expiries in all runs, and packedBytes the sum of their bytes.
	count, packedBytes int
	// unpacked is how many were added since the last packing.
	unpacked int
}

// expiryRun is a list of expiries, ascending.
type expiryRun struct {
	first expiry
	// rest has two varints for each further one: the differences to the time and to the sequence of
	// the one before.
	rest []byte
	// bytes is the memory of rest, which stays until the run ends.
	bytes int
}

const (
	// runLength is how many expiries are packed at a time.
	runLength = 2048
	// runBytes is the size of an expiryRun.
	runBytes = 48
)

func (q *expiries) bytes() int { return q.packedBytes + len(q.runs)*runBytes }

// first returns the earliest expiry.
func (q *expiries) first() (expiry, bool) {
	if len(q.runs) == 0 {
		return expiry{}, false
	}
	return q.runs[0].first, true
}

func (q *expiries) push(e expiry) {
	q.runs = append(q.runs, expiryRun{first: e})
	heap.Fix(&q.runs, len(q.runs)-1)
	q.count++
	q.unpacked++
	if q.unpacked < runLength {
		return
	}
	singles := make([]expiry, 0, runLength)
	q.runs = slices.DeleteFunc(q.runs, func(r expiryRun) bool {
		if r.bytes == 0 {
			singles = append(singles, r.first)
		}
		return r.bytes == 0
	})
	q.pack(singles)
	q.unpacked = 0
	heap.Init(&q.runs)
}

// pack appends a run, and leaves the order of the heap to the caller.
func (q *expiries) pack(all []expiry) {
	if len(all) == 0 {
		return
	}
	slices.SortFunc(all, expiry.compare)
	rest := make([]byte, 0, 2*(len(all)-1))
	for i, e := range all[1:] {
		rest = binary.AppendUvarint(rest, uint64(e.at-all[i].at))
		rest = binary.AppendVarint(rest, int64(e.sequence-all[i].sequence))
	}
	q.runs = append(q.runs, expiryRun{all[0], rest, cap(rest)})
	q.packedBytes += cap(rest)
}

// dropFirst removes the earliest expiry, which must exist.
func (q *expiries) dropFirst() {
	q.count--
	if q.runs[0].advance() {
		heap.Fix(&q.runs, 0)
		return
	}
	q.packedBytes -= q.runs[0].bytes
	heap.Pop(&q.runs)
}

// advance drops the first expiry of a run, and reports whether there is another.
func (r *expiryRun) advance() bool {
	if len(r.rest) == 0 {
		return false
	}
	later, n := binary.Uvarint(r.rest)
	distance, m := binary.Varint(r.rest[n:])
	r.first = expiry{r.first.at + int64(later), r.first.sequence + uint64(distance)}
	r.rest = r.rest[n+m:]
	return true
}

// rewrite keeps the expiries for which keep is true. keep may change their times.
func (q *expiries) rewrite(keep func(*expiry) bool) {
	old := q.runs
	*q = expiries{}
	var kept []expiry
	for i := range old {
		for more := true; more; more = old[i].advance() {
			kept = append(kept, old[i].first)
			if keep(&kept[len(kept)-1]) {
				q.count++
			} else {
				kept = kept[:len(kept)-1]
			}
		}
		old[i] = expiryRun{}
		if len(kept) >= runLength {
			q.pack(kept)
			kept = kept[:0]
		}
	}
	q.pack(kept)
	heap.Init(&q.runs)
}

// runHeap has the run with the earliest expiry at its front.
type runHeap []expiryRun

func (h runHeap) Len() int           { return len(h) }
func (h runHeap) Less(i, j int) bool { return h[i].first.compare(h[j].first) < 0 }
func (h runHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(x any)        { *h = append(*h, x.(expiryRun)) }

// Pop implements heap.Interface. It returns nothing, which saves an allocation.
func (h *runHeap) Pop() any {
	*h = slices.Delete(*h, len(*h)-1, len(*h))
	return nil
}
