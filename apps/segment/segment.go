// Package segment reads the files of a stopped data directory as they are. It changes nothing, not
// even what recovery would repair. It shows the batches and reports corrupt bytes.
package segment

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Partition is one partition's directory with its segments in order.
type Partition struct {
	Topic    string // the topic's id
	Index    string
	Segments []Segment
	// The offsets from start up to synced were durable in the files; zero without a journal.
	start, synced int64
}

// Name returns "topic-id/0".
func (p Partition) Name() string { return p.Topic + "/" + p.Index }

// Segment is a file of batches.
type Segment struct {
	Path   string `json:"path"`
	Base   int64  `json:"base_offset"`
	Size   int64  `json:"bytes"`
	Active bool   `json:"active"` // the partition's last one

	journal *continuation // nil if the journal has nothing of the partition
}

// ListPartitions returns the partitions in a data directory.
func ListPartitions(files vfs.FS) ([]Partition, error) {
	topics, err := list(files, "topics")
	if err != nil {
		return nil, err
	}
	var all []Partition
	for _, t := range topics {
		indexes, err := list(files, path.Join("topics", t))
		if err != nil {
			return nil, err
		}
		for _, i := range indexes {
			p := Partition{Topic: t, Index: i}
			p.Segments, err = ListSegments(files, path.Join("topics", t, i))
			if err != nil {
				return nil, err
			}
			all = append(all, p)
		}
	}
	return all, nil
}

// list returns a directory's entries, none if the directory does not exist.
func list(files vfs.FS, folder string) ([]string, error) {
	if _, err := files.Stat(folder); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return files.List(folder)
}

// ListSegments returns the segments in a directory in order, none if the directory does not exist.
func ListSegments(files vfs.FS, folder string) ([]Segment, error) {
	names, err := list(files, folder)
	if err != nil {
		return nil, err
	}
	var all []Segment
	for _, name := range names {
		stem, isLog := strings.CutSuffix(name, ".log")
		base, err := strconv.ParseInt(stem, 10, 64)
		if !isLog || err != nil {
			continue
		}
		s := Segment{Path: path.Join(folder, name), Base: base}
		info, err := files.Stat(s.Path)
		if err != nil {
			return nil, err
		}
		s.Size = info.Size()
		all = append(all, s)
	}
	if len(all) > 0 {
		all[len(all)-1].Active = true
	}
	return all, nil
}

// Corruption is a place in a segment without the batch that belongs there.
type Corruption struct {
	At  int64  // position in the file
	Why string // the reason, a sentence

	lost bool // the journal proves that records are missing
}

// Error returns the place and the reason.
func (f *Corruption) Error() string { return fmt.Sprintf("byte %d: %s", f.At, f.Why) }

// Walk calls each with every batch of a segment in order. It checks each batch in full, and stops
// with a *Corruption at the first place without a valid batch, or with one that does not belong
// there. The batch is valid during the call. The batches that only an attached journal has follow
// those of the file, even of a corrupt one.
func (s Segment) Walk(files vfs.FS, each func(at int64, b record.Batch) error) error {
	if s.Size == 0 && s.journal != nil { // the file may not exist
		return s.journal.walk(s.Base, 0, each)
	}
	file, err := files.Open(s.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	w := walk{file: file, next: s.Base, epoch: -1, size: s.Size}
	if s.journal == nil {
		return w.until(math.MaxInt64, each)
	}
	err = w.until(s.journal.cut, each)
	if _, corrupt := errors.AsType[*Corruption](err); err != nil && !corrupt {
		return err
	}
	return cmp.Or(s.journal.walk(w.next, w.at, each), err)
}

// until calls each with the file's batches below an offset.
func (w *walk) until(cut int64, each func(at int64, b record.Batch) error) error {
	for w.at < w.size && w.next < cut {
		b, err := w.batch()
		if err != nil || b.NextOffset() > cut {
			return err
		}
		if err := each(w.at, b); err != nil {
			return err
		}
		w.at += int64(len(b))
		w.next = b.NextOffset()
		w.epoch = b.LeaderEpoch()
	}
	return nil
}

type walk struct {
	file  io.ReaderAt
	at    int64
	size  int64
	next  int64 // the next batch begins at this offset or later
	epoch int32 // the next batch has this leader epoch or a later one
	buf   []byte
}

// batch reads the batch at the current position.
func (w *walk) batch() (record.Batch, error) {
	if w.size-w.at < record.HeaderSize {
		return nil, w.flaw("the file ends within a batch's header")
	}
	head, err := w.read(record.HeaderSize)
	if err != nil {
		return nil, err
	}
	size := int64(record.Batch(head).Size())
	if size < record.HeaderSize || size > w.size-w.at {
		return nil, w.flaw("a batch has %d bytes, and only %d are left in the file", size, w.size-w.at)
	}
	whole, err := w.read(size)
	if err != nil {
		return nil, err
	}
	b, err := record.Check(whole)
	switch {
	case err != nil:
		return nil, w.flaw("%v", err)
	case b.BaseOffset() < w.next:
		return nil, w.flaw("the batch begins at offset %d, and the one before it ends at %d", b.BaseOffset(), w.next)
	case b.LeaderEpoch() < w.epoch:
		return nil, w.flaw("the batch has leader epoch %d, and the one before it has %d", b.LeaderEpoch(), w.epoch)
	}
	return b, nil
}

func (w *walk) flaw(why string, args ...any) error {
	return &Corruption{At: w.at, Why: fmt.Sprintf(why, args...)}
}

func (w *walk) read(n int64) ([]byte, error) {
	if int64(cap(w.buf)) < n {
		w.buf = make([]byte, n)
	}
	w.buf = w.buf[:n]
	if _, err := w.file.ReadAt(w.buf, w.at); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return w.buf, nil
}
