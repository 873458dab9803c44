package vfs

import (
	"errors"
	"io/fs"
	"sync/atomic"
)

// BallastFile is the file in the root that holds space for a full disk. It has no content. On Linux
// its blocks lie beyond its length, so copies and archives of the directory do not grow.
const BallastFile = "reserve"

// ballast is space that no other program can take. It is never synced: a start allocates what is
// missing. An error only leaves it smaller, and the next measurement tries again.
type ballast struct {
	disk FS
	// held is the number of allocated bytes.
	held atomic.Int64
	// known is set once held was read from the file.
	known bool
	// unsupported is set if the file system cannot allocate.
	unsupported bool
}

// restore brings the ballast to its size as far as the free space allows, and returns by how much
// it has grown. It leaves some space free, so that not every small write has to fail first.
func (b *ballast) restore(l *limits, free int64) (grown int64) {
	spare := max(free-l.ballast/4, 0) / pageSize * pageSize
	if b.unsupported || (b.known && (b.held.Load() >= l.ballast || spare == 0)) {
		return 0
	}
	f, err := b.disk.Open(BallastFile)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = b.disk.Create(BallastFile)
	}
	if err != nil {
		return 0
	}
	defer f.Close()
	before := heldBytes(f)
	size := min(before+spare, l.ballast)
	// A release has given the file a length. It loses that once its space is easy to get back.
	// File systems count their own blocks too, so only a far larger file is from another setting.
	if before > 2*size || (0 < before && before < size && free > l.reserve) {
		err = f.Truncate(0)
	}
	if err == nil && size > 0 {
		err = hold(f, size)
	}
	after := heldBytes(f)
	b.known = true
	b.held.Store(min(after, size))
	b.unsupported = errors.Is(err, errors.ErrUnsupported) || (err == nil && after < size/2)
	return after - before
}

// release gives up n bytes and a margin, and calls use at once. It reports false if that would
// leave less than kept.
func (b *ballast) release(n, margin, kept int64, use func()) bool {
	held := b.held.Load()
	spare := held - kept - n
	if spare <= 0 {
		return false
	}
	f, err := b.disk.Open(BallastFile)
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			b.held.Store(0)
		}
		return false
	}
	defer f.Close()
	rest := (held - n - min(margin, spare)) / pageSize * pageSize
	// Only a file that becomes shorter loses blocks.
	if f.Truncate(held) != nil || f.Truncate(rest) != nil {
		return false
	}
	b.held.Store(rest)
	use()
	return true
}

// hold allocates the first bytes of a file.
func hold(f File, size int64) error {
	if s, ok := f.(Sender); ok {
		return s.Fd(func(fd uintptr) error { return allocateBeyondEnd(fd, 0, size) })
	}
	return Allocate(f, size)
}

// heldBytes returns the space of a file; 0 if it is unknown.
func heldBytes(f File) (n int64) {
	s, ok := f.(Sender)
	if !ok {
		n, _ = f.Size()
		return n
	}
	_ = s.Fd(func(fd uintptr) (err error) {
		n, err = allocatedBytes(fd)
		return err
	})
	return n
}
