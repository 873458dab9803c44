package history

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaRequest records a request. Of one that cannot be decoded it records the kind alone.
func (l *RequestLog) kafkaRequest(now time.Duration, c *observedConn, frame []byte) {
	header := kbin.Reader{Src: frame}
	p := pendingRequest{key: header.Int16(), version: header.Int16(), correlation: header.Int32()}
	id := header.NullableString()
	body := kmsg.RequestForKey(p.key)
	if body == nil || !header.Ok() {
		return
	}
	if c.client == "" && id != nil {
		c.client = Clip(*id, valueMax)
	}
	p.Request = c.newRequest(now, kmsg.NameForKey(p.key))
	body.SetVersion(p.version)
	if body.IsFlexible() {
		kmsg.SkipTags(&header)
	}
	if body.ReadFrom(header.Src) == nil {
		describer{l, &p.Request}.sent(body)
	}
	if p.key == kmsg.Fetch.Int16() {
		c.fetched = cmp.Or(p.Topic, c.fetched)
		p.Topic = c.fetched
	}
	if produce, ok := body.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		l.finish(now, p.Request)
		return
	}
	l.await(now, c, p)
}

// kafkaResponse completes a request with its response.
func (l *RequestLog) kafkaResponse(now time.Duration, c *observedConn, frame []byte) {
	header := kbin.Reader{Src: frame}
	correlation := header.Int32()
	p, found := c.answered(func(p *pendingRequest) bool { return p.correlation == correlation })
	if !found {
		return
	}
	if p.key != kmsg.ApiVersions.Int16() { // its error is a step of the negotiation
		body := kmsg.ResponseForKey(p.key)
		body.SetVersion(p.version)
		if body.IsFlexible() {
			kmsg.SkipTags(&header)
		}
		if body.ReadFrom(header.Src) == nil {
			describer{l, &p.Request}.response(body)
		}
	}
	l.finish(now, p.Request)
}

// describer fills in a request from the messages of Kafka's protocol.
type describer struct {
	log *RequestLog
	q   *Request
}

func (d describer) sent(body kmsg.Request) {
	switch m := body.(type) {
	case *kmsg.ProduceRequest:
		if m.Acks >= 0 {
			d.notable("acks=%d", m.Acks)
		}
		for _, t := range m.Topics {
			d.topic(t.Topic, t.TopicID)
			for _, p := range t.Partitions {
				d.batches(p.Records)
			}
		}
	case *kmsg.FetchRequest:
		d.q.readsUncommitted = m.IsolationLevel == 0
		for _, t := range m.Topics {
			d.topic(t.Topic, t.TopicID)
		}
	case *kmsg.OffsetCommitRequest:
		d.detail("group %s", m.Group)
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				d.offset(d.topic(t.Topic, t.TopicID), p.Partition, p.Offset)
			}
		}
	case *kmsg.TxnOffsetCommitRequest:
		d.detail("group %s", m.Group)
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				d.offset(d.topic(t.Topic, t.TopicID), p.Partition, p.Offset)
			}
		}
	case *kmsg.EndTxnRequest:
		if m.Commit {
			d.detail("commit %s", m.TransactionalID)
		} else {
			d.notable("abort %s", m.TransactionalID)
		}
	default:
		d.fields(reflect.ValueOf(body).Elem())
	}
}

func (d describer) response(body kmsg.Response) {
	switch m := body.(type) {
	case *kmsg.ProduceResponse:
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				d.outcome(d.topic(t.Topic, t.TopicID), p.Partition, p.BaseOffset, p.ErrorCode)
			}
		}
	case *kmsg.FetchResponse:
		d.fetched(m)
	case *kmsg.MetadataResponse:
		d.metadata(m)
	case *kmsg.ListOffsetsResponse:
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				d.outcome(t.Topic, p.Partition, p.Offset, p.ErrorCode)
			}
		}
	case *kmsg.OffsetFetchResponse:
		d.committed(m)
	case *kmsg.JoinGroupResponse:
		d.code(m.ErrorCode)
		if m.ErrorCode == 0 {
			d.detail("generation %d", m.Generation)
		}
	default:
		d.fields(reflect.ValueOf(body).Elem())
	}
}

func (d describer) fetched(m *kmsg.FetchResponse) {
	d.code(m.ErrorCode)
	for _, t := range m.Topics {
		topic := d.topic(t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				d.outcome(topic, p.Partition, 0, p.ErrorCode)
			} else if len(p.RecordBatches) >= batchHeaderSize {
				d.offset(topic, p.Partition, int64(binary.BigEndian.Uint64(p.RecordBatches)))
				d.batches(p.RecordBatches)
			}
		}
	}
}

func (d describer) metadata(m *kmsg.MetadataResponse) {
	for _, t := range m.Topics {
		d.code(t.ErrorCode)
		if t.Topic == nil {
			continue
		}
		d.log.topics[t.TopicID] = *t.Topic
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				d.outcome(*t.Topic, p.Partition, 0, p.ErrorCode)
			}
		}
	}
}

// committed describes the offsets of groups. Since version 8 they are in Groups.
func (d describer) committed(m *kmsg.OffsetFetchResponse) {
	d.code(m.ErrorCode)
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			d.outcome(t.Topic, p.Partition, p.Offset, p.ErrorCode)
		}
	}
	for _, g := range m.Groups {
		d.code(g.ErrorCode)
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				d.outcome(d.topic(t.Topic, t.TopicID), p.Partition, p.Offset, p.ErrorCode)
			}
		}
	}
}

// fields finds the topics, groups and error codes of any message by the names of its fields.
func (d describer) fields(message reflect.Value) {
	for i := range message.NumField() {
		field := reflect.Indirect(message.Field(i))
		switch name := message.Type().Field(i).Name; {
		case name == "ErrorCode" && field.CanInt():
			d.code(int16(field.Int()))
		case name == "Topic" && field.Kind() == reflect.String:
			d.topic(field.String(), [16]byte{})
		case name == "Group" && field.Kind() == reflect.String && field.Len() > 0 && d.q.Detail == "":
			d.detail("group %s", field.String())
		case field.Kind() == reflect.Slice && field.Type().Elem().Kind() == reflect.Struct:
			for j := range field.Len() {
				d.fields(field.Index(j))
			}
		}
	}
}

// topic adds a topic, which a message gives by its name or its id, and returns the name.
func (d describer) topic(name string, id [16]byte) string {
	if name == "" && id != [16]byte{} {
		name = cmp.Or(d.log.topics[id], "?")
	}
	switch {
	case d.q.Topic == "" || d.q.Topic == name:
		d.q.Topic = name
	case name != "" && len(d.q.Topic) <= TextMax && !slices.Contains(strings.Fields(d.q.Topic), name):
		d.q.Topic += " " + name
	}
	return name
}

func (d describer) detail(format string, args ...any) {
	if len(d.q.Detail) > TextMax {
		return
	}
	if d.q.Detail != "" {
		d.q.Detail += ", "
	}
	d.q.Detail += fmt.Sprintf(format, args...)
}

// notable adds a detail that makes the request notable, unless it is already.
func (d describer) notable(format string, args ...any) {
	if !d.q.Notable {
		d.q.Notable = true
		d.detail(format, args...)
	}
}

func (d describer) offset(topic string, partition int32, offset int64) {
	d.detail("%s-%d at %d", topic, partition, offset)
}

// outcome describes a partition by its error or, without one, by its offset.
func (d describer) outcome(topic string, partition int32, offset int64, code int16) {
	if code == 0 {
		d.offset(topic, partition, offset)
		return
	}
	d.detail("%s-%d fails", topic, partition)
	d.code(code)
}

// code records the first error code. MEMBER_ID_REQUIRED is a step of every join.
func (d describer) code(code int16) {
	if code != 0 && code != kerr.MemberIDRequired.Code && d.q.Error == "" {
		d.q.Error = fmt.Sprintf("%s (%d)", kerr.TypedErrorForCode(code).Message, code)
	}
}

// The places in the header of a record batch.
const (
	batchLengthAt     = 8
	batchAttributesAt = 21
	batchCountAt      = 57
	batchHeaderSize   = 61
)

// The attributes of a transaction's records and of its marker.
const (
	transactionalBatch = 0x10
	controlBatch       = 0x20
)

// batches counts the records of a partition's batches, and keeps them.
func (d describer) batches(all []byte) {
	for b := all; len(b) >= batchHeaderSize; {
		size := batchLengthAt + 4 + int64(binary.BigEndian.Uint32(b[batchLengthAt:]))
		if size < batchHeaderSize || size > int64(len(b)) {
			break
		}
		attributes := binary.BigEndian.Uint16(b[batchAttributesAt:])
		if attributes&transactionalBatch != 0 && d.q.readsUncommitted {
			d.notable("read_uncommitted")
		}
		if attributes&controlBatch == 0 {
			d.q.Records += max(0, int(int32(binary.BigEndian.Uint32(b[batchCountAt:]))))
		}
		b = b[size:]
	}
	d.log.keep(d.q, payload{bytes: all, batches: true})
}
