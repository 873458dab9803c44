package keyindex

import (
	"errors"
	"os"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// openScratch returns a file without a name, which the system frees even after a kill. The default
// directory comes last, since it is often read-only or in memory.
func openScratch(allowed connect.Directories) (file *os.File, err error) {
	for _, directory := range slices.Concat([]string{os.Getenv("TMPDIR")}, allowed, []string{os.TempDir()}) {
		if directory == "" {
			continue
		}
		file, err = openUnnamed(directory)
		if err == nil {
			break
		}
	}
	return file, err
}

// openAndUnlink can leave an empty file if the process ends between its two steps.
func openAndUnlink(directory string) (*os.File, error) {
	file, err := os.CreateTemp(directory, ".troupe-keys-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(file.Name()))
	}
	return file, nil
}
