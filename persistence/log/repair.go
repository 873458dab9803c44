package log

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Repair writes batches from another replica in the place of damaged ones. The batches begin at the
// first damaged offset, follow one another, and reach at most to the end of the damage. If they do
// not reach it, rest is the damage that remains; otherwise it is zero. UnsyncedFiles then has the
// files that it changed.
//
// If the log starts within the damage, other replicas may not have the batches below the start any
// more. Then the batches may begin with the one that holds the log start, if they reach to the end
// of the damage, since only that end gives their position. The bytes before them stay as they are,
// and belong to no offset.
//
// The batches have the same bytes as the lost ones, so a crash during the write leaves batches that
// are either valid or still damaged. Batches that do not fit exactly are refused, and nothing
// changes.
func (l *Log) Repair(d logview.Damaged, raw []byte) (rest logview.Damaged, err error) {
	seg, err := l.damagedSegment(d)
	if err != nil {
		return d, err
	}
	batches, err := l.checkRepair(d, raw)
	if err != nil {
		return d, fmt.Errorf("repairing %s: %w", d.File, err)
	}
	target, front := d, logview.Damaged{}
	if base := batches[0].BaseOffset(); base > d.First {
		front = d
		target.From = d.To - int64(len(raw))
		target.First = base
		front.To = target.From
		front.Next = base
	}
	file, err := seg.log.open()
	if err != nil {
		return d, err
	}
	defer seg.keepArrival()()
	if _, err := file.WriteAt(raw, target.From); err != nil {
		return d, fmt.Errorf("repairing %s: %w", d.File, err)
	}
	if last := batches[len(batches)-1]; last.NextOffset() < d.Next {
		rest = target
		rest.First = last.NextOffset()
		rest.From = target.From + int64(len(raw))
	}
	l.repaired(seg, d, batches, front, rest)
	return rest, l.addRepairedEpochs(batches)
}

// damagedSegment returns the segment with the damage, if the damage still exists: the log may have
// been truncated since.
func (l *Log) damagedSegment(d logview.Damaged) (*segment, error) {
	found, _, err := l.Verify(d.First, d.Next)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(MergeDamaged(found), func(f logview.Damaged) bool {
		return f.File == d.File && f.From == d.From && f.To == d.To && f.First == d.First && f.Next == d.Next
	}) {
		return nil, fmt.Errorf("%s: offsets %d to %d are not damaged any more", d.File, d.First, d.Next-1)
	}
	return l.layout.segments[l.segmentAt(d.First)], nil
}

// MergeDamaged merges adjacent damaged ranges: a misdirected write can leave several in one batch.
func MergeDamaged(all []logview.Damaged) (joined []logview.Damaged) {
	for _, d := range all {
		if n := len(joined) - 1; n >= 0 && joined[n].File == d.File && joined[n].To == d.From && joined[n].Next == d.First {
			joined[n].To = d.To
			joined[n].Next = d.Next
			continue
		}
		joined = append(joined, d)
	}
	return joined
}

// checkRepair splits raw into batches, and refuses them if they cannot be the lost ones. Their
// leader epochs may not exceed the log's last one, unless the log's last batch is damaged: its
// epoch may be lost with it.
func (l *Log) checkRepair(d logview.Damaged, raw []byte) (batches []record.Batch, err error) {
	next, room, last := d.First, d.To-d.From, false
	if int64(len(raw)) > room || len(raw) == 0 {
		return nil, fmt.Errorf("%d bytes for a range of %d", len(raw), room)
	}
	for left := raw; len(left) > 0; {
		b, err := record.Check(left)
		if err == nil && len(batches) == 0 && b.BaseOffset() > d.First && b.BaseOffset() <= l.start {
			next, last = b.BaseOffset(), true
		}
		switch {
		case err != nil:
			return nil, err
		case b.BaseOffset() != next || b.LastOffset() < next || b.NextOffset() > d.Next:
			return nil, fmt.Errorf("a batch with offsets %d to %d where %d to %d are missing", b.BaseOffset(), b.LastOffset(), next, d.Next-1)
		case b.LeaderEpoch() > l.layout.epochs.last() && d.Next < l.end:
			return nil, fmt.Errorf("a batch of leader epoch %d, and the log has none above %d", b.LeaderEpoch(), l.layout.epochs.last())
		}
		batches, left, next = append(batches, b), left[len(b):], b.NextOffset()
	}
	switch {
	case last && (next != d.Next || int64(len(raw)) >= room):
		return nil, fmt.Errorf("%d bytes up to offset %d for the end of a range of %d up to %d", len(raw), next, room, d.Next)
	case !last && next == d.Next && int64(len(raw)) != room:
		return nil, fmt.Errorf("%d bytes for a range of %d", len(raw), room)
	}
	return batches, nil
}

// repaired replaces damage by what is left of it, and drops what was known of the segment without
// the repaired batches.
func (l *Log) repaired(seg *segment, d logview.Damaged, batches []record.Batch, left ...logview.Damaged) {
	if seg != l.active() {
		seg.cachedSummary.Store(nil) // the next reader rebuilds it
		l.unsynced.add(seg.log)
		return
	}
	l.unsynced.active = true
	damaged := slices.DeleteFunc(slices.Clone(l.layout.damaged), func(k logview.Damaged) bool { return k.From >= d.From && k.From < d.To })
	damaged = append(damaged, slices.DeleteFunc(left, func(k logview.Damaged) bool { return k.To == 0 })...)
	slices.SortFunc(damaged, func(a, b logview.Damaged) int { return int(a.From - b.From) })
	l.copyLayout().damaged = damaged
	l.index.entries = slices.Clone(l.index.entries) // views keep the old ones
	l.index.saved = savedEntries{}
	for _, b := range batches {
		l.index.maxTime = max(l.index.maxTime, b.MaxTimestamp())
		for i := range l.index.entries {
			if e := &l.index.entries[i]; int64(e.at) > d.From {
				e.maxTimeBefore = max(e.maxTimeBefore, b.MaxTimestamp())
			}
		}
	}
}

// addRepairedEpochs lets an epoch begin earlier, if its first batches were damaged when the epochs
// were rebuilt.
func (l *Log) addRepairedEpochs(batches []record.Batch) error {
	for _, b := range batches {
		at, number := b.BaseOffset(), b.LeaderEpoch()
		if at < l.start || l.layout.epochs.at(at) >= number {
			continue
		}
		e := append(l.layout.epochs.cut(at), epoch{number, at})
		for _, later := range l.layout.epochs[len(e)-1:] {
			if later.number > number {
				e = append(e, later)
			}
		}
		if err := l.saveEpochs(e); err != nil {
			return err
		}
		l.copyLayout().epochs = e
	}
	return nil
}
