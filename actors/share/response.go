package share

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// slicesMax is the most ranges of the log in one answer. It bounds the time for which the actor
// searches the log for scattered records.
const slicesMax = 256

// response finds the batches for one AcquireRecords. It implements delivery.Response.
type response struct {
	reader  *reader
	request *message.AcquireRecords
	now     time.Time
	slices  []logview.Slice
	bytes   int
	// endsSplit: the last slice is one batch that the connection may cut, so no other joins it.
	endsSplit bool
	// remote is an offset that has to be downloaded first; -1 if there is none.
	remote int64
	err    error
}

// Cover implements delivery.Response.
func (r *response) Cover(first, next int64) (from, to int64, ok bool) {
	var last *logview.Slice
	if n := len(r.slices); n > 0 {
		last = &r.slices[n-1]
	}
	if last != nil && first < last.Next {
		return last.First, last.Next, true
	}
	if len(r.slices) >= slicesMax {
		return 0, 0, false
	}
	room := r.request.MaxBytes - r.bytes
	s, found := r.find(first, next, room, last)
	split := isSplit(s, first, next)
	joins := last != nil && !split && !r.endsSplit
	switch {
	case !found:
		return 0, 0, false
	case s.First > first:
		return s.First, s.Next, true
	case s.Bytes > room && (r.bytes > 0 || !r.request.OneAtLeast):
		return 0, 0, false
	case joins && last.File == s.File && last.Position+int64(last.Bytes) == s.Position:
		last.Bytes += s.Bytes
		last.Next = s.Next
	default:
		r.slices = append(r.slices, s)
	}
	r.bytes += s.Bytes
	r.endsSplit = split
	return s.First, s.Next, true
}

// find returns the batch with the offset first. If that begins a batch, it may return further whole
// batches below next. last is the slice before it, or nil.
func (r *response) find(first, next int64, room int, last *logview.Slice) (s logview.Slice, found bool) {
	view := r.reader.view
	b := view.Bounds()
	if b.IsRemote(first) {
		s, found = r.reader.downloaded(r.now, first, next, room)
		if !found {
			r.remote = first
		}
		return s, found
	}
	switch {
	case last == nil:
	case last.Next == first:
		s, r.err = view.Read(first, next, max(room, 0), false)
	case !b.IsRemote(last.Next):
		// A read from the start of a batch needs only its header, and one from its middle checks all
		// of it. So the following batch is tried first.
		if following, err := view.Read(last.Next, b.HighWatermark, 0, true); err == nil && following.Next > first {
			s = following
		}
	}
	if s.Bytes == 0 && r.err == nil {
		s, r.err = r.reader.split.read(view, first, next)
	}
	if r.err == nil && logview.NeedsCheck(view, s, r.now) {
		r.err = logview.FindDamage(view, s)
	}
	if s.Bytes == 0 { // compaction has left nothing up to the high watermark
		s = logview.Slice{First: b.HighWatermark, Next: b.HighWatermark}
	}
	return s, r.err == nil && s.Next > first
}
