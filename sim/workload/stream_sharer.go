package workload

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// sharer writes numbers to one stream with both protocols, and consumes them with both.
//
// As a Kafka client it writes with and without transactions, with misleading timestamps, odd keys
// and binary headers. Its last transaction stays open until the faults are over and the NATS
// consumer has all earlier numbers. At the end each protocol reads the whole stream.
type sharer struct {
	nats  natsClient
	kafka transactor

	// numbers has the fate of each number that was written.
	numbers []sharedNumber
	// rounds is how many writes and transactions precede the last one.
	rounds int
	phase  sharerPhase
	// first is the offset of the first message. The stream deletes aborted records before it.
	first int64
	// publishing is set while a NATS message is not acknowledged.
	publishing bool
	// delayed are the sequences that the consumer does not want again, and whether that is confirmed.
	delayed map[uint64]bool
}

// sharedNumber is the payload of a record.
type sharedNumber struct {
	// sent is when it was first sent, in milliseconds since 1970.
	sent int64
	// mayCommit is set unless it is in a transaction whose commit was not requested.
	mayCommit, acked, delivered bool
	// published is set if the NATS client wrote it, and sequence is then where it was acknowledged.
	published bool
	sequence  uint64
}

// sharerPhase is what a sharer waits for.
type sharerPhase string

const (
	sharerWrites   sharerPhase = "has not begun its last transaction"
	sharerHolds    sharerPhase = "has not got the messages before its open transaction"
	sharerAborts   sharerPhase = "has not ended its last transaction"
	sharerReads    sharerPhase = "has not read everything"
	sharerFinished sharerPhase = ""
)

const (
	// sharedMaxAge is longer than any run, and shorter than the age of the oldest timestamps.
	sharedMaxAge = time.Hour
	// sharedTimeError is by how much a message's time may differ from its arrival.
	sharedTimeError = 20 * time.Second
	// sharedNumbers is how many numbers are written at most. They are read one by one.
	sharedNumbers = 150
)

func newSharer(w World, h *check.History, s Spec) *sharer {
	c := &sharer{nats: newNATSClient(w, h, s), phase: sharerWrites, delayed: map[uint64]bool{}}
	c.rounds = c.nats.chance.IntN(sharedNumbers / 5)
	c.kafka = transactor{id: s.Name, chainClient: chainClient{connection: newConnection(w, h, s.Name+"-kafka"), spec: s,
		leaders: map[chainPartition]message.NodeID{}, coordinators: map[string]message.NodeID{}, start: c.connect}}
	return c
}

// Name is part of Client.
func (c *sharer) Name() string { return c.nats.Name() }

func (c *sharer) stream() string { return "S-" + c.Name() }

func (c *sharer) partition() chainPartition { return chainPartition{topic: c.stream()} }

// Start is part of Client.
func (c *sharer) Start() {
	c.nats.createStream(map[string]any{"name": c.stream(), "subjects": []string{c.stream() + ".>"}, "max_age": sharedMaxAge}, func() {
		c.connect()
		c.publishNext()
		c.createConsumer()
	})
}

// connect begins the Kafka client anew, which aborts its open transaction.
func (c *sharer) connect() {
	k := &c.kafka
	sendRequest(&k.chainClient, k.anyNode(), metadataRequest(), func(r *kmsg.MetadataResponse) {
		for _, t := range r.Topics {
			if t.Topic != nil && *t.Topic == c.stream() && len(t.Partitions) > 0 && t.Partitions[0].Leader >= 0 {
				k.leaders[c.partition()] = message.NodeID(t.Partitions[0].Leader)
			}
		}
		switch {
		case k.leaders[c.partition()] == 0:
			k.restart()
		case c.phase == sharerReads:
			c.readAsKafka(c.first, map[int64]bool{})
		default:
			k.findCoordinators(map[string]int8{k.id: 1}, func() { k.initProducerID(c.writeNext) })
		}
	})
}

// writeNext writes records, perhaps in a transaction.
func (c *sharer) writeNext() {
	k := &c.kafka
	again := func() { k.schedule(k.spec.PaceMillis, c.writeNext) }
	c.rounds--
	switch last := c.rounds < 0 || c.nats.healing; {
	case c.phase == sharerAborts:
		c.phase = sharerReads
		c.awaitPublished()
	case !last && k.oneIn(2):
		c.write(record.NewBuilder(0), func(numbers []int) {
			c.setAcked(numbers)
			again()
		})
	default:
		c.writeTransaction(func(numbers []int) {
			if last {
				c.phase = sharerHolds
				c.awaitEarlier()
				return
			}
			k.schedule(5*k.spec.PaceMillis, func() { c.endTransaction(numbers, again) })
		})
	}
}

func (c *sharer) writeTransaction(then func(numbers []int)) {
	k := &c.kafka
	k.addPartitions([]chainPartition{c.partition()}, func() {
		b := record.NewBuilder(0)
		b.Flags = record.Transactional
		b.ProducerID = k.producer
		b.ProducerEpoch = k.epoch
		c.write(b, then)
	})
}

func (c *sharer) endTransaction(numbers []int, then func()) {
	commit := !c.kafka.oneIn(3)
	for _, n := range numbers {
		c.numbers[n].mayCommit = commit
	}
	c.kafka.endTxn(commit, func() {
		if commit {
			c.setAcked(numbers)
		}
		then()
	})
}

// write fills a batch with new numbers, and calls then when it is acknowledged.
func (c *sharer) write(b *record.Builder, then func(numbers []int)) {
	k := &c.kafka
	now, transactional := k.world.Millis(), b.Flags.Has(record.Transactional)
	timestamps := []int64{now, now, -1, 0, now - 2*sharedMaxAge.Milliseconds(), now + sharedMaxAge.Milliseconds()/2}
	keys := [][]byte{nil, {}, []byte("a.b"), []byte("*"), {0, 0xff, ' '}}
	var numbers []int
	for range 1 + k.chance.IntN(3) {
		numbers = append(numbers, len(c.numbers))
		value := binary.BigEndian.AppendUint64(nil, uint64(len(c.numbers)))
		c.numbers = append(c.numbers, sharedNumber{sent: now, mayCommit: !transactional})
		header := record.Header{Key: []byte("größe"), Value: value}
		b.Add(timestamps[k.chance.IntN(len(timestamps))], keys[k.chance.IntN(len(keys))], value, header)
	}
	if transactional {
		b.BaseSequence = k.sequences[c.partition()]
		k.sequences[c.partition()] += int32(len(numbers))
	}
	batch, err := b.Build(nil)
	if err != nil {
		panic("workload: " + err.Error())
	}
	k.produce(c.partition(), batch, func() { then(numbers) })
}

func (c *sharer) setAcked(numbers []int) {
	for _, n := range numbers {
		c.numbers[n].acked = true
	}
}

// publishNext publishes a number as a NATS client after a pause.
func (c *sharer) publishNext() {
	c.nats.world.After(4*c.nats.pace(), func() {
		if !c.nats.healing && !c.nats.stopped && len(c.numbers) < sharedNumbers {
			c.publishing = true
			c.numbers = append(c.numbers, sharedNumber{sent: c.nats.world.Millis(), mayCommit: true, published: true})
			c.publish(len(c.numbers) - 1)
		}
	})
}

// publish publishes a number until it is acknowledged. Its id keeps it from being stored twice.
func (c *sharer) publish(n int) {
	value := binary.BigEndian.AppendUint64(nil, uint64(n))
	c.nats.ask(c.stream()+".n", "Nats-Msg-Id: "+strconv.Itoa(n), string(value), func(a answer, ok bool) {
		if !ok {
			c.nats.world.After(c.nats.pace(), func() { c.publish(n) })
			return
		}
		c.numbers[n].acked = true
		c.numbers[n].sequence = a.Sequence
		c.publishing = false
		c.publishNext()
	})
}

func (c *sharer) createConsumer() {
	config := map[string]any{"durable_name": "c", "ack_policy": "explicit", "ack_wait": streamAckWait}
	c.nats.ask("$JS.API.CONSUMER.CREATE."+c.stream()+".c", "", map[string]any{"config": config}, func(_ answer, ok bool) {
		if !ok {
			c.nats.world.After(100*time.Millisecond, c.createConsumer)
			return
		}
		c.fetch()
	})
}

// fetch asks for messages again and again.
func (c *sharer) fetch() {
	s := &c.nats
	if s.stopped || c.phase == sharerFinished {
		return
	}
	s.inboxes++
	inbox, replaced := fmt.Sprintf("_INBOX.%s.%d", c.Name(), s.inboxes), s.world.ReplacedLeader(c.stream())
	s.conn.Subscribe(inbox, func(m message.NATSMessage) {
		if m.Reply != "" {
			c.received(m, replaced || s.world.ReplacedLeader(c.stream()))
		}
	})
	s.conn.Publish(message.NATSMessage{Subject: "$JS.API.CONSUMER.MSG.NEXT." + c.stream() + ".c", Reply: inbox,
		Data: []byte(`{"batch":20,"expires":100000000}`)})
	s.world.After(110*time.Millisecond, func() {
		s.world.After(5*time.Millisecond, func() { s.conn.Subscribe(inbox, nil) })
		c.fetch()
	})
}

// received checks a delivery, and acknowledges it or delays it beyond the end of the run. replaced
// is set if it may come from a leader that another has replaced.
func (c *sharer) received(m message.NATSMessage, replaced bool) {
	s := &c.nats
	reply, _, _ := strings.Cut(m.Reply, "@")
	tokens := strings.Split(reply, ".")
	sequence, _ := strconv.ParseUint(tokens[5], 10, 64) // a wrong one fails the checks
	nanos, _ := strconv.ParseInt(tokens[7], 10, 64)
	n := c.numberOf(m.Data, sequence, nanos/1e6)
	confirmed, delayed := c.delayed[sequence]
	switch {
	case n == nil:
		return
	case slices.ContainsFunc(m.Header, func(b byte) bool { return b > '~' }):
		s.history.Fail(check.RecordsReachBoth, "Message %d of %s has the headers %q, which are not ASCII.", sequence, c.stream(), m.Header)
	case confirmed && !replaced:
		s.history.Fail(check.DelayHolds, "Message %d of %s was delivered after its delay was confirmed.", sequence, c.stream())
	case delayed || !n.delivered && s.chance.IntN(8) == 0:
		c.delayed[sequence] = confirmed
		s.request(reply, "", "-NAK 1000h", streamAckWait, func(m *message.NATSMessage) {
			c.delayed[sequence] = c.delayed[sequence] || m != nil && len(m.Header) == 0
		})
	default:
		s.conn.Publish(message.NATSMessage{Subject: reply})
	}
	n.delivered = true
}

// numberOf returns the number in a message that a NATS client has got; nil if it is a wrong one.
func (c *sharer) numberOf(data []byte, sequence uint64, millis int64) *sharedNumber {
	if len(data) != 8 || binary.BigEndian.Uint64(data) >= uint64(len(c.numbers)) {
		c.nats.history.Fail(check.RecordsReachBoth, "Message %d of %s is %q, which nobody has written.", sequence, c.stream(), data)
		return nil
	}
	switch n := &c.numbers[binary.BigEndian.Uint64(data)]; {
	case millis < n.sent-sharedTimeError.Milliseconds() || millis > c.nats.world.Millis()+sharedTimeError.Milliseconds():
		c.nats.history.Fail(check.RecordsReachBoth, "Message %d of %s was sent at %d and has the time %d.", sequence, c.stream(), n.sent, millis)
	case !n.mayCommit:
		c.nats.history.Fail(check.AbortedUnseen, "Message %d of %s is of a transaction that did not commit.", sequence, c.stream())
	case n.published && n.acked && n.sequence != sequence:
		c.nats.history.Fail(check.PublishedOnce, "Message %d of %s was acknowledged with sequence %d.", sequence, c.stream(), n.sequence)
	default:
		return n
	}
	return nil
}

// Heal is part of Client.
func (c *sharer) Heal() {
	c.nats.healing = true
	c.kafka.Heal()
}

// awaitEarlier ends the last transaction when the faults are over, the stream answers requests, and
// the consumer has every acknowledged number.
func (c *sharer) awaitEarlier() {
	if !c.nats.healing || slices.ContainsFunc(c.numbers, func(n sharedNumber) bool { return n.acked && !n.delivered }) {
		c.kafka.later(50*time.Millisecond, c.awaitEarlier)
		return
	}
	c.nats.ask("$JS.API.STREAM.INFO."+c.stream(), "", nil, func(_ answer, ok bool) {
		if !ok {
			c.kafka.later(50*time.Millisecond, c.awaitEarlier)
			return
		}
		c.phase = sharerAborts
		c.kafka.restart()
	})
}

// awaitPublished begins to read when the last message is acknowledged.
func (c *sharer) awaitPublished() {
	if c.publishing {
		c.kafka.later(50*time.Millisecond, c.awaitPublished)
		return
	}
	c.readAsNATS(1, map[int64]bool{})
}

// readAsNATS gets the messages from a sequence on.
func (c *sharer) readAsNATS(from uint64, found map[int64]bool) {
	const notFound = 10037
	c.nats.ask("$JS.API.STREAM.MSG.GET."+c.stream(), "", map[string]any{"seq": from, "next_by_subj": ">"}, func(a answer, ok bool) {
		switch {
		case a.Error != nil && a.Error.ErrCode == notFound:
			c.checkFound("NATS", found)
			if len(found) == 0 {
				c.phase = sharerFinished
				return
			}
			c.kafka.restart()
		case !ok:
			c.kafka.later(20*time.Millisecond, func() { c.readAsNATS(from, found) })
		case c.numberOf(a.Message.Data, a.Message.Sequence, a.Message.Time.UnixMilli()) != nil:
			if len(found) == 0 {
				c.first = int64(a.Message.Sequence) - 1
			}
			found[int64(binary.BigEndian.Uint64(a.Message.Data))] = true
			c.readAsNATS(a.Message.Sequence+1, found)
		}
	})
}

// readAsKafka fetches the committed records from an offset on.
func (c *sharer) readAsKafka(from int64, found map[int64]bool) {
	c.kafka.fetchCommitted(c.partition(), from, func(f committedRecords) {
		for _, n := range f.numbers {
			found[n] = true
		}
		// A new leader may not know the end yet.
		if !f.atEnd || len(c.missing(found)) > 0 && f.next == from {
			c.kafka.schedule(10, func() { c.readAsKafka(f.next, found) })
			return
		}
		c.checkFound("Kafka", found)
		c.phase = sharerFinished
	})
}

// missing returns the acknowledged numbers that were not found.
func (c *sharer) missing(found map[int64]bool) (all []int) {
	for i, n := range c.numbers {
		if n.acked && !found[int64(i)] {
			all = append(all, i)
		}
	}
	return all
}

func (c *sharer) checkFound(protocol string, found map[int64]bool) {
	if all := c.missing(found); len(all) > 0 {
		c.nats.history.Fail(check.RecordsReachBoth, "A %s client does not find the acknowledged numbers %v in %s.", protocol, all, c.stream())
	}
}

// Waiting is part of Client.
func (c *sharer) Waiting() string {
	if c.phase == sharerFinished {
		return ""
	}
	return c.Name() + " " + string(c.phase)
}

// Stop is part of Client.
func (c *sharer) Stop() {
	c.nats.Stop()
	c.kafka.Stop()
}
