package delivery

import (
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Batches is a part of the log whose checksums are valid.
type Batches struct {
	List []record.Batch
	// Aborted are the aborted transactions with batches in the list.
	Aborted []logview.AbortedTxn
	// Next is the offset at which the next part begins.
	Next int64
	// For is the group that reads the part.
	For Recipient
}

// scanEntriesMax is the number of entries after which a scan takes no further batch.
const scanEntriesMax = 1 << 16

// Scan finds the records to deliver in a part of the log. It may decompress, so it runs off the
// actor.
func Scan(part Batches, rules setting.ShareIndex, now int64) (out Scanned) {
	for _, b := range part.List {
		if len(out.Entries) >= scanEntriesMax {
			out.Next = b.BaseOffset()
			return out
		}
		switch {
		case b.Attributes().Has(record.Control) || b.Count() == 0:
		case rules.ReadCommitted && isAborted(b, part.Aborted):
		case !DecodesRecords(rules) && !part.For.maySkip(b) && b.Count() == b.LastOffsetDelta()+1:
			out.add(b.BaseOffset(), b.NextOffset(), unmarked)
		default:
			out.addRecords(b, part.For, &rules, now)
		}
	}
	out.Next = part.Next
	return out
}

// DecodesRecords reports whether Scan needs more than the header of a batch that has no gaps
// and is in no transaction.
func DecodesRecords(rules setting.ShareIndex) bool {
	return rules.ReadsRecords() || rules.UnlimitedDelays
}

func isAborted(b record.Batch, aborted []logview.AbortedTxn) bool {
	return b.Attributes().Has(record.Transactional) && slices.ContainsFunc(aborted, func(a logview.AbortedTxn) bool {
		return a.ProducerID == b.ProducerID() && a.FirstOffset <= b.LastOffset() && b.BaseOffset() <= a.LastOffset
	})
}

// addRecords adds each record of a batch. Those that cannot be read are delivered without marks, so
// that they reach a member or the delivery limit and are not lost in silence.
func (s *Scanned) addRecords(b record.Batch, to Recipient, rules *setting.ShareIndex, now int64) {
	next := b.BaseOffset()
	err := eachRecord(b, func(offset int64, r *record.Record) bool {
		next = offset + 1
		if to.maySkip(b) && to.skips(r) {
			return true
		}
		m := marksOf(r, rules, now)
		if m.Due <= now {
			m.Due = 0 // such records share an entry
		}
		s.add(offset, offset+1, m)
		return true
	})
	if err != nil && next < b.NextOffset() {
		s.add(next, b.NextOffset(), unmarked)
	}
}

func (s *Scanned) add(first, next int64, m Marks) {
	if last := len(s.Entries) - 1; last >= 0 && s.Entries[last].Next == first && s.Entries[last].Marks == m {
		s.Entries[last].Next = next
		return
	}
	s.Entries = append(s.Entries, Entry{First: first, Next: next, Marks: m})
}

// eachRecord calls each for the records of a batch, until it returns false. Their sizes were
// limited when they were produced.
func eachRecord(b record.Batch, each func(offset int64, r *record.Record) bool) error {
	stream := record.OpenStream(b, math.MaxInt32)
	defer stream.Close()
	var r record.Record // as the loop's variable it would be allocated for each record
	for stream.NextRecord(&r, math.MaxInt32) {
		if !each(b.BaseOffset()+int64(r.OffsetDelta), &r) {
			return nil
		}
	}
	return stream.Err()
}

// DueSince returns the timestamp of the first record from an offset on, or the end of its delay; -1
// if the part has no such record. A backoff does not make a record younger.
func DueSince(part Batches, offset int64, rules setting.ShareIndex, now int64) int64 {
	millis, found := int64(-1), false
	for _, b := range part.List {
		if found || b.NextOffset() <= offset || b.Attributes().Has(record.Control) {
			continue
		}
		// An unreadable batch has no timestamp.
		_ = eachRecord(b, func(at int64, r *record.Record) bool {
			found = at >= offset
			if found && r.Timestamp >= 0 {
				millis = max(r.Timestamp, min(marksOf(r, &rules, now).Due, now))
			}
			return !found
		})
	}
	return millis
}
