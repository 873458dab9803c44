package vfs

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// lowerLimit sets a limit of the process while do runs.
func lowerLimit(t *testing.T, resource int, to uint64, do func()) {
	var before unix.Rlimit
	must(t, unix.Getrlimit(resource, &before))
	must(t, unix.Setrlimit(resource, &unix.Rlimit{Cur: to, Max: before.Max}))
	defer func() { must(t, unix.Setrlimit(resource, &before)) }()
	do()
}

func TestAlignedWritesAreDirect(t *testing.T) {
	f := create(t, newOSFS(t), "a", "").(*osFile)
	defer f.Close()
	fd, err := unix.Open(f.f.Name(), unix.O_WRONLY|unix.O_DIRECT, 0)
	if err != nil {
		t.Skip("the file system of the temporary directory has no O_DIRECT")
	}
	must(t, unix.Close(fd))
	pieces := [][]byte{make([]byte, 96), make([]byte, alignedBytes+4000)}
	if n, err := f.writeDirect(pieces, 4096); n != alignedBytes+4096 || err != nil {
		t.Fatalf("%d bytes were written directly: %v", n, err)
	}
}

func TestUncachedWritesNeedNoFreeDescriptor(t *testing.T) {
	f, page := create(t, newOSFS(t), "a", ""), strings.Repeat("x", 4096)
	defer f.Close()
	lowerLimit(t, unix.RLIMIT_NOFILE, 0, func() {
		_, err := WriteUncached(f, [][]byte{[]byte(page)}, 0)
		must(t, err)
	})
	wantContent(t, f, page)
}

func TestAnUncachedWriteThatEndsEarlyFails(t *testing.T) {
	f := create(t, newOSFS(t), "a", "")
	defer f.Close()
	const limit = 1 << 30
	lowerLimit(t, unix.RLIMIT_FSIZE, limit, func() {
		if n, err := WriteUncached(f, [][]byte{make([]byte, 8192)}, limit-4096); n != 4096 || !errors.Is(err, unix.EFBIG) {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
	})
}
