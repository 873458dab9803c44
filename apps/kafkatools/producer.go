package kafkatools

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/term"
)

var producerTool = tool{
	name: "kafka-console-producer",
	help: `Read lines from standard input and publish them to a topic.

  echo 'a:1' | kafka-console-producer --bootstrap-server localhost:9092 --topic orders \
    --reader-property parse.key=true --reader-property key.separator=:

  --bootstrap-server HOST:PORT    the broker; required (or --broker-list)
  --topic NAME                    required
  --command-config FILE           client properties (or --producer.config)
  --command-property NAME=VALUE   one of them (or --producer-property)
  --reader-config FILE            properties of the reader
  --reader-property NAME=VALUE    one of them (or --property): parse.key, key.separator, parse.headers,
                                  headers.delimiter, headers.separator, headers.key.separator, null.marker, ignore.error
  --sync                          wait for each record, and exit with 1 if one fails
  --compression-codec [NAME]      none, gzip, snappy, lz4 or zstd
  --request-required-acks N, --batch-size BYTES, --timeout MS, --max-block-ms MS, --request-timeout-ms MS,
  --message-send-max-retries N, --retry-backoff-ms MS, --metadata-expiry-ms MS, --max-memory-bytes BYTES
`,
	syntax: syntax{
		switches: "sync",
		values: `bootstrap-server topic producer.config command-config producer-property command-property property reader-property
			reader-config request-required-acks batch-size timeout max-block-ms request-timeout-ms message-send-max-retries
			retry-backoff-ms metadata-expiry-ms max-memory-bytes`,
		optional: "compression-codec",
		refused:  "line-reader socket-buffer-size max-partition-memory-bytes",
		recent:   "command-config command-property reader-property reader-config",
		aliases:  map[string]string{"broker-list": "bootstrap-server"},
	},
	run: runProducer,
}

// producerFlags maps the numeric options of the producer to the properties that they replace.
var producerFlags = map[string]string{
	"batch-size": "batch.size", "timeout": "linger.ms", "max-block-ms": "max.block.ms",
	"request-timeout-ms":       "request.timeout.ms",
	"message-send-max-retries": "retries", "retry-backoff-ms": "retry.backoff.ms",
	"metadata-expiry-ms": "metadata.max.age.ms",
	"max-memory-bytes":   "buffer.memory",
}

// producer sends the records of kafka-console-producer.
type producer struct {
	// cluster has the producing client, and max.block.ms as its timeout.
	cluster *cluster
	// isSync makes the first failed record end the tool. Otherwise it is only logged.
	isSync          bool
	deliveryTimeout time.Duration
	// batchBytes bounds pendingBytes, the size of the records since the last flush. franz-go would
	// otherwise build batches that a topic with a small max.message.bytes refuses.
	batchBytes, pendingBytes int
	hasTopic                 bool

	mu sync.Mutex
	// failures have not been reported yet.
	failures []error
}

func runProducer(v *invocation) error {
	const notice = "Warning: --%s is deprecated and will be removed in a future version. Use --%s instead.\n"
	v.require("topic")
	v.exclude("producer.config", "command-config")
	v.exclude("property", "reader-property")
	pairOption := v.renamed("producer-property", "command-property", notice)
	fileOption := v.renamed("producer.config", "command-config", notice)
	readerOption := v.renamed("property", "reader-property", notice)
	v.require("bootstrap-server")
	parser := newLineParser(v.options, v.readProperties("reader-config", readerOption))
	p, err := newProducer(v, v.clientProperties(fileOption, pairOption))
	if err != nil {
		return err
	}
	defer p.cluster.close()
	err = eachLine(v, func(line string) error {
		record, err := parser.parse(line)
		if err != nil {
			return err
		}
		return p.send(record)
	})
	return errors.Join(err, p.flush())
}

func newProducer(v *invocation, p clientProperties) (*producer, error) {
	for flag, property := range producerFlags {
		if v.has(flag) {
			p[property] = strconv.FormatInt(v.integer(flag, 64, 0), 10)
		}
	}
	if v.has("request-required-acks") {
		p["acks"] = v.value("request-required-acks")
	}
	// Kafka's tool lets only the option choose the codec, whatever the properties have.
	p["compression.type"] = "none"
	if v.has("compression-codec") {
		p["compression.type"] = v.value("compression-codec")
		p.setDefault("compression.type", "gzip")
	}
	p.setDefault("client.id", "console-producer")
	p.setDefault("max.request.size", "1048576")
	result := &producer{
		cluster: &cluster{ctx: v.ctx, timeout: p.duration(v.options, "max.block.ms", defaultTimeout),
			warnf: v.warnf},
		isSync:          v.has("sync"),
		deliveryTimeout: p.duration(v.options, "delivery.timeout.ms", 2*time.Minute),
		batchBytes:      p.number(v.options, "batch.size", 16<<10),
	}
	options := append(baseOptions(), kgo.AllowAutoTopicCreation(), kgo.AlwaysRetryEOF())
	if retries := p.number(v.options, "retries", -1); retries >= 0 {
		options = append(options, kgo.RecordRetries(retries))
	}
	if class := p["partitioner.class"]; class != "" {
		v.check(class == "org.apache.kafka.clients.producer.RoundRobinPartitioner", "the partitioner.class %s is not supported", class)
		options = append(options, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	}
	if v.err != nil {
		return nil, v.err
	}
	own, err := p.clientOptions(producerProperties)
	if err != nil {
		return nil, err
	}
	result.cluster.client, err = kgo.NewClient(append(options, own...)...)
	return result, err
}

// eachLine calls handle for each line of the input, until the input or the context ends.
func eachLine(v *invocation, handle func(string) error) error {
	ctx, cancel := context.WithCancel(v.ctx)
	defer cancel()
	lines := make(chan string)
	scanner := newLineScanner(v.in)
	go func() {
		defer close(lines)
		for scanner.Scan() {
			select {
			case lines <- scanner.Text():
			case <-ctx.Done():
				return
			}
		}
	}()
	prompts := isTerminal(v.in) && isTerminal(v.out)
	for {
		if prompts {
			v.printf(">")
		}
		select {
		case <-ctx.Done():
			return nil
		case line, ok := <-lines:
			if !ok {
				return scanner.Err()
			}
			if err := handle(line); err != nil {
				return err
			}
		}
	}
}

func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

func (p *producer) send(r *kgo.Record) error {
	if err := p.awaitTopic(r.Topic); err != nil {
		p.noteResult(r, err)
		return p.flush()
	}
	const recordOverhead = 12
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	if p.pendingBytes+size > p.batchBytes {
		if err := p.flush(); err != nil {
			return err
		}
	}
	p.pendingBytes += size
	// A signal must not abort the records that have been read.
	p.cluster.client.Produce(context.WithoutCancel(p.cluster.ctx), r, p.noteResult)
	if p.isSync {
		return p.flush()
	}
	return nil
}

// awaitTopic waits until a broker is up and has the topic, which it may create for this request.
func (p *producer) awaitTopic(topic string) error {
	if p.hasTopic {
		return nil
	}
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = true
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	_, err := send(p.cluster, "metadata", request, func(r *kmsg.MetadataResponse) error {
		if len(r.Topics) != 1 || r.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code {
			return newException(kerr.LeaderNotAvailable, "the topic "+topic+" does not exist yet")
		}
		return responseError(r.Topics[0].ErrorCode, nil)
	})
	if errors.Is(err, kerr.RequestTimedOut) {
		return newException(kerr.RequestTimedOut, fmt.Sprintf("Topic %s not present in metadata after %d ms.", topic, p.cluster.timeout.Milliseconds()))
	}
	p.hasTopic = err == nil
	return err
}

// noteResult logs the failure of a record, or keeps it for flush with --sync.
func (p *producer) noteResult(r *kgo.Record, err error) {
	if err == nil {
		return
	}
	err = fmt.Errorf("ERROR Error when sending message to topic %s with key: %s, value: %s with error: %s",
		r.Topic, sizeOrNull(r.Key), sizeOrNull(r.Value), withClass(err))
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isSync {
		p.failures = append(p.failures, err)
	} else {
		p.cluster.warnf("%v", err)
	}
}

func sizeOrNull(field []byte) string {
	if field == nil {
		return "null"
	}
	return fmt.Sprintf("%d bytes", len(field))
}

// flush waits for the pending records. An error ends the tool.
func (p *producer) flush() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(p.cluster.ctx), p.deliveryTimeout)
	defer cancel()
	if p.cluster.client.Flush(ctx) != nil {
		return fmt.Errorf("ERROR Expiring %d record(s): %d ms has passed since batch creation",
			p.cluster.client.BufferedProduceRecords(), p.deliveryTimeout.Milliseconds())
	}
	p.pendingBytes = 0
	p.mu.Lock()
	defer p.mu.Unlock()
	err := errors.Join(p.failures...)
	p.failures = nil
	return err
}
