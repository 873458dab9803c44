// Package renewal is how every program follows its files of certificates, keys and authorities.
//
// There is one rule. Changed files count from the next connection on, if a start would accept them.
// Otherwise the last good content stays in use, and the program reports the problem until the
// files are fixed, since its next start would fail.
package renewal

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// retryPause is how long refused content is not parsed again. It can become valid with time.
const retryPause = time.Second

// Files has a value that is made from small files. It compares their contents, since their times
// can miss a change. Any goroutine may use it.
type Files[T any] struct {
	// Name begins each error, unless it is empty.
	Name string
	Read func() ([][]byte, error)
	// Parse makes every check of a start.
	Parse func(contents [][]byte, now time.Time) (*T, error)
	// Log gets one warning for each problem after the first value; nil: the caller reports them.
	Log *slog.Logger

	mu sync.Mutex
	// value is the last one that Parse has made, from accepted.
	value    *T
	accepted [][]byte
	// problem is why the files cannot be used. refused is their content, if they could be read.
	problem   error
	refused   [][]byte
	refusedAt time.Time
}

// Refresh reads the files. It returns the last good value, and the problem of the files as they are
// now. The value is the same pointer until they change, and nil if they have never been good.
func (f *Files[T]) Refresh(now time.Time) (*T, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	contents, err := f.Read()
	switch {
	case err != nil:
		f.refuse(nil, err, now)
	case f.value != nil && slices.EqualFunc(contents, f.accepted, bytes.Equal):
		f.accept(contents, f.value)
	case f.refused != nil && slices.EqualFunc(contents, f.refused, bytes.Equal) &&
		now.Sub(f.refusedAt).Abs() < retryPause: // the problem stands
	default:
		if value, err := f.Parse(contents, now); err != nil {
			f.refuse(contents, err, now)
		} else {
			f.accept(contents, value)
		}
	}
	return f.value, f.problem
}

func (f *Files[T]) accept(contents [][]byte, value *T) {
	f.value = value
	f.accepted = contents
	f.problem = nil
	f.refused = nil
}

func (f *Files[T]) refuse(contents [][]byte, err error, now time.Time) {
	if f.Name != "" {
		err = fmt.Errorf("%s: %w", f.Name, err)
	}
	isNew := f.problem == nil || f.problem.Error() != err.Error()
	if isNew && f.value != nil && f.Log != nil {
		f.Log.Warn("a changed file cannot be used, and the next start would fail: fix it", "err", err)
	}
	f.problem = err
	f.refused = contents
	f.refusedAt = now
}

// Reader returns a Read for some paths. read is usually os.ReadFile.
func Reader(read func(path string) ([]byte, error), paths ...string) func() ([][]byte, error) {
	return func() ([][]byte, error) {
		contents, errs := make([][]byte, len(paths)), make([]error, len(paths))
		for i, path := range paths {
			if at := slices.Index(paths, path); at < i { // a second read could see another version
				contents[i] = contents[at]
				continue
			}
			contents[i], errs[i] = read(path)
			contents[i] = bytes.TrimPrefix(contents[i], []byte("\ufeff"))
		}
		return contents, errors.Join(errs...)
	}
}
