package vfs

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// limitedDisk has 1,000 operations and 10 MiB a second, and a clock that stands still.
type limitedDisk struct {
	*MemoryFS
	waited time.Duration
}

func newLimitedDisk(burst time.Duration) *limitedDisk {
	d := &limitedDisk{}
	d.MemoryFS = Memory(MemoryOptions{Now: func() time.Time { return time.Unix(1000, 0) },
		Budget: Budget{Operations: 1000, Bytes: 10 << 20, Burst: burst,
			Wait: func(by time.Duration) { d.waited = max(d.waited, by) }}})
	return d
}

func (d *limitedDisk) syncFiles(t *testing.T, files, bytes int) {
	for i := range files {
		f, err := d.Create(fmt.Sprint(i))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(make([]byte, bytes), 0); err != nil {
			t.Fatal(err)
		}
		if err := f.Sync(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheScarcerBudgetDecides(t *testing.T) {
	for _, c := range []struct {
		files, bytes int
		burst, want  time.Duration
	}{
		{100, 100, 0, 200 * time.Millisecond}, // each file also needs a write of metadata
		{1, 10 << 20, 0, time.Second},
		{100, 100, 50 * time.Millisecond, 150 * time.Millisecond},
	} {
		d := newLimitedDisk(c.burst)
		d.syncFiles(t, c.files, c.bytes)
		if got := d.waited.Round(time.Millisecond); got != c.want {
			t.Errorf("%+v: waited %v", c, got)
		}
	}
}

func TestOnlyColdReadsReachTheDevice(t *testing.T) {
	d := newLimitedDisk(0)
	d.syncFiles(t, 1, 1<<20)
	if err := d.SyncDir("."); err != nil {
		t.Fatal(err)
	}
	readTwice := func(disk *MemoryFS) int64 {
		f, err := disk.Open("0")
		for i := 0; i < 2 && err == nil; i++ {
			_, err = f.ReadAt(make([]byte, 1<<20), 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		return disk.DeviceUse().Read
	}
	killed := d.Kill()
	if got := readTwice(killed); got != 0 {
		t.Errorf("%d bytes were read after a kill", got)
	}
	if got := readTwice(killed.Crash(rand.New(rand.NewPCG(1, 1)))); got != 1<<20 {
		t.Errorf("%d bytes were read after a loss of power", got)
	}
}
