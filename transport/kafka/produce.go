package kafka

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/oldformat"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

const produceKey = 0

// produceAPI serves Produce, which appends record batches. Versions 0 to 2 send messages of formats
// 0 and 1, which are converted to batches. v3 has transactions, v7 allows zstd (KIP-110), v8 names
// the records at fault (KIP-467), v9 is flexible, v10 names the leader (KIP-951), v11 knows
// TransactionAbortable, v12 is transaction version 2 (KIP-890), v13 names topics by id (KIP-516).
var produceAPI = api{key: produceKey, min: 0, max: 13, lease: refersWhenIsolated,
	schema: "s@3+ 2 4 ( s@0-12 16@13+ ( 4 b ) )", handle: onProduce}

// txnAbortableVersion is the first version whose clients know TransactionAbortable (KIP-890).
const txnAbortableVersion = 11

// produceTimeoutMargin is added to the client's timeout before the broker responds in place of a
// partition.
const produceTimeoutMargin = 250 * time.Millisecond

// produce is a Produce request with its appends.
//
//	decode ─▶ check each batch ─▶ read its records ─▶ schemas ─▶ ask the partitions ─▶ respond
type produce struct {
	r          *Request
	acks       int16
	timeout    time.Duration
	began      time.Time
	txnV2      bool   // the client uses transaction version 2 (KIP-890)
	txnID      string // the transactional id
	hasTxnID   bool   // the transactional id is not null
	topics     []producedTopic
	partitions []producedPartition
	appends    []message.Append
	// reservations has the memory of each partition's new batch; nil if none is rewritten.
	reservations []reservation
	trace        message.Trace
	endSpan      func(at time.Time)

	validating int // batches that are being read off the actor, or wait for the registry
	unanswered int // partitions whose answer has not arrived
}

// producedTopic is a topic of the request. The next partitionCount elements of produce.partitions
// belong to it.
type producedTopic struct {
	name           []byte // in the frame; up to version 12
	id             message.TopicID
	topic          *image.Topic
	code           message.Code
	partitionCount int
}

// producedPartition is one partition's batch, and later its result.
type producedPartition struct {
	index   int32
	expired bool // retention may delete the batch at once
	records []byte
	id      message.PartitionID
	result  message.Appended
	topic   *producedTopic
	// header is a copy, since the partition changes the batch.
	header    [record.HeaderSize]byte
	hasHeader bool
}

func onProduce(c stage.Context, r *Request) {
	r.conn.opts.RemotePace.noteProduce(r.arrived)
	p := readProduce(c, r)
	p.checkTransactionalID(c)
	if tracer := r.conn.opts.Tracer; tracer != nil {
		p.trace, p.endSpan = tracer.Continue("Produce", p.traceparent(), c.Now())
	}
	r.conn.producesUnsent++
	r.conn.produceAcks = p.acks
	p.validateAll(c)
}

// readProduce decodes a request. Names and records stay in the frame.
func readProduce(c stage.Context, r *Request) *produce {
	d := reader{r.Body, r.flexible()}
	p := &produce{r: r, txnV2: r.Version >= 12}
	if r.Version >= 3 {
		id := d.text()
		p.txnID = string(id)
		p.hasTxnID = id != nil
	}
	p.acks = d.int16()
	p.timeout = time.Duration(max(d.int32(), 0))*time.Millisecond + produceTimeoutMargin
	for n := d.length(); n > 0; n-- {
		p.topics = append(p.topics, p.readTopic(c, &d))
		d.skipTags()
	}
	p.appends = make([]message.Append, len(p.partitions))
	return p
}

func (p *produce) readTopic(c stage.Context, d *reader) (t producedTopic) {
	byID := p.r.Version >= 13
	if byID {
		t.id = d.uuid()
	} else {
		t.name = d.text()
	}
	t.topic, t.code = p.r.findTopic(c, kmsg.ACLOperationWrite, string(t.name), t.id, byID)
	t.partitionCount = max(d.length(), 0)
	p.partitions = slices.Grow(p.partitions, t.partitionCount)
	for range t.partitionCount {
		p.partitions = append(p.partitions, producedPartition{index: d.int32(), records: d.bytes()})
		d.skipTags()
	}
	return t
}

// checkTransactionalID refuses all partitions if the client may not use its transactional id.
func (p *produce) checkTransactionalID(c stage.Context) {
	if !p.hasTxnID || !slices.ContainsFunc(p.partitions, func(part producedPartition) bool { return isTransactional(part.records) }) {
		return
	}
	if refused := p.r.checkTxn(c, kmsg.ACLOperationWrite, p.txnID); refused != message.OK {
		for i := range p.topics {
			p.topics[i].code = refused
		}
	}
}

// validateAll checks every partition's batch, in the order of the request, and sends the appends
// that are ready.
func (p *produce) validateAll(c stage.Context) {
	at, now := 0, c.Now()
	p.began = now
	for i := range p.topics {
		t := &p.topics[i]
		for range t.partitionCount {
			p.validatePartition(c, t, at, now)
			at++
		}
	}
	for i := range p.partitions {
		p.sendAppend(c, i)
	}
	p.finishValidation(c)
}

// finishValidation does nothing while batches are being read. After the last one it lets later
// requests start, and responds if no partition's answer is missing.
func (p *produce) finishValidation(c stage.Context) {
	if p.validating > 0 {
		return
	}
	p.r.conn.producesUnsent--
	if p.unanswered == 0 {
		p.finish(c)
	}
}

// validatePartition decides whether a partition's batch may be appended. It reads every record, off
// the actor if that takes long.
func (p *produce) validatePartition(c stage.Context, t *producedTopic, at int, now time.Time) {
	part := &p.partitions[at]
	part.result = message.Appended{BaseOffset: -1, LogAppendTime: -1, LogStart: -1, Leader: message.NoNode, LeaderEpoch: -1}
	part.topic = t
	part.hasHeader = p.r.Version >= 3 && copy(part.header[:], part.records) == record.HeaderSize
	if refused := p.checkMetadata(t, part, now); refused != message.OK {
		part.result.Code = refused
		if refused == message.UnknownTopicOrPartition || refused == message.UnknownTopicID {
			p.r.conn.early.note(part, now)
		}
		p.reportRefusal(c, t, part)
		return
	}
	p.appends[at] = message.Append{Acks: p.acks, Trace: p.trace, FromClient: p.r.clientID != adminClient}
	reading := batchValidation{batchRules: p.r.conn.batchRules(p.r.Image, t.topic), topic: t.topic.Name, partition: part.index, now: now.UnixMilli()}
	if p.r.Version < 3 && oldformat.IsMessageSet(part.records) {
		reading.messageSet = part.records
		p.validating++
		p.offloadValidation(c, at, reading)
		return
	}
	batch, refusal := checkBatch(part.records, p.r.Version, p.hasTxnID)
	if refusal != nil {
		part.setError(refusal)
		return
	}
	if batch.Attributes().Has(record.Transactional) {
		p.appends[at].TransactionalID = p.txnID
		p.appends[at].TxnV2 = p.txnV2
	}
	if reading.stream.isStream {
		batch.MarkAsClients()
	}
	if k := p.r.conn; reading.stream.isStream && k.opts.policy != nil {
		reading.stream.producer = &rights.Producer{Policy: k.opts.policy, Image: p.r.Image, Who: k.currentAccess(p.r.Image).client}
	}
	reading.batch = batch
	if len(batch) > reading.maxBytes {
		part.setError(tooLarge(fmt.Sprintf("the batch has %d bytes,", len(batch)), reading.maxBytes))
		return
	}
	if reading.schemas != nil && batch.Attributes().Codec() != record.None {
		reading.earlySchemas = p.earlySchemaCheck(c, reading.schemas)
	}
	if refusal, done := reading.validateInline(); done {
		p.setBatch(c, at, &reading, refusal)
		return
	}
	p.validating++
	p.offloadValidation(c, at, reading)
}

// reportRefusal reports to this node's replica that the client was sent to another leader, if the
// batch has a sequence.
func (p *produce) reportRefusal(c stage.Context, t *producedTopic, part *producedPartition) {
	if part.result.Code != message.NotLeaderOrFollower || !part.hasHeader ||
		record.Batch(part.header[:]).ProducerID() < 0 || !t.topic.Partition(part.index).IsReplica(p.r.Node()) {
		return
	}
	header := bytes.Clone(part.header[:])
	c.Send(message.PartitionAt(p.r.Node(), t.topic.PartitionID(part.index)), &message.AppendRefused{Header: header, Code: part.result.Code})
}

// setBatch records the batch to append or the error, unless a check of its schemas has to wait.
func (p *produce) setBatch(c stage.Context, at int, v *batchValidation, refusal *record.ProduceError) {
	if refusal != nil {
		if refusal.Code == int16(message.TopicAuthorizationFailed) { // a roll-up, for the audit log
			p.r.checkTopic(c, kmsg.ACLOperationDelete, v.topic)
		}
		p.partitions[at].setError(refusal)
		return
	}
	p.appends[at].MaxTimestamp = v.batch.MaxTimestamp()
	p.appends[at].OnlyDeletes = v.onlyDeletes
	p.partitions[at].expired = v.expiry.OnArrival(p.appends[at].MaxTimestamp, v.now)
	if v.schemas != nil && !v.schemasPassed {
		p.checkSchemas(c, at, v.schemas, v.batch)
		return
	}
	p.appends[at].Batch = v.batch
}

// adminClient is the client id that may write to internal topics (S27).
const adminClient = protocol.AdminClientID

// checkMetadata checks an append against the metadata image.
func (p *produce) checkMetadata(t *producedTopic, part *producedPartition, now time.Time) message.Code {
	if p.acks < -1 || p.acks > 1 {
		return message.InvalidRequiredAcks
	}
	if p.refuseDoubted(t, part, now) {
		return message.NotLeaderOrFollower
	}
	if t.code != message.OK {
		return t.code
	}
	at := t.topic.Partition(part.index)
	if at == nil {
		return message.UnknownTopicOrPartition
	}
	if !at.IsLeader(p.r.Node()) {
		part.result.Leader = at.Leader
		part.result.LeaderEpoch = at.LeaderEpoch
		return message.NotLeaderOrFollower
	}
	part.id = t.topic.PartitionID(part.index)
	if p.r.Image.MaybeDeposed(part.id, at.LeaderEpoch, nil, now) {
		part.result.Leader = message.NoNode
		return message.NotLeaderOrFollower
	}
	return message.OK
}

// offloadValidation reads a batch off the actor, once there is memory for what it becomes. No later
// request starts until that is done, because appends keep the order of requests.
func (p *produce) offloadValidation(c stage.Context, at int, v batchValidation) {
	bytes, m := v.rewriteBytes(), p.r.conn.opts.Memory
	v.hasMemory = bytes > 0
	if v.hasMemory && m != nil {
		if h := p.newReservation(at); !h.tryAcquire(m.batches, bytes) {
			p.awaitMemory(at, bytes, v)
			return
		}
	}
	p.startValidation(c, at, v)
}

func (p *produce) awaitMemory(at int, bytes int64, v batchValidation) {
	k := p.r.conn
	p.reservations[at].await(k, k.opts.Memory.batches, bytes, func(c stage.Context) {
		p.startValidation(c, at, v)
	})
}

func (p *produce) startValidation(c stage.Context, at int, v batchValidation) {
	id := c.Offload(readRecordsCost(len(v.batch)+len(v.messageSet)), func() any {
		refusal := v.validate()
		return &validatedBatch{v, refusal}
	})
	p.r.conn.onAnswer(id, (*awaitingValidation)(p), at)
}

// newReservation returns the empty reservation of a batch. It is released with the frame, whatever
// becomes of the request.
func (p *produce) newReservation(at int) *reservation {
	if p.reservations == nil {
		p.reservations = make([]reservation, len(p.partitions))
		done := p.r.frame.Done
		p.r.frame.Done = func(reusable bool) {
			for i := range p.reservations {
				p.reservations[i].release()
			}
			if done != nil {
				done(reusable)
			}
		}
	}
	return &p.reservations[at]
}

// keepMemory returns a batch's memory beyond the given number of bytes.
func (p *produce) keepMemory(at int, bytes int64) {
	if p.reservations != nil {
		p.reservations[at].keep(bytes)
	}
}

// validatedBatch is the result of a validation off the actor: a batch to append, or an error.
type validatedBatch struct {
	batchValidation
	err *record.ProduceError
}

// awaitingValidation is a produce as the handler of validated batches.
type awaitingValidation produce

func (w *awaitingValidation) handleAnswer(c stage.Context, at int, answer any) {
	p := (*produce)(w)
	done := answer.(*validatedBatch)
	if done.needsRewrite && !done.hasMemory {
		p.offloadValidation(c, at, done.batchValidation)
		return
	}
	if done.err != nil {
		done.batch = nil
	}
	p.keepMemory(at, int64(len(done.batch)))
	p.setBatch(c, at, &done.batchValidation, done.err)
	p.endValidation(c, at)
}

// endValidation continues after a step for which a batch has waited.
func (p *produce) endValidation(c stage.Context, at int) {
	p.sendAppend(c, at)
	p.validating--
	p.finishValidation(c)
	p.r.conn.startRequests(c)
}

// sendAppend asks a partition to append its batch, if the batch is valid and ready.
func (p *produce) sendAppend(c stage.Context, at int) {
	part := &p.partitions[at]
	if part.result.Code != message.OK || p.appends[at].Batch == nil {
		return
	}
	p.unanswered++
	p.appends[at].Client = p.r.sender()
	to := message.PartitionAt(p.r.Node(), part.id)
	p.appends[at].Follows = p.r.conn.early.follows(part, p.began)
	p.r.conn.onAnswer(c.Ask(to, &p.appends[at], p.timeout), p, at)
	p.r.conn.deposedCheck.schedule(c, p.r.conn, p.r.Image)
}

// handleAnswer takes one partition's answer. If there is none, the partition or its disk may still
// read the frame.
func (p *produce) handleAnswer(c stage.Context, at int, answer any) {
	part := &p.partitions[at]
	switch a := answer.(type) {
	case *message.Appended:
		part.result = *a
		p.r.conn.early.forget(part)
		if batch := record.Batch(p.appends[at].Batch); a.Code == message.OK {
			p.r.countTraffic(part.id, true, int64(batch.Count()), len(batch))
			p.r.conn.opts.Traffic.countProduced(batch)
			if part.expired {
				p.r.countExpired(c, part.id.Topic, int64(batch.Count()), p.appends[at].MaxTimestamp)
			}
		}
		p.appends[at].Batch = nil // free it now: other partitions may take long
		if a.Code == message.TransactionAbortable && p.r.Version < txnAbortableVersion {
			part.result.Code = message.InvalidTxnState
		}
	case *stage.TimedOut:
		p.r.frameInUse = true
		part.result.Code = message.RequestTimedOut
	default:
		p.r.frameInUse = true
		part.result.Code = message.KafkaStorageError
		p.r.conn.early.note(part, c.Now())
	}
	p.redirectIfMoved(c, part)
	p.keepMemory(at, 0)
	if p.unanswered--; p.unanswered == 0 && p.validating == 0 {
		p.finish(c)
	}
}

// redirectIfMoved names the new leader if an append has failed because the replica has moved away
// meanwhile. After any other error a client waits for new metadata, which can take seconds.
func (p *produce) redirectIfMoved(c stage.Context, part *producedPartition) {
	a := &part.result
	if a.Code != message.UnknownTopicOrPartition && a.Code != message.KafkaStorageError {
		return
	}
	if _, now := p.r.conn.latestImage(c, p.r.Image).Partition(part.id); now != nil && !now.IsReplica(p.r.Node()) {
		a.Code = message.NotLeaderOrFollower
		a.Message = ""
		a.Leader = now.Leader
		a.LeaderEpoch = now.LeaderEpoch
	}
}

// finish continues when all partitions have their results.
func (p *produce) finish(c stage.Context) {
	for i := range p.partitions {
		if p.hasDoubtfulGap(&p.partitions[i]) {
			p.confirmGaps(c)
			return
		}
	}
	p.conclude(c)
}

func (p *produce) conclude(c stage.Context) {
	if p.endSpan != nil {
		p.endSpan(c.Now())
	}
	p.noteRefusals(c)
	if p.acks != 0 {
		p.respond(c)
		return
	}
	for i := range p.partitions {
		if code := p.partitions[i].result.Code; code != message.OK {
			p.r.Refuse(c, fmt.Errorf("an append with acks=0 failed with code %d: %s", code, p.partitions[i].result.Message))
			return
		}
	}
	p.r.RespondNothing(c)
}

func (part *producedPartition) setError(why *record.ProduceError) {
	part.result.Code = message.Code(why.Code)
	part.result.Message = why.Message
	for _, e := range why.Records {
		part.result.RecordErrors = append(part.result.RecordErrors, message.RecordError{Index: e.Index, Message: e.Message})
	}
}
