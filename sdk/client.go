package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/sdk/ssl"
)

// Client is a connection to a cluster. Topics, groups, tables and transactions share its settings.
// All of its methods can be called from several goroutines.
type Client struct {
	options  []kgo.Opt
	producer *kgo.Client
	address  string
	log      kgo.Logger
	metrics  *metrics

	// transactional has the producers for transactions. It has nil for one that does not exist yet.
	transactional chan *kgo.Client
	// closed ends when Close begins to close connections.
	closed     context.Context
	markClosed context.CancelFunc

	mu       sync.Mutex
	unseen   int   // failed records of ProduceAsync whose error no caller has seen
	firstErr error // the error of the first record of ProduceAsync that failed
}

// Connect returns a client of the cluster at address: HOST:PORT of one or more brokers, separated
// by commas, or the path of a client.properties file. With an empty address, the environment
// decides: see Options. Further options are those of franz-go, such as kgo.Dialer.
//
// If no broker answers, Connect tries again until the deadline of ctx. Without a deadline it fails
// at once.
func Connect(ctx context.Context, address string, options ...kgo.Opt) (*Client, error) {
	configured, err := Options(address)
	if err != nil {
		return nil, err
	}
	c := &Client{metrics: newMetrics()}
	c.closed, c.markClosed = context.WithCancel(context.Background())
	c.options = slices.Concat(defaults(), []kgo.Opt{kgo.WithHooks(c.metrics)}, ssl.KafkaOptions(configured, options))
	c.producer, err = kgo.NewClient(slices.Concat(c.options, []kgo.Opt{kgo.AllowAutoTopicCreation()})...)
	if err != nil {
		return nil, fmt.Errorf("the client's options are not valid: %w", err)
	}
	c.log, _ = c.producer.OptValue(kgo.WithLogger).(kgo.Logger)
	seeds, _ := c.producer.OptValue(kgo.SeedBrokers).([]string)
	c.address = strings.Join(seeds, ",")
	c.transactional = make(chan *kgo.Client, transactionsMax)
	for range transactionsMax {
		c.transactional <- nil
	}
	if err := c.ping(ctx); err != nil {
		c.producer.Close()
		return nil, err
	}
	return c, nil
}

// Limits of a connection attempt.
const (
	pingTimeout = 10 * time.Second
	pingPause   = 250 * time.Millisecond
)

// Ping is the method Ping of a client with the result of Options. A SCRAM password with special
// characters, such as a no-break space, has two forms. Ping tries both.
func Ping(ctx context.Context, client *kgo.Client) error {
	err := client.Ping(ctx)
	if mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism); len(mechanisms) > 0 {
		if _, two := mechanisms[0].(*twoForms); two && errors.Is(err, kerr.SaslAuthenticationFailed) {
			return client.Ping(ctx)
		}
	}
	return err
}

// ping waits for the first answer of a broker.
func (c *Client) ping(ctx context.Context) error {
	var refusal error // the last attempt ends with the context, and hides it
	for {
		try, cancel := context.WithTimeout(ctx, pingTimeout)
		err := Ping(try, c.producer)
		cancel()
		if err == nil {
			return nil
		}
		if isRefusal(err) {
			refusal = fmt.Errorf("the login at %s fails: check the client's properties for TLS and SASL (%w)", c.address, err)
		}
		if _, limited := ctx.Deadline(); !limited || ctx.Err() != nil {
			if refusal != nil {
				return refusal
			}
			return fmt.Errorf("no broker answers at %s: start one there, or set TROUPE_BOOTSTRAP to the cluster's address (%w)", c.address, err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pingPause):
		}
	}
}

// defaults returns the settings that differ from those of franz-go.
func defaults() []kgo.Opt {
	return []kgo.Opt{
		kgo.WithLogger(logger{}),
		kgo.MetadataMinAge(100 * time.Millisecond), // a topic that was just created is found soon
		kgo.UnknownTopicRetries(20),
		kgo.ProducerLinger(500 * time.Microsecond), // callers wait for their records
		kgo.MaxBufferedBytes(64 << 20),
		deliveryTimeout(2 * time.Minute),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		// A partition that is assigned during a fetch has to wait for its end: by default 5 seconds.
		kgo.FetchMaxWait(500 * time.Millisecond),
	}
}

// deliveryTimeout limits the attempts to write a record to about this time. franz-go's own option
// counts from the record's Time, so old records would fail at once.
func deliveryTimeout(limit time.Duration) kgo.Opt {
	const longestPause = 5 * time.Second // the first five attempts take as long as one of the others
	return kgo.RecordRetries(5 + int(limit/longestPause))
}

// Kafka returns the client of franz-go that produces records, for everything that this package has
// no function for, such as kadm.NewClient(client.Kafka()).
func (c *Client) Kafka() *kgo.Client { return c.producer }

// Close waits until all records are written and all transactions have ended, and closes the
// connections. It returns an error if a record of ProduceAsync failed and its error was not asked
// for.
func (c *Client) Close() error {
	err := c.producer.Flush(context.Background())
	c.markClosed()
	c.producer.Close()
	for range transactionsMax {
		if producer := <-c.transactional; producer != nil {
			producer.Close()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unseen > 0 {
		err = errors.Join(err, fmt.Errorf("%d records were not written, the first because: %w", c.unseen, c.firstErr))
	}
	return err
}

// addUnseen counts failed records whose error no caller has seen.
func (c *Client) addUnseen(n int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unseen += n
	if c.firstErr == nil {
		c.firstErr = err
	}
}
