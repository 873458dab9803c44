package manifest

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
)

// bytesMax bounds all files together, with their schemas and with their aliases expanded.
const bytesMax = 64 << 20

var errTooLarge = errors.New("the files have more than 64 MiB, counting each use of an anchor: apply them in parts")

// size measures input.
type size struct{ bytes, nodes int }

// budget is the size that may still be read.
type budget size

func (b *budget) spend(s size) error {
	b.bytes -= s.bytes
	b.nodes -= s.nodes
	return b.err()
}

func (b *budget) err() error {
	switch {
	case b.bytes < 0:
		return errTooLarge
	case b.nodes < 0:
		return errTooManyNodes
	}
	return nil
}

// read passes the bytes to counter as they arrive, and ends at its first error.
func (b *budget) read(in io.Reader, counter io.Writer) (string, error) {
	content, err := io.ReadAll(io.TeeReader(io.LimitReader(in, int64(b.bytes)+1), counter))
	if err := cmp.Or(err, b.spend(size{bytes: len(content)})); err != nil {
		return "", withoutPath(err)
	}
	return definition.Decode(content)
}

func (b *budget) readFile(path string, counter io.Writer) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", withoutPath(err)
	}
	defer f.Close()
	return b.read(f, counter)
}

func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}

// realPath returns the same text for all paths that lead to one file.
func realPath(path string) string {
	absolute, _ := filepath.Abs(path)
	resolved, _ := filepath.EvalSymlinks(absolute)
	return cmp.Or(resolved, absolute, path)
}

func isJSON(path string) bool { return strings.EqualFold(filepath.Ext(path), ".json") }

type file struct {
	path string
	// isOptional is set for JSON in a folder, which may also be a schema or a secret.
	isOptional bool
	// isData is set for an optional file that clearly has no resources.
	isData bool
	// isNamed is set for a file or pipe of the command line.
	isNamed bool
}

type finder struct {
	errors          report
	ignored         []string
	secretsDir      string
	files, optional []file
	// seen has real paths, so that links lead neither in circles nor twice to one file. It is true
	// for those that are, or contain, a file to read.
	seen map[string]bool
	// skipped has the reason for each path that is not read, and may stand for resources.
	skipped map[string]string
}

// findFiles finds the files that paths name.
func findFiles(paths []string, o Options, failures report) *finder {
	f := &finder{errors: failures, ignored: o.Ignored, seen: map[string]bool{}, skipped: map[string]string{}}
	if o.SecretsDir != "" {
		f.secretsDir = realPath(o.SecretsDir)
	}
	for _, path := range paths {
		if f.ignores(path) {
			continue
		}
		if info, err := os.Stat(path); path == "-" || err != nil || !info.IsDir() {
			f.add(file{path: path, isNamed: true})
		} else if !f.folder(path) {
			failures.add(Place{File: path}, "the folder has no file that ends with .yaml, .yml or .json")
		}
	}
	if len(o.Ignored) > 0 && len(f.files)+len(f.optional) == 0 {
		failures.add(Place{}, "--ignore leaves no file to read")
	}
	return f
}

func (f *finder) add(found file) {
	id := realPath(found.path)
	switch {
	case f.seen[id]:
	case isKustomization(found.path):
		f.skipped[found.path] = "to use it, run 'kubectl kustomize FOLDER | troupe apply -f -'"
		return
	case found.isOptional:
		found.isData = isDataFile(found.path)
		f.optional = append(f.optional, found)
	default:
		f.files = append(f.files, found)
	}
	f.seen[id] = true
}

func (f *finder) folder(path string) (hasFiles bool) {
	id := realPath(path)
	if hasFiles, isSeen := f.seen[id]; isSeen {
		return hasFiles
	}
	f.seen[id] = false
	entries, err := os.ReadDir(path)
	if err != nil {
		f.errors.add(Place{File: path}, "%v", withoutPath(err))
		return true
	}
	if len(entries) == 0 {
		f.skipped[path] = "the folder is empty, as after a failed render or without its git submodule"
	}
	for _, e := range entries {
		switch below := filepath.Join(path, e.Name()); {
		case f.ignores(below):
		case strings.HasPrefix(e.Name(), "."):
			f.hidden(below, "names that begin with a dot are not read")
		case f.entry(below):
			f.seen[id] = true
		}
	}
	return f.seen[id]
}

func (f *finder) entry(path string) (hasFiles bool) {
	name := strings.ToLower(filepath.Base(path))
	isYAML := strings.HasSuffix(name, ".yaml") || strings.HasSuffix(name, ".yml")
	switch info, err := os.Stat(path); {
	case err != nil: // a broken link may stand for resources, which --prune would delete
		f.errors.add(Place{File: path}, "%v", withoutPath(err))
		return true
	case info.IsDir() && realPath(path) == f.secretsDir:
		f.hidden(path, "resources below --secrets-dir are not read")
	case info.IsDir():
		return f.folder(path)
	case info.Mode().IsRegular() && (isYAML || isJSON(name) || isKustomization(name)):
		f.add(file{path: path, isOptional: !isYAML})
		return true
	case hasYAMLInName(name),
		info.Mode().IsRegular() && !strings.HasSuffix(name, ".md") && seemsToHaveResources(path):
		f.skipped[path] = "only regular files that end with .yaml, .yml or .json are read"
	}
	return false
}
