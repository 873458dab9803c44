package sdk

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// Defaults of producers.
const (
	defaultDeliveryTimeout = 2 * time.Minute
	defaultLinger          = 500 * time.Microsecond // callers wait for their records
	// partitionsAge is how long a producer that writes relies on the partitions that it knows.
	partitionsAge = 10 * time.Second
)

// defaults returns the settings that differ from those of franz-go.
func defaults() []kgo.Opt {
	return []kgo.Opt{
		kgo.WithLogger(logger{}),
		kgo.MetadataMinAge(100 * time.Millisecond), // a topic that was just created is found soon
		kgo.UnknownTopicRetries(20),
		// Connect's ping finds wrong settings. After it, a closed connection is an outage.
		kgo.AlwaysRetryEOF(),
		kgo.WithHooks(dialPause{}),
		kgo.ProducerLinger(defaultLinger),
		kgo.MaxBufferedBytes(int(shares.ProduceBuffer.Of(memory.Limit()))),
		bounded.BatchLimit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		// A partition that is assigned during a fetch has to wait for its end: by default 5 seconds.
		kgo.FetchMaxWait(500 * time.Millisecond),
	}
}

// dialPause delays the error of a connection that has failed. franz-go repeats the requests for a
// producer ID and for a transaction's partitions without a pause while a broker is down.
type dialPause struct{}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (dialPause) OnBrokerConnect(_ kgo.BrokerMetadata, took time.Duration, _ net.Conn, err error) {
	if err != nil {
		time.Sleep(100*time.Millisecond - took)
	}
}

// noDeliveryTimeout stands for delivery.timeout.ms=0, which is no limit in librdkafka.
const noDeliveryTimeout = math.MaxInt32 * time.Millisecond

// config has the settings that a Client applies itself.
type config struct {
	deliveryTimeout    time.Duration
	transactionTimeout time.Duration
	linger             time.Duration
	// buffer is how much may wait for the brokers.
	buffer volume
	// transactionalID is empty unless the user has chosen one.
	transactionalID string
	idempotent      bool
}

// configure separates the settings of a Client from the options for its clients of franz-go. It
// refuses options that would break a guarantee.
func configure(given []kgo.Opt) (config, []kgo.Opt, error) {
	if err := kgo.ValidateOpts(given...); err != nil {
		return config{}, nil, err
	}
	probe, err := newProbe(given)
	if err != nil {
		return config{}, nil, err
	}
	defer probe.Close()
	if err := refuseOptions(probe); err != nil {
		return config{}, nil, err
	}
	c := config{
		deliveryTimeout:    defaultDeliveryTimeout,
		transactionTimeout: probe.OptValue(kgo.TransactionTimeout).(time.Duration),
		linger:             probe.OptValue(kgo.ProducerLinger).(time.Duration),
		buffer:             volume{probe.OptValue(kgo.MaxBufferedRecords).(int64), probe.OptValue(kgo.MaxBufferedBytes).(int64)},
		idempotent:         probe.OptValue(kgo.DisableIdempotentWrite) == false,
	}
	if c.buffer.bytes == 0 {
		c.buffer.bytes = math.MaxInt64
	}
	switch id := probe.OptValue(kgo.TransactionalID).(type) {
	case string:
		c.transactionalID = id
	case *string:
		c.transactionalID = *id
	}
	var options []kgo.Opt
	for _, option := range given {
		if d, ok := option.(clientconfig.DeliveryOption); ok {
			c.deliveryTimeout = d.Limit
		} else if !isTransactionalID(option) {
			options = append(options, option)
		}
	}
	if limit := probe.OptValue(kgo.RecordDeliveryTimeout).(time.Duration); limit > 0 {
		c.deliveryTimeout = limit
	}
	if c.deliveryTimeout == 0 {
		c.deliveryTimeout = noDeliveryTimeout
	}
	if c.linger >= c.deliveryTimeout {
		return config{}, nil, fmt.Errorf("with linger.ms of %v, records would wait beyond delivery.timeout.ms of %v", c.linger, c.deliveryTimeout)
	}
	choosing := partitioner.Over(probe.OptValue(kgo.RecordPartitioner).(kgo.Partitioner))
	return c, append(options, kgo.RecordDeliveryTimeout(0), kgo.RecordPartitioner(choosing)), nil
}

// newProbe returns a client from which the options for producing and consuming can be read. It
// connects to nobody and calls no hooks.
func newProbe(given []kgo.Opt) (*kgo.Client, error) {
	options := slices.DeleteFunc(slices.Clone(given), func(option kgo.Opt) bool {
		switch option.(type) {
		case kgo.ProducerOpt, kgo.ConsumerOpt, kgo.GroupOpt:
			return false
		}
		return true
	})
	return kgo.NewClient(append(options, kgo.DisableClientMetrics(), kgo.BrokerMaxWriteBytes(1<<30), kgo.BrokerMaxReadBytes(1<<30),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }))...)
}

// isTransactionalID reports whether an option is kgo.TransactionalID, which no other option undoes.
func isTransactionalID(option kgo.Opt) bool {
	return kgo.ValidateOpts(option) == nil && kgo.ValidateOpts(option, kgo.AllowIdempotentProduceCancellation()) != nil
}

// refuseOptions returns an error for an option of Connect that would break a guarantee.
func refuseOptions(probe *kgo.Client) error {
	const consumes = "would apply to every group and table, and take records that nobody handles: use Topic.Group"
	for _, refused := range []struct {
		option       any
		name, reason string
	}{
		{kgo.ManualFlushing, "ManualFlushing", "would keep Produce waiting: use ProduceBatch to write records together"},
		{kgo.DefaultProduceTopicAlways, "DefaultProduceTopicAlways", "would write the records of all topics to one"},
		{kgo.KeepControlRecords, "KeepControlRecords", "would pass the markers of transactions to handlers"},
		{kgo.ConsumerGroup, "ConsumerGroup", consumes},
		{kgo.ShareGroup, "ShareGroup", consumes},
		{kgo.ConsumeTopics, "ConsumeTopics", consumes},
		{kgo.ConsumePartitions, "ConsumePartitions", consumes},
		{kgo.ConsumeRegex, "ConsumeRegex", consumes},
	} {
		if value := reflect.ValueOf(probe.OptValue(refused.option)); value.IsValid() && !value.IsZero() {
			return fmt.Errorf("kgo.%s %s", refused.name, refused.reason)
		}
	}
	if probe.OptValue(kgo.MaxProduceRequestsInflightPerBroker) != 1 {
		return errors.New("kgo.MaxProduceRequestsInflightPerBroker above 1 would change the order of a key's records after a retry")
	}
	return nil
}

// observeRefusals sets the options with which producers learn why a broker refuses records.
func (c *Client) observeRefusals() error {
	// Options can be read from a client only. This one connects to nobody.
	probe, err := kgo.NewClient(append(slices.Clip(c.options), kgo.DisableClientMetrics(), kgo.WithLogger(nil))...)
	if err != nil {
		return err
	}
	defer probe.Close()
	c.observed = c.refusals.Options(probe)
	return nil
}

// newProducer returns a client of franz-go for producing. Its pauses are short, so that it notices
// the end of an outage within the delivery timeout.
func (c *Client) newProducer(further ...kgo.Opt) (*kgo.Client, error) {
	own := []kgo.Opt{kgo.RetryBackoffFn(requestBackoff.After)}
	if !slices.ContainsFunc(c.options, forbidsTopicCreation) {
		own = append(own, kgo.AllowAutoTopicCreation())
	}
	return kgo.NewClient(slices.Concat(own, c.options, c.observed, further)...)
}

// requestBackoff is the pause after failed requests.
var requestBackoff = delay.Backoff{Min: 100 * time.Millisecond, Max: time.Second}

// bound returns a context that also ends after the delivery timeout, and when the client closes.
func (c *Client) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(c.config.deliveryTimeout, func() { cancel(timeoutError{c.config.deliveryTimeout}) })
	stop := context.AfterFunc(c.closed, func() { cancel(kgo.ErrClientClosed) })
	return ctx, func() {
		timer.Stop()
		stop()
		cancel(nil)
	}
}
