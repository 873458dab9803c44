package log

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// follow reads all committed batches while the owner appends, as consumers do. It checks that the
// batches are whole, and that each follows the last one or what retention has deleted.
func follow(views *atomic.Pointer[logview.View], final int64) error {
	next := int64(0)
	for next < final {
		v := *views.Load()
		s, err := v.Read(next, v.Bounds().HighWatermark, 1<<16, true)
		if errors.Is(err, logview.ErrOffsetOutOfRange) {
			next = max(next, (*views.Load()).Bounds().LogStart)
			continue
		}
		if err != nil {
			return fmt.Errorf("reading at %d: %w", next, err)
		}
		if s.Bytes == 0 {
			time.Sleep(10 * time.Microsecond)
			continue
		}
		b := make([]byte, s.Bytes)
		if _, err := s.File.ReadAt(b, s.Position); err != nil {
			if errors.Is(err, fs.ErrClosed) && next < (*views.Load()).Bounds().LogStart {
				continue // retention has deleted twice since the slice was read
			}
			return fmt.Errorf("reading %+v: %w", s, err)
		}
		next, err = runOf(b, s)
		if err != nil {
			return err
		}
	}
	return nil
}

// runOf checks that the bytes are the batches of the slice.
func runOf(b []byte, s logview.Slice) (next int64, err error) {
	for next = s.First; len(b) > 0; {
		batch, err := record.Check(b[:min(len(b), record.Batch(b).Size())])
		if err != nil || batch.BaseOffset() != next {
			return 0, fmt.Errorf("at offset %d of %+v: %d: %w", next, s, batch.BaseOffset(), err)
		}
		next, b = batch.NextOffset(), b[len(batch):]
	}
	if next != s.Next {
		return 0, fmt.Errorf("%+v ends at %d", s, next)
	}
	return next, nil
}

// Readers never wait for the owner and get only committed batches, while it appends, rolls,
// truncates uncommitted batches, and deletes.
func TestReadersDuringAppends(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	l, _ := mustOpen(t, Options{FS: files, Config: small(3000)})
	var views atomic.Pointer[logview.View]
	show := func(high int64) {
		v := l.View(logview.Bounds{HighWatermark: high})
		views.Store(&v)
	}
	show(0)
	const final = 3000
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			if err := follow(&views, final); err != nil {
				t.Error(err)
			}
		})
	}
	r, high, leader := rand.New(rand.NewPCG(1, 2)), int64(0), int32(0)
	for high < final {
		for range 1 + r.IntN(5) {
			mustAppend(t, l, 1, leader)
		}
		if r.IntN(10) == 0 {
			if err := l.Truncate(high + r.Int64N(l.End()-high+1)); err != nil {
				t.Fatal(err)
			}
			leader++
		}
		high += r.Int64N(l.End() - high + 1)
		show(high)
		if r.IntN(50) == 0 {
			if _, err := l.DeleteOld(Retention{Age: -1, Bytes: 9000, Below: high}, epoch0); err != nil {
				t.Fatal(err)
			}
			show(high)
		}
	}
	readers.Wait()
}

// Newly committed batches are found in memory, exactly.
func TestNewlyCommittedBatchesNeedNoDiskRead(t *testing.T) {
	reads := 0
	files := vfs.Memory(vfs.MemoryOptions{Trace: func(op vfs.Op, _ string, _ int64, _ int, _ error) {
		if op == vfs.OpRead {
			reads++
		}
	}})
	l, _ := mustOpen(t, Options{FS: files})
	mustAppend(t, l, 20, 1)
	for high := int64(5); high < 20; high += 5 {
		before := reads
		v := l.View(logview.Bounds{HighWatermark: high})
		s, err := v.Read(high-5, high, 1<<20, true)
		if err != nil || s.First != high-5 || s.Next != high || high > 5 && reads != before {
			t.Fatalf("%+v, %v, %d reads", s, err, reads-before)
		}
		b := make([]byte, s.Bytes)
		if _, err := s.File.ReadAt(b, s.Position); err != nil {
			t.Fatal(err)
		}
		if _, err := runOf(b, s); err != nil {
			t.Fatal(err)
		}
		if s, err := v.Read(high-5, high, s.Bytes-1, true); err != nil || s.Next != high-1 {
			t.Fatalf("a byte less: %+v, %v", s, err)
		}
	}
}

// A view can read committed batches after the log was truncated above them, before a newer view is
// published.
func TestAViewSurvivesATruncationAboveItsHighWatermark(t *testing.T) {
	for high := int64(1); high < 12; high++ {
		l, _ := mustOpen(t, Options{FS: vfs.Memory(vfs.MemoryOptions{}), Config: Config{SegmentBytes: 1 << 20, IndexIntervalBytes: 4096}})
		mustAppend(t, l, 12, 1)
		v := l.View(logview.Bounds{HighWatermark: high})
		if err := l.Truncate(high); err != nil {
			t.Fatal(err)
		}
		for from := range high {
			for _, most := range []int{0, 300, 1 << 16} {
				s, err := v.Read(from, high, most, true)
				if err != nil || s.Bytes == 0 || s.First > from || s.Next <= from || s.Next > high {
					t.Errorf("cut at %d, %d bytes from %d: %+v, %v", high, most, from, s, err)
				}
			}
		}
	}
}

// A read from the middle of a large batch checks the whole batch, with memory that is reused.
func TestReadInsideReusesMemory(t *testing.T) {
	l, _ := mustOpen(t, Options{FS: vfs.Memory(vfs.MemoryOptions{})})
	if err := l.Append(batchOf(t, 0, 0, record.None, 100<<10, 1, 2, 3), epoch0); err != nil {
		t.Fatal(err)
	}
	v := l.View(logview.Bounds{HighWatermark: 3})
	const reads = 1000
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range reads {
		if s, err := v.Read(1, 3, 1, true); err != nil || s.Bytes == 0 {
			t.Fatal(s, err)
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / reads; each > blockBytes/2 {
		t.Errorf("a read allocates %d bytes", each)
	}
}
