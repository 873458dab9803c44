//go:build !unix

package files

import (
	"errors"
	"io/fs"
	"os"
)

const nonBlocking = 0

// inode is unknown here, so files are recognized by name and fingerprint.
func inode(fs.FileInfo) uint64 { return 0 }

func isDeleted(fs.FileInfo) bool { return false }

func tryLock(*os.File) (bool, error) {
	return false, errors.New("files cannot be locked on this system")
}
