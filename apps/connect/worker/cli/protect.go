package cli

import (
	"path/filepath"
	"slices"
)

// protectFiles keeps connectors from the worker's secrets, which they could copy to a topic or
// overwrite. An --allow-dir with one is refused, and a working directory with one is not allowed.
func (w *workerFlags) protectFiles() error {
	o := &w.options
	for _, path := range slices.Concat(o.SecretDirectories, []string{w.rest.UsersFile, w.rest.KeyFile, w.rest.ClientCAFile}) {
		if path == "" {
			continue
		}
		if o.Directories == nil && overlap(".", path) {
			o.Log.Warn("connectors may use no files, since the working directory has a secret: name another with --allow-dir", "secret", path)
			o.Directories = []string{}
		}
		for _, directory := range o.Directories {
			if overlap(directory, path) {
				return usagef("--allow-dir %s would let connectors read and write %s: move one of them", directory, path)
			}
		}
	}
	for _, directory := range o.SecretDirectories {
		for _, path := range []string{w.rest.UsersFile, w.rest.KeyFile} {
			if path != "" && overlap(directory, path) {
				return usagef("--secret-dir %s would let connectors read %s: move one of them", directory, path)
			}
		}
	}
	return nil
}

// overlap reports whether one path is within the other, by their names or by where links lead.
func overlap(a, b string) bool {
	for _, a := range spellings(a) {
		for _, b := range spellings(b) {
			if isWithin(a, b) || isWithin(b, a) {
				return true
			}
		}
	}
	return false
}

func spellings(path string) []string {
	absolute, _ := filepath.Abs(path) // the worker reports a missing working directory
	if resolved, err := filepath.EvalSymlinks(absolute); err == nil {
		return []string{absolute, resolved}
	}
	return []string{absolute}
}

func isWithin(directory, path string) bool {
	within, err := filepath.Rel(directory, path)
	return err == nil && filepath.IsLocal(within)
}
