package connect

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Directories are the absolute paths below which a worker allows files.
type Directories []string

// Root returns the allowed directory that holds a path, and the path within it. No symbolic link
// leads out of the root. A relative path begins at the working directory. The caller closes the
// root.
func (d Directories) Root(path string) (root *os.Root, within string, err error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil, "", err
	}
	for _, directory := range d {
		if within, err := filepath.Rel(directory, absolute); err == nil && filepath.IsLocal(within) {
			root, err := os.OpenRoot(directory)
			return root, within, err
		}
	}
	return nil, "", fmt.Errorf("%s is outside the directories that the worker allows (%s): start it with --allow-dir",
		path, cmp.Or(strings.Join(d, ", "), "none"))
}

// ReadFile returns the content of a regular file of at most 1 MiB, such as a certificate.
func (d Directories) ReadFile(path string) ([]byte, error) {
	const bytesMax = 1 << 20
	root, within, err := d.Root(path)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	info, err := root.Stat(within)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > bytesMax {
		return nil, fmt.Errorf("%s is no regular file of at most 1 MiB", path)
	}
	return root.ReadFile(within)
}
