package publishing

import (
	"cmp"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/batches"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// inflightMax is how many batches are appended at a time.
	inflightMax = 32
	// BatchBytes limits a batch. To get one old message, its whole batch is read. That happens all
	// the time in buckets, so their batches are smaller.
	BatchBytes  = 128 << 10
	bucketBytes = 16 << 10
	// From gatherBatches and gatherMessages in flight on, a batch has 1/gatherShare of those messages.
	// That adds about the same share to the time until a message is acknowledged.
	gatherBatches  = 4
	gatherMessages = 64
	gatherShare    = 8
	// SkipMax is how many offsets a batch may leave out at once.
	SkipMax = 1 << 30
)

// draft is the batch that Cut fills.
type draft[R any] struct {
	Batch[R]
	// state is that of the stream after the messages in the batch.
	state admission.State
}

// repeats are the replies of messages with an id that came while the first one was under way.
type repeats struct {
	replies []string
	// fast are the places of the messages of fast batches among them.
	fast []batches.Place
}

// Cut takes the entries for one record batch from the queue. It returns false if the first has to
// wait: one that asks for a certain state of the stream does until the index has everything before
// it. The effects may change the stream, so the next call needs a new view.
func (p *Publisher[R]) Cut(v *View) (out *Effects[R], taken bool) {
	if len(p.queue) == 0 || len(p.inflight) >= inflightMax || v.Incomplete {
		return nil, false
	}
	if p.gathers() || p.IsValidating() || p.queue[0].needsVerdict(v) {
		return nil, false
	}
	if p.queue[0].Checked && len(p.inflight) > 0 || !p.countersReady(v, 0) {
		return p.takeEffects(), false
	}
	if p.builder == nil {
		p.builder = record.NewBuilder(0)
		p.ids = map[string]*repeats{}
	}
	p.builder.Reset(0)
	d := draft[R]{state: admission.NewState(v.Rules(), v.Content, &p.counters)}
	d.Messages = takeSpare(&p.spare, min(len(p.queue), 1024))
	p.dequeue(p.fill(v, &d))
	switch n := len(p.inflight); {
	case len(d.Messages) > 0:
		d.subjects = d.state.Subjects
		p.appendBatch(p.builder, &d.Batch)
		return p.takeEffects(), true
	case n > 0:
		p.inflight[n-1].requests = append(p.inflight[n-1].requests, d.requests...)
	default:
		p.effects().Serve = d.requests
	}
	p.effects().Copied = d.upstream
	return p.takeEffects(), true
}

// gathers reports whether the queue waits for more messages, or for the end of a batch. A record
// batch costs as much as several messages. So a stream with many batches in flight appends the next
// when it has a certain share of their messages.
func (p *Publisher[R]) gathers() bool {
	if len(p.inflight) < gatherBatches || p.queued >= BatchBytes {
		return false
	}
	messages := 0
	for i := range p.inflight {
		messages += len(p.inflight[i].Messages)
	}
	return messages >= gatherMessages && len(p.queue)*gatherShare < messages
}

// takeSpare returns an empty slice with room for n elements, from spare if that has one.
func takeSpare[T any](spare *[][]T, n int) (empty []T) {
	if last := len(*spare) - 1; last >= 0 {
		empty = (*spare)[last]
		*spare = slices.Delete(*spare, last, last+1)
	}
	return slices.Grow(empty, n)
}

// fill adds the first entries of the queue to a batch, or answers them. It returns their number.
func (p *Publisher[R]) fill(v *View, d *draft[R]) int {
	for i := range p.queue {
		e := &p.queue[i]
		if i > 0 && p.beginsBatch(v, d, i) {
			return i
		}
		var refusal *server.ApiError
		if e.Checked && e.atomic == nil && e.upstream == nil {
			refusal = d.state.Check(&e.Message.Message)
		}
		// A refusal may be due to the messages in the batch, which the partition may still refuse.
		if len(d.Messages) > 0 && (refusal != nil || p.repeatsID(e.atomic)) {
			return i
		}
		p.queued -= e.cost
		p.addEntry(v, d, e, refusal)
	}
	return len(p.queue)
}

// beginsBatch reports whether an entry of the queue has to wait for the next batch.
func (p *Publisher[R]) beginsBatch(v *View, d *draft[R], i int) bool {
	most := BatchBytes
	if v.Definition.Stream.MaxMsgsPer > 0 {
		most = bucketBytes
	}
	switch e := &p.queue[i]; {
	case e.Checked && len(p.inflight) > 0, p.builder.Bytes()+e.bytes() > min(most, v.batchMax()), !p.countersReady(v, i):
		return true
	case e.needsVerdict(v):
		return true
	case e.upstream != nil, d.upstream != nil: // copies have a batch of their own
		return true
	default:
		return d.state.Removes && (e.Expected != nil || e.atomic != nil && e.Checked)
	}
}

// batchMax is the most that the records of a batch take if the partition is to accept it.
func (v *View) batchMax() int { return min(v.MaxMessageBytes, v.SegmentBytes) - record.HeaderSize }

// bytes is the most that a message, or a whole atomic batch, adds to a record batch.
func (e *entry[R]) bytes() int {
	if e.atomic != nil {
		return e.atomic.Bytes
	}
	return e.recordBytes()
}

// addEntry adds an entry of the queue to a batch, or answers it. refusal is why a single message
// does not fit the state of the stream; nil: it does.
func (p *Publisher[R]) addEntry(v *View, d *draft[R], e *entry[R], refusal *server.ApiError) {
	switch m := &e.Message; {
	case e.request != nil:
		d.requests = append(d.requests, e.request)
	case e.atomic != nil && e.verdict.refusal != nil:
		p.refuseAtomic(v, e.reply, e.verdict.refusal)
	case e.atomic != nil && v.FullBudget != "":
		p.refuseAtomic(v, e.reply, v.budgetRefusal())
	case e.atomic != nil:
		p.addAtomic(v, d, e.atomic, e.reply)
	case e.upstream != nil:
		p.addCopies(v, d, e.upstream, e.verdict)
	case p.isDropped(v, m), p.isDuplicate(v, m), m.marker && d.state.LastOf(m.Subject) > 0:
	case refusal != nil && e.verdict.refusal == nil:
		p.refuseConflict(v.Name, m, refusal)
	default:
		refusal = cmp.Or(e.verdict.refusal, v.checkBudget(m), p.checkMemory(v, m, m.ID))
		if refusal == nil && m.Counter != nil {
			refusal = m.count(&d.state)
		}
		if refusal != nil {
			p.refuseMessage(v.Name, m, refusal)
			return
		}
		p.add(d, m)
	}
}

// add adds a message to the record batch.
func (p *Publisher[R]) add(d *draft[R], m *Message) {
	d.state.Add(&m.Message)
	if m.ID != "" {
		m.repeats = &repeats{}
		p.ids[m.ID] = m.repeats
	}
	p.builder.Add(m.Time, m.Key, m.value(), m.Headers...)
	d.Messages = append(d.Messages, *m)
}

// isDuplicate answers a message whose id the stream already has. If the first one is under way,
// the answer waits for it.
func (p *Publisher[R]) isDuplicate(v *View, m *Message) bool {
	if m.ID == "" || v.Definition.Stream.Duplicates <= 0 {
		return false
	}
	if first := p.ids[m.ID]; first != nil {
		if m.fast.InBatch() {
			first.fast = append(first.fast, m.fast)
		}
		first.replies = append(first.replies, m.reply)
		return true
	}
	sequence, ok := v.Content.Duplicate(m.ID, v.Now)
	if ok && m.fast.InBatch() {
		p.respondFast(v.Name, p.fast.Duplicate(m.fast, sequence))
	}
	if ok && m.reply != "" {
		p.answer(m.reply, &server.PubAck{Stream: v.Name, Sequence: sequence, Duplicate: true})
	}
	return ok
}

// Skip appends a batch that only leaves out offsets, at most SkipMax.
func (p *Publisher[R]) Skip(offsets int32) *Effects[R] {
	p.appendGap(offsets)
	return p.takeEffects()
}

func (p *Publisher[R]) appendGap(offsets int32) {
	skip := record.NewBuilder(0)
	skip.Skip(offsets)
	p.appendBatch(skip, &Batch[R]{gap: offsets})
}

// appendBatch has the records of a builder appended.
func (p *Publisher[R]) appendBatch(records *record.Builder, b *Batch[R]) {
	out := p.effects()
	out.Append, out.Err = records.Build(takeSpare(&p.spareBytes, records.Bytes()))
	b.encoded = out.Append
	b.base = -1
	p.inflight = append(p.inflight, *b)
}
