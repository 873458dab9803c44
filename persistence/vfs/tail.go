package vfs

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync"
)

// tail has the last bytes of one file while they are not written; see Tails.
type tail struct {
	tails *Tails
	file  *cachedFile
	// origin is where the file ended when the tail began, and allocated is where its disk space ends.
	// Only the file's writer uses them.
	origin    int64
	allocated int64

	// writing is held for each change of the file. It is taken before mu.
	writing sync.Mutex
	// closesFile is set if the file was closed when the tail could not be written. writing guards it.
	closesFile bool

	// mu guards the rest. It is never held during a system call, so readers do not wait for the disk.
	mu sync.Mutex
	// chunks have the bytes between the positions from and to. Each chunk begins at a multiple of its
	// size. An empty tail has no chunks.
	chunks   []*[]byte
	from, to int64
	// sealed is set once the tail takes no more appends.
	sealed bool
	// sweeps counts those since the last append.
	sweeps int
	// sweptTo is where the tail ended at the last sweep.
	sweptTo int64
}

func (t *tail) ended() bool { return t.file.tail.Load() != t }

// allocate reports whether the bytes between two positions have disk space. It allocates ahead as
// much as the file has grown with this tail.
func (t *tail) allocate(from, to int64) bool {
	if to <= t.allocated {
		return true
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	if t.ended() {
		return false
	}
	c := t.file.fs
	to += t.tails.aheadBytes(to-t.origin, c.space.Load().State())
	allocate := func(f File) error { return allocateAhead(f, from, to) }
	if !c.hasRoomForTails() || c.space.Load().Admit(Records, to-from) != nil || t.use(allocate) != nil {
		_ = t.endLocked() // the caller's own write reports the error
		return false
	}
	t.allocated = to
	return true
}

// use calls do with the underlying file.
func (t *tail) use(do func(File) error) error {
	file, err := t.file.pinAsIs("write")
	if err != nil {
		return err
	}
	defer t.file.unpin()
	t.file.setDirty(true)
	return t.file.fs.noteReadOnly(do(file))
}

// append copies b to the end, if there is memory for it.
func (t *tail) append(b []byte, at int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweeps = 0
	if len(t.chunks) == 0 {
		t.from = at
		t.to = at
	}
	size := t.tails.opts.ChunkBytes
	needed := (at+int64(len(b))+size-1)/size - t.from/size
	missing := needed - int64(len(t.chunks))
	if t.sealed || at != t.to || needed > tailChunksMax || !t.tails.reserveChunks(missing) {
		return false
	}
	for range missing {
		t.chunks = append(t.chunks, t.tails.chunks.Get().(*[]byte))
	}
	t.to += int64(len(b))
	for n := 0; n < len(b); {
		n += copy(t.pieceAt(at+int64(n)), b[n:])
	}
	return true
}

// pieceAt returns the bytes from a position to the end of its chunk or of the tail.
func (t *tail) pieceAt(at int64) []byte {
	size := t.tails.opts.ChunkBytes
	piece := (*t.chunks[at/size-t.from/size])[at%size:]
	return piece[:min(int64(len(piece)), t.to-at)]
}

// bytesBefore returns how many of n bytes from a position on precede the tail, which may be nil.
func (t *tail) bytesBefore(at int64, n int) int {
	if t == nil {
		return n
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.bytesBeforeLocked(at, n)
}

func (t *tail) bytesBeforeLocked(at int64, n int) int {
	if len(t.chunks) == 0 {
		return n
	}
	return int(min(max(t.from-at, 0), int64(n)))
}

// readAt reads the file with its tail. Readers get copies, so written chunks are reused at once.
func (t *tail) readAt(b []byte, at int64) (int, error) {
	t.mu.Lock()
	written := t.bytesBeforeLocked(at, len(b))
	n := written
	for n < len(b) && at+int64(n) < t.to {
		n += copy(b[n:], t.pieceAt(at+int64(n)))
	}
	t.mu.Unlock()
	if written > 0 {
		if got, err := t.file.readWritten(b[:written], at); got < written {
			return got, err
		}
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// flush writes all that was appended before the call. The tail may be nil.
func (t *tail) flush() error {
	if t == nil {
		return nil
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	return t.flushLocked()
}

// flushLocked lets appends go on during the write. After a failure the tail takes no more.
func (t *tail) flushLocked() error {
	pieces, from, to := t.unwritten()
	if len(pieces) == 0 {
		return nil
	}
	err := t.use(func(f File) error {
		_, err := f.WriteVec(pieces, from)
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !t.file.isUnlinked() {
		t.seal()
		return err
	}
	t.dropBelow(to)
	return nil
}

// unwritten returns the tail's bytes and their positions.
func (t *tail) unwritten() (pieces [][]byte, from, to int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	pieces = make([][]byte, len(t.chunks))
	at := t.from
	for i := range pieces {
		pieces[i] = t.pieceAt(at)
		at += int64(len(pieces[i]))
	}
	return pieces, t.from, t.to
}

// dropBelow frees the bytes below a position.
func (t *tail) dropBelow(at int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := len(t.chunks)
	if size := t.tails.opts.ChunkBytes; at < t.to {
		n = int(at/size - t.from/size)
	}
	t.tails.releaseChunks(t.chunks[:n])
	t.chunks = slices.Delete(t.chunks, 0, n)
	t.from = at
}

func (t *tail) seal() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sealed = true
}

// end writes the tail, which may be nil, and takes it from its file.
func (t *tail) end() error {
	if t == nil {
		return nil
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	return t.endLocked()
}

func (t *tail) endLocked() error {
	if t.ended() {
		return nil
	}
	t.seal()
	if err := t.flushLocked(); err != nil {
		return err
	}
	// Nothing is written meanwhile: writers wait for the lock while the file has this tail.
	_ = t.use(freeAhead) // otherwise later appends use the space
	t.file.tail.Store(nil)
	if t.closesFile {
		return t.file.closeNow()
	}
	return nil
}

// closeFile ends the tail and closes its file. After a failure, a later end does both.
func (t *tail) closeFile() error {
	t.writing.Lock()
	defer t.writing.Unlock()
	if t.ended() {
		return t.file.closeNow()
	}
	t.closesFile = true
	return t.endLocked()
}

// sweep ends a tail that is idle or has failed, and writes one that has old bytes.
func (t *tail) sweep() {
	t.mu.Lock()
	over, old := t.sealed || t.sweeps > 0, t.from < t.sweptTo
	if t.tails.AreHeld() {
		over, old = t.sealed || t.sweeps >= heldSweeps, false
	}
	t.sweeps++
	t.sweptTo = t.to
	t.mu.Unlock()
	switch {
	case over || !t.file.fs.hasRoomForTails():
		_ = t.end()
	case old:
		_ = t.flush()
	}
}
