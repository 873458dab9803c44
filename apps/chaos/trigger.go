package chaos

import "slices"

// extent is the records of one partition that a request fetches, commits or writes: from the offset
// from until before the offset to.
type extent struct {
	partition
	from, to int64
}

// trigger decides at which requests a fault fires.
type trigger struct {
	// positions are the records at which the fault has yet to fire.
	positions []position
	// shares take their place if the fault names no record. It fires once at each of these shares of
	// the work.
	shares []float64
}

func newTrigger(f fault) trigger {
	switch {
	case len(f.at) > 0:
		return trigger{positions: slices.Clone(f.at)}
	case f.kind == killAfterCommit:
		// A kill can come too late for the handler, where even a faulty service loses nothing.
		return trigger{shares: []float64{0, 0.2, 0.4, 0.6}}
	case f.kind == killBeforeCommit:
		return trigger{shares: []float64{0, 0.2, 0.4}}
	}
	return trigger{shares: []float64{0.25}}
}

// fire reports whether the fault fires at a request, and returns a record that names the request.
// share is the part of all work that is done with it.
//
// A chosen record is in the middle of its extent. A client that commits on a timer covers 0 to 140
// in one run and 0 to 138 in the next. Record 139 would name a later commit there, and 69 the same.
func (t *trigger) fire(extents []extent, share float64) (position, bool) {
	for _, e := range extents {
		if e.to <= e.from {
			continue
		}
		reached := func(p position) bool { return p.partition == e.partition && p.offset < e.to }
		if i := slices.IndexFunc(t.positions, reached); i >= 0 {
			p := t.positions[i]
			t.positions = slices.Delete(t.positions, i, i+1)
			return p, true
		}
		if len(t.shares) > 0 && share >= t.shares[0] {
			t.shares = t.shares[1:]
			return position{e.partition, (e.from + e.to - 1) / 2}, true
		}
	}
	return position{}, false
}
