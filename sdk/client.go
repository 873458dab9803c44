package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/client/refusal"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// Client is a connection to a cluster. Topics, groups, tables and transactions share its settings.
// All of its methods can be called from several goroutines.
type Client struct {
	options  []kgo.Opt
	producer *kgo.Client
	address  string
	log      kgo.Logger
	metrics  *metrics
	// observed follows options in the clients that add to refusals.
	observed []kgo.Opt
	refusals refusal.Log

	config        config
	sender        *sender
	unseen        unseenErrors
	transactional *txnPool
	running       activity

	// closed ends when Shutdown begins to close connections.
	closed     context.Context
	markClosed context.CancelFunc
	closing    atomic.Bool
	// shutDown is closed when closeErr is set.
	shutDown chan struct{}
	closeErr error
}

// Connect returns a client of the cluster at address: HOST:PORT of one or more brokers, separated
// by commas, or the path of a client.properties file. With an empty address, the environment
// decides: see Options. Further options are franz-go options, such as kgo.Dialer. With
// kgo.TransactionalID, Transact uses that ID for one transaction at a time, and fences an earlier
// client with it.
//
// If no broker answers, Connect tries again until the deadline of ctx. Without a deadline it tries
// each broker once, for about 10 seconds. Like Ping, it refuses a Troupe that is too old.
//
// Connect refuses options that would break a guarantee: kgo.ManualFlushing,
// kgo.DefaultProduceTopicAlways, kgo.KeepControlRecords, options that consume (kgo.ConsumeTopics,
// ConsumePartitions, ConsumeRegex, ConsumerGroup, ShareGroup), several requests in flight without
// idempotence, and a linger beyond the delivery timeout.
func Connect(ctx context.Context, address string, options ...kgo.Opt) (*Client, error) {
	configured, err := Options(address)
	if err != nil {
		return nil, err
	}
	c := &Client{metrics: newMetrics(), shutDown: make(chan struct{})}
	c.closed, c.markClosed = context.WithCancel(context.Background())
	c.config, c.options, err = configure(slices.Concat(defaults(), []kgo.Opt{kgo.WithHooks(c.metrics)}, ssl.KafkaOptions(configured, options)))
	if err == nil {
		err = c.observeRefusals()
	}
	if err == nil {
		c.sender, err = newSender(c)
	}
	if err != nil {
		return nil, fmt.Errorf("the client's options are not valid: %w", err)
	}
	c.producer = c.sender.clients[0].client
	c.log, _ = c.producer.OptValue(kgo.WithLogger).(kgo.Logger)
	seeds, _ := c.producer.OptValue(kgo.SeedBrokers).([]string)
	c.address = strings.Join(seeds, ",")
	c.transactional = newTxnPool(c, c.config.transactionalID)
	if err := c.ping(ctx, len(seeds)); err != nil {
		c.producer.Close()
		return nil, err
	}
	return c, nil
}

// Limits of a connection attempt.
const (
	pingTimeout = 11 * time.Second // for each broker; franz-go turns to the next one after 10
	pingPause   = 250 * time.Millisecond
)

// Ping checks the connection of a franz-go client that was made with the result of Options. A SCRAM
// password with special characters, such as a no-break space, has two forms. Ping tries both.
//
// It refuses a Troupe whose feature level is below that of the previous release.
func Ping(ctx context.Context, client *kgo.Client) error {
	err := client.Ping(ctx)
	if errors.Is(err, kerr.SaslAuthenticationFailed) && clientconfig.HasTwoPasswords(client) {
		err = client.Ping(ctx)
	}
	if err != nil {
		return err
	}
	return level.Require(ctx, client)
}

// ping waits for the first answer of a broker.
func (c *Client) ping(ctx context.Context, brokers int) error {
	var refusal, last error // the last attempt ends with the context, and hides them
	for {
		try, cancel := context.WithTimeout(ctx, time.Duration(brokers)*pingTimeout)
		answer := make(chan error, 1)
		go func() { answer <- Ping(try, c.producer) }() // a handshake of franz-go outlasts its context
		var err error
		select {
		case err = <-answer:
		case <-try.Done():
			err = try.Err()
		}
		cancel()
		if err == nil || errors.Is(err, level.ErrTooOld) {
			return err
		}
		if _, isClosed := errors.AsType[*kgo.ErrFirstReadEOF](err); isClosed {
			err = fmt.Errorf("%w; if it runs, is TLS or SASL missing or misconfigured?", err)
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if fault.LoginRefused(err) {
			refusal = fmt.Errorf("the login at %s fails: check the client's properties for TLS and SASL (%w)", c.address, err)
		}
		if _, limited := ctx.Deadline(); !limited || ctx.Err() != nil {
			if refusal != nil {
				return refusal
			}
			if ctx.Err() != nil && !errors.Is(last, ctx.Err()) {
				last = fmt.Errorf("%w; %w", last, ctx.Err())
			}
			return fmt.Errorf("no broker answers at %s: start one there, or set TROUPE_BOOTSTRAP to the cluster's address (%w)", c.address, last)
		}
		delay.For(ctx, pingPause)
	}
}

// Kafka returns the client of franz-go that produces records, for everything that this package has
// no function for, such as kadm.NewClient(client.Kafka()).
func (c *Client) Kafka() *kgo.Client { return c.producer }

// Close is Shutdown with a limit of about delivery.timeout.ms, by default 2 minutes.
func (c *Client) Close() error {
	limit := c.config.deliveryTimeout
	if limit == noDeliveryTimeout {
		limit = defaultDeliveryTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit+2*limit/windowsPerTimeout)
	defer cancel()
	return c.Shutdown(ctx)
}

// Shutdown waits until all transactions have ended and all records are written, or ctx ends. Then
// it closes the connections. It returns an error if it could not wait, or if a record of
// ProduceAsync failed and its error was not asked for. Further calls return the same.
//
// After Shutdown or Close, other calls of the client fail with kgo.ErrClientClosed.
func (c *Client) Shutdown(ctx context.Context) error {
	if c.closing.Swap(true) {
		select {
		case <-c.shutDown:
		case <-ctx.Done():
		}
		select {
		case <-c.shutDown:
			return c.closeErr
		default:
			return fmt.Errorf("another call still closes the client (%w)", ctx.Err())
		}
	}
	err := errors.Join(c.running.stop(ctx), c.sender.flush(ctx))
	c.transactional.awaitAborts(ctx)
	c.markClosed()
	c.transactional.close()
	c.sender.close()
	c.closeErr = errors.Join(err, c.unseen.err())
	close(c.shutDown)
	return c.closeErr
}
