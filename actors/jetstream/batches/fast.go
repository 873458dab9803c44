package batches

import (
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// fastBatch is a batch whose messages are stored one by one, as they arrive. The client gets no
// acknowledgement for each, but one for many, which also lets it send more. It numbers the
// messages, and learns at the end how many are stored.
//
// A new leader does not know the batch, and the client begins another one.
type fastBatch struct {
	Key
	stream string
	// last is the number of the last message that counts. All up to stored are in the log, or left
	// out, and acked is up to which the client knows that.
	last, stored, acked uint64
	// pending is how many messages are on their way to the log.
	pending int
	// sequence is that of the last stored message in the stream.
	sequence uint64
	// intervalMax is how many messages the client sends between two acknowledgements, at most, and
	// interval how many it does at present. It waits for the acknowledgement after so many.
	intervalMax, interval uint64
	// gaps is set if the batch goes on when messages are missing.
	gaps bool
	// ended is set when the batch takes no more messages, and failed if that is because of a message
	// that cannot be stored.
	ended, failed bool
	// reply is that of the last message.
	reply string
	// due is when the batch is forgotten, unless another message arrives.
	due time.Time
}

// Fasts are the open fast batches of a stream. The zero value has none.
//
// The responses that a method returns are valid until the next call.
type Fasts struct {
	open map[Key]*fastBatch
	// checkAt is when Expire looks at them next; zero: there is none.
	checkAt time.Time
	// responses are those of the present call.
	responses []Response
}

// Response is a message for the client of a fast batch.
type Response struct {
	// Reply is its subject. A refusal without one is only counted.
	Reply string
	// Body is sent as JSON, unless Refusal is set.
	Body any
	// Refusal is answered like that of a message without a batch.
	Refusal *server.ApiError
}

// FastMessage describes a message whose reply ends with server.FastBatchSuffix.
type FastMessage struct {
	Owner, Reply string
	// Unsupported is set if the message requires a higher level of JetStream's API.
	Unsupported bool
}

// FastConfig is what fast batches need of a stream's configuration.
type FastConfig struct {
	Stream  string
	Allowed bool
}

// Place is the place of a message in a fast batch. The batch waits until the place is reported
// once: to Stored, Duplicate or Refused, or to Drop with the result true.
type Place struct {
	batch  *fastBatch
	number uint64
}

// InBatch reports whether there is a place. The zero value is that of a message without a batch.
func (p Place) InBatch() bool { return p.batch != nil }

const (
	// fastOpenMax is nats-server's limit.
	fastOpenMax = 1000
	// fastMessagesMax is how many messages the clients of a stream send between two acknowledgements,
	// all together.
	fastMessagesMax = 500
)

// The operations in the reply of a message in a fast batch.
const (
	fastStart     = "0"
	fastAppend    = "1"
	fastCommit    = "2"
	fastCommitEnd = "3" // there is no message
	fastPing      = "4" // there is no message, and the last acknowledgement is sent again
)

// fastPart is the place of a message in a fast batch. The message has it in its reply:
//
//	PREFIX.ID.INTERVAL.fail.NUMBER.OPERATION.$FI
//
// With ok instead of fail, the batch goes on when messages are missing.
type fastPart struct {
	Key
	interval  uint64
	gaps      bool
	number    uint64
	operation string
}

func parseFast(reply string) (p fastPart, ok bool) {
	tokens := strings.Split(strings.TrimSuffix(reply, server.FastBatchSuffix), ".")
	n := len(tokens)
	if n < 6 {
		return p, false
	}
	interval, err := strconv.ParseInt(tokens[n-4], 10, 64)
	if err != nil || interval <= 0 {
		interval = 10
	}
	number, err := strconv.ParseUint(tokens[n-2], 10, 63)
	p = fastPart{Key: Key{ID: tokens[n-5]}, interval: uint64(min(interval, 1<<16-1)), gaps: tokens[n-3] == server.FastBatchGapOk,
		number: number, operation: tokens[n-1]}
	ok = err == nil && number > 0 && (p.gaps || tokens[n-3] == server.FastBatchGapFail)
	switch p.operation {
	case fastStart:
		return p, ok && number == 1
	case fastAppend, fastCommitEnd:
		return p, ok && number > 1
	case fastCommit, fastPing:
		return p, ok
	}
	return p, false
}

// Add takes a message of a fast batch. The message is to be stored if it gets a place.
func (f *Fasts) Add(m FastMessage, c FastConfig, now time.Time) (Place, []Response) {
	part, ok := parseFast(m.Reply)
	part.Owner = m.Owner
	b := f.open[part.Key]
	switch {
	case !c.Allowed:
		f.refuse(m.Reply, server.NewJSBatchPublishDisabledError())
	case !ok:
		f.refuse(m.Reply, server.NewJSBatchPublishInvalidPatternError())
	case len(part.ID) > idMax:
		f.refuse(m.Reply, server.NewJSBatchPublishInvalidBatchIDError())
	case b == nil && (part.number != 1 || part.operation == fastPing):
		f.refuse(m.Reply, server.NewJSBatchPublishUnknownBatchIDError())
	case b == nil && len(f.open) >= fastOpenMax:
		f.refuse(m.Reply, server.NewJSBatchPublishTooManyInflightError())
	case m.Unsupported:
		delete(f.open, part.Key)
		f.refuse(m.Reply, server.NewJSRequiredApiLevelError())
	default:
		if b == nil {
			b = f.openBatch(&part, c.Stream)
		}
		b.reply = m.Reply
		place := f.addPart(b, &part, now)
		return place, f.takeResponses()
	}
	return Place{}, f.takeResponses()
}

func (f *Fasts) openBatch(part *fastPart, stream string) *fastBatch {
	if f.open == nil {
		f.open = map[Key]*fastBatch{}
	}
	b := &fastBatch{Key: part.Key, stream: stream, intervalMax: part.interval, gaps: part.gaps}
	f.open[b.Key] = b
	return b
}

func (f *Fasts) addPart(b *fastBatch, part *fastPart, now time.Time) Place {
	b.due = now.Add(timeout)
	if f.checkAt.IsZero() {
		f.checkAt = b.due
	}
	switch {
	case part.operation == fastPing:
		f.ping(b, part)
	case b.ended: // the client waits for the number of stored messages
	case part.number != b.last+1 && !f.skipMissing(b, part.number):
	default:
		return f.continueBatch(b, part)
	}
	return Place{}
}

// skipMissing reports a gap before a message to the client. It returns whether the batch goes on.
func (f *Fasts) skipMissing(b *fastBatch, number uint64) bool {
	f.respond(b, server.BatchFlowGap{ExpectedLastSequence: b.last + 1, CurrentSequence: number})
	if b.gaps && number > b.last {
		return true
	}
	b.ended = true
	f.reportProgress(b)
	return false
}

// ping answers a client that has not got an acknowledgement for some time.
func (f *Fasts) ping(b *fastBatch, part *fastPart) {
	if part.number > b.last && !b.ended {
		if !f.skipMissing(b, part.number+1) {
			return
		}
		b.last = part.number
		f.reportProgress(b)
	}
	f.acknowledge(b)
}

// acknowledge acknowledges the stored messages. The acknowledgement also has the number of
// messages until the next one.
func (f *Fasts) acknowledge(b *fastBatch) {
	b.interval = min(b.intervalMax, uint64(max(fastMessagesMax/max(len(f.open), 1), 1)))
	f.respond(b, server.BatchFlowAck{Sequence: b.acked, Messages: uint16(b.interval)})
}

// continueBatch takes the next message of a batch.
func (f *Fasts) continueBatch(b *fastBatch, part *fastPart) Place {
	b.last = part.number
	switch part.operation {
	case fastCommitEnd:
		b.last--
		b.ended = true
		f.reportProgress(b)
		return Place{}
	case fastCommit:
		b.ended = true
	case fastStart:
		f.acknowledge(b)
	}
	b.pending++
	return Place{b, part.number}
}

// Drop reports whether a message is left out because one before it in its batch has failed.
func (f *Fasts) Drop(p Place) (bool, []Response) {
	b := p.batch
	if b == nil || !b.failed || p.number <= b.last {
		return false, nil
	}
	b.pending--
	f.reportProgress(b)
	return true, f.takeResponses()
}

// Stored notes that a message is stored with a sequence, and so are those before it.
func (f *Fasts) Stored(p Place, sequence uint64) []Response {
	if p.number <= p.batch.last {
		p.batch.stored = p.number
	}
	return f.Duplicate(p, sequence)
}

// Duplicate notes that the stream already has a message. The messages before it may still be under
// way.
func (f *Fasts) Duplicate(p Place, sequence uint64) []Response {
	b := p.batch
	b.pending--
	if p.number <= b.last {
		b.sequence = max(b.sequence, sequence)
	}
	f.reportProgress(b)
	return f.takeResponses()
}

// Refused answers a message that is not stored with the error. The batch then ends, unless it
// allows gaps.
func (f *Fasts) Refused(p Place, err *server.ApiError) []Response {
	b := p.batch
	b.pending--
	switch {
	case b.failed: // the client knows of an earlier message
	case !b.gaps && p.number == 1: // like a message without a batch
		b.last = 0
		b.failed = true
		delete(f.open, b.Key)
		f.refuse(b.reply, err)
	default:
		f.refuse("", err)
		f.respond(b, server.BatchFlowErr{Sequence: p.number, Error: err})
		if !b.gaps || p.number == b.last && b.ended {
			b.last = p.number - 1
			b.failed = true
			b.ended = true
		}
	}
	f.reportProgress(b)
	return f.takeResponses()
}

// reportProgress acknowledges what is stored, if that is enough, and answers the end of a batch.
func (f *Fasts) reportProgress(b *fastBatch) {
	if f.open[b.Key] != b {
		return
	}
	if b.pending == 0 {
		b.stored = b.last
	}
	if b.pending == 0 && b.ended {
		delete(f.open, b.Key)
		f.respond(b, &server.PubAck{Stream: b.stream, Sequence: b.sequence, BatchId: b.ID, BatchSize: b.last})
		return
	}
	if n := b.stored - min(b.acked, b.stored); b.interval > 0 && n >= b.interval {
		b.acked += n - n%b.interval
		f.acknowledge(b)
	}
}

func (f *Fasts) respond(b *fastBatch, body any) {
	f.responses = append(f.responses, Response{Reply: b.reply, Body: body})
}

func (f *Fasts) refuse(reply string, err *server.ApiError) {
	f.responses = append(f.responses, Response{Reply: reply, Refusal: err})
}

// takeResponses ends a call. The next one uses the same memory.
func (f *Fasts) takeResponses() []Response {
	all := f.responses
	f.responses = all[:0]
	return all
}

// Due is when Expire has something to do next; zero: never.
func (f *Fasts) Due() time.Time { return f.checkAt }

// Expire forgets the batches whose clients have sent nothing for some time.
func (f *Fasts) Expire(now time.Time) {
	if f.checkAt.IsZero() || now.Before(f.checkAt) {
		return
	}
	f.checkAt = time.Time{}
	for key, b := range f.open {
		if b.pending == 0 && !now.Before(b.due) {
			delete(f.open, key)
		} else {
			f.checkAt = now.Add(timeout)
		}
	}
}
