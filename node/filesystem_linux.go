package node

import (
	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

func countFileSystem(path string) fileSystemCounts {
	var s unix.Statfs_t
	if unix.Statfs(path, &s) != nil {
		return fileSystemCounts{}
	}
	return countsOf(&s)
}

func countsOf(s *unix.Statfs_t) (counts fileSystemCounts) {
	if int64(s.Files) >= 0 && s.Ffree <= s.Files {
		counts.inodes = int64(s.Files)
		counts.freeInodes = int64(s.Ffree)
	}
	if s.Bavail <= s.Bfree && s.Bfree <= s.Blocks {
		counts.rootReserve = int64(s.Bfree-s.Bavail) * vfs.BlockBytes(s)
	}
	return counts
}
