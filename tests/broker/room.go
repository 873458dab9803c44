package broker

import (
	"os"
	"syscall"
	"testing"
)

// RequireRoom fails at once on a disk that no balance copies to, instead of after each timeout.
func RequireRoom(t testing.TB) {
	t.Helper()
	var disk syscall.Statfs_t
	if err := syscall.Statfs(os.TempDir(), &disk); err == nil && disk.Bavail < disk.Blocks/10 {
		t.Fatalf("less than a tenth of the disk with %s is free, so no replica can move: free some space, "+
			"or set TMPDIR", os.TempDir())
	}
}
