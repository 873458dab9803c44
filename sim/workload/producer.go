package workload

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// producer writes numbered records. It sends unacknowledged batches again until they are
// acknowledged, with the same bytes in the same order. Without a producer id that may write them
// twice.
type producer struct {
	connection
	spec        Spec
	topic       *check.Topic
	partitions  []*partitionWriter
	build       builder
	id          int64 // the producer id; -1: none yet
	epoch       int16
	idRequested bool // an InitProducerId request is in flight
	// needsNewID: the id cannot be used any more. The producer gets another when nothing is in
	// flight.
	needsNewID bool
	healing    bool
}

// partitionWriter is a producer's state for one partition.
type partitionWriter struct {
	partition     *check.Partition
	sequence      int32
	unacked       []*sentBatch // in order
	diskFullBatch *sentBatch   // the last batch that a full disk has refused
	// sequenceKnown: the partition has acknowledged the first unacknowledged batch, so it knows the
	// producer's sequence.
	sequenceKnown bool
	// mustResend: a batch has failed. All unacknowledged batches are sent again when nothing is in
	// flight.
	mustResend bool
	// resendScheduled: that happens after a rest.
	resendScheduled bool
	made            int
	// lastMade: it has made the record that must get through after the faults.
	lastMade bool
	lastAck  lastAck
}

func newProducer(w World, h *check.History, s Spec, t *check.Topic) *producer {
	p := &producer{connection: newConnection(w, h, s.Name), spec: s, topic: t, id: -1, epoch: -1}
	p.build.chance = p.chance
	for _, i := range s.Lanes {
		p.partitions = append(p.partitions, &partitionWriter{partition: t.Partitions[i]})
	}
	return p
}

// Start is part of Client.
func (p *producer) Start() { p.later(p.pace(p.spec.PaceMillis), p.produceNext) }

// produceNext sends a batch and schedules the next one.
func (p *producer) produceNext() {
	if p.healing {
		return
	}
	p.later(p.pace(p.spec.PaceMillis), p.produceNext)
	if !p.ready() {
		return
	}
	l := p.partitions[p.chance.IntN(len(p.partitions))]
	if p.spec.Careless && p.oneIn(8) {
		p.sendUnreadable(l)
		return
	}
	if p.oneIn(4) { // several partitions in one request
		p.sendSeveral()
		return
	}
	if p.spec.Acks == 0 || len(l.unacked) < p.spec.InFlight && !l.mustResend {
		p.send(p.newBatch(l))
	}
}

// ready reports whether batches can be made. An idempotent producer needs an id.
func (p *producer) ready() bool {
	if !p.spec.Idempotent || p.id >= 0 && !p.needsNewID {
		return true
	}
	if !p.idRequested && !p.hasInFlight() {
		p.initProducerID()
	}
	return false
}

func (p *producer) hasInFlight() bool {
	for _, l := range p.partitions {
		if l.hasInFlight() {
			return true
		}
	}
	return false
}

func (l *partitionWriter) hasInFlight() bool {
	for _, s := range l.unacked {
		if s.inFlight {
			return true
		}
	}
	return false
}

// initProducerID gets a producer id, or starts a new epoch of the old one. Unacknowledged batches
// are dropped, since their fate is unknown.
func (p *producer) initProducerID() {
	for _, l := range p.partitions {
		l.unacked = nil
		l.sequence = 0
		l.mustResend = false
		l.sequenceKnown = false
		l.diskFullBatch = nil
	}
	if p.needsNewID && p.oneIn(2) {
		p.needsNewID = false
		p.epoch++
		return
	}
	p.idRequested = true
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version = 4
	req.TransactionTimeoutMillis = 1000
	p.anyNode().call(req, p.requestTimeout(), func(r kmsg.Response, err error) {
		p.idRequested = false
		if err != nil {
			return
		}
		if a := r.(*kmsg.InitProducerIDResponse); a.ErrorCode == 0 {
			p.history.NewProducer(p.name, a.ProducerID)
			p.id = a.ProducerID
			p.epoch = a.ProducerEpoch
			p.needsNewID = false
		} else {
			p.refreshIfSteady()
		}
	})
}

func (p *producer) requestTimeout() time.Duration {
	return time.Duration(p.spec.PatienceMillis) * time.Millisecond
}

// newBatch builds the next batch for a partition.
func (p *producer) newBatch(l *partitionWriter) *sentBatch {
	b := check.Batch{Client: p.name, Partition: l.partition, Count: 1 + int32(p.chance.IntN(max(p.spec.Records, 1))),
		Time: p.world.Millis() + int64(p.spec.AheadMillis), Built: p.world.Millis(), Producer: -1,
		Epoch: -1, Sequence: -1, LeaderAckOnly: p.spec.Acks == 1 && !p.topic.SingleReplica()}
	if p.spec.Idempotent {
		b.Producer = p.id
		b.Epoch = p.epoch
		b.Sequence = l.sequence
		l.sequence += b.Count
	}
	p.build.wrongTimestamps = p.spec.Careless
	s := p.build.build(p.history, b, p.chance.IntN(max(p.spec.Bytes, 1)), record.Codec(p.spec.Codec))
	l.made++
	if p.spec.Acks != 0 {
		l.unacked = append(l.unacked, s)
	}
	return s
}

// sendSeveral sends one batch to every partition that has room for one in flight.
func (p *producer) sendSeveral() {
	var batches []*sentBatch
	for _, l := range p.partitions {
		if p.spec.Acks == 0 || len(l.unacked) < p.spec.InFlight && !l.mustResend {
			batches = append(batches, p.newBatch(l))
		}
	}
	p.send(batches...)
}

// send sends batches of different partitions, with one request for each leader.
func (p *producer) send(batches ...*sentBatch) {
	for len(batches) > 0 {
		to := p.leader(batches[0].Partition)
		var theirs, others []*sentBatch
		for i, s := range batches {
			if i == 0 || p.leader(s.Partition) == to {
				theirs = append(theirs, s)
			} else {
				others = append(others, s)
			}
		}
		p.sendTo(to, theirs)
		batches = others
	}
}

func (p *producer) sendTo(to *connection, batches []*sentBatch) {
	req := kmsg.NewPtrProduceRequest()
	req.Version = p.spec.Version
	req.Acks = p.spec.Acks
	req.TimeoutMillis = int32(p.spec.PatienceMillis)
	topic := kmsg.NewProduceRequestTopic()
	topic.Topic = p.topic.Name
	topic.TopicID = p.topic.ID
	for _, s := range batches {
		s.lastSent = transmission{to: to, connNumber: to.nextConnNumber(), sent: p.world.Now()}
		s.inFlight = true
		p.history.Sending(s.Batch)
		part := kmsg.NewProduceRequestTopicPartition()
		part.Partition = s.Partition.Index
		part.Records = s.bytes
		topic.Partitions = append(topic.Partitions, part)
	}
	req.Topics = append(req.Topics, topic)
	if p.spec.Acks == 0 {
		to.call(req, 0, nil)
		return
	}
	to.call(req, p.requestTimeout(), func(r kmsg.Response, err error) { p.handleResponse(batches, r, err) })
	if p.spec.Stutter && p.oneIn(8) {
		to.call(req, p.requestTimeout(), func(r kmsg.Response, err error) { p.handleResponse(batches, r, err) })
	}
}

// handleResponse handles the response to one request.
func (p *producer) handleResponse(batches []*sentBatch, r kmsg.Response, err error) {
	for _, s := range batches {
		s.inFlight = false
	}
	for _, s := range batches {
		l := p.writerOf(s)
		code, base := message.RequestTimedOut, int64(-1)
		if err == nil {
			code, base = produceResult(r.(*kmsg.ProduceResponse), s.Partition.Index)
		}
		p.handleResult(l, s, code, base)
	}
	for _, l := range p.partitions {
		p.resendFailed(l)
	}
}

func produceResult(r *kmsg.ProduceResponse, partition int32) (message.Code, int64) {
	for _, t := range r.Topics {
		for _, a := range t.Partitions {
			if a.Partition == partition {
				return message.Code(a.ErrorCode), a.BaseOffset
			}
		}
	}
	return message.RequestTimedOut, -1
}

func (p *producer) writerOf(s *sentBatch) *partitionWriter {
	for _, l := range p.partitions {
		if l.partition == s.Partition {
			return l
		}
	}
	panic("workload: a batch of another producer's partition")
}

// handleResult handles the result for one batch.
func (p *producer) handleResult(l *partitionWriter, s *sentBatch, code message.Code, base int64) {
	switch code {
	case message.OK:
		p.checkOrder(l, s, base)
		p.history.Acked(s.Batch, base)
		// A partition that did not know the producer begins its sequence with the first batch that
		// gets through (S23).
		l.sequenceKnown = len(l.unacked) == 0 || l.unacked[0] == s
		l.remove(s)
	case message.DuplicateSequenceNumber:
		p.history.Acked(s.Batch, -1)
		l.remove(s)
	case message.OutOfOrderSequenceNumber:
		if len(l.unacked) > 0 && l.unacked[0] != s {
			l.mustResend = true // earlier batches must come first
			p.handleOutOfOrder(l, s)
			return
		}
		p.handleRefusal(l, s, code)
	case message.InvalidProducerEpoch, unknownProducerID:
		p.handleRefusal(l, s, code)
	case message.MessageTooLarge, message.RecordListTooLarge:
		panic(fmt.Sprintf("workload: %s made a batch of %d bytes, which is too large", p.name, len(s.bytes)))
	default:
		if p.world.Note("%s: %v: code %d", s.Partition, s.Batch, code); code == message.KafkaStorageError {
			s.lastSent.answered = p.world.Now()
			l.diskFullBatch = s
		}
		p.refreshLeaders()
		l.mustResend = true
	}
}

// handleRefusal gets a new producer id after a refusal. In a topic that loses nothing a producer
// must not be refused, unless the partition did not know it: a disk may have refused or damaged its
// earlier batches, or they were deleted. The order of its sequences is checked in the log.
func (p *producer) handleRefusal(l *partitionWriter, s *sentBatch, code message.Code) {
	if l.sequenceKnown && !l.partition.HasDamage() && p.topic.Fsync && p.topic.State == check.Exists {
		p.history.Fail(check.ProducerGoesOn, "%s: %v was refused with code %d, although everything before it was acknowledged.", s.Partition, s.Batch, code)
	}
	p.needsNewID = true
}

// handleOutOfOrder handles OUT_OF_ORDER_SEQUENCE_NUMBER after a missing batch. If a full disk
// refused that batch, the producer could not know it when it sent this one.
func (p *producer) handleOutOfOrder(l *partitionWriter, s *sentBatch) {
	if r := l.diskFullBatch; r != nil && r != s && s.lastSent.sentAfter(r.lastSent) && p.history.DisksWork() {
		p.history.Fail(check.RefusedInTurn, "%s: %v was refused, and then %v got OUT_OF_ORDER_SEQUENCE_NUMBER.", s.Partition, r.Batch, s.Batch)
	}
}

// unknownProducerID is UNKNOWN_PRODUCER_ID.
const unknownProducerID message.Code = 59

func (l *partitionWriter) remove(s *sentBatch) {
	for i, other := range l.unacked {
		if other == s {
			l.unacked = append(l.unacked[:i], l.unacked[i+1:]...)
			return
		}
	}
}

// resendFailed sends the unacknowledged batches again after a rest, once nothing is in flight.
func (p *producer) resendFailed(l *partitionWriter) {
	if !l.mustResend || l.resendScheduled || l.hasInFlight() {
		return
	}
	l.resendScheduled = true
	rest := 1
	if p.oneIn(2) {
		rest = 20
	}
	p.later(p.pace(rest), func() {
		l.resendScheduled = false
		if !l.mustResend || l.hasInFlight() || p.needsNewID {
			return
		}
		l.mustResend = false
		for _, s := range l.unacked {
			p.send(s)
		}
	})
}

// Heal is part of Client. One last record for each partition proves that the producer gets through.
func (p *producer) Heal() {
	p.healing = true
	p.sendLast()
}

func (p *producer) sendLast() {
	if p.ready() {
		for _, l := range p.partitions {
			if !l.lastMade && !l.mustResend && len(l.unacked) < max(p.spec.InFlight, 1) {
				l.lastMade = true
				p.send(p.newBatch(l))
			}
		}
	}
	for _, l := range p.partitions {
		p.resendFailed(l)
	}
	if p.Waiting() != "" {
		p.later(20*time.Millisecond, p.sendLast)
	}
}

// Waiting is part of Client.
func (p *producer) Waiting() string {
	for _, l := range p.partitions {
		if !l.lastMade {
			return fmt.Sprintf("%s has not been able to send its last record to %s", p.name, l.partition)
		}
		if len(l.unacked) > 0 {
			return fmt.Sprintf("%s still waits for the acknowledgement of %v by %s", p.name, l.unacked[0].Batch, l.partition)
		}
	}
	return ""
}
