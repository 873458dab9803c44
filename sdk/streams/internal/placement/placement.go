// Package placement notices that records with the same key are in different partitions, where a
// step needs them in one task.
//
// Any partitioner is right if all inputs of a step have used it. So a key that is not where Java
// would put it proves nothing. The same key in two partitions does. An input that follows a known
// partitioner while another does not is a suspicion, which also arises if other copies of the
// application have most of the tasks.
//
// The check also covers tables and aggregates of a topic that was written round robin, or has got
// more partitions. It can miss a few stray keys.
package placement

import (
	"fmt"
	"hash/fnv"
	"math"
	"sync"

	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

const (
	// slots is the number of keys that a Watch remembers.
	slots = 1 << 13
	// An input follows a partitioner if the chance of its keys fitting by accident is below 1 in odds.
	odds = 1e6
	// An input departs from a partitioner if at least 1 in strays of its keys does. Fewer can be the
	// exceptions of a custom partitioner that all inputs share.
	strays = 10
)

// partitioners are the defaults of common clients. Java's is the first.
var partitioners = [...]struct {
	name   string
	choose func(key []byte, partitions int32) int32
}{
	{"murmur2, as with Java and Repartition", Java},
	{"CRC-32, as with librdkafka", partitioner.CRC32},
	{"FNV-1a, as with Sarama", partitioner.FNV1a},
}

// Java returns the partition that Java's producer chooses for a key, which is not nil.
func Java(key []byte, partitions int32) int32 {
	return partitioner.Murmur2(key, partitions)
}

// Watch collects keys of the one or two inputs of a step, from all tasks of a copy. Any goroutine
// can use it.
type Watch struct {
	partitions int32
	// needsJava is true if a single key in another partition than Java's cannot be found.
	needsJava bool

	mu     sync.Mutex
	inputs []input
	// seen is nil until the first key. A key replaces another that has its slot.
	seen []sighting
	// split describes the first key that was seen in a wrong partition.
	split error
}

type input struct {
	name string
	// keys counts different keys, and misses those that each partitioner puts elsewhere.
	keys   int64
	misses [len(partitioners)]int64
}

type sighting struct {
	hash      uint64
	partition int32
	// inputs tells which have had the key in that partition.
	inputs [2]bool
}

// NewWatch returns a watch for inputs with these names. With needsJava, their keys are looked for
// where Java would put them.
func NewWatch(partitions int32, needsJava bool, names ...string) *Watch {
	w := &Watch{partitions: partitions, needsJava: needsJava}
	for _, name := range names {
		w.inputs = append(w.inputs, input{name: name})
	}
	return w
}

// Add takes a key that an input has in a partition.
func (w *Watch) Add(input int, key []byte, partition int32) {
	h := fnv.New64a()
	h.Write(key)
	hash := h.Sum64()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seen == nil {
		w.seen = make([]sighting, slots)
	}
	s, in := &w.seen[(hash^hash>>32)%slots], &w.inputs[input]
	if s.hash == hash && s.partition != partition && w.split == nil {
		other := w.inputs[len(w.inputs)-1]
		if s.inputs[0] {
			other = w.inputs[0]
		}
		w.split = fmt.Errorf("the key %.100q is in partition %d of %s and in partition %d of %s", key, s.partition, other.name, partition, in.name)
	}
	if s.hash != hash || s.partition != partition {
		*s = sighting{hash: hash, partition: partition}
	}
	if s.inputs[input] {
		return
	}
	if w.needsJava && w.split == nil && Java(key, w.partitions) != partition {
		w.split = fmt.Errorf("the key %.100q is in partition %d of %s, and a repartition looks for it in partition %d", key, partition, in.name,
			Java(key, w.partitions))
	}
	s.inputs[input] = true
	in.keys++
	for i, p := range partitioners {
		if p.choose(key, w.partitions) != partition {
			in.misses[i]++
		}
	}
}

// Err returns the evidence that records of a key are in different partitions, or nil.
func (w *Watch) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.split != nil {
		return w.split
	}
	for _, a := range w.inputs {
		for _, b := range w.inputs {
			for i, p := range partitioners {
				follows := a.misses[i] == 0 && float64(a.keys)*math.Log(float64(w.partitions)) >= math.Log(odds)
				if follows && b.misses[i] > 0 && b.misses[i]*strays >= b.keys {
					return fmt.Errorf("the partitions of %s follow %s, and those of %s do not", a.name, p.name, b.name)
				}
			}
		}
	}
	return nil
}

// Foreign reports whether any key was in another partition than Java would choose.
func (w *Watch) Foreign() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.inputs[0].misses[0]+w.inputs[len(w.inputs)-1].misses[0] > 0
}
