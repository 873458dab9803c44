// Package program makes a binary of one's own connectors. It has the commands "run" and "worker" of
// "troupe connect", and links none of the built-in connectors unless it is given them.
package program

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/apps/connect/worker/cli"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/format/switches"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Main runs the command line with these connectors, and ends the process. The exit code is 1 after
// a failure, and 2 for a wrong command line. TLS and the login at the brokers come from a
// client.properties file, which --bootstrap can name. Records are traced if the program has called
// otel.SetTracerProvider.
func Main(connectors ...*connect.Connector) {
	memory.SetLimit(memory.Limit())
	p := cli.Program{Name: filepath.Base(os.Args[0]), Version: version, Connectors: func() []*connect.Connector { return connectors },
		Brokers: brokers, Traces: func(*cobra.Command) cli.StartTraces { return globalTraces }, StopOnSignal: stopOnSignal}
	hasBegun := false
	root := &cobra.Command{Use: p.Name, Short: "Connectors for Kafka", SilenceErrors: true, SilenceUsage: true,
		PersistentPreRun: func(*cobra.Command, []string) { hasBegun = true }}
	root.AddCommand(cli.Run(p), cli.Worker(p))
	switches.ListPlainly(root)
	c, err := root.ExecuteContextC(context.Background())
	if err == nil {
		os.Exit(0)
	}
	fmt.Fprintf(os.Stderr, "%s: %s\n", p.Name, strings.ReplaceAll(text.EscapeExcept(err.Error(), "\n\t"), "\n", "\n  "))
	if _, isUsage := errors.AsType[cli.UsageError](err); isUsage || !hasBegun {
		fmt.Fprintf(os.Stderr, "See '%s --help'.\n", c.CommandPath())
		os.Exit(2)
	}
	os.Exit(1)
}

// exportingProvider is implemented by the provider of OpenTelemetry's SDK.
type exportingProvider interface {
	trace.TracerProvider
	ForceFlush(context.Context) error
}

// globalTraces returns OpenTelemetry's global provider, unless that is the one that does nothing.
func globalTraces(log *slog.Logger) (trace.TracerProvider, func(), error) {
	provider, isSet := otel.GetTracerProvider().(exportingProvider)
	if !isSet {
		return nil, func() {}, nil
	}
	return provider, func() {
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		if err := provider.ForceFlush(ctx); err != nil {
			log.Warn("the last traces could not be sent", "err", err)
		}
	}, nil
}

func version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Version
	}
	return ""
}

// stopOnSignal lets a later signal end the process at once. One within half a second counts as the
// same, since timeout(1) signals a process and then its group.
func stopOnSignal(c *cobra.Command) context.Context {
	ctx, restore := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(500*time.Millisecond, restore) })
	return ctx
}

func brokers(c *cobra.Command, patience time.Duration) cli.Dial {
	address := c.Flags().StringP("bootstrap", "b", "", "`HOST:PORT` of one or more brokers, separated by commas, "+
		"or a client.properties file; if it is not given, $TROUPE_BOOTSTRAP and ./client.properties, or localhost:9092")
	c.Flags().Var(when.Flag(&patience, patience), "timeout",
		"how long to wait for a broker at the start; 0 waits for ever")
	return func(ctx context.Context, properties map[string]string) (*sdk.Client, error) {
		if *address != "" {
			properties = maps.Clone(properties)
			delete(properties, "bootstrap.servers")
		}
		options, err := sdk.OptionsWith(*address, properties)
		if err != nil {
			return nil, err
		}
		return dial(ctx, ssl.KafkaOptions(options, nil), patience)
	}
}

func dial(ctx context.Context, options []kgo.Opt, patience time.Duration) (*sdk.Client, error) {
	probe, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	defer probe.Close()
	seeds, _ := probe.OptValue(kgo.SeedBrokers).([]string)
	address := strings.Join(seeds, ",")
	if err := awaitBroker(ctx, probe, patience); err != nil {
		return nil, fmt.Errorf("the brokers at %s cannot be used: %w", address, err)
	}
	return sdk.Connect(ctx, address, options...)
}

// awaitBroker logs now and then why it still waits. It does not repeat a login that is refused.
func awaitBroker(ctx context.Context, probe *kgo.Client, patience time.Duration) error {
	const pause, logInterval = 250 * time.Millisecond, 10 * time.Second
	if patience > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	var logged time.Time
	for {
		err := sdk.Ping(ctx, probe)
		if err == nil || errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, level.ErrTooOld) {
			return err
		}
		if time.Since(logged) >= logInterval {
			slog.Warn("waiting for the brokers", "err", err)
			logged = time.Now()
		}
		if !delay.For(ctx, pause) {
			return err
		}
	}
}
