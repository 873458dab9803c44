package refusal

import (
	"encoding/binary"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestResponsesInPiecesOfEachSize(t *testing.T) {
	id := [16]byte{1}
	var stream []byte
	for i, response := range []kmsg.Response{
		&kmsg.MetadataResponse{Version: 12, Topics: []kmsg.MetadataResponseTopic{{Topic: new("t"), TopicID: id}}},
		&kmsg.FetchResponse{Version: 12},
		&kmsg.ProduceResponse{Version: 13, Topics: []kmsg.ProduceResponseTopic{{TopicID: id,
			Partitions: []kmsg.ProduceResponseTopicPartition{{Partition: 2, ErrorCode: kerr.InvalidRecord.Code, ErrorMessage: new("odd")}}}}},
	} {
		frame := response.AppendTo([]byte{0, 0, 0, byte(i), 0})
		stream = append(binary.BigEndian.AppendUint32(stream, uint32(len(frame))), frame...)
	}
	for size := 1; size <= len(stream); size++ {
		c := &observedConn{log: &Log{}, awaited: map[uint32]request{0: {kmsg.Metadata, 12}, 2: {kmsg.Produce, 13}}}
		for at := 0; at < len(stream); at += size {
			for rest := stream[at:min(at+size, len(stream))]; len(rest) > 0; {
				rest = c.take(rest)
			}
		}
		if got := c.log.First("t", 2); got != (Refusal{"odd", -1}) || len(c.awaited) > 0 {
			t.Errorf("in pieces of %d bytes the refusal is %+v", size, got)
		}
	}
}
