package log

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"slices"
)

// StoredEnd returns where a closed log's files end, as far as that is below limit. It reads only
// the last segment's index and some headers, and changes nothing. found is false if Open would
// keep no segment.
//
// Invalid bytes below the recovery point do not end a log: Open quarantines them for a repair.
func StoredEnd(opts Options, limit int64) (end int64, found bool, err error) {
	names, err := opts.FS.List(opts.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, false, err
	}
	var bases []int64
	for _, name := range names {
		if base, ext, ok := parseSegmentName(name); ok && ext == logExt {
			bases = append(bases, base)
		}
	}
	if len(bases) == 0 {
		return opts.LogStart, false, nil
	}
	dir := &logDir{fs: opts.FS, name: opts.Dir}
	// A compaction that was interrupted may have the first segments under other names.
	if start := max(opts.LogStart, opts.RecoveryPoint); bases[0] > start && !slices.Contains(names, cleanedName) {
		l := &Log{startFile: handle{dir: dir, name: startName}}
		if err := errors.Join(l.loadStart(), l.startFile.close()); err != nil || bases[0] > l.firstBase {
			return opts.LogStart, false, err
		}
	}
	end, err = segmentEnd(newSegment(dir, bases[len(bases)-1]), opts.RecoveryPoint, limit)
	return max(end, opts.LogStart), true, err
}

// segmentEnd follows a segment's headers up to limit, from the last index entry that recovery
// would trust.
func segmentEnd(seg *segment, recoveryPoint, limit int64) (end int64, err error) {
	defer func() { err = errors.Join(err, seg.log.close(), seg.index.close()) }()
	file, err := seg.log.open()
	if err != nil {
		return 0, err
	}
	seg.size, err = file.Size()
	if err != nil {
		return 0, err
	}
	w := &walker{file: file, size: seg.size, bound: math.MaxInt64, rules: rules{gaps: true}, next: seg.base, minEpoch: anyEpoch, block: blockBytes}
	r := &recovery{log: &Log{}, recoveryPoint: min(recoveryPoint, limit)}
	if err := r.resumeFromIndex(w, seg, math.MaxInt); err != nil {
		return 0, err
	}
	for w.next < limit {
		b, err := w.header()
		_, invalid := errors.AsType[invalidBatch](err)
		switch {
		case invalid && w.next < recoveryPoint:
			return limit, nil
		case invalid || err == io.EOF:
			return w.next, nil
		case err != nil:
			return 0, err
		}
		w.advance(b)
	}
	return w.next, nil
}
