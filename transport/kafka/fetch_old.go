package kafka

import (
	"bytes"
	"errors"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/oldformat"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// Fetch 0 to 3 serves clients from before Kafka 0.11. The batches found in the log are converted to
// messages of format 0 (v0, v1) or 1 (v2, v3), and the response is written from memory. These
// clients read only committed records, because they cannot tell records of a transaction from
// others.

// recordBatchVersion is the first version whose clients read record batches.
const recordBatchVersion = 4

// oldFetchBytesMax is how many bytes of messages a response to an old version has at most, not
// counting the first message of each partition.
const oldFetchBytesMax = 4 << 20

func (f *fetch) wantsMessageSets() bool { return f.r.Version < recordBatchVersion }

// conversion converts the batches that one fetch has found.
type conversion struct {
	memory            *shares.Budget // nil: nothing is counted
	format            int8
	maxPartitionBytes int // bytes for each partition
	partitions        []convertedPartition
}

type convertedPartition struct {
	partition *session.Partition
	slice     logview.Slice
	from      int64
	aborted   []logview.AbortedTxn

	messages []byte
	next     int64
	err      error
}

// convert converts the batches found, off the actor, and then responds. It returns false if there
// is nothing to convert.
func (f *fetch) convert(c stage.Context) bool {
	if f.convertedBytes > 0 {
		return false
	}
	job := &conversion{}
	if f.r.Version >= 2 {
		job.format = 1
	}
	size := 0
	for _, p := range f.examined {
		if o := &p.Result; o.Slice.Bytes > 0 {
			job.partitions = append(job.partitions, convertedPartition{partition: p, slice: o.Slice, from: p.Offset, aborted: o.Aborted})
			size += min(o.Slice.Bytes, oldFetchBytesMax)
		}
	}
	if len(job.partitions) == 0 {
		return false
	}
	if m := f.r.conn.opts.Memory; m != nil {
		job.memory = m.batches
	}
	if job.memory != nil && f.r.memory == nil {
		// The slices are checked again after the wait.
		f.r.reserve(c, job.memory, int64(min(size, oldFetchBytesMax)), f.respond)
		return true
	}
	job.maxPartitionBytes = min(f.maxBytes, oldFetchBytesMax) / len(job.partitions)
	f.r.Offload(c, readRecordsCost(size), job.run, func(c stage.Context, _ any) { f.respondConverted(c, job) })
	return true
}

// run converts one partition after the other.
func (j *conversion) run() any {
	r := oldformat.Reader{Format: j.format, MaxDecompressedBytes: maxDecompressedBytes}
	working := reservation{budget: j.memory}
	defer working.release()
	for i := range j.partitions {
		p := &j.partitions[i]
		r.Aborted = p.aborted
		p.messages, p.next, p.err = r.Read(nil, p.slice, p.from, min(j.maxPartitionBytes, int(p.partition.MaxBytes)))
		working.add(len(p.messages))
	}
	return nil
}

// respondConverted responds with the converted messages. If there are none, the fetch reads on
// after the converted batches.
func (f *fetch) respondConverted(c stage.Context, j *conversion) {
	failed := false
	for i := range j.partitions {
		p, o := &j.partitions[i], &j.partitions[i].partition.Result
		switch {
		case p.err != nil:
			f.bytes -= o.Slice.Bytes
			*o = session.Result{Code: f.conversionFailed(c, p)}
			failed = true
		case len(p.messages) > 0:
			o.Slice = logview.Slice{File: bytes.NewReader(p.messages), Bytes: len(p.messages), First: p.from, Next: p.next}
			f.convertedBytes += len(p.messages)
		default:
			f.bytes -= o.Slice.Bytes
			o.Slice = logview.Slice{}
			p.partition.SkipTo(p.next)
		}
	}
	if f.convertedBytes > 0 || failed {
		f.respond(c)
		return
	}
	f.r.memory.release()
	f.r.memory = nil
	f.image = f.r.conn.latestImage(c, f.image)
	f.expired = f.expired || c.Now().Sub(f.r.arrived) >= f.maxWait
	f.respondNow = false
	for _, p := range f.examined {
		f.respondNow = f.respondNow || p.Result.Code != message.OK
	}
	for i := range j.partitions {
		f.fetchPartition(c, j.partitions[i].partition)
	}
	f.respondOrPark(c)
}

func (f *fetch) conversionFailed(c stage.Context, p *convertedPartition) message.Code {
	code := f.r.conn.readFailed(c, p.partition, p.err)
	if errors.Is(p.err, oldformat.ErrUnreadable) {
		return message.CorruptMessage
	}
	return code
}
