package chaos

import (
	"cmp"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// decodeRequest returns a request and its correlation ID. The request is nil if it is malformed.
func decodeRequest(frame []byte) (kmsg.Request, int32) {
	header := kbin.Reader{Src: frame}
	key, version, correlation := header.Int16(), header.Int16(), header.Int32()
	header.NullableString()
	q := kmsg.RequestForKey(key)
	if q == nil || !header.Ok() {
		return nil, correlation
	}
	q.SetVersion(version)
	if q.IsFlexible() {
		kmsg.SkipTags(&header)
	}
	if q.ReadFrom(header.Src) != nil {
		return nil, correlation
	}
	return q, correlation
}

// clientIDOf returns the client ID in a request's header.
func clientIDOf(frame []byte) string {
	header := kbin.Reader{Src: frame}
	header.Int64()
	return *cmp.Or(header.NullableString(), new(""))
}

func correlationOf(response []byte) int32 { return (&kbin.Reader{Src: response}).Int32() }

// decodeResponse returns the response to a request; nil if it is malformed, or that of ApiVersions,
// which has another header.
func decodeResponse(frame []byte, q kmsg.Request) kmsg.Response {
	header := kbin.Reader{Src: frame}
	header.Int32()
	response := q.ResponseKind()
	response.SetVersion(q.GetVersion())
	if response.IsFlexible() {
		kmsg.SkipTags(&header)
	}
	if q.Key() == kmsg.ApiVersions.Int16() || response.ReadFrom(header.Src) != nil {
		return nil
	}
	return response
}

// placeholder returns a request without effect. It goes to the node in place of a rejected Produce,
// so that the rejection keeps its place among the connection's responses.
func placeholder(correlation int32) []byte {
	return kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), correlation)[4:]
}

// rejectionError is an error that no client retries. It fails only its own batch. After
// TOPIC_AUTHORIZATION_FAILED, librdkafka also fails the next send, and a service that ignores
// delivery reports would be saved by that crash.
var rejectionError = kerr.PolicyViolation

// rejection returns the frame that fails every partition of a Produce.
func rejection(q *kmsg.ProduceRequest, correlation int32) []byte {
	response := kmsg.NewPtrProduceResponse()
	response.Version = q.Version
	for _, t := range q.Topics {
		topic := kmsg.ProduceResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			failed := kmsg.NewProduceResponseTopicPartition()
			failed.Partition = p.Partition
			failed.ErrorCode = rejectionError.Code
			failed.BaseOffset = -1
			topic.Partitions = append(topic.Partitions, failed)
		}
		response.Topics = append(response.Topics, topic)
	}
	frame := kbin.AppendInt32(nil, correlation)
	if response.IsFlexible() {
		frame = append(frame, 0)
	}
	return response.AppendTo(frame)
}

// The places in the header of a record batch.
const (
	batchLengthAt    = 8
	batchLastDeltaAt = 23
	batchHeaderSize  = 61
)

// batchOffsets returns the offsets of the whole batches in some bytes: from the first until before
// to. A producer's batch begins at 0.
func batchOffsets(batches []byte) (from, to int64) {
	for b := batches; len(b) >= batchHeaderSize; {
		size := batchLengthAt + 4 + int64(binary.BigEndian.Uint32(b[batchLengthAt:]))
		if size < batchHeaderSize || size > int64(len(b)) {
			break
		}
		base := int64(binary.BigEndian.Uint64(b))
		if len(b) == len(batches) {
			from = base
		}
		to = base + int64(binary.BigEndian.Uint32(b[batchLastDeltaAt:])) + 1
		b = b[size:]
	}
	return from, to
}
