package vfs

import (
	"errors"
	"testing"
)

// Allocated space reads as zeros, keeps the existing bytes, and is there for later writes.
func TestAllocatedRoomIsZerosAndStays(t *testing.T) {
	forEachFS(t, func(t *testing.T, disk FS) {
		f := create(t, disk, "a", "hello")
		defer f.Close()
		err := Allocate(f, 8)
		if errors.Is(err, errors.ErrUnsupported) {
			t.Skip("the file system of the temporary directory cannot allocate")
		}
		must(t, err)
		wantContent(t, f, "hello\x00\x00\x00")
		_, err = f.WriteAt([]byte("!"), 5)
		must(t, err)
		_ = WriteBack(f, 0) // a hint without a visible effect
		must(t, f.Sync())
		wantContent(t, f, "hello!\x00\x00")
	})
	full := Memory(MemoryOptions{Capacity: 10})
	f := create(t, full, "a", "hello")
	if err := Allocate(f, 11); !errors.Is(err, ErrDiskFull) {
		t.Fatalf("allocating 11 of 10 bytes: %v", err)
	}
	must(t, Allocate(f, 10))
	create(t, full, "b", "")
	if _, err := f.WriteAt([]byte("0123456789"), 0); err != nil {
		t.Fatalf("writing to allocated space: %v", err)
	}
}
