package coordinator

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// writer collects what is to be written while the batch before is being replicated.
type writer struct {
	batches []pendingBatch
	request stage.RequestID // for the first batch; 0: it is not sent yet
}

// pendingBatch is a batch of records, with the replies and requests that leave when it is
// committed.
type pendingBatch struct {
	records []brain.Record
	txn     *brain.Txn // transaction that the records belong to; nil: none
	bytes   int
	time    int64 // milliseconds
	replies []brain.Reply
	asks    []brain.Ask
}

// batchBytesTarget is the size from which on a batch takes no further request. The records of one
// request stay together, unless they exceed Options.BatchBytesMax.
const batchBytesTarget = 256 << 10

// recordOverhead is the most that a record takes beside its key and value.
const recordOverhead = 24

// batchLimit returns how many bytes of records fit into a batch that the partition accepts. A batch
// that it refuses would be written again after each replay, such as the offsets of a deleted topic.
func batchLimit(most int, t *setting.Topic) int {
	if accepted := min(t.SegmentBytes, int64(t.MaxMessageBytes)) - record.HeaderSize; accepted > 0 {
		return min(most, int(accepted))
	}
	return most
}

// add queues the effects of one request. Records that exceed a batch of most bytes are spread over
// several; the state that the first of them leave alone is valid too.
func (p *writer) add(now time.Time, out brain.Effects, most int) {
	if len(p.batches) == 0 || len(out.Records) > 0 && (p.full() || !p.batches[len(p.batches)-1].accepts(out.Txn)) {
		p.batches = append(p.batches, pendingBatch{})
	}
	last := &p.batches[len(p.batches)-1]
	for _, r := range out.Records {
		size := len(r.Key) + len(r.Value) + recordOverhead
		txn := cmp.Or(r.Txn, out.Txn)
		if last.bytes > 0 && (last.bytes+size > most || !last.accepts(txn)) {
			p.batches = append(p.batches, pendingBatch{})
			last = &p.batches[len(p.batches)-1]
		}
		last.txn = txn
		last.bytes += size
		last.records = append(last.records, r)
		last.time = now.UnixMilli()
	}
	last.replies = append(last.replies, out.Replies...)
	last.asks = append(last.asks, out.Asks...)
}

// accepts reports whether records of a transaction, or of none for nil, may be added to the batch.
func (p *pendingBatch) accepts(txn *brain.Txn) bool {
	return len(p.records) == 0 || p.txn == txn || p.txn != nil && txn != nil && *p.txn == *txn
}

// full reports whether the last batch takes no more records: it is already sent, or large enough.
func (p *writer) full() bool {
	return len(p.batches) == 1 && p.request != 0 || p.batches[len(p.batches)-1].bytes >= batchBytesTarget
}

// write appends the first batch to the partition. Batches without records are finished at once.
func (k *Coordinator) write(c stage.Context) {
	for k.writer.request == 0 && len(k.writer.batches) > 0 {
		first := &k.writer.batches[0]
		if len(first.records) > 0 {
			k.appendBatch(c, first)
			return
		}
		k.finishBatch(c)
	}
}

func (k *Coordinator) appendBatch(c stage.Context, p *pendingBatch) {
	b := record.NewBuilder(0)
	if p.txn != nil {
		b.Flags = record.Transactional
		b.ProducerID = p.txn.ProducerID
		b.ProducerEpoch = p.txn.ProducerEpoch
	}
	for _, r := range p.records {
		b.Add(p.time, r.Key, r.Value)
	}
	batch, err := b.Build(nil)
	if err != nil {
		c.Fail(err)
	}
	k.writer.request = c.Ask(k.partition(c), &message.Append{Batch: batch, Acks: -1, MaxTimestamp: p.time}, k.opts.AppendTimeout)
}

// finishBatch sends the replies of the first batch, and then its requests.
func (k *Coordinator) finishBatch(c stage.Context) {
	k.sendReplies(c, &k.writer.batches[0])
	k.sendAsks(c, k.writer.batches[0].asks)
	k.writer.batches[0] = pendingBatch{}
	k.writer.batches = k.writer.batches[1:]
	k.writer.request = 0
}

func (k *Coordinator) sendReplies(c stage.Context, p *pendingBatch) {
	for _, r := range p.replies {
		c.Answer(k.callers.remove(r.To), r.Message)
	}
	p.replies = nil
}

func (k *Coordinator) appended(c stage.Context, m *message.Appended) {
	if c.Answers() != k.writer.request || k.writer.request == 0 {
		return
	}
	if m.Code == message.OK {
		k.finishBatch(c)
		k.write(c)
		return
	}
	code := message.CoordinatorNotAvailable
	if m.Code == message.NotLeaderOrFollower {
		code = message.NotCoordinator
	}
	k.writeFailed(c, code, m.Message)
}

// writeFailed discards the state machine, which may know more than the log holds, and replays the
// log.
func (k *Coordinator) writeFailed(c stage.Context, code message.Code, why string) {
	c.Log().Warn("coordinator: records could not be written, replaying the log", "err", why)
	k.reset(c, code)
	k.phase = loading
	k.retryLoad(c)
}
