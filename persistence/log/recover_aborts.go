package log

import (
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// findAbortsFile sets whether a segment has an index of aborted transactions, from the names in its
// directory.
func (s *segment) findAbortsFile(names []string) {
	s.hasAborts = slices.Contains(names, s.aborts.name)
	if !s.hasAborts {
		s.aborted.Store(&[]logview.AbortedTxn{})
	}
}

// recoverAborts loads the index of aborted transactions of the segment that was read. It keeps the
// entries below the recovery point, and above it those whose markers exist. It removes the others
// before they can look valid. Abort markers without an entry are noted as unindexed.
func (r *recovery) recoverAborts(seg *segment) error {
	l, markers := r.log, r.abortMarkers
	r.abortMarkers = nil
	if !seg.hasAborts {
		l.aborts.unindexed = append(l.aborts.unindexed, markers...)
		return nil
	}
	found, whole, err := seg.loadAborts()
	if err != nil {
		return err
	}
	kept := slices.DeleteFunc(slices.Clone(found), func(a logview.AbortedTxn) bool {
		return a.LastOffset < seg.base || a.LastOffset >= l.end || a.LastOffset >= r.recoveryPoint && !contains(markers, a.LastOffset)
	})
	l.setAborts(kept)
	for _, at := range markers {
		if !slices.ContainsFunc(kept, func(a logview.AbortedTxn) bool { return a.LastOffset == at }) {
			l.aborts.unindexed = append(l.aborts.unindexed, at)
		}
	}
	if whole && len(kept) == len(found) {
		return nil
	}
	if !whole { // the lost entries may belong to markers that were not read
		if err := r.findUnindexedAborts(seg, kept); err != nil {
			return err
		}
	}
	return l.saveAborts(seg, kept)
}

// findUnindexedAborts finds the abort markers of a segment after its last valid entry.
func (r *recovery) findUnindexedAborts(seg *segment, kept []logview.AbortedTxn) error {
	from := seg.base
	if n := len(kept); n > 0 {
		from = kept[n-1].LastOffset + 1
	}
	found, err := r.log.view(logview.Bounds{}).scanAborts(from, r.log.end)
	if err != nil {
		return err
	}
	for _, a := range found {
		if !contains(r.log.aborts.unindexed, a.LastOffset) {
			r.log.aborts.unindexed = append(r.log.aborts.unindexed, a.LastOffset)
		}
	}
	slices.Sort(r.log.aborts.unindexed)
	return nil
}

// rewriteAborts writes a segment's entries again, like the segment's tail.
func (r *recovery) rewriteAborts(seg *segment) error {
	if !seg.hasAborts {
		return nil
	}
	if seg == r.log.active() {
		return r.log.saveAborts(seg, r.log.aborts.list)
	}
	all, whole, err := seg.loadAborts()
	if known := seg.aborted.Load(); known != nil {
		all, whole, err = *known, true, nil
	}
	if err != nil || !whole {
		return err
	}
	return r.log.saveAborts(seg, all)
}
