package log

import (
	"errors"
	"strings"
)

// damagedExt follows the names of the segments of a log that is being copied anew. No release opens
// or deletes such files by itself.
const damagedExt = ".damaged"

func isDamagedCopy(name string) bool { return strings.HasSuffix(name, logExt+damagedExt) }

// KeepDamagedCopy renames all segments, so that they outlast TruncateAll, which must follow.
func (l *Log) KeepDamagedCopy() error {
	if err := l.WriteTail(); err != nil {
		return err
	}
	l.hasDamagedCopy = true
	for i := len(l.layout.segments) - 1; i >= 0; i-- { // a crash leaves a prefix
		path := l.layout.segments[i].log.path()
		if err := unlessMissing(l.dir.fs.Rename(path, path+damagedExt)); err != nil {
			return err
		}
	}
	return nil
}

// HasDamagedCopy reports whether the log's directory has segments from KeepDamagedCopy.
func (l *Log) HasDamagedCopy() bool { return l.hasDamagedCopy }

// ReleaseDamagedCopy returns a function that deletes those segments, on any goroutine. After an
// error, the next Open finds them again.
func (l *Log) ReleaseDamagedCopy() func() error {
	l.hasDamagedCopy = false
	dir, closing := l.dir, l.closeRemoved()
	return func() error {
		names, err := dir.fs.List(dir.name)
		for _, name := range names {
			if isDamagedCopy(name) {
				err = errors.Join(err, unlessMissing(dir.fs.Remove(dir.path(name))))
			}
		}
		return errors.Join(closing, unlessMissing(err))
	}
}
