package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Recovery reports what Open found and did.
type Recovery struct {
	Cut        int64 // bytes of invalid tail that were cut
	Scanned    int64 // bytes read
	Rebuilt    int   // indexes that were rebuilt
	Quarantine []logview.Damaged
	// Unsynced was written again. It must be synced before anything that follows it is
	// acknowledged.
	Unsynced []logsync.Syncer
}

// Open recovers the longest valid prefix. A log without files starts at opts.LogStart, and its
// offsets up to the recovery point are damage.
//
// Of the segments that lie wholly below the recovery point, Open checks only that none is missing
// or short: a later read finds other damage. It reads the segment that holds the recovery point
// from the last index entry below that point on, and everything above. There it checks that
// checksums are right, that offsets have no gaps and that leader epochs do not fall. If the process
// is killed during Open, the next Open has the same result.
func Open(opts Options, now time.Time) (*Log, Recovery, error) {
	if opts.Unreadable == nil {
		opts.Unreadable = &Unreadable{}
	}
	l := &Log{dir: &logDir{fs: opts.FS, name: opts.Dir, unreadable: opts.Unreadable}, config: opts.Config.withDefaults(), layout: &layout{}}
	l.epochsFile.dir = l.dir
	l.epochsFile.name = epochsName
	l.startFile.dir = l.dir
	l.startFile.name = startName
	l.layout.rules = l.config.rules()
	l.compaction.swap = noSwap
	r := &recovery{log: l, recoveryPoint: max(opts.RecoveryPoint, 0), minEpoch: anyEpoch, suspect: opts.Suspect, reopened: opts.Reopened, now: now, epochLimit: math.MaxInt32}
	r.mayEndInGap = l.layout.rules.gaps && (opts.Reopened || !opts.OnlyReplica)
	if opts.EpochLimit > 0 {
		r.epochLimit = opts.EpochLimit
	}
	if err := r.run(max(opts.LogStart, 0)); err != nil {
		return nil, r.report, fmt.Errorf("opening the log %s: %w", opts.Dir, err)
	}
	return l, r.report, nil
}

// recovery is one run of Open.
type recovery struct {
	log *Log
	// recoveryPoint: invalid bytes below it are damage.
	recoveryPoint int64
	// suspect: a sync has failed, so the page cache does not show what is on disk.
	suspect bool
	// reopened: this process has had the log open before.
	reopened bool
	// mayEndInGap: a truncation may have left the recovery point in a gap after the last batch.
	mayEndInGap bool
	// epochLimit is above every leader epoch that can exist.
	epochLimit int32
	now        time.Time

	report Recovery
	// savedEpochs are those of the file "epochs", without the ones that cannot exist.
	// epochsInvalid: the file had such epochs.
	savedEpochs   epochs
	epochsInvalid bool
	epochs        epochs
	// minEpoch is the leader epoch of the last batch that was read.
	minEpoch int32
	// damaged are the damaged ranges of the segment that holds the recovery point. damagedToEnd:
	// the damage reaches the end of the file.
	damaged      []logview.Damaged
	damagedToEnd bool
	// syncedBytes is how many bytes of the current segment lie below the recovery point.
	syncedBytes int64
	// covered is how many bytes of the current segment its index file covers.
	covered int64
	// unsyncedTails may not be on disk.
	unsyncedTails []unsyncedTail
	// abortMarkers are the offsets of the abort markers in the current segment.
	abortMarkers []int64
	// lostAborts are the sealed segments whose .txnindex lacks entries.
	lostAborts []*segment
}

func (r *recovery) run(start int64) error {
	l := r.log
	found, err := r.listSegments()
	if err != nil {
		return err
	}
	if found == nil && start >= r.recoveryPoint {
		r.startEmpty(start)
		return nil
	}
	if err := r.loadStart(start); err != nil {
		return err
	}
	start = max(start, l.firstBase)
	if len(found) > 0 && found[0].base > max(start, r.recoveryPoint) {
		// The names of the first segments were never durable, so nothing that was written later was
		// either.

		if err := r.dropSegments(found); err != nil {
			return err
		}
		found = nil
	}
	if len(found) == 0 && start >= r.recoveryPoint {
		r.startEmpty(start)
		return r.syncExisting()
	}
	if len(found) == 0 || found[0].base > start {
		found, err = r.fillMissingFront(found, start)
		if err != nil {
			return err
		}
	}
	if err := r.loadSegments(found); err != nil {
		return err
	}
	l.start = found[0].base
	if err := r.restoreAborts(); err != nil {
		return err
	}
	l.start = max(start, l.start)
	if l.start > l.end {
		if err := l.TruncateAll(l.start); err != nil {
			return err
		}
	}
	if r.epochsInvalid || !slices.Equal(r.savedEpochs, l.layout.epochs) && (len(r.savedEpochs) > 0 || len(l.layout.epochs) > 1) {
		if err := l.saveEpochs(l.layout.epochs); err != nil {
			return err
		}
	}
	defer l.forgetEpochs()
	return r.finish()
}

// fillMissingFront puts an empty segment in the place of the missing first ones, so that a read
// there returns the damage.
func (r *recovery) fillMissingFront(found []*segment, start int64) ([]*segment, error) {
	l := r.log
	seg := newSegment(l.dir, start)
	if len(found) > 0 {
		seg.bound = found[0].base
	} else {
		if err := l.dir.fs.MkdirAll(l.dir.name); err != nil {
			return nil, err
		}
		l.unsynced.parents = true
	}
	_, err := seg.log.create()
	l.unsynced.dir = true
	return append([]*segment{seg}, found...), err
}

// startEmpty starts a log that has no files and lacks no records.
func (r *recovery) startEmpty(start int64) {
	l := r.log
	l.start = start
	l.end = l.start
	r.report.Unsynced = l.UnsyncedFiles()
}

// listSegments finds the segments and removes the temporary files that a crash has left. It returns
// nil if the directory is missing.
func (r *recovery) listSegments() ([]*segment, error) {
	dir := r.log.dir
	names, err := dir.fs.List(dir.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := r.loadCompactionState(names); err != nil {
		return nil, err
	}
	if err := r.loadPurge(names); err != nil {
		return nil, err
	}
	names, err = r.finishSwap(names)
	if err == nil {
		names, err = r.finishRefill(names)
	}
	if err != nil {
		return nil, err
	}
	r.log.hasDamagedCopy = slices.ContainsFunc(names, isDamagedCopy)
	found := []*segment{}
	for _, name := range names {
		base, ext, ok := parseSegmentName(name)
		switch {
		case ok && ext == logExt:
			found = append(found, newSegment(dir, base))
			found[len(found)-1].findAbortsFile(names)
		case ok && (ext == indexExt || ext == abortsExt) && !slices.Contains(names, strings.TrimSuffix(name, ext)+logExt),
			strings.HasSuffix(name, ".tmp"):
			if err := dir.fs.Remove(dir.path(name)); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(found, func(a, b *segment) int { return cmp.Compare(a.base, b.base) })
	return found, r.loadSizes(found)
}

func (r *recovery) loadSizes(found []*segment) error {
	for i, seg := range found {
		info, err := r.log.dir.fs.Stat(seg.log.path())
		if err != nil {
			return err
		}
		seg.size = info.Size()
		if i > 0 {
			found[i-1].bound = seg.base
		}
	}
	return nil
}

// loadSegments reads the segments from the recovery point on, and trusts the earlier ones.
func (r *recovery) loadSegments(found []*segment) error {
	first := 0 // the segment that holds the recovery point
	for i, seg := range found {
		if seg.base <= r.recoveryPoint {
			first = i
		}
	}
	if err := r.checkSealed(found[:first]); err != nil {
		return err
	}
	if err := r.loadEpochs(); err != nil {
		return err
	}
	if first > 0 && found[first].base == r.recoveryPoint {
		// The log may have been truncated exactly there.
		r.unsyncedTails = append(r.unsyncedTails, unsyncedTail{found[first-1], found[first-1].size})
	}
	l := r.log
	l.end = found[first].base
	for i, seg := range found[first:] {
		// The distance to the next segment can be too large for one; see segmentBaseFor.
		due := seg.base == l.end || l.layout.rules.gaps && seg.base-l.end > math.MaxInt32
		if i > 0 && !due {
			return r.dropSegments(found[first+i:])
		}
		if i > 0 {
			r.sealLast(seg.base)
		}
		whole, err := r.scanSegment(found[:first+i+1])
		if err != nil {
			return err
		}
		if i == 0 && (r.damagedToEnd || (l.end < r.recoveryPoint && !r.mayEndInGap)) {
			return r.continueAtRecoveryPoint(found[first+1:])
		}
		if !whole {
			return r.dropSegments(found[first+i+1:])
		}
	}
	return nil
}

// scanSegment reads the last of the segments, which becomes the active one. whole is false if
// something was cut.
func (r *recovery) scanSegment(segments []*segment) (whole bool, err error) {
	l, seg := r.log, segments[len(segments)-1]
	file, err := seg.log.open()
	if err != nil {
		return false, err
	}
	l.startSegment(segments)
	w := &walker{file: file, size: seg.size, bound: math.MaxInt64, rules: l.layout.rules, next: seg.base, risingEpochs: true, syncedBelow: r.recoveryPoint, minEpoch: r.minEpoch, block: blockBytes}
	defer func() { r.report.Scanned += w.bytesRead }()
	stored, err := seg.storedAborts()
	if err != nil {
		return false, err
	}
	if err := r.resumeFromIndex(w, seg, stored); err != nil {
		return false, err
	}
	if r.minEpoch == anyEpoch {
		if err := r.loadEpochsBefore(w, segments); err != nil {
			return false, err
		}
	}
	r.syncedBytes = w.pos
	flawed, err := r.readBatches(w, seg)
	if err != nil {
		return false, err
	}
	r.unsyncedTails = append(r.unsyncedTails, unsyncedTail{seg, min(r.syncedBytes, w.pos)})
	l.end = w.next
	l.activeSize = w.pos
	r.minEpoch = w.minEpoch
	if err := r.recoverAborts(seg); err != nil {
		return false, err
	}
	l.layout.damaged = r.damaged
	l.layout.epochs = r.epochs
	r.damaged = nil
	if err := r.removeStaleIndex(seg); err != nil {
		return false, err
	}
	if flawed {
		return false, r.truncateTail(seg, w.pos)
	}
	return true, nil
}

// removeStaleIndex removes an index of records that are gone. After another crash it could look
// like the index of the records that replace them.
func (r *recovery) removeStaleIndex(seg *segment) error {
	if r.covered <= r.log.activeSize {
		seg.covered = r.covered
		return nil
	}
	r.log.unsynced.dir = true
	return seg.index.remove()
}

// resumeFromIndex loads the entries of the segment's index below the recovery point, and moves the
// walker to the last entry that leads to a valid batch. The walker stays at the segment's start if
// there is no index, or if it counts more abort markers than are known.
func (r *recovery) resumeFromIndex(w *walker, seg *segment, knownAborts int) error {
	l := r.log
	keep := func(e entry) {
		if seg.base+int64(e.offset) <= r.recoveryPoint && int64(e.at) < seg.size {
			l.index.entries = append(l.index.entries, e)
		}
	}
	h, err := checkIndex(&seg.index, seg.base, keep)
	if h.count > 0 { // the end of the index serves as an entry, which saves reading a large batch
		keep(entry{uint32(h.next - seg.base), uint32(h.covered), h.maxTime})
	}
	r.covered = h.covered
	if h.abortCount > knownAborts {
		l.index.entries = nil
	}
	if err != nil {
		l.index.entries = nil
		r.covered = 0
		if errors.Is(err, errIndex) {
			return nil
		}
		return err
	}
	for n := len(l.index.entries); n > 0; n-- {
		e := l.index.entries[n-1]
		w.pos = int64(e.at)
		w.next = seg.base + int64(e.offset)
		_, err := w.checkedHeader()
		if err == nil {
			// The second entry has the largest timestamp of the segment's first batches.
			r.setActiveSince(l.index.entries[min(n-1, 1)].maxTimeBefore)
			l.index.entries = l.index.entries[:n-1]
			l.index.maxTime = e.maxTimeBefore
			return nil
		}
		if _, bad := err.(invalidBatch); !bad && err != io.EOF {
			return err
		}
	}
	l.index.entries = nil
	w.pos = 0
	w.next = seg.base
	return nil
}

// readBatches reads up to the end of the valid batches. It quarantines invalid ranges below the
// recovery point.
func (r *recovery) readBatches(w *walker, seg *segment) (cut bool, err error) {
	l := r.log
	for {
		b, err := w.checkedHeader()
		believed := true
		if err == nil && b.LeaderEpoch() >= r.epochLimit {
			believed = false
		} else if err == nil && w.next < r.recoveryPoint && (b.LeaderEpoch() > max(w.minEpoch, r.epochs.last()) || b.BaseOffset() > w.next) {
			b, believed, err = w.checkEpoch(b)
		}
		if bad, ok := err.(invalidBatch); ok {
			if w.next >= r.recoveryPoint {
				return true, nil
			}
			if err := r.quarantine(w, seg, bad); err != nil {
				return false, err
			}
			continue
		}
		if err == io.EOF {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		if b.LastOffset() < r.recoveryPoint {
			r.syncedBytes = w.pos + int64(b.Size())
		}
		r.addBatch(b, believed)
		if b.Attributes().Has(record.Control) {
			b, err = w.checkedBatch()
			if err != nil {
				return false, err
			}
			if isAbortMarker(b) {
				r.abortMarkers = append(r.abortMarkers, b.BaseOffset())
			}
		}
		l.index.add(b, w.pos, l.layout.rules.indexInterval)
		w.advanceWithEpoch(b, believed)
	}
}

// addBatch takes note of a batch's leader epoch, if it is believed, and of the time of a segment's
// first batch.
func (r *recovery) addBatch(b record.Batch, believed bool) {
	if believed {
		r.epochs = r.epochs.with(b.LeaderEpoch(), b.BaseOffset())
	}
	if len(r.log.index.entries) == 0 {
		r.setActiveSince(b.MaxTimestamp())
	}
}

// setActiveSince takes the timestamp of a segment's first batch for the time of its append.
func (r *recovery) setActiveSince(millis int64) {
	r.log.activeSince = r.now
	if t := time.UnixMilli(millis); millis > 0 && t.Before(r.now) {
		r.log.activeSince = t
	}
}

// quarantine records an invalid range below the recovery point, and moves the walker past it.
func (r *recovery) quarantine(w *walker, seg *segment, why invalidBatch) error {
	d, err := w.skipDamage(seg.log, r.recoveryPoint, why)
	if err != nil {
		return err
	}
	r.damaged = append(r.damaged, d)
	r.report.Quarantine = append(r.report.Quarantine, d)
	r.damagedToEnd = w.pos == w.size
	return nil
}

// continueAtRecoveryPoint begins a new segment at the recovery point, if the records below that
// point are missing up to the end of the file. The old file keeps its bytes, and gets no more
// appends.
func (r *recovery) continueAtRecoveryPoint(rest []*segment) error {
	l := r.log
	seg := l.active()
	if !r.damagedToEnd {
		d := logview.Damaged{File: seg.log.path(), From: l.activeSize, To: l.activeSize, First: l.end, Next: r.recoveryPoint,
			Why: "the file ends below the recovery point"}
		r.report.Quarantine = append(r.report.Quarantine, d)
		l.layout.damaged = append(l.layout.damaged, d)
	}
	if err := r.dropSegments(rest); err != nil {
		return err
	}
	next := newSegment(l.dir, r.recoveryPoint)
	if _, err := next.log.create(); err != nil {
		return err
	}
	l.unsynced.dir = true
	r.sealLast(r.recoveryPoint)
	l.end = r.recoveryPoint
	l.startSegment(append(slices.Clip(l.layout.segments), next))
	return nil
}

// sealLast seals the segment that was read last, since another one follows.
func (r *recovery) sealLast(bound int64) {
	l := r.log
	l.unsynced.active = true
	l.seal(l.active(), bound)
	r.report.Rebuilt++
}

// truncateTail cuts the invalid end of a segment.
func (r *recovery) truncateTail(seg *segment, at int64) error {
	file, err := seg.log.open()
	if err != nil {
		return err
	}
	r.report.Cut += seg.size - at
	r.log.unsynced.active = true
	return file.Truncate(at)
}

// dropSegments removes segments, the newest first: a crash in between leaves a prefix.
func (r *recovery) dropSegments(segments []*segment) error {
	for _, seg := range slices.Backward(segments) {
		r.report.Cut += seg.size
		if err := r.log.dropSegment(seg); err != nil {
			return err
		}
	}
	return nil
}
