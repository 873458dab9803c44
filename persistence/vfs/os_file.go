package vfs

import (
	"io"
	"io/fs"
	"os"
	"syscall"
)

// piecesMax is IOV_MAX, the limit of pieces in one pwritev.
const piecesMax = 1024

type osFile struct {
	f      *os.File
	raw    syscall.RawConn
	path   string
	stalls *stalls
}

func (f *osFile) Path() string { return f.path }

func (f *osFile) Close() error { return f.f.Close() }

func (f *osFile) ReadAt(b []byte, at int64) (int, error) {
	defer f.stalls.beginOther().end()
	n, err := f.f.ReadAt(b, at)
	if err == io.EOF { // unwrapped, because callers of io.ReaderAt compare it
		return n, err
	}
	return n, withSentinel(err)
}

func (f *osFile) WriteAt(b []byte, at int64) (int, error) {
	defer f.stalls.beginWrite().end()
	n, err := f.f.WriteAt(b, at)
	return n, withSentinel(err)
}

func (f *osFile) WriteVec(pieces [][]byte, at int64) (int, error) {
	defer f.stalls.beginWrite().end()
	written := 0
	for len(pieces) > 0 {
		n, err := f.pwritev(pieces[:min(len(pieces), piecesMax)], at+int64(written))
		written += n
		if err != nil {
			return written, f.wrapError("pwritev", err)
		}
		if n == 0 && !allEmpty(pieces) {
			return written, f.wrapError("pwritev", io.ErrShortWrite)
		}
		pieces = skipBytes(pieces, n)
	}
	return written, nil
}

// skipBytes returns what is left of the pieces after n bytes. It does not change the caller's
// slice.
func skipBytes(pieces [][]byte, n int) [][]byte {
	for len(pieces) > 0 && n >= len(pieces[0]) {
		n -= len(pieces[0])
		pieces = pieces[1:]
	}
	if n == 0 || len(pieces) == 0 {
		return pieces
	}
	rest := append([][]byte(nil), pieces...)
	rest[0] = rest[0][n:]
	return rest
}

// allEmpty reports whether the next system call has nothing to write.
func allEmpty(pieces [][]byte) bool {
	for _, p := range pieces[:min(len(pieces), piecesMax)] {
		if len(p) > 0 {
			return false
		}
	}
	return true
}

func (f *osFile) pwritev(pieces [][]byte, at int64) (n int, err error) {
	e := f.raw.Control(func(fd uintptr) {
		n, err = retryInterrupted(func() (int, error) { return pwritev(fd, pieces, at) })
	})
	if e != nil {
		return 0, e
	}
	return max(n, 0), err
}

func (f *osFile) Truncate(size int64) error {
	defer f.stalls.beginOther().end()
	return withSentinel(f.f.Truncate(size))
}

func (f *osFile) Size() (int64, error) {
	info, err := f.f.Stat()
	if err != nil {
		return 0, withSentinel(err)
	}
	return info.Size(), nil
}

// Sync makes the contents and the size durable, but not the timestamps.
func (f *osFile) Sync() error {
	defer f.stalls.beginOther().end()
	var err error
	e := f.raw.Control(func(fd uintptr) {
		_, err = retryInterrupted(func() (int, error) { return 0, dataSync(fd) })
	})
	if err == nil {
		err = e
	}
	return f.wrapError("fdatasync", err)
}

// Fd implements Sender. The descriptor cannot be closed while use runs.
func (f *osFile) Fd(use func(fd uintptr) error) error {
	var err error
	e := f.raw.Control(func(fd uintptr) { err = use(fd) })
	if e != nil {
		return f.wrapError("sendfile", e)
	}
	return err
}

// DropPageCache lets the system drop these bytes of a file from the page cache. They should be
// synced: unsynced bytes stay, and are written back sooner. It is only a hint, so it ignores errors
// and does nothing for files that the system does not know.
func DropPageCache(f File, from, to int64) {
	if s, _ := Sendable(f, from, 0); s != nil {
		_ = s.Fd(func(fd uintptr) error { return dropCached(fd, from, to-from) })
	}
}

func (f *osFile) wrapError(op string, err error) error {
	if err == nil {
		return nil
	}
	return withSentinel(&fs.PathError{Op: op, Path: f.f.Name(), Err: err})
}

// retryInterrupted repeats a system call that a signal has interrupted before it did anything.
func retryInterrupted(call func() (int, error)) (int, error) {
	for {
		n, err := call()
		if err != syscall.EINTR {
			return n, err
		}
	}
}
