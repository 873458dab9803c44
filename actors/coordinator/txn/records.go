package txn

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// The log of __transaction_state holds Kafka's records (docs/design/protocol.md, section 3.4), so
// that its tools can read them:
//
//	key    2 version (0)    2 . transactional id
//	value  2 version        8 producer id   2 epoch   4 timeout, ms   1 state
//	       (0; 1 flexible)  topics with partitions, null if empty
//	                        8 time of the record, ms   8 start of the transaction, ms; -1: none
//	                        tags of version 1: 0 previous producer id, 1 next producer id,
//	                        2 transaction version of the client that ended it
//
// Version 1 has two more tags, which Kafka's tools skip.
//
// The last producer epoch, whose owner may request the current one, is not in them. It is known
// after the end of a transaction of version 2, which raises the epoch. If InitProducerId has raised
// the epoch, its owner is fenced after a failover, as in Kafka.

const (
	// joinedAtTag of a topic has 8 bytes: its entry in transaction.joinedAt.
	joinedAtTag = 10_000
	// deferredTag of the value has transaction.deferred.
	deferredTag = 10_000
)

func recordKey(id string) []byte {
	k := kmsg.TxnMetadataKey{TransactionalID: id}
	return k.AppendTo(nil)
}

// record returns the record of a transactional id, in the format of a transaction version.
func (x *transaction) record(version int16) brain.Record {
	v := kmsg.TxnMetadataValue{ProducerID: x.producerID, ProducerEpoch: x.producerEpoch, TimeoutMillis: int32(x.timeout.Milliseconds()), State: kmsg.TransactionState(x.state),
		LastUpdateTimestamp: x.updated, StartTimestamp: x.started, PreviousProducerID: x.previousProducerID, NextProducerID: x.nextProducerID, ClientTransactionVersion: x.clientTxnVersion,
		NextProducerEpoch: -1}
	if version >= 1 {
		v.Version = 1
	}
	if x.state != empty {
		v.Topics = groupByTopic(x.partitions)
	}
	for i := range v.Topics {
		if index, isKnown := x.joinedAt[v.Topics[i].Topic]; isKnown {
			v.Topics[i].UnknownTags.Set(joinedAtTag, kbin.AppendInt64(nil, index))
		}
	}
	if len(x.deferred) > 0 {
		v.UnknownTags.Set(deferredTag, appendDeferred(nil, x.deferred))
	}
	return brain.Record{Key: recordKey(x.id), Value: v.AppendTo(nil)}
}

// groupByTopic groups sorted partitions by topic; never nil.
func groupByTopic(partitions []message.TopicPartition) []kmsg.TxnMetadataValueTopic {
	topics := []kmsg.TxnMetadataValueTopic{}
	for _, p := range partitions {
		if n := len(topics); n == 0 || topics[n-1].Topic != p.Topic {
			topics = append(topics, kmsg.TxnMetadataValueTopic{Topic: p.Topic})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.Index)
	}
	return topics
}

// Replay is part of brain.StateMachine.
func (t *Transactions) Replay(_ time.Time, r brain.Record) error {
	id, err := readKey(r.Key)
	if err != nil {
		return err
	}
	if r.Value == nil {
		if x := t.byID[id]; x != nil {
			t.setState(x, dead)
			t.removeID(x)
		}
		return nil
	}
	read, err := readValue(r.Value)
	if err != nil {
		return err
	}
	x := t.byID[id]
	if x == nil {
		x = &transaction{id: id}
		t.addID(x)
	}
	read.id = id
	read.durations = x.durations
	*x = *read
	x.noteCommit()
	t.setState(x, x.state)
	return nil
}

func readKey(from []byte) (id string, err error) {
	k := kbin.Reader{Src: from}
	if version := k.Int16(); version != 0 {
		return "", fmt.Errorf("unknown key version %d", version)
	}
	id = k.String()
	if err := k.Complete(); err != nil {
		return "", fmt.Errorf("transaction key: %w", err)
	}
	return id, nil
}

var errState = errors.New("invalid transaction state")

// readValue decodes untrusted bytes: lengths are checked against the bytes that are left.
func readValue(from []byte) (*transaction, error) {
	v := decoder{Reader: kbin.Reader{Src: from}}
	version := v.Int16()
	if version < 0 || version > 1 {
		return nil, fmt.Errorf("unknown value version %d", version)
	}
	v.flexible = version == 1
	x := &transaction{lastProducerEpoch: -1, previousProducerID: noProducerID, nextProducerID: noProducerID}
	x.producerID = v.Int64()
	x.producerEpoch = v.Int16()
	x.timeout = time.Duration(v.Int32()) * time.Millisecond
	x.state = state(v.Int8())
	v.topics(x)
	x.updated = v.Int64()
	x.started = v.Int64()
	v.tags(x)
	switch err := v.Complete(); {
	case err != nil:
		return nil, fmt.Errorf("transaction value: %w", err)
	case x.state > completeAbort:
		return nil, errState
	}
	if x.clientTxnVersion >= 2 && x.state > ongoing {
		x.lastProducerEpoch = x.epochBefore()
	}
	return x, nil
}

// epochBefore is the epoch before the current one. Before the first epoch of a later producer id it
// is the last epoch of the previous id.
func (x *transaction) epochBefore() int16 {
	if x.producerEpoch == 0 && x.previousProducerID != noProducerID {
		return math.MaxInt16 - 1
	}
	return x.producerEpoch - 1
}

type decoder struct {
	kbin.Reader
	flexible bool
}

func (d *decoder) arrayLen() int32 {
	if d.flexible {
		return d.CompactArrayLen()
	}
	return d.ArrayLen()
}

func (d *decoder) topics(x *transaction) {
	for n := d.arrayLen(); n > 0 && d.Ok(); n-- {
		p := message.TopicPartition{}
		if d.flexible {
			p.Topic = d.CompactString()
		} else {
			p.Topic = d.String()
		}
		for m := d.arrayLen(); m > 0 && d.Ok(); m-- {
			p.Index = d.Int32()
			x.addPartitions([]message.TopicPartition{p})
		}
		d.topicTags(x, p.Topic)
	}
}

// topicTags reads the tagged fields of a topic, and skips unknown ones.
func (d *decoder) topicTags(x *transaction, topic string) {
	if !d.flexible {
		return
	}
	for n := d.Uvarint(); n > 0 && d.Ok(); n-- {
		number, size := d.Uvarint(), int(d.Uvarint())
		field := kbin.Reader{Src: d.Span(size)}
		if index := field.Int64(); number == joinedAtTag && field.Ok() {
			x.setJoinedAt(topic, index)
		}
	}
}

// tags reads the tagged fields at the end of a value, and skips unknown ones.
func (d *decoder) tags(x *transaction) {
	if !d.flexible {
		return
	}
	for n := d.Uvarint(); n > 0 && d.Ok(); n-- {
		number, size := d.Uvarint(), int(d.Uvarint())
		field := kbin.Reader{Src: d.Span(size)}
		if !d.Ok() {
			continue
		}
		switch number {
		case 0:
			x.previousProducerID = field.Int64()
		case 1:
			x.nextProducerID = field.Int64()
		case 2:
			x.clientTxnVersion = field.Int16()
		case deferredTag:
			x.deferred = readDeferred(&field)
		default:
			continue
		}
		if field.Complete() != nil {
			d.Span(-1) // makes the whole value invalid
		}
	}
}

// ReplayMarker is part of brain.StateMachine. The topic of transactions has no transaction markers.
func (t *Transactions) ReplayMarker(time.Time, brain.Marker) {}

// Loaded is part of brain.StateMachine. It sends the markers of all transactions that are ending,
// some of them again (S99).
func (t *Transactions) Loaded(now time.Time) brain.Effects {
	t.abortChecked = now
	t.retentionChecked = now
	for _, x := range t.all() {
		for _, m := range x.deferred {
			t.retryDeferred(now, deferredRef{x.id, m})
		}
		if x.state.ending() {
			t.sendMarkers(now, x)
		}
	}
	return t.takeEffects(now)
}
