//go:build integration

package queues

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of acknowledgements.
const (
	gap int8 = iota
	accept
	release
	reject
	renew
)

// member sends raw requests over a connection of its own. It never joins its group.
type member struct {
	*queue
	name  string
	conn  net.Conn
	epoch int32
	// The following fields shape the next requests.
	version      int16
	wholeBatches bool
	maxBytes     int32
	partitions   []int32
}

// newMember connects to node 1.
func (q *queue) newMember() *member {
	q.Helper()
	m, err := q.dial(1)
	q.must(err)
	return m
}

func (q *queue) dial(node int32) (*member, error) {
	conn, err := net.DialTimeout("tcp", q.Node(node).Addr, patience)
	if err != nil {
		return nil, err
	}
	q.Cleanup(func() { conn.Close() })
	return &member{queue: q, name: fmt.Sprint("member-", q.queues.Add(1)), conn: conn, version: 2, maxBytes: 50 << 20, partitions: []int32{0}}, nil
}

func (m *member) send(request kmsg.Request) error {
	if err := m.conn.SetDeadline(time.Now().Add(2 * patience)); err != nil {
		return err
	}
	_, err := m.conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(m.name)).AppendRequest(nil, request, 1))
	return err
}

func (m *member) receive(response kmsg.Response) error {
	const headerBytes = 5 // the correlation id, and no tagged fields
	var size uint32
	if err := binary.Read(m.conn, binary.BigEndian, &size); err != nil {
		return err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(m.conn, frame); err != nil {
		return err
	}
	return response.ReadFrom(frame[headerBytes:])
}

// ack acknowledges the offsets from first to last, with one type or one for each.
type ack struct {
	first, last int64
	types       []int8
}

func span(first, last int64, types ...int8) ack { return ack{first, last, types} }

func one(offset int64, kind int8) ack { return span(offset, offset, kind) }

// fetchRequest returns the session's next ShareFetch. The acknowledgements are for its first
// partition.
func (m *member) fetchRequest(records int32, wait time.Duration, acks ...ack) *kmsg.ShareFetchRequest {
	topic := kmsg.ShareFetchRequestTopic{TopicID: m.id}
	for _, p := range m.partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
	}
	for _, a := range acks {
		topic.Partitions[0].AcknowledgementBatches = append(topic.Partitions[0].AcknowledgementBatches,
			kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: a.first, LastOffset: a.last, AcknowledgeTypes: a.types})
	}
	r := &kmsg.ShareFetchRequest{Version: m.version, GroupID: &m.group, MemberID: &m.name, ShareSessionEpoch: m.epoch, MaxRecords: records,
		BatchSize: records, MaxWaitMillis: int32(wait.Milliseconds()), MaxBytes: m.maxBytes, Topics: []kmsg.ShareFetchRequestTopic{topic}}
	if !m.wholeBatches {
		r.ShareAcquireMode = 1
	}
	return r
}

// fetched is the outcome of a ShareFetch.
type fetched struct {
	*kmsg.ShareFetchResponse
	// err is the first error of the connection, the response, or a partition. ackErr is that of the
	// acknowledgements.
	err, ackErr error
	acquired    deliveries
	// sent counts the records in the batches, whether or not they are acquired.
	sent int
}

// delivery is an acquired offset. Its record is nil if the response lacks it.
type delivery struct {
	offset int64
	count  int16
	record *kgo.Record
}

type deliveries []delivery

// String lists ranges of offsets, with their delivery count if that is above 1: "0-4 7#2".
func (all deliveries) String() string {
	var words []string
	for i := 0; i < len(all); i++ {
		first := all[i]
		for i+1 < len(all) && all[i+1].offset == all[i].offset+1 && all[i+1].count == first.count {
			i++
		}
		word := fmt.Sprint(first.offset)
		if all[i].offset > first.offset {
			word += fmt.Sprint("-", all[i].offset)
		}
		if first.count != 1 {
			word += fmt.Sprint("#", first.count)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func (m *member) roundTrip(request *kmsg.ShareFetchRequest) fetched {
	if err := m.send(request); err != nil {
		return fetched{err: err}
	}
	return m.receiveFetch()
}

func (m *member) receiveFetch() fetched {
	f := fetched{ShareFetchResponse: &kmsg.ShareFetchResponse{Version: m.version}}
	f.err = m.receive(f.ShareFetchResponse)
	f.err = cmp.Or(f.err, kerr.ErrorForCode(f.ErrorCode))
	if f.err == nil {
		m.epoch++
	}
	for _, t := range f.Topics {
		for _, p := range t.Partitions {
			f.addPartition(p)
		}
	}
	return f
}

func (f *fetched) addPartition(p kmsg.ShareFetchResponseTopicPartition) {
	batches, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{},
		&kmsg.FetchResponseTopicPartition{Partition: p.Partition, RecordBatches: p.Records}, kgo.DefaultDecompressor(), nil)
	f.err = cmp.Or(f.err, kerr.ErrorForCode(p.ErrorCode), batches.Err)
	f.ackErr = cmp.Or(f.ackErr, kerr.ErrorForCode(p.AcknowledgeErrorCode))
	f.sent += len(batches.Records)
	byOffset := map[int64]*kgo.Record{}
	for _, r := range batches.Records {
		byOffset[r.Offset] = r
	}
	for _, r := range p.AcquiredRecords {
		for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
			f.acquired = append(f.acquired, delivery{offset, r.DeliveryCount, byOffset[offset]})
		}
	}
}

// fetch sends one ShareFetch.
func (m *member) fetch(records int32, wait time.Duration, acks ...ack) fetched {
	return m.roundTrip(m.fetchRequest(records, wait, acks...))
}

// next returns the next response with records. Its fetches would wait for longer than the test, so
// the node must notice the records by itself.
func (m *member) next(records int32) (f fetched) {
	m.Helper()
	for end := time.Now().Add(patience); len(f.acquired) == 0; {
		f = m.fetch(records, patience)
		m.must(f.err)
		if time.Now().After(end) {
			m.Fatalf("no record has arrived within %v", patience)
		}
	}
	for _, d := range f.acquired {
		if d.record == nil {
			m.Fatalf("the response lacks the record at offset %d of %v", d.offset, f.acquired)
		}
	}
	return f
}

// plenty is more records than a group can lock.
const plenty = 100_000

// gets checks the next response with records.
func (m *member) gets(want string) fetched {
	m.Helper()
	return m.getsOf(plenty, want)
}

// getsOf is gets for a request with a limit.
func (m *member) getsOf(records int32, want string) fetched {
	m.Helper()
	f := m.next(records)
	if got := f.acquired.String(); got != want {
		m.Fatalf("%s has acquired %s, want %s", m.name, got, want)
	}
	return f
}

// collects checks the next n records, which may come in several responses.
func (m *member) collects(n int, want string) {
	m.Helper()
	var all deliveries
	for len(all) < n {
		all = append(all, m.next(int32(n-len(all))).acquired...)
	}
	if got := all.String(); got != want {
		m.Fatalf("%s has acquired %s, want %s", m.name, got, want)
	}
}

// getsNothing checks that no record arrives for a moment.
func (m *member) getsNothing() {
	m.Helper()
	for end := time.Now().Add(150 * time.Millisecond); time.Now().Before(end); {
		f := m.fetch(plenty, 150*time.Millisecond)
		m.must(f.err)
		if len(f.acquired) > 0 {
			m.Fatalf("%s has acquired %v, want nothing", m.name, f.acquired)
		}
	}
}

// acknowledgeRequest returns the session's next ShareAcknowledge, for its first partition.
func (m *member) acknowledgeRequest(acks ...ack) *kmsg.ShareAcknowledgeRequest {
	r := &kmsg.ShareAcknowledgeRequest{Version: m.version, GroupID: &m.group, MemberID: &m.name, ShareSessionEpoch: m.epoch}
	p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: m.partitions[0]}
	for _, a := range acks {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches,
			kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: a.first, LastOffset: a.last, AcknowledgeTypes: a.types})
		r.IsRenewAck = r.IsRenewAck || len(a.types) > 0 && a.types[0] == renew
	}
	r.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: m.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}}
	return r
}

// sendAcknowledge returns the error of the connection, the response, or its partition.
func (m *member) sendAcknowledge(request *kmsg.ShareAcknowledgeRequest) error {
	r := &kmsg.ShareAcknowledgeResponse{Version: m.version}
	if err := m.send(request); err != nil {
		return err
	}
	if err := cmp.Or(m.receive(r), kerr.ErrorForCode(r.ErrorCode)); err != nil {
		return err
	}
	m.epoch++
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

func (m *member) tryAcknowledge(acks ...ack) error {
	return m.sendAcknowledge(m.acknowledgeRequest(acks...))
}

func (m *member) acknowledge(acks ...ack) {
	m.Helper()
	m.must(m.tryAcknowledge(acks...))
}

// closeSession ends the session in order.
func (m *member) closeSession(acks ...ack) {
	m.Helper()
	m.epoch = -1
	m.acknowledge(acks...)
}

func (q *queue) fails(err, want error) {
	q.Helper()
	if !errors.Is(err, want) {
		q.Fatalf("the error is %v, want %v", err, want)
	}
}
