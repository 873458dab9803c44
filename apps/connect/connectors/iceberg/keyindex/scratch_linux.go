package keyindex

import (
	"os"

	"golang.org/x/sys/unix"
)

func openUnnamed(directory string) (*os.File, error) {
	if file, err := os.OpenFile(directory, os.O_RDWR|os.O_EXCL|unix.O_TMPFILE, 0o600); err == nil {
		return file, nil
	}
	return openAndUnlink(directory)
}
