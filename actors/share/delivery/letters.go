package delivery

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
)

// DeadRecord is a record that waits to be written to the dead-letter topic.
type DeadRecord struct {
	Offset     int64
	Deliveries int
	Reason     Reason
	// Error is the last one of a handler; empty if none is known.
	Error string
}

// HasDead reports whether records wait to be written to the dead-letter topic.
func (q *Queue) HasDead() bool { return q.pages.sizes[dead] > 0 }

// Dead returns the first of them.
func (q *Queue) Dead(most int) (all []DeadRecord) {
	for s, found := q.pages.next(dead, 0); found && len(all) < most; s, found = q.pages.next(dead, s.offset()+1) {
		all = append(all, DeadRecord{Offset: s.offset(), Deliveries: int(s.deliveries()),
			Reason: Reason(s.reasons.get(s.i)), Error: s.lastError()})
	}
	return all
}

// FinishDead finishes dead records, whose letters are committed or not wanted.
func (q *Queue) FinishDead(written []DeadRecord) {
	for _, d := range written {
		if s := q.pages.at(d.Offset); s.in(dead) {
			q.finish(s)
		}
	}
}

// lettersBytesTarget is the size from which on a batch takes no further letter.
const lettersBytesTarget = 512 << 10

const (
	// inflatedBytesMax limits the copies of a record that is small only while it is compressed.
	inflatedBytesMax = 64 << 20
	// letterHeadroom is for the headers that a letter adds.
	letterHeadroom = 64 << 10
)

// Letters describes a batch of dead letters (KIP-1191).
type Letters struct {
	Group, Topic string
	TopicID      string
	Partition    int32
	// Dead ascend.
	Dead []DeadRecord
	// BytesMax is the dead-letter topic's limit. Only a batch of one letter may exceed it.
	BytesMax int
	Now      int64
}

// LetterBatch has the letters for the first of the dead records.
type LetterBatch struct {
	Batch record.Batch
	Dead  []DeadRecord
	// Omitted counts the letters that lack their record, although it should have been copied.
	Omitted int
	Err     error
}

// letterWriter builds a LetterBatch.
type letterWriter struct {
	Letters
	builder *record.Builder
	omitted int
	full    bool
	// source is the batch whose records are being added.
	source record.Batch
}

// Build returns letters without their records.
func (l Letters) Build() LetterBatch {
	w := letterWriter{Letters: l, builder: record.NewBuilder(0)}
	for w.wants() >= 0 {
		w.add(nil, "")
	}
	return w.batch()
}

// BuildWithheld returns letters for readers who must not see the records. They also lack the
// errors of handlers, which can quote a record.
func (l Letters) BuildWithheld() LetterBatch {
	w := letterWriter{Letters: l, builder: record.NewBuilder(0)}
	for i := range w.Dead {
		w.Dead[i].Error = ""
	}
	for w.wants() >= 0 {
		w.add(nil, "The ACLs let somebody read this topic who may not read the record's.")
	}
	return w.batch()
}

// BuildWithRecords returns letters with the records of a part of the log that begins at the first
// of them. It may decompress, so it runs off the actor.
func (l Letters) BuildWithRecords(part Batches) LetterBatch {
	w := letterWriter{Letters: l, builder: record.NewBuilder(0)}
	for _, b := range part.List {
		if next := w.wants(); next < 0 || b.NextOffset() <= next {
			continue
		}
		w.source = b
		// The letters of unreadable records get a header for that.
		_ = eachRecord(b, func(offset int64, r *record.Record) bool {
			w.addMissing(offset)
			if w.wants() == offset {
				w.add(r, "")
			}
			return w.wants() >= 0
		})
	}
	w.addMissing(part.Next)
	return w.batch()
}

// wants returns the offset for the next letter; -1 if the batch is complete.
func (w *letterWriter) wants() int64 {
	if w.full || w.builder.Count() == len(w.Dead) {
		return -1
	}
	return w.Dead[w.builder.Count()].Offset
}

func (w *letterWriter) addMissing(below int64) {
	for next := w.wants(); next >= 0 && next < below; next = w.wants() {
		w.add(nil, "The record was compacted away or cannot be read.")
	}
}

// add adds the next letter, or ends the batch. A letter beyond BytesMax is compressed in a batch of
// its own. A record that inflates too far is left out, so that it does not block the others.
func (w *letterWriter) add(r *record.Record, omission string) {
	var key, value []byte
	var headers []record.Header
	most := w.BytesMax
	if r != nil {
		most = max(most, max(inflatedBytesMax, len(w.source))+letterHeadroom)
		key, value = r.Key, r.Value
		for own, h := r.Headers, (record.Header{}); own.Next(&h); {
			if !bytes.HasPrefix(h.Key, []byte(protocol.DeadHeaderPrefix)) {
				headers = append(headers, h)
			} else if string(h.Key) == protocol.DeadTopicHeader && string(h.Value) != w.Topic {
				headers = append(headers, record.Header{Key: []byte(protocol.OriginHeader), Value: h.Value})
			}
		}
	}
	headers = w.appendHeaders(headers, omission)
	headers = w.appendError(headers, most-record.HeaderSize-letterBytes(key, value, headers))
	size := w.builder.Bytes() + letterBytes(key, value, headers)
	switch {
	case w.builder.Count() > 0 && size > min(w.BytesMax, lettersBytesTarget):
		w.full = true
	case r != nil && size > most:
		w.add(nil, "The record is larger than max.message.bytes of this topic.")
	default:
		if r != nil && size > w.BytesMax {
			w.builder.Codec = cmp.Or(w.source.Attributes().Codec(), record.Gzip)
			w.full = true
		}
		w.builder.Add(w.Now, key, value, headers...)
		if omission != "" {
			w.omitted++
		}
	}
}

func (w *letterWriter) appendHeaders(headers []record.Header, omission string) []record.Header {
	d := w.Dead[w.builder.Count()]
	for _, h := range [...][2]string{
		{protocol.DeadTopicHeader, w.Topic},
		{protocol.DeadPartitionHeader, strconv.Itoa(int(w.Partition))},
		{protocol.DeadOffsetHeader, strconv.FormatInt(d.Offset, 10)},
		{protocol.DeadGroupHeader, w.Group},
		{protocol.DeadDeliveriesHeader, strconv.Itoa(d.Deliveries)},
		{protocol.DeadMessageHeader, reasonTexts[d.Reason]},
		{protocol.DeadTopicIDHeader, w.TopicID},
		{protocol.DeadOmittedHeader, omission},
	} {
		if h[1] != "" {
			headers = append(headers, record.Header{Key: []byte(h[0]), Value: []byte(h[1])})
		}
	}
	return headers
}

// appendError adds the handler's error if the letter has room for it. The record matters more.
func (w *letterWriter) appendError(headers []record.Header, room int) []record.Header {
	h := record.Header{Key: []byte(protocol.DeadErrorHeader), Value: []byte(w.Dead[w.builder.Count()].Error)}
	if len(h.Value) == 0 || letterBytes(nil, nil, []record.Header{h}) > room {
		return headers
	}
	return append(headers, h)
}

// letterBytes is the most that a record takes in a batch.
func letterBytes(key, value []byte, headers []record.Header) int {
	const recordOverhead, headerOverhead = 32, 10
	size := recordOverhead + len(key) + len(value)
	for _, h := range headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

func (w *letterWriter) batch() LetterBatch {
	out := LetterBatch{Dead: w.Dead[:w.builder.Count()], Omitted: w.omitted}
	out.Batch, out.Err = w.builder.Build(nil)
	if out.Err == nil {
		out.Batch.MarkAsClients()
	}
	return out
}
