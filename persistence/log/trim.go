package log

import "github.com/troupe-broker/troupe/persistence/logview"

// TrimEmpty cuts the empty batches at the end of a slice; see logview.View. It begins at the last
// index entry before the slice's end, and usually reads little more than the headers after it.
func (v *view) TrimEmpty(s logview.Slice) logview.Slice {
	if !v.layout.rules.gaps || s.Bytes == 0 {
		return s
	}
	p, err := v.segmentView(v.layout.segmentAt(s.First))
	if err != nil {
		return s
	}
	room := scratchPool.Get().(*scratch)
	defer scratchPool.Put(room)
	p.useScratch(room)
	end := s.Position + int64(s.Bytes)
	for before := end; before > s.Position; {
		i := p.find.last(func(e entry) bool { return int64(e.at) < before })
		w, err := p.walk(i, v.layout.rules, maxReadAhead)
		if err != nil {
			return s
		}
		before = w.pos
		at, next, ok := p.lastNonEmpty(&w, s.Position, end)
		if !ok {
			return s
		}
		if at > s.Position {
			s.Bytes = int(at - s.Position)
			s.Next = next
			return s
		}
	}
	return logview.Slice{}
}

// lastNonEmpty returns where the last batch with records ends, among those that begin at or after
// from; 0 if there is none. ok is false if a batch cannot be read.
func (p *segmentView) lastNonEmpty(w *walker, from, end int64) (at, next int64, ok bool) {
	for w.pos < end {
		b, d, err := p.nextBatch(w, (*walker).header)
		if err != nil || d != nil {
			return 0, 0, false
		}
		begun, full := w.pos, b.Count() > 0
		if w.advance(b); full && begun >= from {
			at, next = w.pos, w.next
		}
	}
	return at, next, true
}
