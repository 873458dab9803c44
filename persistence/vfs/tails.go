package vfs

import (
	"cmp"
	"io"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// TailOptions bound the tails of a file system. Zero values stand for the defaults.
type TailOptions struct {
	// Bytes is the memory of all tails. With 0 there are none.
	Bytes int64
	// ChunkBytes is the unit of that memory; 16 KiB by default.
	ChunkBytes int64
	// Interval is the time between two calls of Sweep; 1 s by default.
	Interval time.Duration
	// BusyAppends is how many small appends within an Interval give a file a tail; 8 by default.
	// Fewer would not pay for the system calls that begin and end it.
	BusyAppends int
	// FewLogs is the most logs in use whose dirty pages are left to the kernel; 64 by default.
	FewLogs int
}

// Sizes in chunks.
const (
	// appendChunksMax is the largest append that is worth a copy.
	appendChunksMax = 4
	// tailChunksMax is the largest tail.
	tailChunksMax = 64
	// aheadChunksMin and aheadChunksMax bound the disk space that is allocated ahead of a tail.
	aheadChunksMin = 8
	aheadChunksMax = 64
	// heldChunksMin is the memory for each log below which writes cannot keep held tails within it.
	heldChunksMin = 2
)

const (
	// aheadShare divides the free disk space, for what all tails may allocate ahead.
	aheadShare = 16
	// heldSweeps is how many sweeps a held tail outlasts without an append. Ending it costs the disk
	// an operation.
	heldSweeps = 120
)

// Tails keeps the latest small appends to busy files in memory, and writes them in large pieces.
//
// Users of the file system cannot see the difference. Reads include a file's tail, and any other
// use of the file's contents, by handle, path or descriptor, writes the tail first. But a tail dies
// with the process, and other processes do not see it.
//
// A tail's disk space is allocated in advance, so a full disk does not keep it from being written.
// If the write fails anyway, the tail stays readable, and those other uses fail until it succeeds.
//
// The kernel writes the dirty pages of all files in one burst, which stops a small disk for seconds
// if there are thousands. So while many logs are in use, tails are held: every small append goes
// into one, and stays there until its file is written back or synced.
//
// Tails is safe for concurrent use. A nil Tails has no tails.
type Tails struct {
	opts TailOptions
	// used is the size of the chunks that tails have.
	used   atomic.Int64
	chunks sync.Pool
	// logs is the number of logs in use.
	logs atomic.Int64

	mu sync.Mutex
	// all is in the order in which the tails began. Sweep removes those that have ended.
	all []*tail
}

// KeepTails lets the files of a Cached have tails. It returns nil for any other file system. The
// caller must call Sweep after each Interval while there are Any.
func KeepTails(files FS, o TailOptions) *Tails {
	c, ok := files.(*cachedFS)
	if !ok || o.Bytes <= 0 {
		return nil
	}
	o.ChunkBytes = cmp.Or(o.ChunkBytes, 16<<10)
	o.Interval = cmp.Or(o.Interval, time.Second)
	o.BusyAppends = cmp.Or(o.BusyAppends, 8)
	o.FewLogs = cmp.Or(o.FewLogs, 64)
	s := &Tails{opts: o}
	s.chunks.New = func() any { return new(make([]byte, o.ChunkBytes)) }
	c.tails.Store(s)
	return s
}

// Interval returns the time between two sweeps.
func (s *Tails) Interval() time.Duration { return s.opts.Interval }

// SetLogsInUse takes the number of logs that have had small appends of late.
func (s *Tails) SetLogsInUse(n int) {
	if s != nil {
		s.logs.Store(int64(n))
	}
}

// AreHeld reports whether many logs are in use.
func (s *Tails) AreHeld() bool { return s != nil && s.logs.Load() > int64(s.opts.FewLogs) }

// NeedRoom reports whether held tails should be written back before their memory runs out.
func (s *Tails) NeedRoom() bool {
	if !s.AreHeld() {
		return false
	}
	return s.used.Load() > s.opts.Bytes*3/4 && s.logs.Load()*heldChunksMin*s.opts.ChunkBytes <= s.opts.Bytes
}

// aheadBytes returns how much disk space a tail allocates ahead whose file has grown so much.
func (s *Tails) aheadBytes(grown int64, disk SpaceState) int64 {
	if disk.Total > 0 {
		grown = min(grown, disk.Free/aheadShare/max(s.logs.Load(), 1))
	}
	return min(max(grown, aheadChunksMin*s.opts.ChunkBytes), aheadChunksMax*s.opts.ChunkBytes)
}

// Any reports whether a sweep has anything to do.
func (s *Tails) Any() bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.all) > 0
}

// Sweep writes the bytes that the previous sweep has seen already, and ends the tails that have had
// no append since then. Held tails are spared. The next use of a file reports an error that
// persists.
func (s *Tails) Sweep() {
	s.mu.Lock()
	all := slices.Clone(s.all)
	s.mu.Unlock()
	for _, t := range all {
		t.sweep()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, (*tail).ended)
}

// reserveChunks counts n more chunks, unless that exceeds the limit.
func (s *Tails) reserveChunks(n int64) bool {
	if s.used.Add(n*s.opts.ChunkBytes) > s.opts.Bytes {
		s.used.Add(-n * s.opts.ChunkBytes)
		return false
	}
	return true
}

func (s *Tails) releaseChunks(chunks []*[]byte) {
	for _, chunk := range chunks {
		s.chunks.Put(chunk)
	}
	s.used.Add(-int64(len(chunks)) * s.opts.ChunkBytes)
}

func (s *Tails) beginTail(f *cachedFile, at int64) *tail {
	t := &tail{tails: s, file: f, origin: at, allocated: at}
	f.tail.Store(t)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, t)
	return t
}

// TailWriter appends to the tails of files, one file at a time. The zero value is ready for use.
type TailWriter struct {
	// appends counts the small appends without a tail since a time.
	appends int
	since   time.Time
}

// Append copies b to the tail of a file that ends at a position. If it returns false, the caller
// must write b itself. The file must not be written through any handle that was opened earlier.
func (w *TailWriter) Append(file File, b []byte, at int64, now time.Time) bool {
	f := asCached(file)
	if f == nil {
		return false
	}
	s := f.fs.tails.Load()
	if s == nil || int64(len(b)) > appendChunksMax*s.opts.ChunkBytes {
		return false
	}
	t := f.tail.Load()
	if t == nil {
		if !w.countAppend(s, now) || !f.fs.hasRoomForTails() {
			return false
		}
		t = s.beginTail(f, at)
	}
	return t.allocate(at, at+int64(len(b))) && t.append(b, at)
}

// countAppend reports whether an append should begin a tail. Only one in an Interval does, since
// the file may be unable to have any.
func (w *TailWriter) countAppend(s *Tails, now time.Time) bool {
	if now.Sub(w.since).Abs() > s.opts.Interval {
		*w = TailWriter{since: now}
	}
	w.appends++
	if s.AreHeld() {
		return w.appends == 1
	}
	return w.appends == s.opts.BusyAppends
}

// End writes the tail of a file, and frees its memory and its spare disk space.
func (w *TailWriter) End(file File) error {
	*w = TailWriter{}
	if f := asCached(file); f != nil {
		return f.tail.Load().end()
	}
	return nil
}

// hasRoomForTails reports whether the disk can spare the space that tails allocate ahead.
func (c *cachedFS) hasRoomForTails() bool {
	s := c.space.Load().State()
	return s.Total == 0 || s.Free >= 2*s.Reserve+aheadChunksMax*c.tails.Load().opts.ChunkBytes
}

// tailAt returns the tail of the file at a path; nil if it has none.
func (c *cachedFS) tailAt(path string) *tail {
	c.mu.Lock()
	defer c.mu.Unlock()
	for f, _ := c.byPath.Get(path); f != nil; f = f.sibling {
		if t := f.tail.Load(); t != nil {
			return t
		}
	}
	return nil
}

// Stat implements FS.
func (c *cachedFS) Stat(path string) (fs.FileInfo, error) {
	if err := c.tailAt(path).flush(); err != nil {
		return nil, err
	}
	return c.FS.Stat(path)
}

// Sendable returns how many of n bytes from a position on can be sent by descriptor without writing
// a tail, and the Sender for them. The others must be read.
func Sendable(file io.ReaderAt, at int64, n int) (Sender, int) {
	switch f := file.(type) {
	case cachedSender:
		return writtenPart(f), f.tail.Load().bytesBefore(at, n)
	case Sender:
		return f, n
	}
	return nil, 0
}
