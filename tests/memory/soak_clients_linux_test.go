//go:build integration

package memory_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	partitions = 4
	// batchRecordsMax limits the size of the ledgers.
	batchRecordsMax = 200
	// natsTimeout is longer than a stall.
	natsTimeout = 10 * time.Second
)

var (
	topics  = []string{"events", "users", "lines", "posts"}
	streams = []string{"orders", "clicks", "audits", "alerts"}
	codecs  = []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(),
		kgo.Lz4Compression(), kgo.ZstdCompression()}
)

// startClients divides the connections. A Kafka client has two, and a member of a group three.
func (s *soak) startClients() {
	percent := func(p int) int { return max(s.connections*p/100, 1) }
	s.run("producers of a tiered topic", percent(14), 16, s.producer("events"))
	s.run("producers of a compacted topic", percent(3), 4, s.producer("users"))
	s.run("producers for a sink", percent(3), 6, s.producer("lines"))
	s.run("producers of jobs", percent(1), 1, s.producer("jobs"))
	s.run("consumers", percent(4), 24, s.consumer)
	s.run("members of groups", percent(1), 8, s.member)
	s.run("workers of a queue", percent(1), 16, s.queueWorker)
	s.run("JetStream publishers", percent(14), 8, s.publisher)
	s.run("JetStream consumers", percent(3), 16, s.puller)
	s.run("registry clients", percent(3), 1, s.registryClient)
	s.run("HTTP producers", percent(8), 6, s.httpProducer)
	s.run("HTTP consumers", percent(3), 8, s.httpConsumer)
	s.run("Kafka clients that stop reading", percent(3), 1, s.stalled(s.Addr, fetchRequests()))
	s.run("NATS clients that stop reading", percent(3), 1, s.stalled(s.NATS, "CONNECT {}\r\nSUB > 1\r\n"))
	get := "GET /topics/events/partitions/0/records?offset=0&format=binary HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
	s.run("HTTP clients that stop reading", percent(1), 1,
		s.stalled(strings.TrimPrefix(s.proxy, "http://"), strings.Repeat(get, 8)))
}

// batch returns the records of a round. Keys of the compacted topic repeat.
func (c *client) batch(topic string) (records []*kgo.Record, bytes int) {
	for i := range 1 + c.IntN(min(valueBytesMax/c.valueBytes, batchRecordsMax)) {
		key := fmt.Sprint(c.name, "-", c.round, "-", i)
		r := &kgo.Record{Topic: topic, Partition: int32(c.round % 2), Key: []byte(key), Value: c.value(key)}
		switch topic {
		case "users":
			r.Key = fmt.Append(nil, c.name, "-", r.Partition, "-", i)
		case "jobs":
			r.Headers = []kgo.RecordHeader{{Key: "troupe-delay-ms", Value: fmt.Append(nil, c.IntN(2000))}}
		default:
			r.Partition = int32((c.round + c.valueBytes/100 + len(c.name)) % partitions)
		}
		records = append(records, r)
		bytes += len(r.Value)
	}
	return records, bytes
}

func (s *soak) newKafkaClient(opts ...kgo.Opt) *kgo.Client {
	return s.NewClient(s.t, append(opts, kgo.MetadataMinAge(time.Second))...)
}

// producer must never get an error: a node without room lets it wait.
func (s *soak) producer(topic string) func(*client) round {
	return func(c *client) round {
		kafka := s.newKafkaClient(kgo.ProducerBatchCompression(codecs[c.IntN(len(codecs))]),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
		context.AfterFunc(s.rounds, kafka.Close)
		return func() (int, error) {
			records, bytes := c.batch(topic)
			if err := kafka.ProduceSync(s.rounds, records...).FirstErr(); err != nil {
				if !s.t.Failed() {
					s.t.Errorf("a producer of %s fails: %v", topic, err)
				}
				return bytes, err
			}
			for _, r := range records {
				s.acknowledged[topic].note(string(r.Key), r.Value)
			}
			return bytes, nil
		}
	}
}

// polling returns a round that polls a client, which is closed when the load ends.
func (s *soak) polling(kafka *kgo.Client, each func(*kgo.Record)) round {
	s.clients.Go(func() {
		<-s.load.Done()
		kafka.Close()
	})
	return func() (bytes int, err error) {
		fetches := kafka.PollFetches(s.load)
		for r := range fetches.RecordsAll() {
			bytes += len(r.Value)
			each(r)
		}
		if bytes == 0 {
			return 0, fmt.Errorf("no records: %w", fetches.Err())
		}
		return bytes, nil
	}
}

// consumer is slower than the producers, so it reads from the object store.
func (s *soak) consumer(c *client) round {
	kafka := s.newKafkaClient(kgo.ConsumeTopics("events"), kgo.FetchMaxPartitionBytes(64<<10<<c.IntN(6)))
	return s.polling(kafka, func(*kgo.Record) {})
}

func (s *soak) member(c *client) round {
	kafka := s.newKafkaClient(kgo.ConsumeTopics("users", "lines"), kgo.ConsumerGroup(fmt.Sprint("group-", c.IntN(3))))
	return s.polling(kafka, func(*kgo.Record) {})
}

func (s *soak) newQueueClient() *kgo.Client {
	return s.newKafkaClient(kgo.ShareGroup("jobs"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(500*time.Millisecond))
}

func (s *soak) finishJob(r *kgo.Record) {
	s.finished.note(string(r.Key), r.Value)
	r.Ack(kgo.AckAccept)
}

func (s *soak) queueWorker(*client) round { return s.polling(s.newQueueClient(), s.finishJob) }

// publisher gives each message an ID and a subject of its own, and repeats every fourth.
func (s *soak) publisher(c *client) round {
	js, stream := s.connectNATS(), streams[c.IntN(len(streams))]
	publish := func(id string, value []byte) (*jetstream.PubAck, error) {
		ctx, cancel := context.WithTimeout(s.rounds, natsTimeout)
		defer cancel()
		return js.Publish(ctx, stream+"."+id, value, jetstream.WithMsgID(id))
	}
	var value []byte
	return func() (int, error) {
		id := fmt.Sprint(c.name, "-", c.round)
		if !strings.HasPrefix(string(value), id+" ") { // a retry sends the same value
			value = c.value(id)
		}
		if _, err := publish(id, value); err != nil {
			return len(value), err
		}
		s.acknowledged[stream].note(id, value)
		if c.round%4 == 0 {
			old := fmt.Sprint(c.name, "-", c.IntN(c.round+1))
			if ack, err := publish(old, nil); err == nil && !ack.Duplicate {
				s.t.Errorf("the message %s is stored again, at %d", old, ack.Sequence)
			}
		}
		return len(value), nil
	}
}

func (s *soak) puller(c *client) round {
	consumer, err := s.connectNATS().CreateConsumer(s.t.Context(), streams[c.IntN(len(streams))],
		jetstream.ConsumerConfig{Durable: c.name, AckWait: natsTimeout})
	must(s.t, err)
	messages, err := consumer.Messages(jetstream.PullMaxBytes(1<<20<<c.IntN(4)), jetstream.PullExpiry(natsTimeout))
	must(s.t, err)
	context.AfterFunc(s.load, messages.Stop)
	return func() (int, error) {
		m, err := messages.Next()
		if err != nil {
			return 0, err
		}
		return len(m.Data()), m.Ack()
	}
}

// newHTTPClient returns a client with a connection of its own.
func (s *soak) newHTTPClient() *http.Client {
	client := &http.Client{Transport: &http.Transport{}, Timeout: patience}
	s.t.Cleanup(client.CloseIdleConnections)
	return client
}

// registryClient registers schemas, and reads an earlier one each time. It has a few subjects,
// because a full registry refuses new ones.
func (s *soak) registryClient(c *client) round {
	const subjects, contentType = 4, "application/vnd.schemaregistry.v1+json"
	web, ids := s.newHTTPClient(), map[int]int{}
	name := func(i int) string { return strings.ReplaceAll(fmt.Sprint(c.name, "-", i, "r"), "-", "_") }
	return func() (int, error) {
		i := c.round % subjects
		body, _ := json.Marshal(map[string]string{"schema": fmt.Sprintf(`{"type":"record","name":%q,"doc":"%s","fields":[]}`,
			name(i), corpus[:c.valueBytes/10])})
		text, err := call(s.rounds, web, "POST", s.registry+"/subjects/"+name(i)+"/versions", contentType, string(body))
		var registered struct{ ID int }
		if err != nil || json.Unmarshal([]byte(text), &registered) != nil {
			return len(body), fmt.Errorf("%.200s: %w", text, err)
		}
		if old, isKnown := ids[i]; isKnown && old != registered.ID {
			s.t.Errorf("the schema %s had the ID %d, and now has %d", name(i), old, registered.ID)
		}
		ids[i] = registered.ID
		i = c.IntN(len(ids))
		text, err = call(s.rounds, web, "GET", fmt.Sprint(s.registry, "/schemas/ids/", ids[i]), "", "")
		failure, _ := errors.AsType[statusError](err)
		isOther := err == nil && !strings.Contains(text, name(i))
		if isOther || failure.status == http.StatusNotFound {
			s.t.Errorf("the schema %s is lost: %.200s", name(i), text)
		}
		return len(body), err
	}
}

// httpProducer sends up to four batches in a request. A retry has new keys, since a request that
// fails may have been written.
func (s *soak) httpProducer(c *client) round {
	web, attempt := s.newHTTPClient(), 0
	return func() (int, error) {
		values, body := map[string][]byte{}, []byte(`{"records":[`)
		for range 1 + c.IntN(4) {
			records, _ := c.batch("posts")
			attempt++
			for _, r := range records {
				key := fmt.Sprint(string(r.Key), "-", attempt)
				values[key] = r.Value
				body = fmt.Appendf(body, `{"key":"%s","value":"%s"},`, key, r.Value)
			}
		}
		_, err := call(s.rounds, web, "POST", s.proxy+"/topics/posts", "application/vnd.kafka.text.v2+json",
			string(body[:len(body)-1])+"]}")
		if err != nil {
			s.checkRetriable(err)
			return len(body), err
		}
		for key, value := range values {
			s.acknowledged["posts"].note(key, value)
		}
		return len(body), nil
	}
}

func (s *soak) checkRetriable(err error) {
	if failure, ok := errors.AsType[statusError](err); ok && failure.status != http.StatusServiceUnavailable {
		s.t.Errorf("the proxy answers with %v", err)
	}
}

func (s *soak) httpConsumer(c *client) round {
	web, partition := s.newHTTPClient(), c.IntN(partitions)
	var page struct {
		Next int64 `json:"next_offset"`
	}
	return func() (int, error) {
		from := page.Next
		text, err := call(s.load, web, "GET", fmt.Sprintf("%s/topics/events/partitions/%d/records?offset=%d&format=text&timeout=1000",
			s.proxy, partition, from), "", "")
		if err != nil {
			s.checkRetriable(err)
			return 0, err
		}
		if err := json.Unmarshal([]byte(text), &page); err != nil || page.Next == from {
			return 0, fmt.Errorf("no records: %w", err)
		}
		return len(text), nil
	}
}

// fetchRequests returns four requests for all of the topics "events" and "lines".
func fetchRequests() string {
	request := kmsg.NewPtrFetchRequest()
	request.Version = 11
	request.MaxWaitMillis = 500
	request.MinBytes = 1
	request.MaxBytes = 50 << 20
	for _, name := range []string{"events", "lines"} {
		topic := kmsg.FetchRequestTopic{Topic: name}
		for p := range int32(partitions) {
			partition := kmsg.NewFetchRequestTopicPartition()
			partition.Partition = p
			partition.PartitionMaxBytes = 8 << 20
			topic.Partitions = append(topic.Partitions, partition)
		}
		request.Topics = append(request.Topics, topic)
	}
	return strings.Repeat(string(kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)), 4)
}

// stalled returns clients that send a request, read nothing for some seconds, and connect again.
func (s *soak) stalled(address, request string) func(*client) round {
	return func(c *client) round {
		return func() (int, error) {
			conn, err := net.DialTimeout("tcp", address, natsTimeout)
			if err != nil {
				return 0, err
			}
			defer conn.Close()
			_, err = conn.Write([]byte(request))
			select {
			case <-s.load.Done():
			case <-time.After(time.Duration(2+c.IntN(10)) * time.Second):
			}
			return 0, err
		}
	}
}
