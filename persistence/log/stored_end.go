package log

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/persistence/record"
)

// StoredEnd returns where a closed log's files end, as far as that is below limit. It reads only
// the last segment's index and some headers, and changes nothing. found is false if Open would
// keep no segment.
//
// Invalid bytes below the recovery point do not end a log: Open quarantines them for a repair. But
// no repair fits into a file that was shortened.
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
// would trust. That entry may lie above limit: Open reads the same place, and finds it in the page
// cache.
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
	r := &recovery{log: &Log{}, recoveryPoint: recoveryPoint}
	if err := r.resumeFromIndex(w, seg, math.MaxInt); err != nil {
		return 0, err
	}
	for w.next < limit {
		b, err := w.header()
		_, invalid := errors.AsType[invalidBatch](err)
		switch {
		case invalid && w.next < recoveryPoint:
			if isCut, err := w.endsInBatch(recoveryPoint); !isCut {
				return limit, err
			}
			return w.next, nil
		case invalid || err == io.EOF:
			return w.next, nil
		case err != nil:
			return 0, err
		}
		w.advance(b)
	}
	return w.next, nil
}

// endsInBatch reports whether the file was cut inside the batch at the walker's position. If only
// the batch's length is corrupt, its checksum fits the rest of the file, or valid batches follow.
func (w *walker) endsInBatch(recoveryPoint int64) (bool, error) {
	rest := w.size - w.pos
	if rest < record.HeaderSize {
		return true, nil
	}
	b, err := w.peek(w.pos)
	if err != nil {
		return false, err
	}
	if _, invalid := record.CheckHeader(b); invalid != nil || b.BaseOffset() < w.next || int64(b.Size()) <= rest {
		return false, nil
	}
	crc := b.CRC()
	if sum, err := w.checksum(w.pos, rest); err != nil || sum == crc {
		return false, err
	}
	later, err := w.runs(recoveryPoint)
	return err == nil && len(later) == 0, err
}
