package jetstream

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// batchKey identifies an atomic or fast batch. The owner is empty without access control.
type batchKey struct{ owner, id string }

// atomicBatch is a batch whose messages become visible together or not at all. They wait in memory
// until the client commits the batch, and then go into one record batch of the log.
type atomicBatch struct {
	batchKey
	messages []publish
	// last is the batch sequence of the last message that arrived.
	last  uint64
	bytes int
	// due is when the batch is abandoned, unless another message arrives.
	due time.Time
}

// atomicBatches are the batches that are not committed yet, from the one that waits longest on.
type atomicBatches struct {
	open  []*atomicBatch
	bytes int
}

// The limits of nats-server, and one for the memory of a stream's open batches.
const (
	atomicMessagesMax = 1000
	atomicOpenMax     = 50
	atomicIDMax       = 64
	atomicTimeout     = 10 * time.Second
	atomicBytesMax    = 64 << 20
)

// recordOverhead is the most that a record has besides its key, value and headers, and
// headerOverhead the same for a header.
const (
	recordOverhead = 40
	headerOverhead = 10
)

// recordBytes is the most that a message's record takes in a batch.
func recordBytes(p *publish) int {
	n := recordOverhead + len(p.key) + len(p.Data)
	for _, h := range p.Headers {
		n += headerOverhead + len(h.Key) + len(h.Value)
	}
	return n
}

func (a *atomicBatches) find(key batchKey) *atomicBatch {
	if i := slices.IndexFunc(a.open, func(b *atomicBatch) bool { return b.batchKey == key }); i >= 0 {
		return a.open[i]
	}
	return nil
}

func (a *atomicBatches) remove(b *atomicBatch) {
	a.open = slices.DeleteFunc(a.open, func(o *atomicBatch) bool { return o == b })
	a.bytes -= b.bytes
}

// due is when the next batch is abandoned; zero: there is none.
func (a *atomicBatches) due() time.Time {
	if len(a.open) == 0 {
		return time.Time{}
	}
	return a.open[0].due
}

// atomicPart is what the headers of a message say about its place in an atomic batch.
type atomicPart struct {
	sequence uint64
	// commits is set in the message that commits the batch, and invalid if it does so in no known way.
	commits, invalid bool
	// marker is set if that message is not part of the batch.
	marker bool
}

// partOf reads the headers of a message in an atomic batch.
func partOf(p *publish) (part atomicPart, ok bool) {
	text := p.headerValue(server.JSBatchSeq)
	sequence, err := strconv.ParseUint(text, 10, 64)
	commit, commits := content.Get(p.Headers, server.JSBatchCommit)
	part = atomicPart{sequence: sequence, commits: commits, marker: commit == "eob"}
	part.invalid = commits && !part.marker && commit != "1"
	return part, err == nil
}

// size is the number of messages up to this one.
func (part *atomicPart) size() uint64 {
	if part.marker {
		return part.sequence - 1
	}
	return part.sequence
}

// publishAtomic takes a message of an atomic batch. The last one commits the batch.
func (s *Stream) publishAtomic(c stage.Context, key batchKey, p *publish) {
	part, ok := partOf(p)
	err := server.NewJSAtomicPublishMissingSeqError()
	switch {
	case !s.definition.Stream.AllowAtomicPublish:
		err = server.NewJSAtomicPublishDisabledError()
	case len(key.id) > atomicIDMax:
		err = server.NewJSAtomicPublishInvalidBatchIDError()
	case ok:
		err = s.addPart(c, key, &part, p)
	}
	if err != nil {
		s.refuseAtomic(c, p.reply, err)
	}
}

// addPart adds a message to its batch. A batch with a message that is refused is given up.
func (s *Stream) addPart(c stage.Context, key batchKey, part *atomicPart, p *publish) *server.ApiError {
	a := &s.writer.atomic
	b := a.find(key)
	switch {
	case b != nil:
		a.remove(b) // it returns at the end
	case part.sequence != 1 && part.size() > atomicMessagesMax:
		return server.NewJSAtomicPublishTooLargeBatchError(atomicMessagesMax)
	case part.sequence != 1:
		return server.NewJSAtomicPublishIncompleteBatchError()
	case len(a.open) >= atomicOpenMax:
		return server.NewJSAtomicPublishTooManyInflightError()
	default:
		b = &atomicBatch{batchKey: key}
	}
	if err := s.checkPart(b, part, p); err != nil {
		if reason := abandonReasons[server.ErrorIdentifier(err.ErrCode)]; reason != "" {
			s.adviseAbandoned(c, key.id, reason)
		}
		return err
	}
	b.last = part.sequence
	reply := p.reply
	if !part.marker {
		p.reply = ""
		b.messages = append(b.messages, *p)
		b.bytes += recordBytes(p)
	}
	if part.commits {
		s.commitAtomic(c, b, reply, part.marker)
		return nil
	}
	b.due = c.Now().Add(atomicTimeout)
	a.open = append(a.open, b)
	a.bytes += b.bytes
	if reply != "" {
		s.send(message.NATSMessage{Subject: reply})
	}
	return nil
}

// abandonReasons are the errors of messages after which the batch is reported as abandoned.
var abandonReasons = map[server.ErrorIdentifier]server.BatchAbandonReason{
	server.JSRequiredApiLevelErr: server.BatchRequirementsNotMet, server.JSAtomicPublishIncompleteBatchErr: server.BatchIncomplete,
	server.JSAtomicPublishTooLargeBatchErrF: server.BatchLarge, server.JSStreamStoreFailedF: server.BatchLarge,
}

// checkPart returns why a message cannot be the next of its batch.
func (s *Stream) checkPart(b *atomicBatch, part *atomicPart, p *publish) *server.ApiError {
	if part.invalid {
		return server.NewJSAtomicPublishInvalidBatchCommitError()
	}
	if err := checkLevel(p); err != nil {
		return err
	}
	bytes := recordBytes(p)
	switch {
	case part.sequence != b.last+1, part.marker && len(b.messages) == 0:
		return server.NewJSAtomicPublishIncompleteBatchError()
	case part.size() > atomicMessagesMax:
		return server.NewJSAtomicPublishTooLargeBatchError(atomicMessagesMax)
	case record.HeaderSize+b.bytes+bytes > int(s.leadership.Config.MaxMessageBytes):
		return server.NewJSStreamStoreFailedError(errors.New("the batch is larger than max.message.bytes"))
	case s.writer.atomic.bytes+b.bytes+bytes > atomicBytesMax:
		return server.NewJSAtomicPublishTooManyInflightError()
	}
	return nil
}

// refuseAtomic answers a message of an atomic batch with an error. A leader that may be deposed
// does not: the other leader may have the whole batch.
func (s *Stream) refuseAtomic(c stage.Context, reply string, err *server.ApiError) {
	if s.maybeDeposed(c) {
		reply = ""
	}
	s.refuse(c, reply, err)
}

// commitAtomic queues the messages of a batch as one.
func (s *Stream) commitAtomic(c stage.Context, b *atomicBatch, reply string, marked bool) {
	last := &b.messages[len(b.messages)-1]
	if marked {
		last.Headers = append(last.Headers, record.Header{Key: []byte(server.JSBatchCommit), Value: []byte("1")})
	}
	id, err := json.Marshal(b.id)
	if err != nil {
		c.Fail(err)
	}
	last.reply = reply
	last.result = `,"batch":` + string(id) + `,"count":` + strconv.Itoa(len(b.messages))
	for i := range b.messages {
		b.messages[i].Time = c.Now().UnixMilli()
	}
	s.writer.enqueue(publish{atomic: b, reply: reply, checked: s.needsState(b)})
}

// needsState reports whether a batch can only be checked when everything before it is in the log.
func (s *Stream) needsState(b *atomicBatch) bool {
	d := &s.definition.Stream
	return d.AllowMsgCounter || d.Discard == server.DiscardNew || slices.ContainsFunc(b.messages, func(p publish) bool {
		return slices.ContainsFunc(p.Headers, func(h record.Header) bool {
			return string(h.Key) == server.JSMsgId || strings.HasPrefix(string(h.Key), content.ExpectedPrefix)
		})
	})
}

// abandonAtomic gives up the batches whose clients have sent nothing for too long.
func (s *Stream) abandonAtomic(c stage.Context) {
	for _, b := range s.writer.atomic.expire(c.Now()) {
		s.adviseAbandoned(c, b.id, server.BatchTimeout)
	}
}

// expire removes the batches that are due.
func (a *atomicBatches) expire(now time.Time) (expired []*atomicBatch) {
	for len(a.open) > 0 && !now.Before(a.open[0].due) {
		expired = append(expired, a.open[0])
		a.remove(a.open[0])
	}
	return expired
}

// addAtomic adds the messages of an atomic batch to the record batch, or refuses them all.
func (s *Stream) addAtomic(c stage.Context, state *speculation, batch *inflightBatch, b *atomicBatch, reply string) {
	check := atomicCheck{speculation: state, written: map[string]uint64{}, ids: map[string]bool{}, changed: map[string]*counter{}}
	for i := range b.messages {
		p := &b.messages[i]
		err := s.checkAtomic(c, &check, p)
		if err != nil {
			s.refuseAtomic(c, reply, err)
			return
		}
		check.add(p)
	}
	for i := range b.messages {
		s.writer.add(state, batch, &b.messages[i])
	}
}

// atomicCheck is the state of the stream while the messages of an atomic batch are checked, in
// order.
type atomicCheck struct {
	*speculation
	// written has the number of messages of each subject in the batch.
	written map[string]uint64
	ids     map[string]bool
	// changed are the counters that the batch has changed.
	changed map[string]*counter
	// messages and bytes are those of the batch.
	messages, bytes uint64
}

func (k *atomicCheck) add(p *publish) {
	k.written[p.Subject]++
	k.messages++
	k.bytes += uint64(p.counted(&k.content.Config))
	if p.id != "" {
		k.ids[p.id] = true
	}
	if p.counter != nil {
		k.changed[p.Subject] = p.counter
	}
}

// checkAtomic returns why a message cannot be in a batch, after those before it.
func (s *Stream) checkAtomic(c stage.Context, k *atomicCheck, p *publish) *server.ApiError {
	if p.headerValue(server.JSExpectedLastMsgId) != "" {
		return server.NewJSAtomicPublishUnsupportedHeaderBatchError(server.JSExpectedLastMsgId)
	}
	if err := s.checkHeaders(p); err != nil {
		return err
	}
	if p.id != "" {
		_, stored := s.content.Duplicate(p.id, c.Now())
		if stored || k.ids[p.id] || s.writer.ids[p.id] != nil {
			return server.NewJSAtomicPublishContainsDuplicateMessageError()
		}
	}
	if p.counter != nil {
		before := k.changed[p.Subject]
		if before == nil {
			before = k.counter(p.Subject)
		}
		if err := s.count(p, before); err != nil {
			return err
		}
	}
	if err := k.checkExpected(p); err != nil {
		return err
	}
	return k.checkRoomAfter(&earlierInBatch{messages: k.messages, bytes: k.bytes, inSubject: k.written[p.Subject]}, p)
}

// checkExpected checks what a message expects of the stream. Only the first message of a batch can
// expect a last sequence or roll up the stream, and only the first of a subject can expect the
// subject's last sequence or roll it up.
func (k *atomicCheck) checkExpected(p *publish) *server.ApiError {
	e, rollup := cmp.Or(p.expected, &expectations{}), content.Rollup(p.Headers)
	if e.last != "" {
		if err := checkSequence(e.last, k.last+k.messages); err != nil {
			return err
		}
	}
	switch {
	case e.last != "" && k.messages > 0, e.lastOfFilter != "" && k.written[e.filter] > 0:
		return server.NewJSStreamWrongLastSequenceConstantError()
	case rollup == server.JSMsgRollupSubject && k.written[p.Subject] > 0:
		return server.NewJSStreamRollupFailedError(errors.New("batch rollup sub invalid"))
	case rollup == server.JSMsgRollupAll && k.messages > 0:
		return server.NewJSStreamRollupFailedError(errors.New("batch rollup all invalid"))
	case e.lastOfFilter != "":
		return checkSequence(e.lastOfFilter, k.lastOf(e.filter))
	}
	return nil
}
