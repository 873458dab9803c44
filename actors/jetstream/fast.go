package jetstream

import (
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/stage"
)

// fastBatch is a batch whose messages are stored one by one, as they arrive. The client gets no
// acknowledgement for each, but one for many, which also lets it send more. It numbers the
// messages, and learns at the end how many are stored.
//
// A new leader does not know the batch, and the client begins another one.
type fastBatch struct {
	batchKey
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

// fastBatches are the open batches.
type fastBatches struct {
	open map[batchKey]*fastBatch
	// checkAt is when they are looked at next; zero: there is none.
	checkAt time.Time
}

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
	batchKey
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
	p = fastPart{batchKey: batchKey{id: tokens[n-5]}, interval: uint64(min(interval, 1<<16-1)), gaps: tokens[n-3] == server.FastBatchGapOk,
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

// publishFast takes a message of a fast batch.
func (s *Stream) publishFast(c stage.Context, owner string, p *publish) {
	part, ok := parseFast(p.reply)
	part.owner = owner
	var err *server.ApiError
	switch {
	case !s.definition.Stream.AllowBatchPublish:
		err = server.NewJSBatchPublishDisabledError()
	case !ok:
		err = server.NewJSBatchPublishInvalidPatternError()
	case len(part.id) > atomicIDMax:
		err = server.NewJSBatchPublishInvalidBatchIDError()
	default:
		err = s.addFast(c, &part, p)
	}
	if err != nil {
		s.refuse(c, p.reply, err)
	}
}

func (s *Stream) addFast(c stage.Context, part *fastPart, p *publish) *server.ApiError {
	f := &s.writer.fast
	b := f.open[part.batchKey]
	if b == nil {
		switch {
		case part.number != 1 || part.operation == fastPing:
			return server.NewJSBatchPublishUnknownBatchIDError()
		case len(f.open) >= fastOpenMax:
			return server.NewJSBatchPublishTooManyInflightError()
		}
		b = &fastBatch{batchKey: part.batchKey, intervalMax: part.interval, gaps: part.gaps}
		if f.open == nil {
			f.open = map[batchKey]*fastBatch{}
		}
		f.open[part.batchKey] = b
	}
	if err := checkLevel(p); err != nil {
		delete(f.open, b.batchKey)
		return err
	}
	b.reply = p.reply
	b.due = c.Now().Add(atomicTimeout)
	if f.checkAt.IsZero() {
		f.checkAt = b.due
	}
	switch {
	case part.operation == fastPing:
		s.pingFast(c, b, part)
	case b.ended: // the client waits for the number of stored messages
	case part.number != b.last+1 && !s.skipMissing(c, b, part.number):
	default:
		s.continueFast(c, b, part, p)
	}
	return nil
}

// skipMissing reports a gap before a message to the client. It returns whether the batch goes on.
func (s *Stream) skipMissing(c stage.Context, b *fastBatch, number uint64) bool {
	s.answer(c, b.reply, server.BatchFlowGap{ExpectedLastSequence: b.last + 1, CurrentSequence: number})
	if b.gaps && number > b.last {
		return true
	}
	b.ended = true
	s.settleFast(c, b)
	return false
}

// pingFast answers a client that has not got an acknowledgement for some time.
func (s *Stream) pingFast(c stage.Context, b *fastBatch, part *fastPart) {
	if part.number > b.last && !b.ended {
		if !s.skipMissing(c, b, part.number+1) {
			return
		}
		b.last = part.number
		s.settleFast(c, b)
	}
	s.acknowledgeBatch(c, b)
}

// acknowledgeBatch acknowledges the stored messages. The acknowledgement also has the number of
// messages until the next one.
func (s *Stream) acknowledgeBatch(c stage.Context, b *fastBatch) {
	b.interval = min(b.intervalMax, uint64(max(fastMessagesMax/max(len(s.writer.fast.open), 1), 1)))
	s.answer(c, b.reply, server.BatchFlowAck{Sequence: b.acked, Messages: uint16(b.interval)})
}

// continueFast queues the next message of a batch.
func (s *Stream) continueFast(c stage.Context, b *fastBatch, part *fastPart, p *publish) {
	b.last = part.number
	switch part.operation {
	case fastCommitEnd:
		b.last--
		b.ended = true
		s.settleFast(c, b)
		return
	case fastCommit:
		b.ended = true
	case fastStart:
		s.acknowledgeBatch(c, b)
	}
	p.fast = b
	p.number = part.number
	p.reply = ""
	b.pending++
	if err := s.checkHeaders(p); err != nil {
		s.refusePublish(c, p, err)
		return
	}
	s.writer.enqueue(*p)
}

// isDropped reports whether a message is left out because one before it in its batch has failed.
func (s *Stream) isDropped(c stage.Context, p *publish) bool {
	if p.fast == nil || !p.fast.failed || p.number <= p.fast.last {
		return false
	}
	p.fast.pending--
	s.settleFast(c, p.fast)
	return true
}

// fastStored notes that a message of a batch is stored, and so are those before it.
func (s *Stream) fastStored(c stage.Context, p *publish, sequence uint64) {
	if p.number <= p.fast.last {
		p.fast.stored = p.number
	}
	s.fastInStream(c, p, sequence)
}

// fastInStream notes that the stream has a message of a batch. If it is a duplicate, the messages
// before it may still be under way.
func (s *Stream) fastInStream(c stage.Context, p *publish, sequence uint64) {
	b := p.fast
	b.pending--
	if p.number <= b.last {
		b.sequence = max(b.sequence, sequence)
	}
	s.settleFast(c, b)
}

// fastRefused answers a message that is not stored with the error. The batch then ends, unless it
// allows gaps.
func (s *Stream) fastRefused(c stage.Context, p *publish, err *server.ApiError) {
	b := p.fast
	b.pending--
	switch {
	case b.failed: // the client knows of an earlier message
	case !b.gaps && p.number == 1: // like a message without a batch
		b.last = 0
		b.failed = true
		delete(s.writer.fast.open, b.batchKey)
		s.refuse(c, b.reply, err)
	default:
		s.refuse(c, "", err)
		s.answer(c, b.reply, server.BatchFlowErr{Sequence: p.number, Error: err})
		if !b.gaps || p.number == b.last && b.ended {
			b.last = p.number - 1
			b.failed = true
			b.ended = true
		}
	}
	s.settleFast(c, b)
}

// settleFast acknowledges what is stored, if that is enough, and answers the end of a batch.
func (s *Stream) settleFast(c stage.Context, b *fastBatch) {
	if s.writer.fast.open[b.batchKey] != b {
		return
	}
	if b.pending == 0 {
		b.stored = b.last
	}
	if b.pending == 0 && b.ended {
		delete(s.writer.fast.open, b.batchKey)
		s.answer(c, b.reply, &server.PubAck{Stream: s.name, Sequence: b.sequence, BatchId: b.id, BatchSize: b.last})
		return
	}
	if n := b.stored - min(b.acked, b.stored); b.interval > 0 && n >= b.interval {
		b.acked += n - n%b.interval
		s.acknowledgeBatch(c, b)
	}
}

// forgetFast forgets the batches whose clients have sent nothing for some time.
func (s *Stream) forgetFast(now time.Time) {
	f := &s.writer.fast
	if f.checkAt.IsZero() || now.Before(f.checkAt) {
		return
	}
	f.checkAt = time.Time{}
	for id, b := range f.open {
		if b.pending == 0 && !now.Before(b.due) {
			delete(f.open, id)
		} else {
			f.checkAt = now.Add(atomicTimeout)
		}
	}
}
