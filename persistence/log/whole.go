package log

import (
	"errors"
	"io"
	"io/fs"
	"math"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// A log's segments form a chain: each ends at the offset in the name of the next, and the file
// "start" has the offset of the first. That holds in compacted logs too, and in the logs of every
// release: see segmentBaseFor and Compaction.filter. So a lost or shortened segment breaks it.

// farGap is the least distance that segmentBaseFor leaves between two segments. It allows for the
// offsets of the largest batch.
const farGap = math.MaxInt32 - 1<<28

// isHole reports whether records are lost between the end of a segment and the base of the next.
func isHole(end, nextBase int64, gaps bool) bool {
	return end < nextBase && (!gaps || nextBase-end < farGap)
}

// IsMissing reports whether an offset lies in a known hole, or in a segment that cannot be read.
func (l *Log) IsMissing(offset int64) bool {
	if offset < l.start || offset >= l.end {
		return false
	}
	p, err := l.segmentView(l.segmentAt(offset))
	return err != nil || inDamaged(p.damaged, offset)
}

// checkSealed quarantines the offsets that sealed segments lack. It reads a segment only if the
// header of its index does not confirm the segment's size and end.
func (r *recovery) checkSealed(segments []*segment) error {
	for _, seg := range segments {
		h, err := r.log.dir.readHead(seg)
		if err != nil {
			return err
		}
		if h.base != seg.base || h.covered != seg.size || h.next != seg.bound {
			sum, err := seg.summary(r.log.layout.rules)
			if err != nil {
				return err
			}
			r.report.Quarantine = append(r.report.Quarantine, sum.damaged...)
			h.abortCount = max(h.abortCount, sum.abortCount)
		}
		if err := r.checkAbortCount(seg, h); err != nil {
			return err
		}
	}
	return nil
}

// readHead returns the header of a segment's index; zero if it is missing or invalid.
func (p *logDir) readHead(seg *segment) (_ head, err error) {
	f, err := p.fs.Open(seg.index.path())
	if err != nil {
		return head{}, unlessMissing(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var raw [indexHeader]byte
	if _, err := f.ReadAt(raw[:], 0); err != nil && err != io.EOF {
		return head{}, err
	}
	size, err := f.Size()
	if err != nil {
		return head{}, err
	}
	h, err := decodeHead(raw[:])
	if err == nil {
		err = h.readAbortCount(f, size)
	}
	if errors.Is(err, errIndex) {
		return head{}, nil
	}
	return h, err
}

// StoredHole returns the first offset that a closed log has lost before the segment at base. end is
// where the earlier segments end, or 0.
func StoredHole(files vfs.FS, dir string, end, base int64) (first int64, found bool, err error) {
	if end >= base {
		return 0, false, nil
	}
	l := &Log{startFile: handle{dir: &logDir{fs: files, name: dir}, name: startName}}
	if err := errors.Join(l.loadStart(), l.startFile.close()); err != nil {
		return 0, false, err
	}
	first = max(end, l.firstBase)
	// After an interrupted compaction, the segment still has its temporary name.
	if _, err := files.Stat(dir + "/" + segmentName(first) + cleanedExt); !errors.Is(err, fs.ErrNotExist) {
		return 0, false, err
	}
	return first, isHole(first, base, true), nil
}
