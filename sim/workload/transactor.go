package workload

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// A chain consists of a source that writes numbers into one topic in transactions, copiers that
// copy them to another topic together with their offsets, and a reader of both topics
// (check.Chain):
//
//	source ─▶ NAME-in ─▶ copier of each partition, and its zombie ─▶ NAME-out
//	              └─────────────────▶ reader ◀───────────────────────┘
//
// A client starts again when it cannot continue or does not know the fate of its transaction.
// InitProducerId then aborts that transaction and fences any other client with the same
// transactional id.

// chainPartition is a partition of one of a chain's topics.
type chainPartition struct {
	topic string
	index int32
}

// chainClient is a client of a chain. It knows the partition leaders and the coordinators.
type chainClient struct {
	connection
	spec         Spec
	chain        *check.Chain
	leaders      map[chainPartition]message.NodeID
	coordinators map[string]message.NodeID
	// attempt numbers its starts. Responses to an earlier one are ignored.
	attempt           int
	healing           bool
	foundTopics       bool
	start             func()
	replicationFactor int // of the topics that it creates
}

func newChainClient(w World, h *check.History, s Spec) chainClient {
	return chainClient{connection: newConnection(w, h, s.Name), spec: s, chain: h.Chain(s.Group, len(s.Lanes)), leaders: map[chainPartition]message.NodeID{}, coordinators: map[string]message.NodeID{}, replicationFactor: max(s.Copies, 1)}
}

func (p *chainClient) input(i int) chainPartition {
	return chainPartition{p.chain.Name + "-in", int32(i)}
}
func (p *chainClient) output(i int) chainPartition {
	return chainPartition{p.chain.Name + "-out", int32(i)}
}

func (p *chainClient) requestTimeout() time.Duration {
	return time.Duration(p.spec.PatienceMillis) * time.Millisecond
}

// Heal is part of Client.
func (p *chainClient) Heal() { p.healing = true }

// connectionTo returns the connection to a node.
func (p *chainClient) connectionTo(n message.NodeID) *connection {
	if p.singleNode() {
		return &p.connection
	}
	return p.toNode(n)
}

// restart starts the client again after a while.
func (p *chainClient) restart() {
	p.attempt++
	clear(p.leaders)
	clear(p.coordinators)
	p.schedule(50, p.start)
}

// schedule calls then after a while, unless the client starts again before.
func (p *chainClient) schedule(meanMillis int, then func()) { p.scheduleIn(p.pace(meanMillis), then) }

// scheduleFetch lets a steady client work off a backlog without pauses, as a real consumer does.
func (p *chainClient) scheduleFetch(hasBacklog bool, then func()) {
	if hasBacklog && p.isSteady() && p.healing {
		p.scheduleIn(3*time.Millisecond, then)
	} else {
		p.schedule(p.spec.PaceMillis, then)
	}
}

func (p *chainClient) scheduleIn(pause time.Duration, then func()) {
	round := p.attempt
	p.later(pause, func() {
		if round == p.attempt {
			then()
		}
	})
}

// sendRequest sends a request. Without a response the client starts again.
func sendRequest[R kmsg.Response](p *chainClient, to *connection, req kmsg.Request, then func(r R)) {
	sendRequestWithin(p, to, req, p.requestTimeout(), then)
}

// sendRequestWithin is sendRequest with its own timeout.
func sendRequestWithin[R kmsg.Response](p *chainClient, to *connection, req kmsg.Request, d time.Duration, then func(r R)) {
	round := p.attempt
	to.call(req, d, func(r kmsg.Response, err error) {
		switch {
		case round != p.attempt:
		case err != nil:
			p.restart()
		default:
			then(r.(R))
		}
	})
}

// locate finds the leaders of the topics, which it creates if needed, and the coordinators for
// keys.
func (p *chainClient) locate(keys map[string]int8, then func()) {
	sendRequest(p, p.anyNode(), metadataRequest(), func(r *kmsg.MetadataResponse) {
		p.noteLeaders(r)
		for i := range p.chain.Partitions {
			if p.leaders[p.input(i)] == 0 || p.leaders[p.output(i)] == 0 {
				p.createTopics()
				return
			}
		}
		p.foundTopics = true
		p.findCoordinators(keys, then)
	})
}

func (p *chainClient) noteLeaders(r *kmsg.MetadataResponse) {
	for _, t := range r.Topics {
		for _, one := range t.Partitions {
			if t.Topic != nil && one.Leader >= 0 {
				p.leaders[chainPartition{*t.Topic, one.Partition}] = message.NodeID(one.Leader)
			}
		}
	}
}

// createTopics creates both topics, unless another client was faster.
func (p *chainClient) createTopics() {
	if p.foundTopics && p.isSteady() { // they only lack a leader
		p.restart()
		return
	}
	p.createNamed(p.input(0).topic, p.output(0).topic)
}

// createNamed creates topics, and starts the client again.
func (p *chainClient) createNamed(names ...string) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 5
	req.TimeoutMillis = int32(p.spec.PatienceMillis)
	for _, name := range names {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic = name
		t.NumPartitions = int32(p.chain.Partitions)
		t.ReplicationFactor = int16(p.replicationFactor)
		insync := "1"
		if p.replicationFactor > 2 {
			insync = "2"
		}
		configs := [][2]string{{"min.insync.replicas", insync}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"cleanup.policy", "delete"},
			{"durability", "fsync"}, {"unclean.leader.election.enable", "false"}, {"segment.bytes", "4096"}}
		if p.spec.Tiered {
			configs = append(configs[:len(configs)-1], [][2]string{{"segment.bytes", "1024"}, {"remote.storage.enable", "true"},
				{"local.retention.bytes", "0"}}...)
		}
		if p.spec.Throttled {
			configs = append(configs, [2]string{"follower.replication.throttled.replicas", "*"})
		}
		for _, c := range configs {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c[0], Value: &c[1]})
		}
		req.Topics = append(req.Topics, t)
	}
	sendRequest(p, p.anyNode(), req, func(r *kmsg.CreateTopicsResponse) {
		few := false
		for _, t := range r.Topics {
			if t.ErrorCode != 0 && message.Code(t.ErrorCode) != message.TopicAlreadyExists {
				p.world.Note("%s cannot create %s: code %d", p.name, t.Topic, t.ErrorCode)
			}
			few = few || message.Code(t.ErrorCode) == message.InvalidReplicationFactor
		}
		if few { // a node is drained
			p.replicationFactor = max(p.replicationFactor-1, 1)
		}
		p.restart()
	})
}

// findCoordinators finds the coordinator of each key. The values are the keys' types.
func (p *chainClient) findCoordinators(keys map[string]int8, then func()) {
	for _, key := range sorted(keys) {
		if p.coordinators[key] != 0 {
			continue
		}
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.Version = 3
		req.CoordinatorKey = key
		req.CoordinatorType = keys[key]
		sendRequest(p, p.anyNode(), req, func(r *kmsg.FindCoordinatorResponse) {
			if r.ErrorCode != 0 {
				p.restart()
				return
			}
			p.coordinators[key] = message.NodeID(r.NodeID)
			p.findCoordinators(keys, then)
		})
		return
	}
	then()
}

// committedRecords is the result of a read_committed fetch.
type committedRecords struct {
	numbers []int64
	next    int64
	atEnd   bool // nothing follows in the log, committed or not
	// hasBacklog: stable records follow, so a consumer would fetch again at once.
	hasBacklog bool
}

// fetchCommitted fetches committed records of a partition from an offset on.
func (p *chainClient) fetchCommitted(of chainPartition, from int64, then func(f committedRecords)) {
	most := int32(p.spec.MaxBytes)
	if p.healing { // there is no time for small fetches
		most = 1 << 20
	}
	req := kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.MaxWaitMillis = 20
	req.MinBytes = 1
	req.MaxBytes = most
	req.IsolationLevel = 1
	req.SessionEpoch = -1
	if !p.singleNode() {
		req.MaxWaitMillis = 0
	}
	t, one := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	t.Topic = of.topic
	one.Partition = of.index
	one.FetchOffset = from
	one.PartitionMaxBytes = most
	t.Partitions = append(t.Partitions, one)
	req.Topics = append(req.Topics, t)
	sendRequest(p, p.connectionTo(p.leaders[of]), req, func(r *kmsg.FetchResponse) {
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 || r.Topics[0].Partitions[0].ErrorCode != 0 {
			p.restart()
			return
		}
		then(decodeCommitted(&r.Topics[0].Partitions[0], from))
	})
}

// decodeCommitted returns the committed records of a response.
func decodeCommitted(a *kmsg.FetchResponseTopicPartition, from int64) (f committedRecords) {
	next := eachCommitted(a, from, func(b record.Batch) { f.numbers = append(f.numbers, numbersOf(b, from)...) })
	f.next = next
	f.atEnd = next >= a.HighWatermark
	f.hasBacklog = next < a.LastStableOffset
	return f
}

// eachCommitted calls each for the committed batches of a response, as a consumer does, and returns
// the offset to fetch next. It leaves out aborted transactions from their first offset to their
// marker.
func eachCommitted(a *kmsg.FetchResponseTopicPartition, from int64, each func(record.Batch)) (next int64) {
	next = from
	aborted, at := map[int64]bool{}, 0
	slices.SortFunc(a.AbortedTransactions, func(x, y kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		// The response has them in the order of their markers.
		return cmp.Compare(x.FirstOffset, y.FirstOffset)
	})
	for bytes := a.RecordBatches; len(bytes) > record.HeaderSize; {
		b := record.Batch(bytes)
		if b.Size() > len(bytes) {
			break
		}
		b = b[:b.Size()]
		bytes = bytes[len(b):]
		for ; at < len(a.AbortedTransactions) && a.AbortedTransactions[at].FirstOffset < b.NextOffset(); at++ {
			aborted[a.AbortedTransactions[at].ProducerID] = true
		}
		next = max(next, b.NextOffset())
		switch {
		case b.Attributes().Has(record.Control):
			delete(aborted, b.ProducerID())
		case b.Attributes().Has(record.Transactional) && aborted[b.ProducerID()]:
		default:
			each(b)
		}
	}
	return next
}

func numbersOf(b record.Batch, from int64) (numbers []int64) {
	for r, err := range record.All(b, 1<<20) {
		if err != nil || len(r.Value) != 8 {
			return append(numbers, -1)
		}
		if b.BaseOffset()+int64(r.OffsetDelta) >= from {
			numbers = append(numbers, int64(binary.BigEndian.Uint64(r.Value)))
		}
	}
	return numbers
}

// transactor is a client with a transactional id.
type transactor struct {
	chainClient
	// producesTo is the id of its only topic if it produces by id, and else zero.
	producesTo message.TopicID
	id         string
	producer   int64
	epoch      int16
	sequences  map[chainPartition]int32

	soleOwner  bool // no other client has its transactional id
	epochKnown bool // its epoch is the last one that was assigned
}

// isVersion2 reports whether the client uses version 2 of transactions.
func (t *transactor) isVersion2() bool { return t.spec.Version >= 2 }

func (t *transactor) coordinator() *connection { return t.connectionTo(t.coordinators[t.id]) }

// initProducerID gets the next epoch of the transactional id.
func (t *transactor) initProducerID(then func()) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version = 4
	req.TransactionalID = &t.id
	req.TransactionTimeoutMillis = int32(t.spec.WaitMillis)
	resumes := t.soleOwner && t.epochKnown
	if resumes { // as producers do after an error (KIP-360)
		req.ProducerID = t.producer
		req.ProducerEpoch = t.epoch
	}
	t.epochKnown = false
	sendRequest(&t.chainClient, t.coordinator(), req, func(r *kmsg.InitProducerIDResponse) {
		switch message.Code(r.ErrorCode) {
		case message.ProducerFenced:
			if resumes {
				t.history.Fail(check.TimeoutForgives, "%s was refused with epoch %d of producer %d.", t.name, t.epoch, t.producer)
			}
			t.restart()
		case message.OK:
			t.setProducer(r.ProducerID, r.ProducerEpoch)
			then()
		case message.ConcurrentTransactions:
			t.failUnheld()
		default:
			t.restart()
		}
	})
}

func (t *transactor) setProducer(producer int64, epoch int16) {
	t.producer = producer
	t.epoch = epoch
	t.sequences = map[chainPartition]int32{}
	t.epochKnown = true
}

// addPartitions adds partitions to the transaction. In version 2 the partitions do that.
func (t *transactor) addPartitions(of []chainPartition, then func()) {
	if t.isVersion2() {
		then()
		return
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version = 3
	req.TransactionalID = t.id
	req.ProducerID = t.producer
	req.ProducerEpoch = t.epoch
	for _, p := range of {
		req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: p.topic, Partitions: []int32{p.index}})
	}
	sendRequest(&t.chainClient, t.coordinator(), req, func(r *kmsg.AddPartitionsToTxnResponse) {
		code := message.OK
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				code = firstError(code, p.ErrorCode)
			}
		}
		t.handleCode(code, t.failUnheld, then)
	})
}

func firstError(code message.Code, other int16) message.Code {
	if code != message.OK {
		return code
	}
	return message.Code(other)
}

// handleCode calls then after OK, and again later while the last transaction is ending. After any
// other error the client starts again.
func (t *transactor) handleCode(code message.Code, again, then func()) {
	switch code {
	case message.OK:
		then()
	case message.ConcurrentTransactions:
		t.schedule(10, again)
	default:
		t.restart()
	}
}

// failUnheld reports ConcurrentTransactions from the coordinator, which holds a request for longer
// than this client waits. A steady client waits longer still, and starts again.
func (t *transactor) failUnheld() {
	if t.isSteady() {
		t.restart()
		return
	}
	t.history.Fail(check.EndsAreAwaited, "%s got CONCURRENT_TRANSACTIONS within %v.", t.name, t.requestTimeout())
}

// writeNumbers writes numbers to a partition.
func (t *transactor) writeNumbers(to chainPartition, numbers []int64, then func()) {
	b := record.NewBuilder(0)
	b.Flags = record.Transactional
	b.ProducerID = t.producer
	b.ProducerEpoch = t.epoch
	b.BaseSequence = t.sequences[to]
	for _, n := range numbers {
		b.Add(t.world.Millis(), nil, binary.BigEndian.AppendUint64(nil, uint64(n)))
	}
	batch, err := b.Build(nil)
	if err != nil {
		panic("workload: " + err.Error())
	}
	t.sequences[to] += int32(len(numbers))
	t.produce(to, batch, then)
}

// produceByID is the first version of Produce that names topics by id.
const produceByID = 13

func (t *transactor) produce(to chainPartition, batch record.Batch, then func()) {
	req := t.produceRequest(to, batch)
	req.TransactionID = &t.id
	if t.isVersion2() {
		req.Version = 12
	}
	if t.isVersion2() && !t.producesTo.IsZero() {
		req.Version = produceByID
		req.Topics[0].TopicID = t.producesTo
	}
	sendRequest(&t.chainClient, t.connectionTo(t.leaders[to]), req, func(r *kmsg.ProduceResponse) {
		t.handleCode(produceCode(r), func() { t.produce(to, batch, then) }, then)
	})
}

func (p *chainClient) produceRequest(to chainPartition, batch record.Batch) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version = 11
	req.Acks = -1
	req.TimeoutMillis = int32(p.spec.PatienceMillis)
	topic, one := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	topic.Topic = to.topic
	one.Partition = to.index
	one.Records = batch
	topic.Partitions = append(topic.Partitions, one)
	req.Topics = append(req.Topics, topic)
	return req
}

// produceCode returns the result for the only partition of a request.
func produceCode(r *kmsg.ProduceResponse) message.Code {
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return message.UnknownServerError
	}
	return message.Code(r.Topics[0].Partitions[0].ErrorCode)
}

// endTxn commits or aborts the transaction.
func (t *transactor) endTxn(commit bool, then func()) {
	req := kmsg.NewPtrEndTxnRequest()
	req.Version = 4
	req.TransactionalID = t.id
	req.ProducerID = t.producer
	req.ProducerEpoch = t.epoch
	req.Commit = commit
	if t.isVersion2() {
		req.Version = 5
	}
	sendRequest(&t.chainClient, t.coordinator(), req, func(r *kmsg.EndTxnResponse) {
		t.handleCode(message.Code(r.ErrorCode), t.failUnheld, func() {
			if t.isVersion2() {
				t.setProducer(r.ProducerID, r.ProducerEpoch)
			}
			then()
		})
	})
}
