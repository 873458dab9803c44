package log

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// loadEpochs reads the file "epochs", which may be missing, old or bad.
func (r *recovery) loadEpochs() error {
	f, err := r.log.epochsFile.open()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err != nil {
		return err
	}
	b := make([]byte, min(size, 1<<20))
	if _, err := f.ReadAt(b, 0); err != nil && err != io.EOF {
		return err
	}
	r.savedEpochs = decodeEpochs(b)
	n := slices.IndexFunc(r.savedEpochs, func(e epoch) bool { return e.number >= r.epochLimit })
	r.epochsInvalid = n >= 0
	if r.epochsInvalid {
		r.savedEpochs = r.savedEpochs[:n]
	}
	return nil
}

// loadEpochsBefore takes the epochs that begin before the walker's next batch from the file, if
// that batch agrees with the file. Otherwise it rebuilds them from the batches.
func (r *recovery) loadEpochsBefore(w *walker, segments []*segment) error {
	if len(segments) == 1 && w.pos == 0 {
		return nil
	}
	b, err := w.checkedHeader()
	if _, bad := err.(invalidBatch); bad || err == io.EOF {
		return r.checkEpochsBefore(w, segments)
	}
	if err != nil {
		return err
	}
	// An epoch that begins with this batch is added with it, if the batch is valid.
	r.epochs = r.savedEpochs.cut(w.next)
	if r.savedEpochs.cut(w.next+1).last() == b.LeaderEpoch() {
		return nil
	}
	return r.rebuildEpochs(w.pos, segments, b.LeaderEpoch())
}

// checkEpochsBefore compares the file with the last batch of the previous segment, if the walker's
// segment has no valid batch.
func (r *recovery) checkEpochsBefore(w *walker, segments []*segment) error {
	if len(segments) == 1 {
		return nil
	}
	last, err := r.lastEpoch(segments[len(segments)-2])
	if err != nil {
		return err
	}
	r.epochs = r.savedEpochs.cut(w.next)
	if last >= 0 && r.epochs.last() == last {
		return nil
	}
	return r.rebuildEpochs(w.pos, segments, math.MaxInt32)
}

// lastEpoch is the leader epoch of a sealed segment's last batch; -1 if no batch can be read.
func (r *recovery) lastEpoch(seg *segment) (epoch int32, err error) {
	p, err := seg.view(r.log.layout.rules)
	if err != nil {
		return -1, err
	}
	w, err := p.walk(p.find.len()-1, r.log.layout.rules, maxReadAhead)
	if err != nil {
		return -1, err
	}
	epoch = -1
	_, err = p.walkBatches(&w, 0, math.MaxInt64, (*walker).header, func(b record.Batch, _ *walker) bool {
		epoch = b.LeaderEpoch()
		return true
	}, func(logview.Damaged) {})
	return epoch, err
}

// rebuildEpochs rebuilds the epochs below a position in the last segment. It reads a segment only
// if the next one begins in another epoch; then is the epoch after the last segment.
func (r *recovery) rebuildEpochs(at int64, segments []*segment, then int32) error {
	r.epochs = nil
	n := len(segments)
	for i, seg := range segments {
		size, after := seg.size, then
		if i == n-1 {
			size = at
		} else if b, err := r.firstBatch(segments[i+1], segments[i+1].size); err == nil {
			after = b.LeaderEpoch()
		}
		if err := r.rebuildEpochsOf(seg, size, after); err != nil {
			return err
		}
	}
	return nil
}

func (r *recovery) firstBatch(seg *segment, size int64) (record.Batch, error) {
	w, err := r.headerWalker(seg, size)
	if err != nil {
		return nil, err
	}
	return w.header()
}

func (r *recovery) headerWalker(seg *segment, size int64) (*walker, error) {
	file, err := seg.log.open()
	return &walker{file: file, size: size, bound: math.MaxInt64, rules: r.log.layout.rules, next: seg.base, risingEpochs: true, syncedBelow: math.MaxInt64, minEpoch: anyEpoch}, err
}

// rebuildEpochsOf adds the epochs that begin in the first size bytes of a segment.
func (r *recovery) rebuildEpochsOf(seg *segment, size int64, after int32) error {
	w, err := r.headerWalker(seg, size)
	if err != nil {
		return err
	}
	for {
		b, err := w.header()
		believed := true
		if err == nil && b.LeaderEpoch() >= r.epochLimit {
			believed = false
		} else if err == nil && b.LeaderEpoch() > max(w.minEpoch, r.epochs.last()) {
			b, believed, err = w.checkEpoch(b)
		}
		bad, flawed := err.(invalidBatch)
		switch {
		case err == io.EOF:
			return nil
		case flawed:
			if _, err := w.skipDamage(seg.log, math.MaxInt64-1, bad); err != nil {
				return err
			}
			continue
		case err != nil:
			return err
		}
		if believed {
			r.epochs = r.epochs.with(b.LeaderEpoch(), b.BaseOffset())
		}
		if b.LeaderEpoch() == after {
			return nil
		}
		w.advanceWithEpoch(b, believed)
	}
}
