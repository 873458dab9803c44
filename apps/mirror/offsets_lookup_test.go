package mirror

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// serveWithoutTopics acts as a broker that has an offset of "bank", and lists no topic.
func serveWithoutTopics(conn net.Conn) {
	defer conn.Close()
	for size := uint32(0); binary.Read(conn, binary.BigEndian, &size) == nil; {
		request := make([]byte, size)
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		response := kmsg.ResponseForKey(int16(binary.BigEndian.Uint16(request)))
		response.SetVersion(int16(binary.BigEndian.Uint16(request[2:])))
		header := append(request[4:8], 0)
		switch r := response.(type) {
		case *kmsg.ApiVersionsResponse:
			header = header[:4]
			for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.FindCoordinator, kmsg.OffsetFetch} {
				r.ApiKeys = append(r.ApiKeys,
					kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: key.Request().MaxVersion()})
			}
		case *kmsg.MetadataResponse:
			r.Brokers = []kmsg.MetadataResponseBroker{{Host: "pipe", Port: 1}}
		case *kmsg.FindCoordinatorResponse:
			r.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: "bank", Host: "pipe", Port: 1}}
		case *kmsg.OffsetFetchResponse:
			r.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "bank", Topics: []kmsg.OffsetFetchResponseGroupTopic{
				{TopicID: [16]byte{1}, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 47}}}}}}
		}
		body := response.AppendTo(header)
		if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)); err != nil {
			return
		}
	}
}

// A failback that overlooks an offset leaves it beyond the common end, so the group skips records.
func TestAnOffsetWhoseTopicIsNotFoundFailsItsGroup(t *testing.T) {
	dial := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go serveWithoutTopics(far)
		return near, nil
	}
	client, err := kgo.NewClient(append(clientOptions(), kgo.SeedBrokers("pipe:1"), kgo.Dialer(dial))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	offsets, failed := (&cluster{kafka: client}).committed(t.Context(), []string{"bank"}, true)
	if !errors.Is(firstPassing(failed), kerr.UnknownTopicID) {
		t.Errorf("got the offsets %v and the errors %v, want an unknown topic ID", offsets, failed)
	}
}
