package manifest

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/definition"
)

// bytesMax bounds all files together, with their schemas and with their aliases expanded.
const bytesMax = 64 << 20

var errTooLarge = errors.New("the files have more than 64 MiB, counting each use of an anchor: apply them in parts")

// budget is the number of bytes that may still be read.
type budget int

func (b *budget) spend(bytes int) error {
	if *b >= 0 {
		*b -= budget(bytes)
	}
	if *b < 0 {
		return errTooLarge
	}
	return nil
}

func (b *budget) read(in io.Reader) (string, error) {
	content, err := io.ReadAll(io.LimitReader(in, int64(*b)+1))
	if err := cmp.Or(err, b.spend(len(content))); err != nil {
		return "", withoutPath(err)
	}
	return definition.Decode(content)
}

func (b *budget) readFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", withoutPath(err)
	}
	defer f.Close()
	return b.read(f)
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
}

type finder struct {
	errors, notes   report
	secretsDir      string
	files, optional []file
	// seen has real paths, so that links lead neither in circles nor twice to one file. It is true
	// for those that are, or contain, a file to read.
	seen map[string]bool
}

// findFiles returns the files that paths name, the optional ones last.
func findFiles(paths []string, secretsDir string, failures, notes report) []file {
	f := finder{errors: failures, notes: notes, seen: map[string]bool{}}
	if secretsDir != "" {
		f.secretsDir = realPath(secretsDir)
	}
	for _, path := range paths {
		if info, err := os.Stat(path); path == "-" || err != nil || !info.IsDir() {
			f.add(file{path: path})
		} else if !f.folder(path) {
			failures.add(Place{File: path}, "the folder has no file that ends with .yaml, .yml or .json")
		}
	}
	return append(f.files, f.optional...)
}

func (f *finder) add(found file) {
	id := realPath(found.path)
	switch name := strings.ToLower(filepath.Base(found.path)); {
	case f.seen[id]:
	case name == "kustomization.yaml" || name == "kustomization.yml":
		f.notes.add(Place{File: found.path}, "skipped: to use it, run 'kubectl kustomize FOLDER | troupe apply -f -'")
	case found.isOptional:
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
	for _, e := range entries {
		// A mounted ConfigMap has each file again below ..data.
		if !strings.HasPrefix(e.Name(), ".") && f.entry(filepath.Join(path, e.Name())) {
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
	case info.IsDir():
		return realPath(path) != f.secretsDir && f.folder(path)
	case info.Mode().IsRegular() && (isYAML || isJSON(name)):
		f.add(file{path: path, isOptional: !isYAML})
		return true
	case strings.Contains(name, ".yam"), strings.Contains(name, ".yml"),
		info.Mode().IsRegular() && !strings.HasSuffix(name, ".md") && seemsToHaveResources(path):
		f.notes.add(Place{File: path}, "skipped: only regular files that end with .yaml, .yml or .json are read")
	}
	return false
}

var resourceKey = pattern(`(?m)^\W{0,6}(kind"?: *\W?Kafka|(` + strings.Join(sections, "|") + `)"?:)`)

// seemsToHaveResources looks at the start of a file whose name may be misspelled.
func seemsToHaveResources(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	start, _ := io.ReadAll(io.LimitReader(f, 8<<10))
	return resourceKey().Match(start)
}
