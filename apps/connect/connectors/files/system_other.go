//go:build !unix

package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

const nonBlocking = 0

// canBeName reports whether a file can have a pattern as its name. Windows refuses to look up a
// name with a wildcard, and does not report that as a missing file.
func canBeName(pattern string) bool {
	return !strings.ContainsAny(pattern[len(filepath.VolumeName(pattern)):], "*?")
}

// inode is unknown here, so files are recognized by name and fingerprint.
func inode(fs.FileInfo) uint64 { return 0 }

func isDeleted(fs.FileInfo) bool { return false }

func tryLock(*os.File) (bool, error) {
	return false, errors.New("files cannot be locked on this system")
}
