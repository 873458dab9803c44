// Package keyindex finds the rows of a table by their keys, in bounded memory. It is a cache that
// is rebuilt from the table, so nothing in it is durable.
//
// It is a small log-structured merge tree over hashes of the keys. A hash has 127 bits and a random
// seed: the chance of any collision among a billion keys is below 1 in 10^20.
package keyindex

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"math/bits"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	defaultMemoryBytes = 24 << 20
	// memoryPerEntry covers an entry of the memtable with its links, and a share of the filter.
	memoryPerEntry = 32 + 8*filterWordsPerEntry
	// growth is the least ratio between the sizes of two runs.
	growth = 4
	// noFile is that of a tombstone.
	noFile = math.MaxUint32
)

// Place is a row of a data file.
type Place struct {
	// File is a result of NewFile.
	File, Row uint32
}

// Options are those of an Index.
type Options struct {
	// Directories are tried for scratch files after TMPDIR, and before the system's default.
	Directories connect.Directories
	// MemoryBytes is the size up to which the index grows before it uses files. 0 is 24 MiB.
	MemoryBytes int
}

// Index maps a key to its places, of which a table can have several. It is for one goroutine.
// After an error it can only be closed.
type Index struct {
	directories connect.Directories
	seeds       [2]maphash.Seed
	recent      memtable
	// capacity is the number of recent entries that are written as a run.
	capacity int
	// runs are ordered from the newest.
	runs []*run
	// filter has all keys with a place in a run.
	filter filter
	files  uint32
	// dropped has a bit for each file.
	dropped []uint64
	page    [pageEntries * entryBytes]byte
	// buffers are reused by all merges.
	buffers [][]byte
}

// New returns an empty index.
func New(o Options) *Index {
	entries := min(max(cmp.Or(o.MemoryBytes, defaultMemoryBytes)/memoryPerEntry, bucketsMin), 1<<30)
	x := &Index{directories: o.Directories, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		capacity: 1 << (bits.Len(uint(entries)) - 1)}
	x.recent.resize(bucketsMin)
	return x
}

// NewFile returns a number for a data file. A file that is added again needs a new one.
func (x *Index) NewFile() uint32 {
	x.files++
	return x.files
}

// DropFile forgets all places in a file. Later merges free their room.
func (x *Index) DropFile(file uint32) {
	for int(file/64) >= len(x.dropped) {
		x.dropped = append(x.dropped, 0)
	}
	x.dropped[file/64] |= 1 << (file % 64)
}

func (x *Index) isLive(p Place) bool {
	if int(p.File/64) >= len(x.dropped) {
		return p.File != noFile
	}
	return x.dropped[p.File/64]&(1<<(p.File%64)) == 0
}

func (x *Index) hashOf(key []byte) hash {
	return hash{maphash.Bytes(x.seeds[0], key), maphash.Bytes(x.seeds[1], key) &^ replacesBit}
}

// Add gives a key one more place. It needs no look-up, and so suits the loading of a table.
func (x *Index) Add(key []byte, p Place) error { return x.insert(entry{x.hashOf(key), p}) }

// Get appends the places of a key to found, from the newest.
func (x *Index) Get(key []byte, found []Place) ([]Place, error) { return x.find(x.hashOf(key), found) }

// Swap makes p the only place of a key, and appends the earlier ones to old.
func (x *Index) Swap(key []byte, p Place, old []Place) ([]Place, error) {
	h := x.hashOf(key)
	all, err := x.find(h, old)
	if err != nil || (p.File == noFile && len(all) == len(old)) {
		return all, err
	}
	e := entry{hash{h.high, h.low | replacesBit}, p}
	if x.recent.overwrite(e) {
		return all, nil
	}
	return all, x.insert(e)
}

// Delete removes a key, and appends its places to old.
func (x *Index) Delete(key []byte, old []Place) ([]Place, error) {
	return x.Swap(key, Place{File: noFile}, old)
}

func (x *Index) find(h hash, found []Place) ([]Place, error) {
	isComplete := false
	visit := func(e entry) bool {
		if x.isLive(e.place) {
			found = append(found, e.place)
		}
		isComplete = e.replaces()
		return !isComplete
	}
	x.recent.find(h, visit)
	if isComplete || len(x.runs) == 0 || !x.filter.mayHave(h) {
		return found, nil
	}
	for i := 0; i < len(x.runs) && !isComplete; i++ {
		if err := x.runs[i].find(h, x.page[:], visit); err != nil {
			return nil, fmt.Errorf("the index of keys cannot be read: %w", err)
		}
	}
	return found, nil
}

func (x *Index) insert(e entry) error {
	if len(x.recent.entries) == x.capacity {
		if err := x.spill(); err != nil {
			return fmt.Errorf("the index of keys cannot be written: %w: "+
				"set the worker's TMPDIR to a directory with free space", err)
		}
	}
	x.recent.add(e)
	return nil
}

// spill merges the memtable and the runs of a similar size into a new run.
func (x *Index) spill() error {
	sources, count := []source{x.recent.sorted()}, int64(len(x.recent.entries))
	n := 0
	for ; n < len(x.runs) && x.runs[n].count() <= growth*count; n++ {
		sources = append(sources, x.runs[n].sorted(x.buffer(n+1)))
		count += x.runs[n].count()
	}
	w, err := newRunWriter(x.directories, count, x.buffer(0))
	if err != nil {
		return err
	}
	if x.filter == nil {
		x.filter = make(filter, x.capacity*filterWordsPerEntry)
	}
	isOldest := n == len(x.runs)
	if isOldest {
		clear(x.filter)
	}
	err = merge(sources, func(e entry) {
		switch {
		case x.isLive(e.place):
			x.filter.add(e.key())
			w.add(e)
		case e.replaces() && !isOldest:
			w.add(e)
		}
	})
	if err := cmp.Or(err, w.finish()); err != nil {
		return errors.Join(err, w.run.file.Close())
	}
	err = closeRuns(x.runs[:n])
	x.runs = slices.Replace(x.runs, 0, n, w.run)
	x.recent.reset()
	return err
}

func (x *Index) buffer(i int) []byte {
	for len(x.buffers) <= i {
		x.buffers = append(x.buffers, make([]byte, 4096*entryBytes))
	}
	return x.buffers[i]
}

// Close frees memory and files.
func (x *Index) Close() error {
	err := closeRuns(x.runs)
	*x = Index{}
	return err
}

func closeRuns(runs []*run) (err error) {
	for _, r := range runs {
		err = errors.Join(err, r.file.Close())
	}
	return err
}
