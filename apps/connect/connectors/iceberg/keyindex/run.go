package keyindex

import (
	"errors"
	"math"
	"os"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// pageEntries is the most that a look-up reads at once.
	pageEntries = 256
	// A run has a bucket for this many entries, up to runBucketsMax.
	bucketEntries = 32
	runBucketsMax = 1 << 17
)

// run is a file of entries in the order of a source.
type run struct {
	file *os.File
	// starts has the position of each bucket's first entry, and then the number of entries.
	starts []uint32
}

func (r *run) count() int64 { return int64(r.starts[len(r.starts)-1]) }

// read returns as many of the entries in a range as fit the buffer.
func (r *run) read(buffer []byte, from, to int64) ([]byte, error) {
	buffer = buffer[:min(int64(len(buffer)), (to-from)*entryBytes)]
	_, err := r.file.ReadAt(buffer, from*entryBytes)
	return buffer, err
}

// find needs one read up to about 30 million entries, and one more for each doubling.
func (r *run) find(h hash, page []byte, visit func(entry) bool) error {
	bucket := h.bucket(len(r.starts) - 1)
	from, end := int64(r.starts[bucket]), int64(r.starts[bucket+1])
	for to := end; to-from > pageEntries; {
		middle := (from + to) / 2
		switch b, err := r.read(page, middle, middle+1); {
		case err != nil:
			return err
		case decodeEntry(b).key().less(h):
			from = middle + 1
		default:
			to = middle
		}
	}
	for ; from < end; from += pageEntries {
		b, err := r.read(page, from, end)
		if err != nil {
			return err
		}
		for ; len(b) > 0; b = b[entryBytes:] {
			if e := decodeEntry(b); !e.key().less(h) && (e.key() != h || !visit(e)) {
				return nil
			}
		}
	}
	return nil
}

func (r *run) sorted(buffer []byte) source {
	var at int64
	return func() ([]byte, error) {
		b, err := r.read(buffer, at, r.count())
		at += int64(len(b) / entryBytes)
		return b, err
	}
}

// runWriter keeps its first error for finish. Until then, run.starts has the sizes of buckets.
type runWriter struct {
	run    *run
	buffer []byte
	err    error
}

func newRunWriter(directories connect.Directories, entriesMax int64, buffer []byte) (*runWriter, error) {
	if entriesMax > math.MaxUint32 {
		return nil, errors.New("it has over four billion entries")
	}
	file, err := openScratch(directories)
	starts := make([]uint32, min(entriesMax/bucketEntries+2, runBucketsMax))
	return &runWriter{run: &run{file, starts}, buffer: buffer[:0]}, err
}

func (w *runWriter) add(e entry) {
	w.run.starts[e.key().bucket(len(w.run.starts)-1)+1]++
	w.buffer = e.appendTo(w.buffer)
	if len(w.buffer) == cap(w.buffer) {
		w.flush()
	}
}

func (w *runWriter) flush() {
	if w.err == nil {
		_, w.err = w.run.file.Write(w.buffer)
	}
	w.buffer = w.buffer[:0]
}

// finish syncs the file. Otherwise a failed write could pass unseen, and look-ups miss their keys.
func (w *runWriter) finish() error {
	w.flush()
	for i := 1; i < len(w.run.starts); i++ {
		w.run.starts[i] += w.run.starts[i-1]
	}
	if w.err != nil {
		return w.err
	}
	return w.run.file.Sync()
}
