// Package journal is the redo log of a data directory. It makes small writes of many partitions
// durable with one sync.
//
// A journal is a ring of files of equal size, journal/<slot>. A file is overwritten in place once
// none of its rounds is needed. A round is what one Write makes durable: one run of bytes and one
// sync. Rounds have consecutive sequences from 1 on, and a file holds consecutive rounds.
//
// The format has an offset, a length and a content for each field ("." is a variable length):
//
//	file    0 8 "troupejl"   8 4 version = 1   12 4 CRC of the first 48 bytes, itself 0
//	        16 8 number   24 8 seed   32 8 sequence of its first round
//	        40 8 sequence before which all was synced   4096 . rounds, each at a multiple of 4096
//	round   0 8 seed of the file   8 8 sequence   16 4 bytes of entries   20 4 count of entries
//	        24 4 CRC of the round before it in this file (0: the first)
//	        28 4 CRC of 0..28 and of the entries   32 . entries
//	entry   0 4 bytes of batch   4 1 kind: 1 batch, 2 truncate to, 3 start at, 4 synced
//	        5 1 1 if the batch is a MinLZ block (from level 8 on), or 0   6 2 zero
//	        8 4 leader epoch   12 4 partition   16 16 topic id   32 8 offset   40 . batch
//
// All CRCs are CRC-32C and all numbers are big-endian. A round is valid if its seed, its sequence,
// the CRC of the round before and its own CRC match. So remains of an earlier use of the file are
// never valid. A round is valid as a whole or not at all.
//
// A round is written only after the sync of the round before it has succeeded. This shows the
// reader what happened before a crash:
//
//   - An invalid round with no later round is a torn tail. Its write was never acknowledged, and
//     the reader skips it. Damage to the last synced round looks the same.
//   - An invalid round with a later valid one, in its file or the next, was synced once. The reader
//     reports it as Damaged and never guesses its content.
//   - The last valid round may be in the page cache only. Its entries are MaybeUnsynced until the
//     logs themselves have been synced.
//
// A failed write or sync is never repeated. The journal abandons the file, and the next round
// begins a new one. Its header has the sequence from which the old file's rounds are void. Only a
// full disk is harmless. A file grows before a round is written, so a round either has its space or
// has not touched the disk (vfs.ErrDiskFull), and may be written later.
package journal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Options configures a journal.
type Options struct {
	FS vfs.FS
	// Dir is the folder of the journal's files.
	Dir string
	// FileBytes is the size of one file, rounded up to a multiple of 4096; at least 8192.
	FileBytes int64
	// Files is the size of the ring. More files are made only when the ring is full and a round
	// cannot go elsewhere.
	Files int
	// GrowBytes is the step in which a new file grows.
	GrowBytes int64
	// Reserve is allocated space that a round with batches must leave for rounds without.
	Reserve int64
	// NoZerosAhead keeps small rounds from writing the space after them.
	NoZerosAhead bool
	// Seed is for the files' seeds. It must differ at every start.
	Seed uint64
}

// Journal is an open journal. Only one goroutine at a time may use it.
type Journal struct {
	opts Options
	rand *rand.Rand

	// live are the files with rounds that may be needed, oldest first. The last one takes new
	// rounds if writable is set.
	live []*file
	// free are files without needed rounds.
	free []*file
	// slot is the highest slot that exists.
	slot uint64
	// fileNumber is the number of the newest file.
	fileNumber uint64
	// nextRound is the sequence of the next round.
	nextRound uint64
	// writable is set while the newest live file may take rounds.
	writable bool
	// unsyncedFrom is the first round that was found after a crash and may never have been synced;
	// 0 if there is none.
	unsyncedFrom uint64
	// dirUnsynced is set when the directory entry of a new file is not synced.
	dirUnsynced bool

	// headers and pieces are reused for every round: the encoded headers, and what is written.
	headers []byte
	pieces  [][]byte
	// blocks has the compressed batches of the last Pack.
	blocks []byte
}

// initialFilesMax limits the empty files that a new journal begins with.
const initialFilesMax = 4

// uncachedBytes is the size from which a round bypasses the page cache.
const uncachedBytes = 256 << 10

// A sync of space that was allocated but never written also updates the file system's metadata,
// which makes it half again as slow. So a round of up to smallRoundBytes that reaches such space is
// followed by zeros, up to writeAheadBytes. Then about one of 256 rounds pays for all.
const (
	smallRoundBytes = 2 * pageSize
	writeAheadBytes = 1 << 20
)

var zeros [1 << 16]byte

// file is one file of the ring.
type file struct {
	header
	f    vfs.File
	path string
	// allocated is the size up to which the file has its space on disk.
	allocated int64
	// written is the size up to which this process has written the file, in any use of it.
	written int64
	// end is the position of the next round.
	end int64
	// lastRound is the sequence of the last good round, and lastCRC its checksum. Without one it is
	// firstRound-1.
	lastRound uint64
	lastCRC   uint32
	// headerPending is set until the header is written.
	headerPending bool
	// failed is set when a write or sync failed. The file takes no more rounds.
	failed bool
	// surplus is set if the disk needs the space: the file is removed instead of being used again.
	surplus bool
}

// Next returns the sequence of the next round.
func (j *Journal) Next() uint64 { return j.nextRound }

// Used returns the number of bytes in files with rounds that may be needed.
func (j *Journal) Used() int64 {
	var n int64
	for _, f := range j.live {
		n += f.end
	}
	return n
}

// Size returns the capacity of the ring in bytes.
func (j *Journal) Size() int64 { return j.opts.FileBytes * int64(j.opts.Files) }

// FileBytes returns the size of one file of the ring.
func (j *Journal) FileBytes() int64 { return j.opts.FileBytes }

// Room returns how many bytes of entries (see EntryBytes) the next round may have without a larger
// ring.
func (j *Journal) Room() int64 {
	room := int64(0)
	if j.writable {
		f := j.live[len(j.live)-1]
		room = j.opts.FileBytes - f.end
	}
	if len(j.free) > 0 || len(j.live) < j.opts.Files {
		room = j.opts.FileBytes - pageSize
	}
	return max(0, room-roundSize)
}

// EntryBytes returns the size of an entry with a batch of so many bytes.
func EntryBytes(batch int) int64 { return entrySize + int64(batch) }

// Write makes the entries durable as one round and returns its sequence. If the error wraps
// vfs.ErrDiskFull, nothing was written. After any other error a later replay may or may not find
// the round, until a later Write has succeeded.
func (j *Journal) Write(entries []Entry) (uint64, error) {
	r := round{sequence: j.nextRound, count: uint32(len(entries))}
	length := int64(0)
	for i := range entries {
		length += EntryBytes(len(entries[i].Batch))
	}
	if roundSize+length > j.opts.FileBytes-pageSize {
		return 0, fmt.Errorf("a journal round of %d bytes does not fit into a file of %d", length, j.opts.FileBytes)
	}
	r.length = uint32(length)
	f, err := j.fileFor(r.size(), j.reserveFor(entries))
	if err != nil {
		return 0, err
	}
	if err := j.writeRound(f, &r, entries); err != nil {
		j.writable = false
		f.failed = true
		// The round may have been written, so the error must not match vfs.ErrDiskFull.
		return 0, fmt.Errorf("journal %s: round %d: %w", f.path, r.sequence, vfs.HideDiskFull(err))
	}
	f.lastRound = r.sequence
	f.lastCRC = r.crc
	f.end += r.size()
	j.unsyncedFrom = 0
	j.nextRound++
	return r.sequence, nil
}

// writeRound writes and syncs a round. A new file gets its header first.
func (j *Journal) writeRound(f *file, r *round, entries []Entry) error {
	if f.headerPending {
		if _, err := f.f.WriteAt(f.header.encode(), 0); err != nil {
			return err
		}
		// The header explains the gap before the round, so it must not be lost in a crash that the
		// round survives.
		if f.syncedBefore < f.firstRound {
			if err := f.f.Sync(); err != nil {
				return err
			}
		}
		f.headerPending = false
	}
	r.seed = f.seed
	r.previousCRC = f.lastCRC
	pieces, size := j.encodeRound(r, entries), r.size()
	if size <= smallRoundBytes && f.end+size > f.written && !j.opts.NoZerosAhead {
		for ahead := min(f.allocated-f.end, writeAheadBytes); size < ahead; {
			n := min(ahead-size, int64(len(zeros)))
			pieces = append(pieces, zeros[:n])
			size += n
		}
	}
	write := vfs.File.WriteVec
	if size >= uncachedBytes {
		write = vfs.WriteUncached
	}
	if _, err := write(f.f, pieces, f.end); err != nil {
		return err
	}
	f.written = max(f.written, f.end+size)
	if err := f.f.Sync(); err != nil {
		return err
	}
	return j.syncDirs()
}

// encodeRound returns the pieces of a round: its header, then each entry's header and batch, then
// zeros up to the next page. Batches are not copied.
func (j *Journal) encodeRound(r *round, entries []Entry) [][]byte {
	j.headers = slices.Grow(j.headers[:0], roundSize+entrySize*len(entries))[:roundSize+entrySize*len(entries)]
	head := j.headers[:roundSize]
	r.encode(head)
	j.pieces = append(j.pieces[:0], head)
	fixed := j.headers[roundSize:]
	for i := range entries {
		entries[i].encode(fixed)
		j.pieces = append(j.pieces, fixed[:entrySize])
		if len(entries[i].Batch) > 0 {
			j.pieces = append(j.pieces, entries[i].Batch)
		}
		fixed = fixed[entrySize:]
	}
	r.setChecksum(head, j.pieces[1:])
	if pad := r.size() - roundSize - int64(r.length); pad > 0 {
		j.pieces = append(j.pieces, zeros[:pad])
	}
	return j.pieces
}

// syncDirs makes the directory entries of new files durable.
func (j *Journal) syncDirs() error {
	if !j.dirUnsynced {
		return nil
	}
	if err := j.opts.FS.SyncDir(j.opts.Dir); err != nil {
		return err
	}
	if err := j.opts.FS.SyncDir("."); err != nil {
		return err
	}
	j.dirUnsynced = false
	return nil
}

// reserveFor returns the space that must stay free after a round. It is 0 for a round without
// batches. Such rounds are small and cannot go elsewhere, and the reserve lets them through for a
// while when the disk is full.
func (j *Journal) reserveFor(entries []Entry) int64 {
	for i := range entries {
		if entries[i].Kind == Batch {
			return j.opts.Reserve
		}
	}
	return 0
}

// fileFor returns the file for a round of this size. It allocates space for the round and for the
// reserve after it.
func (j *Journal) fileFor(size, reserve int64) (*file, error) {
	if j.writable {
		f := j.live[len(j.live)-1]
		if f.end+size+reserve <= j.opts.FileBytes || f.end+size <= j.opts.FileBytes && j.growReserve(reserve) == nil {
			err := j.grow(f, min(f.end+size+reserve, j.opts.FileBytes), growthClass(reserve))
			if err == nil || (!j.hasAllocated(pageSize+size) && !j.hasSpare(growthClass(reserve), pageSize+size)) {
				return f, err
			}
		}
	}
	f, err := j.takeFree()
	if err != nil {
		return nil, err
	}
	if err := j.grow(f, min(pageSize+size+reserve, j.opts.FileBytes), growthClass(reserve)); err != nil {
		j.free = append(j.free, f)
		return nil, err
	}
	j.startFile(f)
	return f, nil
}

// growReserve makes sure that a free file has the reserve when the newest file is almost full.
func (j *Journal) growReserve(reserve int64) error {
	if j.hasAllocated(pageSize+reserve) || len(j.free) == 0 && len(j.live) >= j.opts.Files {
		return nil
	}
	f, err := j.takeFree()
	if err != nil {
		return err
	}
	j.free = append(j.free, f)
	return j.grow(f, pageSize+reserve, growthClass(reserve))
}

// hasAllocated reports whether a free file has so many bytes of allocated space.
func (j *Journal) hasAllocated(size int64) bool {
	return slices.ContainsFunc(j.free, func(f *file) bool { return f.allocated >= size })
}

// startFile makes f the newest file.
func (j *Journal) startFile(f *file) {
	j.fileNumber++
	f.header = header{number: j.fileNumber, seed: j.rand.Uint64(), firstRound: j.nextRound, syncedBefore: j.nextRound}
	if j.unsyncedFrom > 0 {
		f.syncedBefore = j.unsyncedFrom
	}
	f.end = pageSize
	f.lastRound = j.nextRound - 1
	f.lastCRC = 0
	f.headerPending = true
	j.live = append(j.live, f)
	j.writable = true
	j.keepRingOpen()
}

// takeFree removes a free file from the ring, or creates one.
func (j *Journal) takeFree() (*file, error) {
	if len(j.free) == 0 {
		if err := j.createFiles(); err != nil {
			return nil, err
		}
	}
	largest := 0 // the largest file needs the least growth
	for i, f := range j.free {
		if f.allocated > j.free[largest].allocated {
			largest = i
		}
	}
	f := j.free[largest]
	j.free = slices.Delete(j.free, largest, largest+1)
	return f, nil
}

// createFiles creates a free file in the next slot. For a new journal it creates the whole ring of
// empty files, so that later rounds need not wait for directory syncs.
func (j *Journal) createFiles() error {
	if err := j.opts.FS.MkdirAll(j.opts.Dir); err != nil {
		return fmt.Errorf("journal %s: %w", j.opts.Dir, err)
	}
	n := 1
	if j.slot == 0 {
		n = min(j.opts.Files, initialFilesMax)
	}
	for range n {
		path := j.opts.Dir + "/" + fmt.Sprintf("%08d", j.slot+1)
		f, err := j.opts.FS.Create(path)
		if err != nil && len(j.free) > 0 { // the rest is created when it is needed
			return nil
		}
		if err != nil {
			return fmt.Errorf("journal %s: %w", path, err)
		}
		j.slot++
		j.dirUnsynced = true
		j.free = append(j.free, &file{f: f, path: path})
		j.keepRingOpen()
	}
	return nil
}

// keepRingOpen keeps the descriptors of the files that the next rounds need: the free ones and the
// newest. Older files beyond the size of the ring are only read, and may be closed.
func (j *Journal) keepRingOpen() {
	all := slices.Concat(j.live, j.free)
	for i, f := range all {
		vfs.KeepOpen(f.f, i == len(j.live)-1 || len(all)-i <= j.opts.Files)
	}
}

// grow allocates space up to end, and at least GrowBytes, so that later rounds need none. On a full
// disk it takes only what is needed.
func (j *Journal) grow(f *file, end int64, class vfs.Class) error {
	if end <= f.allocated {
		return nil
	}
	if !vfs.SpaceOf(j.opts.FS).Full() {
		end = max(end, f.allocated+j.opts.GrowBytes)
	}
	end = min(end, j.opts.FileBytes)
	err := vfs.WithSpare(class, f.f, end, func() error { return vfs.AllocateAs(class, f.f, f.allocated, end) })
	if errors.Is(err, errors.ErrUnsupported) {
		err = f.writeZeros(end)
	}
	if err != nil {
		return fmt.Errorf("journal %s: growing to %d bytes: %w", f.path, end, err)
	}
	f.allocated = end
	return nil
}

// writeZeros writes zeros up to end where the file system cannot allocate space. It syncs them,
// because some file systems detect a full disk only then. If that fails, no data is lost.
func (f *file) writeZeros(end int64) error {
	for at := f.allocated; at < end; {
		n := min(end-at, int64(len(zeros)))
		if _, err := f.f.WriteAt(zeros[:n], at); err != nil {
			return err
		}
		at += n
	}
	return f.f.Sync()
}

// Recycle frees the files whose rounds all come before from. A durable checkpoint must prove that
// these rounds are not needed. Recycle returns the paths of files beyond the size of the ring and
// of files that failed. The caller must remove them.
func (j *Journal) Recycle(from uint64) (surplus []string) {
	surplus = j.takeSurplus()
	for len(j.live) > 0 && j.live[0].lastRound < from && (len(j.live) > 1 || !j.writable) {
		f := j.live[0]
		j.live = slices.Delete(j.live, 0, 1)
		if f.failed || f.surplus || len(j.live)+len(j.free) >= j.opts.Files {
			_ = f.f.Close()
			surplus = append(surplus, f.path)
			continue
		}
		j.free = append(j.free, f)
		j.keepRingOpen()
	}
	return surplus
}

// Close closes the files without a sync, because every round was synced by its Write.
func (j *Journal) Close() error {
	var errs []error
	for _, f := range slices.Concat(j.live, j.free) {
		errs = append(errs, f.f.Close())
	}
	j.live = nil
	j.free = nil
	j.writable = false
	return errors.Join(errs...)
}
