//go:build unix

package node

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// describeOwner names the user of the process, and the owner of a directory or of its nearest
// parent that exists.
func describeOwner(path string) string {
	var s unix.Stat_t
	for unix.Stat(path, &s) != nil {
		if filepath.Dir(path) == path {
			return ""
		}
		path = filepath.Dir(path)
	}
	return fmt.Sprintf(" (the node runs as %d:%d, and %s belongs to %d:%d with the mode %03o)",
		os.Geteuid(), os.Getegid(), path, s.Uid, s.Gid, s.Mode&0o777)
}

// changedAt returns when a file last changed; zero if it is missing. Unlike the time of
// modification, it cannot be set by an archive that brings the file.
func changedAt(path string) time.Time {
	var s unix.Stat_t
	if unix.Stat(path, &s) != nil {
		return time.Time{}
	}
	return time.Unix(s.Ctim.Unix())
}
