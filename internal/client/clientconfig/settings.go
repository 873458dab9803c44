package clientconfig

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// settings are the properties of a file.
type settings map[string]string

// converter returns the options for the value of a property.
type converter func(value string) ([]kgo.Opt, error)

// converters has the properties that stand for themselves.
var converters = map[string]converter{
	"client.id":   text(kgo.ClientID),
	"client.rack": text(kgo.Rack),

	"connections.max.idle.ms":            duration(kgo.ConnIdleTimeout),
	"metadata.max.age.ms":                duration(kgo.MetadataMaxAge),
	"socket.connection.setup.timeout.ms": duration(kgo.DialTimeout),
	"retry.backoff.ms": duration(func(d time.Duration) kgo.Opt {
		return kgo.RetryBackoffFn(func(int) time.Duration { return d })
	}),

	"acks": choice(map[string][]kgo.Opt{
		"all": nil, "-1": nil,
		"1": {kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()},
		"0": {kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()},
	}),
	"enable.idempotence": choice(map[string][]kgo.Opt{"true": nil, "false": {kgo.DisableIdempotentWrite()}}),
	"compression.type": choice(map[string][]kgo.Opt{
		"none":   {kgo.ProducerBatchCompression(kgo.NoCompression())},
		"gzip":   {kgo.ProducerBatchCompression(kgo.GzipCompression())},
		"snappy": {kgo.ProducerBatchCompression(kgo.SnappyCompression())},
		"lz4":    {kgo.ProducerBatchCompression(kgo.Lz4Compression())},
		"zstd":   {kgo.ProducerBatchCompression(kgo.ZstdCompression())},
	}),
	"linger.ms":              duration(kgo.ProducerLinger),
	"delivery.timeout.ms":    duration(deliveryTimeout),
	"request.timeout.ms":     duration(kgo.ProduceRequestTimeout),
	"transaction.timeout.ms": duration(kgo.TransactionTimeout),
	"buffer.memory":          number(func(n int32) kgo.Opt { return kgo.MaxBufferedBytes(int(n)) }),
	"max.request.size":       number(kgo.ProducerBatchMaxBytes),

	"auto.offset.reset": choice(map[string][]kgo.Opt{
		"earliest": {kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())},
		"latest":   {kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())},
		"none":     {kgo.ConsumeResetOffset(kgo.NoResetOffset())},
	}),
	"isolation.level": choice(map[string][]kgo.Opt{
		"read_committed":   {kgo.FetchIsolationLevel(kgo.ReadCommitted())},
		"read_uncommitted": {kgo.FetchIsolationLevel(kgo.ReadUncommitted())},
	}),
	"fetch.min.bytes":           number(kgo.FetchMinBytes),
	"fetch.max.bytes":           number(kgo.FetchMaxBytes),
	"max.partition.fetch.bytes": number(kgo.FetchMaxPartitionBytes),
	"fetch.max.wait.ms":         duration(kgo.FetchMaxWait),
	"session.timeout.ms":        duration(kgo.SessionTimeout),
	"heartbeat.interval.ms":     duration(kgo.HeartbeatInterval),
	"max.poll.interval.ms":      duration(kgo.RebalanceTimeout),
	"group.instance.id":         text(kgo.InstanceID),
	"group.protocol":            choice(map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer())}}),
}

// options converts the settings.
func (s settings) options(b *Bounds) (all []kgo.Opt, err error) {
	for name, value := range s {
		convert, ok := converters[name]
		if !ok {
			continue
		}
		options, err := convert(value)
		if err != nil {
			return nil, fmt.Errorf("%s=%s: %w", name, value, err)
		}
		all = append(all, options...)
	}
	addresses, err := s.seeds()
	if err != nil {
		return nil, err
	}
	security, err := s.security(b)
	return append(append(all, addresses), security...), err
}

func text[O kgo.Opt](option func(string) O) converter {
	return func(value string) ([]kgo.Opt, error) { return []kgo.Opt{option(value)}, nil }
}

func duration[O kgo.Opt](option func(time.Duration) O) converter {
	return func(value string) ([]kgo.Opt, error) {
		n, err := strconv.ParseFloat(value, 64) // librdkafka's linger.ms has fractions
		if err != nil || !(n >= 0 && n <= math.MaxInt32) {
			return nil, errors.New("write a number of milliseconds")
		}
		return []kgo.Opt{option(time.Duration(n * float64(time.Millisecond)))}, nil
	}
}

func number[O kgo.Opt](option func(int32) O) converter {
	return func(value string) ([]kgo.Opt, error) {
		n, err := strconv.ParseInt(value, 10, 32)
		if err != nil || n < 0 {
			return nil, errors.New("write a number up to 2147483647")
		}
		return []kgo.Opt{option(int32(n))}, nil
	}
}

func choice(values map[string][]kgo.Opt) converter {
	return func(value string) ([]kgo.Opt, error) {
		options, ok := values[strings.ToLower(value)]
		if !ok {
			return nil, fmt.Errorf("write %s", list(values))
		}
		return options, nil
	}
}

// DeliveryOption is the option for delivery.timeout.ms. An sdk.Client keeps the time itself. For
// franz-go alone it limits the attempts, because franz-go's own timeout counts from the record's
// Time, so that old records would fail at once.
type DeliveryOption struct {
	kgo.Opt
	Limit time.Duration
}

func deliveryTimeout(limit time.Duration) kgo.Opt {
	const longestPause = 5 * time.Second // the first five attempts take as long as one of the others
	return DeliveryOption{kgo.RecordRetries(5 + int(limit/longestPause)), limit}
}
