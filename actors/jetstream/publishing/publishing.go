// Package publishing decides what a stream's leader appends to its log, and what it answers to
// publishers.
//
//	Publish ─▶ queue ─ Cut ─▶ in flight ─ Appended ─▶ Ready ─ Indexed, EndBatch ─▶ TakeAcks
//	                              └─ Failed ─▶ refusals, or a restart
//
// Requests of JetStream's API and copies of other streams wait in the same queue, so that
// everything keeps its order.
package publishing

import (
	"encoding/json"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/batches"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Publisher has the messages of one leader epoch that are not acknowledged yet. R is a request that
// waits for the messages before it; it is kept but not read. The zero value has nothing.
//
// A method returns nil if it has no effects. Effects are valid until the next call.
type Publisher[R any] struct {
	// queue has what is not sent to the partition yet.
	queue []entry[R]
	// queued is the sum of the costs in the queue.
	queued int
	// enqueued is the sum of the costs of all entries that the queue has ever had.
	enqueued int64
	overflow overflow
	// searched is how many of the first entries are known to be no requests.
	searched int
	// warnedAt is when a full queue was last reported.
	warnedAt time.Time
	round    schemaRound

	// inflight are batches that the partition appends, in order.
	inflight []Batch[R]
	builder  *record.Builder
	// spare and spareBytes are the memory of batches that have ended. It is dropped when all have.
	spare      [][]Message
	spareBytes [][]byte
	// ids are the message ids in inflight batches, with the clients that sent each of them again.
	ids map[string]*repeats
	// acks and released belong to the batches that have ended since the last TakeAcks.
	acks     []message.NATSMessage
	released []*R
	// ackText is empty, with room for the data of the next acknowledgements.
	ackText []byte

	atomic   batches.Atomics[Message]
	fast     batches.Fasts
	counters admission.Counters

	// out has the effects of the present call if hasEffects is set.
	out        Effects[R]
	hasEffects bool
}

// View is the stream at the moment of a call.
type View struct {
	Name       string
	Definition *config.Definition
	Content    *content.Content
	Upstreams  *copying.Upstreams
	Now        time.Time
	// MaxMessageBytes and SegmentBytes are the topic's limits for a record batch.
	MaxMessageBytes, SegmentBytes int
	// Schemas is what the topic validates.
	Schemas setting.SchemaValidation
	// PromotedTo is the cluster that takes the messages of clients now; empty if this one does.
	PromotedTo string
	// FullBudget is the prefix of a budget that refuses new messages; empty if none does.
	FullBudget string
	// Reserve bounds the deletions under a full budget.
	Reserve *usage.BudgetReserve
	// Active is set once the stream serves clients.
	Active bool
	// Deposed is set if another node may lead by now.
	Deposed bool
	// Incomplete is set while Content lacks records from before this leader.
	Incomplete bool
	// FullOfIDs is set while the duplicate window has no memory for new IDs.
	FullOfIDs bool
	// Queues is read only while Backlog is above 0.
	Queues NodeQueues
}

// Rules returns the checks of the stream's present configuration.
func (v *View) Rules() admission.Rules {
	return admission.Rules{Stream: v.Name, Config: &v.Definition.Stream}
}

// Effects are what the stream has to do, in the order of the fields.
type Effects[R any] struct {
	// Err is why the stream cannot continue.
	Err error
	// Restart is set if the outcome of an append is unknown. The stream reads its log again, with a
	// new Publisher.
	Restart bool
	// WarnFlood is set if the log is to report that the queue is full.
	WarnFlood bool
	// Abandoned are the atomic batches for which an advisory is due.
	Abandoned []Abandoned
	// Send are messages for clients.
	Send []message.NATSMessage
	// Refused is how many messages were refused, with or without a response. RefusedForMemory
	// of them found no room for their ID, schedule or TTL.
	Refused, RefusedForMemory int
	// Conflicts are the refusals that rest on the state of the stream. They are sent if this node
	// is known to lead.
	Conflicts []message.NATSMessage
	// Load are messages to read and pass to CounterLoaded.
	Load []CounterMessage
	// Append is a batch for the partition. Requested must be the next call.
	Append record.Batch
	// Copied is an upstream whose batch has ended. CopyRefusal is why the partition has
	// refused it; nil: it has not.
	Copied      *copying.Upstream
	CopyRefusal *server.ApiError
	// Serve are requests that wait no longer, in order.
	Serve []*R
}

// Abandoned is an atomic batch that was given up.
type Abandoned struct {
	ID     string
	Reason server.BatchAbandonReason
}

// keptResponsesMax is the most responses for which memory is kept between calls.
const keptResponsesMax = 16

// effects returns those of the present call.
func (p *Publisher[R]) effects() *Effects[R] {
	if !p.hasEffects {
		send := p.out.Send
		p.hasEffects = true
		p.out = Effects[R]{}
		if cap(send) <= keptResponsesMax {
			p.out.Send = send[:0]
		}
	}
	return &p.out
}

// takeEffects ends a call.
func (p *Publisher[R]) takeEffects() *Effects[R] {
	if !p.hasEffects {
		return nil
	}
	p.hasEffects = false
	return &p.out
}

func (p *Publisher[R]) send(m message.NATSMessage) {
	out := p.effects()
	out.Send = append(out.Send, m)
}

func (p *Publisher[R]) answer(reply string, response any) {
	data, _ := json.Marshal(response) // it has only text and numbers
	p.send(message.NATSMessage{Subject: reply, Data: data, Answer: true})
}

// refuse answers a publish with an error.
func (p *Publisher[R]) refuse(stream, reply string, err *server.ApiError) {
	p.effects().Refused++
	if reply != "" {
		p.answer(reply, &server.JSPubAckResponse{Error: err, PubAck: &server.PubAck{Stream: stream}})
	}
}

// refuseConflict refuses a message that does not fit the state of the stream. The responses of a
// fast batch keep their order instead.
func (p *Publisher[R]) refuseConflict(stream string, m *Message, err *server.ApiError) {
	sent := len(p.effects().Send)
	p.refuseMessage(stream, m, err)
	if out := p.effects(); !m.fast.InBatch() {
		out.Conflicts = append(out.Conflicts, out.Send[sent:]...)
		out.Send = out.Send[:sent]
	}
}

// refuseMessage refuses a message that may have a place in a fast batch.
func (p *Publisher[R]) refuseMessage(stream string, m *Message, err *server.ApiError) {
	if m.fast.InBatch() {
		p.respondFast(stream, p.fast.Refused(m.fast, err))
		return
	}
	p.refuse(stream, m.reply, err)
}

// Due is when Expire has something to do next; zero: never.
func (p *Publisher[R]) Due() time.Time {
	atomic, fast := p.atomic.Due(), p.fast.Due()
	if atomic.IsZero() || !fast.IsZero() && fast.Before(atomic) {
		return fast
	}
	return atomic
}

// Expire gives up the atomic and fast batches whose clients have sent nothing for too long.
func (p *Publisher[R]) Expire(now time.Time) *Effects[R] {
	for _, id := range p.atomic.Expire(now) {
		p.abandon(id, server.BatchTimeout)
	}
	p.fast.Expire(now)
	return p.takeEffects()
}
