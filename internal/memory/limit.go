// Package memory finds out how much memory the process may use, and tells Go's runtime. Package
// shares divides that limit.
//
// The kernel kills a process that exceeds [Available]. [Limit] is a lower, soft limit. Near it the
// runtime collects garbage more often. Above it [IsExceeded] is true, and callers admit less work.
package memory

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"sync/atomic"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Available returns the memory of the machine, or less if the process's control groups allow less.
// It returns math.MaxInt64 if neither is known.
func Available() int64 {
	if bytes := available.Load(); bytes > 0 {
		return bytes
	}
	return Refresh()
}

// available is the last result of Refresh; 0: there is none.
var available atomic.Int64

// Refresh reads anew what is available, and returns it. A container can be resized while it runs.
func Refresh() int64 { return refresh(os.DirFS("/")) }

// refresh keeps the last result if a file could not be opened, for example for lack of descriptors.
// Such a file would count as no limit.
func refresh(root fs.FS) int64 {
	total := installed()
	if total <= 0 {
		total = math.MaxInt64
	}
	files := &watchedFiles{FS: root}
	total = min(total, cgroupMemoryLimit(files))
	if last := available.Load(); files.hasFailed && last > 0 {
		total = min(total, last)
	}
	available.Store(total)
	return total
}

// watchedFiles notes whether a file that exists could not be opened.
type watchedFiles struct {
	fs.FS
	hasFailed bool
}

// Open implements fs.FS.
func (w *watchedFiles) Open(name string) (fs.File, error) {
	file, err := w.FS.Open(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		w.hasFailed = true
	}
	return file, err
}

// Limit returns the soft limit of the process: that of Go's runtime, or three quarters of what is
// available if the runtime has none. A library calls only this, and leaves the runtime alone.
func Limit() int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		return limit
	}
	return Available() / 4 * 3
}

// SetLimit sets the limit of Go's runtime, unless GOMEMLIMIT has set it.
func SetLimit(bytes int64) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(bytes)
	}
}

// Shortfall returns a warning if less is available than a program needs; otherwise nothing.
func Shortfall(program string, needed int64) string { return shortfall(program, needed, Available()) }

// WarnOfShortfall logs the warning of Shortfall, if there is one.
func WarnOfShortfall(log *slog.Logger, program string, needed int64) {
	if warning := Shortfall(program, needed); warning != "" {
		log.Warn(warning)
	}
}

func shortfall(program string, needed, has int64) string {
	if has >= needed {
		return ""
	}
	return fmt.Sprintf("%s needs at least %s of memory and has %s, so the kernel may kill it",
		program, text.Bytes(needed), text.Bytes(has))
}
