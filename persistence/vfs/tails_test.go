package vfs

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const testChunk = 64

// tailed is the file "log", whose bytes follow from their positions.
type tailed struct {
	*testing.T
	disk, files FS
	tails       *Tails
	file        File
	writer      TailWriter
	now         time.Time
	size        atomic.Int64
}

func newTailed(t *testing.T, disk FS) *tailed {
	f := &tailed{T: t, disk: disk, files: Cached(disk, 1)}
	f.tails = KeepTails(f.files, TailOptions{Bytes: 16 * testChunk, ChunkBytes: testChunk, BusyAppends: 1})
	var err error
	f.file, err = f.files.Create("log")
	must(t, err)
	return f
}

func bytesAt(at int64, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte((at + int64(i)) % 251)
	}
	return b
}

// append reports whether the tail has taken the bytes.
func (f *tailed) append(n int) bool {
	at := f.size.Load()
	taken := f.writer.Append(f.file, bytesAt(at, n), at, f.now)
	if !taken {
		_, err := f.file.WriteAt(bytesAt(at, n), at)
		must(f.T, err)
	}
	f.size.Add(int64(n))
	return taken
}

func (f *tailed) wantWritten(want int64) {
	f.Helper()
	info, err := f.disk.Stat("log")
	must(f.T, err)
	if info.Size() != want {
		f.Fatalf("%d bytes are written, want %d", info.Size(), want)
	}
}

func (f *tailed) wantLast(n int64) {
	f.Helper()
	size := f.size.Load()
	at := max(size-n, 0)
	got := make([]byte, size-at)
	if _, err := f.file.ReadAt(got, at); err != nil || !bytes.Equal(got, bytesAt(at, len(got))) {
		f.Errorf("wrong bytes from %d to %d: %v", at, size, err)
	}
}

func (f *tailed) wantNothingHeld() {
	f.Helper()
	if f.tails.Any() || f.tails.used.Load() != 0 {
		f.Errorf("%d tails have %d bytes", len(f.tails.all), f.tails.used.Load())
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestEveryUseWritesTheTailOrFails(t *testing.T) {
	for name, use := range map[string]func(f *tailed) error{
		"sync":     func(f *tailed) error { return f.file.Sync() },
		"size":     func(f *tailed) error { return errorOf(f.file.Size()) },
		"write":    func(f *tailed) error { return errorOf(f.file.WriteAt([]byte{0}, 0)) },
		"vector":   func(f *tailed) error { return errorOf(f.file.WriteVec([][]byte{{0}}, 0)) },
		"truncate": func(f *tailed) error { return f.file.Truncate(100) },
		"close":    func(f *tailed) error { return f.file.Close() },
		"open":     func(f *tailed) error { return errorOf(f.files.Open("log")) },
		"stat":     func(f *tailed) error { return errorOf(f.files.Stat("log")) },
		"end":      func(f *tailed) error { return f.writer.End(f.file) },
	} {
		t.Run(name, func(t *testing.T) {
			disk := Memory(MemoryOptions{})
			f := newTailed(t, disk)
			f.append(100)
			f.wantWritten(0)
			for _, fault := range []Fault{{Op: OpWrite, Err: ErrExhausted}, {Op: OpWrite, Short: true}} {
				disk.Inject(fault)
				if use(f) == nil {
					t.Fatal("no error, although the tail is not written")
				}
				f.wantLast(100)
			}
			must(t, use(f))
			f.wantWritten(100)
			f.tails.Sweep()
			f.wantNothingHeld()
		})
	}
}

func TestATailOutlivesAFailedClose(t *testing.T) {
	disk := Memory(MemoryOptions{})
	f := newTailed(t, disk)
	f.append(100)
	disk.Inject(Fault{Op: OpWrite})
	if f.file.Close() == nil {
		t.Fatal("no error")
	}
	var err error
	f.file, err = f.files.Open("log")
	must(t, err)
	f.wantLast(100)
}

func TestATailIsWrittenToAFullDisk(t *testing.T) {
	disk := Memory(MemoryOptions{})
	f := newTailed(t, disk)
	f.append(100)
	disk.SetCapacity(1)
	for at := int64(100); f.writer.Append(f.file, bytesAt(at, 100), at, f.now); {
		at = f.size.Add(100)
	}
	must(t, f.file.Sync())
	f.wantWritten(f.size.Load())
}

func TestSweepsBoundTheAgeAndFreeIdleTails(t *testing.T) {
	f := newTailed(t, Memory(MemoryOptions{}))
	for _, written := range []int64{0, 20, 20} {
		f.append(10)
		f.tails.Sweep()
		f.wantWritten(written)
	}
	if n, err := f.file.ReadAt(make([]byte, 40), 5); n != 25 || err != io.EOF {
		t.Errorf("a read beyond the end: %d, %v", n, err)
	}
	f.tails.Sweep()
	f.wantWritten(30)
	f.wantNothingHeld()
	if total, free, _ := f.disk.Usage(); total-free != 30 {
		t.Errorf("the file takes %d bytes", total-free)
	}
}

func TestTailsAreHeldAmongManyLogs(t *testing.T) {
	f := newTailed(t, Memory(MemoryOptions{}))
	f.tails.opts.BusyAppends = 8
	f.tails.SetLogsInUse(f.tails.opts.FewLogs + 1)
	if !f.append(10) {
		t.Fatal("the first append is not in the tail")
	}
	for range heldSweeps {
		f.tails.Sweep()
	}
	f.wantWritten(0)
	f.tails.Sweep()
	f.wantWritten(10)
	f.wantNothingHeld()
}

func TestHeldTailsNeedRoomOnlyIfWritesCanMakeIt(t *testing.T) {
	f := newTailed(t, Memory(MemoryOptions{}))
	f.tails.opts.FewLogs = 1
	f.tails.SetLogsInUse(8)
	for chunks := 1; chunks <= 13; chunks++ {
		if f.append(testChunk); f.tails.NeedRoom() != (chunks == 13) {
			t.Fatalf("%d of 16 chunks need room: %v", chunks, f.tails.NeedRoom())
		}
	}
	for _, logs := range []int{1, 9} {
		if f.tails.SetLogsInUse(logs); f.tails.NeedRoom() {
			t.Errorf("%d logs need room", logs)
		}
	}
}

func TestTheTailOfARemovedFileIsDropped(t *testing.T) {
	f := newTailed(t, Memory(MemoryOptions{}))
	f.append(10)
	must(t, f.files.Remove("log"))
	must(t, errorOf(f.files.Create("log")))
	f.tails.Sweep()
	f.tails.Sweep()
	f.wantWritten(0)
	f.wantNothingHeld()
}

func TestOnlyFrequentSmallAppendsAreCopied(t *testing.T) {
	f := newTailed(t, Memory(MemoryOptions{}))
	f.tails.opts.BusyAppends = 2
	for range 3 {
		f.now = f.now.Add(2 * time.Second)
		if f.append(10) {
			t.Fatal("a rare append is in the tail")
		}
	}
	if !f.append(10) || f.append(appendChunksMax*testChunk+1) || !f.append(10) {
		t.Fatal("want the small appends in the tail, and the large one in the file")
	}
	f.wantWritten(f.size.Load() - 10)
}

func TestSendingLeavesTheTailInMemory(t *testing.T) {
	disk, err := OS(t.TempDir())
	must(t, err)
	f := newTailed(t, disk)
	f.append(1000)
	want := 1100
	if f.append(100) { // the system can allocate ahead
		want = 1000
	}
	sender, n := Sendable(f.file, 0, 1100)
	must(t, sender.Fd(func(uintptr) error { return nil }))
	f.wantWritten(int64(want))
	f.wantWritten(int64(n))
	must(t, f.file.(Sender).Fd(func(uintptr) error { return nil }))
	f.wantWritten(1100)
}

func TestATailWithReadersAndSweeps(t *testing.T) {
	disk, err := OS(t.TempDir())
	must(t, err)
	f := newTailed(t, disk)
	var others sync.WaitGroup
	var done atomic.Bool
	defer others.Wait()
	defer done.Store(true)
	for _, use := range []func(){f.tails.Sweep, func() { f.wantLast(2000) }, func() {
		other, err := f.files.Open("log")
		if err != nil || errors.Join(errorOf(f.file.Size()), other.Close()) != nil {
			t.Error("the file cannot be used:", err)
		}
	}} {
		others.Go(func() {
			for !done.Load() {
				use()
				runtime.Gosched()
			}
		})
	}
	for range 2000 {
		f.now = f.now.Add(2 * time.Second)
		f.append(1 + rand.IntN(5*testChunk))
		if held := f.tails.used.Load(); held > f.tails.opts.Bytes {
			t.Fatalf("tails have %d bytes", held)
		}
	}
	f.wantLast(f.size.Load())
}
