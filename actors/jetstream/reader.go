package jetstream

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// reader reads the messages that are to be sent, in order.
type reader struct {
	replica *replica
	outbox  *outbox
	remote  *remoteReader
	index   *streamIndex
	agenda  *agenda

	// lanes is nil unless clients read from the object store.
	lanes *lanes
	// damagedSince has when each damaged range was first met, by its first offset.
	damagedSince map[int64]time.Time

	outputs []output
	// cost is that of the deliveries among the outputs.
	cost    int
	request stage.RequestID // a read that is under way; 0: none
	paused  bool            // after a read that failed, or while the listener has a backlog
	// recent are the last messages that were appended, from the oldest on.
	recent      []Record
	recentBytes int
	// unreadBytes is how much was kept since a message was last looked for.
	unreadBytes int
	// chunk are the messages that were read last, and got those that were read one by one.
	chunk, got []Record
	// readFrom and readTo are the sequences that the last read has covered, without readTo. A message
	// among them that is not in memory has no record any more.
	readFrom, readTo uint64
	// single is the last message that was not read with those after it.
	single uint64
	// next is the index in chunk at which the next message is expected.
	next int
	// buffer has the bytes of chunk. It is used again unless something else than deliveries has used
	// them, which may keep them.
	buffer []byte
}

// output is something to send: a message of the stream, or something without one.
type output struct {
	// owner is a consumer or a request, whose outputs keep their order in any case (see lane). It may
	// be nil if no message is needed.
	owner    any
	sequence uint64 // 0: no message is needed
	// send sends it. r is nil if sequence is 0 or the message is gone. It may be too large for
	// clients, and then lack its content (see Record.fits). If send is nil, delivery is sent.
	send     func(c stage.Context, r *Record)
	delivery consumer.Delivery
}

const (
	recentBytesMax = 2 << 20
	// unreadBytesMax is more than the batches of one step usually have.
	unreadBytesMax = 4 * recentBytesMax
	loadCost       = 100 * 1000 // nanoseconds
)

// backlogPause is how long nothing is read for consumers while the listener has a backlog.
const backlogPause = time.Millisecond

func isBacklogged(c stage.Context) bool {
	l := listenerOf(c)
	return l != nil && l.Backlogged()
}

// isFull reports whether consumers are to wait with more deliveries.
func (d *reader) isFull() bool { return d.cost >= consumer.TurnCost }

// takeOutput removes the first output.
func (d *reader) takeOutput() output {
	o := d.outputs[0]
	d.outputs[0] = output{}
	d.outputs = d.outputs[1:]
	d.cost -= o.delivery.Cost
	return o
}

// putBack makes outputs the first ones again.
func (d *reader) putBack(all []output) {
	d.outputs = slices.Concat(all, d.outputs)
	for i := range all {
		d.cost += all[i].delivery.Cost
	}
}

// keep remembers a message that consumers are likely to need soon. A stream that is only written
// keeps none until it is read again.
func (d *reader) keep(r *Record) {
	if d.unreadBytes > unreadBytesMax {
		d.recent = nil
		d.recentBytes = 0
		return
	}
	if n := len(d.recent); n > 0 && d.recent[n-1].Offset >= r.Offset {
		return
	}
	d.recent = append(d.recent, *r)
	d.recentBytes += r.size()
	d.unreadBytes += r.size()
	for d.recentBytes > recentBytesMax && len(d.recent) > 1 {
		d.recentBytes -= d.recent[0].size()
		d.recent[0] = Record{}
		d.recent = d.recent[1:]
	}
}

// find returns a message that is in memory. Most follow the one that was found last.
func (d *reader) find(sequence uint64) *Record {
	d.unreadBytes = 0
	if d.next < len(d.chunk) && uint64(d.chunk[d.next].Offset)+1 == sequence {
		d.next++
		return &d.chunk[d.next-1]
	}
	for _, all := range [...][]Record{d.recent, d.chunk, d.got} {
		i, ok := slices.BinarySearchFunc(all, int64(sequence)-1, compareOffset)
		if ok {
			d.next = i + 1
			return &all[i]
		}
	}
	return nil
}

// nearby is how far apart messages may be for reading all records between them to pay.
const nearby = 100

// readBytes returns single for one message, and oneBatch for all of its batch.
const (
	single   = 0
	oneBatch = 1
)

// readBytes returns how much is read for a message. The following ones are read, too, if the
// next output is among them, or if it is for a consumer and the last read ended shortly before. A
// client that asks for one message after the other gets them from whole batches.
func (d *reader) readBytes(sequence uint64) int {
	if i := slices.IndexFunc(d.outputs[1:min(len(d.outputs), singlesMax)], func(o output) bool { return o.sequence > 0 }); i >= 0 {
		if next := d.outputs[1+i].sequence; next > sequence && next-sequence < nearby {
			return followBytes
		}
	}
	if d.outputs[0].send != nil {
		if sequence == d.single+1 {
			return oneBatch
		}
		return single
	}
	ends := []uint64{d.single}
	if n := len(d.chunk); n > 0 {
		ends = append(ends, uint64(d.chunk[n-1].Offset)+1)
	}
	if slices.ContainsFunc(ends, func(last uint64) bool { return last > 0 && sequence > last && sequence-last < nearby }) {
		return followBytes
	}
	return single
}

// singlesMax is how many scattered messages are read in one job.
const singlesMax = 64

// singles returns the first outputs' sequences whose messages are not in memory.
func (d *reader) singles() (all []uint64) {
	for i := range d.outputs[:min(len(d.outputs), singlesMax)] {
		if sequence := d.outputs[i].sequence; sequence > 0 && (i == 0 || d.find(sequence) == nil) {
			all = append(all, sequence)
		}
	}
	return all
}

// queue queues something to send.
func (d *reader) queue(owner any, sequence uint64, send func(c stage.Context, r *Record)) {
	d.outputs = append(d.outputs, output{owner: owner, sequence: sequence, send: send})
}

// hasOutputs reports whether something of an owner may wait to be sent.
func (d *reader) hasOutputs(owner any) bool {
	return len(d.outputs) > 0 || d.lanes.of(owner) != nil
}

// deliver queues what a consumer delivers.
func (d *reader) deliver(k *consumer.Consumer, all []consumer.Delivery) {
	d.outputs = slices.Grow(d.outputs, len(all))
	for _, one := range all {
		d.outputs = append(d.outputs, output{owner: k, sequence: one.Sequence, delivery: one})
		d.cost += one.Cost
	}
}

// sendOutput sends an output. r is its message, or nil.
func (d *reader) sendOutput(c stage.Context, o *output, r *Record) {
	switch one := &o.delivery; {
	case o.send != nil:
		if r != nil {
			d.buffer = nil
			r.Time = d.index.content.Arrivals.TimeOf(o.sequence, r.Time)
		}
		o.send(c, r)
	case o.sequence == 0:
		d.outbox.send(message.NATSMessage{Subject: one.To, Reply: one.Reply, Header: []byte(one.Header)})
	case r != nil:
		d.outbox.sendStored(deliveryOf(one, r))
	}
}

// deliveryOf returns the message that a client receives.
func deliveryOf(d *consumer.Delivery, r *Record) message.NATSMessage {
	m := message.NATSMessage{Subject: d.To, Reply: d.Reply, Data: r.Data}
	var more []string
	if d.Header != "" {
		more = append(more, server.JSPullRequestNatsPinId, d.Header)
	}
	if d.HeadersOnly {
		more = append(more, server.JSMsgSize, strconv.Itoa(len(r.Data)+r.omitted))
		m.Data = nil
	}
	m.Header = r.header(more...)
	if d.HeadersOnly && len(m.Header) > message.NATSMessageMax {
		m.Header = (&Record{}).header(more...)
	}
	return m
}

// load sends everything whose message is in memory, and reads the next one that is not.
func (d *reader) load(c stage.Context) {
	if d.request == 0 && !d.paused {
		d.outbox.messages = slices.Grow(d.outbox.messages, min(len(d.outputs), max(len(d.chunk)-d.next, 0)))
	}
	for d.request == 0 && !d.paused && len(d.outputs) > 0 {
		switch r, state := d.recordOf(c, &d.outputs[0]); state {
		case recordAwaited:
			return
		case recordRemote:
			d.park(c, d.takeOutput())
		default:
			o := d.takeOutput()
			d.sendOutput(c, &o, r)
		}
	}
}

// recordState is whether an output can be sent.
type recordState int

const (
	recordReady recordState = iota
	// recordAwaited: the reader continues later.
	recordAwaited
	// recordRemote: the output, or an earlier one of its owner, waits for the object store.
	recordRemote
)

// recordOf returns an output's message; nil if it needs none, or if that is gone.
func (d *reader) recordOf(c stage.Context, o *output) (*Record, recordState) {
	sequence := o.sequence
	if d.lanes.of(o.owner) != nil {
		return nil, recordRemote
	}
	if sequence == 0 || !d.index.content.Has(sequence) {
		return nil, recordReady
	}
	if r := d.find(sequence); r != nil {
		return r, recordReady
	}
	switch k := d.lanes.chunkOf(sequence); {
	case k != nil:
		return d.remoteRecord(k, sequence), recordReady
	case d.readFrom <= sequence && sequence < d.readTo:
		return d.compacted(c, sequence)
	case d.replica.isRemote(c, sequence):
		return nil, recordRemote
	}
	d.readMessage(c, sequence)
	return nil, recordAwaited
}

// loadAgain ends the reader's pause.
type loadAgain struct{}

func (d *reader) pause(c stage.Context, duration time.Duration) {
	d.paused = true
	c.After(duration, &loadAgain{})
}

// loaded are messages that were read from the log.
type loaded struct {
	sequence uint64
	end      uint64 // the sequence after those that were read in a row
	most     int    // what readBytes has returned
	records  []Record
	buffer   []byte
	err      error
}

func (d *reader) readMessage(c stage.Context, sequence uint64) {
	view := d.replica.log(c)
	if view == nil {
		return // the replica is about to stop
	}
	definition, bytes := d.replica.definition, d.readBytes(sequence)
	if bytes == followBytes && isBacklogged(c) {
		d.pause(c, backlogPause)
		return
	}
	var singles []uint64
	if bytes == single {
		singles = d.singles()
	}
	d.request = c.Offload(loadCost, func() any {
		from, limit := int64(sequence)-1, view.Bounds().HighWatermark
		if from >= limit { // an empty read would pass for compaction
			return &loaded{sequence: sequence, most: bytes, err: errors.New("the high watermark has not reached it")}
		}
		if bytes == single {
			r, err := readSingles(view, singles, limit, &definition)
			return &loaded{sequence: sequence, end: sequence + 1, most: bytes, records: r, err: err}
		}
		r, next, buffer, err := readRecords(view, from, limit, bytes, &definition)
		return &loaded{sequence: sequence, end: max(uint64(next), sequence) + 1, most: bytes, records: r, buffer: buffer, err: err}
	})
}

// keepLoaded ends a read, and keeps its messages.
func (d *reader) keepLoaded(m *loaded) {
	d.request = 0
	if m.most == followBytes {
		if d.buffer != nil {
			d.outbox.buffers = append(d.outbox.buffers, d.buffer)
		}
		d.chunk = m.records
		d.next = 0
		d.buffer = m.buffer
	} else {
		d.got = m.records
		if n := len(m.records); n > 0 {
			d.single = uint64(m.records[n-1].Offset) + 1
		}
	}
	d.readFrom = m.sequence
	d.readTo = m.sequence
	if m.err == nil {
		d.readTo = m.end
	}
}

func (s *Stream) loaded(c stage.Context, m *loaded) {
	d := &s.reader
	if c.Answers() != d.request || s.index.content == nil {
		return
	}
	d.keepLoaded(m)
	damaged := s.replica.reportDamage(c, m.err)
	switch {
	case m.err == nil:
	case s.replica.isRemote(c, m.sequence): // its segment was just deleted
	case d.outputs[0].sequence != m.sequence: // a lane has put outputs back
	case errors.Is(m.err, logview.ErrOffsetOutOfRange) && s.dropDeleted(c, m.sequence):
	case s.replica.hasClosedLog(c, m.err):
		d.pause(c, followPause)
		return
	case damaged != nil && !d.awaitsRepair(c.Now(), damaged):
		// The others go on. A consumer tries again when the time for the acknowledgement is over.
		c.Log().Error("stream: a message cannot be read", "stream", s.replica.name, "sequence", m.sequence, "err", m.err)
		reportSkipped(c, 1)
		o := d.takeOutput()
		d.sendOutput(c, &o, nil)
	default:
		c.Log().Warn("stream: a message cannot be read, trying again", "stream", s.replica.name, "sequence", m.sequence, "err", m.err)
		d.pause(c, followPause)
		return
	}
	s.advance(c)
}

// dropDeleted removes the messages before the log start, and reports whether one is among them. The
// index does not learn of the log start while appends are under way.
func (s *Stream) dropDeleted(c stage.Context, sequence uint64) bool {
	s.dropBefore(c, s.replica.bounds(c).Start())
	return !s.index.content.Has(sequence)
}

// compacted is recordOf for a message whose record compaction has removed.
//
// The last one of a key in a bucket was a tombstone, and stays a marker. Clients may have its
// sequence from a refused put, or count on it as a pending message.
func (d *reader) compacted(c stage.Context, sequence uint64) (*Record, recordState) {
	m, _ := d.index.content.Get(sequence)
	view := d.replica.log(c)
	switch {
	case view == nil || !d.replica.leadership.Config.CleanupCompact || d.replica.definition.Stream.MaxMsgsPer <= 0 || d.index.content.Last(m.Subject) != sequence:
		d.index.content.Remove(sequence)
		d.agenda.removed(m)
		return nil, recordReady
	case d.index.next() < min(view.Bounds().SealedEnd, view.Bounds().LastStableOffset):
		// The index may lack a newer value.
		d.pause(c, backlogPause)
		return nil, recordAwaited
	}
	return &Record{Offset: int64(sequence) - 1, Subject: m.Subject, Time: m.Time, Headers: []record.Header{deleteHeader}}, recordReady
}

// reportSkipped counts messages that a client has asked for and does not get.
func reportSkipped(c stage.Context, n int) {
	if n > 0 {
		c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Skipped: n})
	}
}

// canSend reports whether a client can get a message, and counts it if not.
func canSend(c stage.Context, r *Record) bool {
	if !r.fits() {
		reportSkipped(c, 1)
	}
	return r.fits()
}
