package node

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheReserveForRootIsCountedInFragments(t *testing.T) {
	virtiofs := unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 100, Bfree: 30, Bavail: 25}
	if got := countsOf(&virtiofs).rootReserve; got != 5*4096 {
		t.Errorf("%d bytes are reserved", got)
	}
}
