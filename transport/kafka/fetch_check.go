package kafka

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// A disk can change a record, and some clients check no checksum. So batches that this node has not
// just written are checked off the actor, before the response is written.

// checkedSlice is the check of what a fetch has found in one partition.
type checkedSlice struct {
	partition *session.Partition
	view      logview.View
	from      int64
	// slice ends before the damage that err names, and is empty if the damage comes first.
	slice logview.Slice
	err   error
}

func (s *checkedSlice) check() {
	s.err = logview.FindDamage(s.view, s.slice)
	if s.err == nil {
		return
	}
	most := s.slice.Bytes
	s.slice = logview.Slice{}
	if damage, is := errors.AsType[*logview.Damaged](s.err); is && damage.First > s.from {
		s.slice, _ = readNonEmpty(s.view, s.from, damage.First, most, true) // empty after an error
	}
}

// checkSlices checks the slices that need it, and then responds. It returns false if none does.
func (f *fetch) checkSlices(c stage.Context) bool {
	var all []checkedSlice
	size := 0
	for _, p := range f.examined {
		if o := &p.Result; o.Unchecked != nil {
			all = append(all, checkedSlice{partition: p, view: o.Unchecked, from: p.Offset, slice: o.Slice})
			size += o.Slice.Bytes
			o.Unchecked = nil
		}
	}
	if len(all) == 0 {
		return false
	}
	work := func() any {
		for i := range all {
			all[i].check()
		}
		return nil
	}
	f.r.Offload(c, readRecordsCost(size), work, func(c stage.Context, _ any) {
		for i := range all {
			if all[i].err != nil {
				f.dropDamaged(c, &all[i])
			}
		}
		f.respond(c)
	})
	return true
}

// dropDamaged leaves a partition's result with the batches before the damage, or with an error.
func (f *fetch) dropDamaged(c stage.Context, s *checkedSlice) {
	o := &s.partition.Result
	f.bytes += s.slice.Bytes - o.Slice.Bytes
	o.Slice = s.slice
	if code := f.readFailed(c, s.partition, o.Bounds, s.err); s.slice.Bytes == 0 {
		*o = session.Result{Code: code}
	}
}

// readFailed is connection.readFailed with an error that clients retry while another replica may
// be about to repair the damage.
func (f *fetch) readFailed(c stage.Context, p *session.Partition, b logview.Bounds, err error) message.Code {
	code := f.r.conn.readFailed(c, p, err)
	_, at := f.image.Partition(p.Metadata.ID)
	if code == message.CorruptMessage && at != nil && len(at.ISR) > 1 && (b.Damaged == 0 || b.Healing) {
		return message.KafkaStorageError
	}
	return code
}
