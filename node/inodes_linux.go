package node

import "golang.org/x/sys/unix"

func countInodes(path string) inodeCount {
	var s unix.Statfs_t
	if unix.Statfs(path, &s) != nil || int64(s.Files) < 0 || s.Ffree > s.Files {
		return inodeCount{}
	}
	return inodeCount{int64(s.Files), int64(s.Ffree)}
}
