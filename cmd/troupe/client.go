package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// bootstrapVariable is the environment variable for the cluster's address, if --bootstrap is not
// given.
const bootstrapVariable = "TROUPE_BOOTSTRAP"

// clusterAddress has the flags that name the cluster and the user, and connects to the cluster.
type clusterAddress struct {
	bootstrap string // empty: the environment decides
	login     loginFlags
	wait      *brokerWait // nil: a command fails at once if no broker answers
	// patience is how long a command without wait tries again if its first connection is refused.
	patience time.Duration
	problems func() io.Writer

	// settings returns what the flags stand for. A password is asked for only once.
	settings func() (clientSettings, error)
	// configured returns the options for the settings.
	configured func() ([]kgo.Opt, error)
}

func (b *clusterAddress) flag(c *cobra.Command) {
	b.problems = c.ErrOrStderr
	b.settings = sync.OnceValues(func() (clientSettings, error) { return b.login.settings(c, b.bootstrap) })
	b.configured = sync.OnceValues(func() ([]kgo.Opt, error) {
		s, err := b.settings()
		if err != nil {
			return nil, err
		}
		return b.login.options(s)
	})
	c.Flags().StringVarP(&b.bootstrap, "bootstrap", "b", "",
		"`HOST:PORT` of one or more brokers, separated by commas, or a client.properties file; defaults to $"+bootstrapVariable+
			" and ./client.properties, or localhost:9092")
	b.login.flags(c)
}

// clientFlags are the flags of a command that connects to a cluster and prints a result.
type clientFlags struct {
	clusterAddress
	printer
}

// attach adds the flags to a command, and returns it.
func (f *clientFlags) attach(c *cobra.Command) *cobra.Command {
	f.clusterAddress.flag(c)
	f.printer.flag(c)
	return c
}

// waitForBrokers makes the command wait for brokers, and adds the flag for the longest wait.
func (b *clusterAddress) waitForBrokers(c *cobra.Command, fetches bool) {
	b.wait = &brokerWait{consumer: fetches}
	c.Flags().Var(when.Flag(&b.wait.limit, deliveryTimeout), "timeout",
		"give up when no broker has answered for this long; 0 waits forever")
}

// metadataAgeMin is the least age at which the client fetches new metadata.
const metadataAgeMin = 50 * time.Millisecond

// newClient returns a client of the cluster that has no connection yet.
func (b *clusterAddress) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	configured, err := b.configured()
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.ClientID("troupe"),
		kgo.DialTimeout(5 * time.Second),
		kgo.RetryTimeout(20 * time.Second),
		// With the default age a command would show a cluster as it was five seconds ago.
		kgo.MetadataMinAge(metadataAgeMin),
		bounded.BatchLimit(),
	}, ssl.KafkaOptions(configured, options))...)
	if err != nil {
		return nil, usageError{err}
	}
	return client, nil
}

// dial connects a client to the cluster and waits until a broker answers.
func (b *clusterAddress) dial(ctx context.Context, options ...kgo.Opt) (*kgo.Client, error) {
	if b.wait != nil {
		options = append(b.wait.options(), options...)
	}
	// The ping finds wrong settings. After it, a closed connection is an outage.
	client, err := b.newClient(slices.Concat(b.withoutBadSeeds(ctx), options, []kgo.Opt{kgo.AlwaysRetryEOF()})...)
	if err != nil {
		return nil, err
	}
	if err := b.ping(ctx, client); err != nil {
		client.Close()
		if errors.Is(err, level.ErrTooOld) {
			return nil, fmt.Errorf("%s: %w", seedsOf(client), err)
		}
		if remedy, _ := refusalRemedy(client, err); remedy != "" {
			return nil, fmt.Errorf("%s: %s (%w)", seedsOf(client), remedy, err)
		}
		return nil, fmt.Errorf("no broker answers at %s: start one with 'troupe server', or name another with --bootstrap (%w)", seedsOf(client), err)
	}
	return client, nil
}

// seedsOf returns the addresses with which a client begins.
func seedsOf(client *kgo.Client) string {
	all, _ := client.OptValue(kgo.SeedBrokers).([]string)
	return strings.Join(all, ",")
}

// ping waits until a broker answers: for 10 seconds, or until ctx ends if the command waits for
// brokers.
func (b *clusterAddress) ping(ctx context.Context, client *kgo.Client) error {
	if b.wait == nil {
		notify := func(cause error) {
			printEscaped(b.problems(), "waiting up to %s for the cluster: %v\n", text.Duration(b.patience), cause)
		}
		return fault.Redial(ctx, b.patience, notify, func() error {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			return sdk.Ping(ctx, client)
		})
	}
	b.wait.begin()
	for {
		err := sdk.Ping(ctx, client)
		if err == nil {
			b.wait.arrived(false)
			return nil
		}
		if _, certain := refusalRemedy(client, err); certain || errors.Is(err, level.ErrTooOld) {
			return err
		}
		b.wait.failed(err.Error() + " (start one with 'troupe server', or name another with --bootstrap)")
		if !delay.For(ctx, retryPause) {
			return err
		}
	}
}

// retryPause is the delay between two attempts to reach a broker.
const retryPause = 250 * time.Millisecond

// withClient calls do with a client of the cluster.
func (b *clusterAddress) withClient(ctx context.Context, do func(*kgo.Client) error) error {
	var advertised fault.Advertised
	client, err := b.dial(ctx, kgo.WithHooks(&advertised))
	if err != nil {
		return err
	}
	defer client.Close()
	return advertised.Explain(do(client))
}

// connectSDK returns a client of the SDK for brokers that have answered.
func (b *clusterAddress) connectSDK(ctx context.Context, address string, options ...kgo.Opt) (*sdk.Client, error) {
	configured, err := b.configured()
	if err != nil {
		return nil, err
	}
	return sdk.Connect(ctx, address, append(ssl.KafkaOptions(configured, options), kgo.ClientID("troupe"))...)
}

// withAdmin calls do with an admin client of the cluster.
func (b *clusterAddress) withAdmin(ctx context.Context, do func(*kadm.Client) error) error {
	return b.withClient(ctx, func(client *kgo.Client) error { return do(kadm.NewClient(client)) })
}

// withOperator calls do with a client of package admin, and adds the remedy to its error.
func (b *clusterAddress) withOperator(ctx context.Context, do func(*admin.Client) error) error {
	return b.withClient(ctx, func(client *kgo.Client) error { return withRemedy(do(admin.NewClient(client))) })
}

// connected returns the RunE of a command that checks nothing before it connects. with is
// withClient, withAdmin or withOperator.
func connected[C any](with func(context.Context, func(C) error) error,
	run func(c *cobra.Command, client C, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		return with(c.Context(), func(client C) error { return run(c, client, args) })
	}
}
