//go:build integration

package differential

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// patience is how long a client may take for a partition.
const patience = 20 * time.Second

// wire sends requests in any version.
type wire struct {
	t    *testing.T
	conn net.Conn
	n    int32
}

// dial connects to a broker and closes the connection when the test ends.
func dial(t *testing.T, address string) *wire {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &wire{t: t, conn: conn}
}

// produce sends the bytes of a record set to a partition. It retries while the partition has no
// leader.
func (w *wire) produce(version int16, topic string, partition int32, records []byte) (code int16, offset int64) {
	w.t.Helper()
	q := kmsg.NewPtrProduceRequest()
	q.SetVersion(version)
	q.Acks = -1
	q.TimeoutMillis = 10_000
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition = partition
	p.Records = records
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{p}}}
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		resp := kmsg.NewPtrProduceResponse()
		w.request(q, resp)
		got := resp.Topics[0].Partitions[0]
		if leaderless := got.ErrorCode == 3 || got.ErrorCode == 6; !leaderless || time.Now().After(end) {
			return got.ErrorCode, got.BaseOffset
		}
	}
}

// request sends a request and reads its response.
func (w *wire) request(q kmsg.Request, resp kmsg.Response) {
	w.t.Helper()
	w.n++
	w.conn.SetDeadline(time.Now().Add(patience))
	_, err := w.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, w.n))
	size := make([]byte, 4)
	if err == nil {
		_, err = io.ReadFull(w.conn, size)
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	if err == nil {
		_, err = io.ReadFull(w.conn, body)
	}
	resp.SetVersion(q.GetVersion())
	body = body[min(4, len(body)):]
	if resp.IsFlexible() && q.Key() != 18 && len(body) > 0 {
		body = body[1:]
	}
	if err == nil {
		err = resp.ReadFrom(body)
	}
	if err != nil {
		w.t.Fatalf("%T version %d: %v", q, q.GetVersion(), err)
	}
}

// reader is a client that reads a partition from its start until it has the wanted number of
// records.
type reader struct {
	name string
	// format is the newest message format that the client knows. Format 2 has headers, and format 0
	// has no times.
	format int8
	read   func(t *testing.T, address, topic string, partition int32, want int) []stored
}

// readers returns the clients that read. old adds clients of message formats 0 and 1.
func readers(old bool) []reader {
	all := []reader{
		{"franz-go", 2, readFranz(kversion.Stable())},
		{"sarama", 2, readSarama(sarama.V2_8_0_0)},
	}
	if old {
		all = append(all,
			reader{"franz-go as of 0.10.2", 1, readFranz(kversion.V0_10_2())},
			reader{"sarama as of 0.10.0", 1, readSarama(sarama.V0_10_0_0)},
			reader{"sarama as of 0.8.2", 0, readSarama(sarama.V0_8_2_0)})
	}
	return all
}

func readFranz(versions *kversion.Versions) func(t *testing.T, address, topic string, partition int32, want int) []stored {
	return func(t *testing.T, address, topic string, partition int32, want int) (found []stored) {
		client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.MaxVersions(versions), kgo.DisableClientMetrics(), kgo.FetchMaxWait(100*time.Millisecond),
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		ctx, done := context.WithTimeout(context.Background(), patience)
		defer done()
		for len(found) < want {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Errorf("after %d of %d records: %v", len(found), want, err)
				return found
			}
			for _, r := range fetches.Records() {
				s := stored{offset: r.Offset, time: r.Timestamp.UnixMilli(), key: r.Key, value: r.Value}
				for _, h := range r.Headers {
					s.headers = append(s.headers, kmsg.Header{Key: h.Key, Value: h.Value})
				}
				found = append(found, s)
			}
		}
		return found
	}
}

func readSarama(version sarama.KafkaVersion) func(t *testing.T, address, topic string, partition int32, want int) []stored {
	return func(t *testing.T, address, topic string, partition int32, want int) (found []stored) {
		config := sarama.NewConfig()
		config.Version = version
		config.Consumer.Return.Errors = true
		config.Consumer.MaxWaitTime = 100 * time.Millisecond
		client, err := sarama.NewConsumer([]string{address}, config)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		records, err := client.ConsumePartition(topic, partition, sarama.OffsetOldest)
		if err != nil {
			t.Fatal(err)
		}
		defer records.Close()
		late := time.After(patience)
		for len(found) < want {
			select {
			case m := <-records.Messages():
				found = append(found, ofSarama(m))
			case err := <-records.Errors():
				t.Errorf("after %d of %d records: %v", len(found), want, err)
				return found
			case <-late:
				t.Errorf("%d of %d records in %v", len(found), want, patience)
				return found
			}
		}
		return found
	}
}

func ofSarama(m *sarama.ConsumerMessage) stored {
	s := stored{offset: m.Offset, time: -1, key: m.Key, value: m.Value}
	if !m.Timestamp.IsZero() {
		s.time = m.Timestamp.UnixMilli()
	}
	for _, h := range m.Headers {
		s.headers = append(s.headers, kmsg.Header{Key: string(h.Key), Value: h.Value})
	}
	return s
}
