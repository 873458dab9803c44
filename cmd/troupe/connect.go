package main

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/apps/connect/worker/cli"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect/builtin"
	"github.com/troupe-broker/troupe/transport/http"
)

func newConnect() *cobra.Command {
	p := cli.Program{Name: "troupe connect", Version: node.Version, Connectors: builtin.Connectors, Brokers: connectBrokers, Traces: connectTraces,
		StopOnSignal: func(c *cobra.Command) context.Context { return stopOnSignal(c.Context(), c.ErrOrStderr(), nil) }}
	c := commandGroup("connect", "Run and manage connectors for databases, Iceberg, object stores, files and HTTP",
		`  troupe connect run orders.yaml
  troupe connect worker
  troupe connect create orders.yaml
  troupe connect status orders`,
		withUsageErrors(cli.Run(p)), withUsageErrors(cli.Worker(p)),
		newConnectList(), newConnectStatus(), newConnectCreate(), newConnectValidate(), newConnectRestart(), newConnectDelete(),
		newConnectState("pause", "paused", "Pause connectors; their tasks close their connections", (*client.Client).Pause),
		newConnectState("resume", "resumed", "Resume paused or stopped connectors", (*client.Client).Resume),
		newConnectState("stop", "stopped", "Stop connectors, so that their offsets can be changed", (*client.Client).Stop),
		newConnectSet(), newConnectOffsets(), newConnectTakeover(), newConnectPlugins())
	c.Long = c.Short + ".\n\nStart with docs/connect/connectors.md. " +
		"To query a topic with SQL, see docs/connect/iceberg.md."
	return c
}

// withUsageErrors gives those of package cli the exit code of this program's own.
func withUsageErrors(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		err := run(c, args)
		if _, isUsage := errors.AsType[cli.UsageError](err); isUsage {
			return usageError{err}
		}
		return err
	}
	return c
}

// connectTraces is the function Traces of a cli.Program.
func connectTraces(c *cobra.Command) cli.StartTraces {
	o := http.TraceOptions{Service: "troupe-connect", Env: os.Getenv}
	c.Flags().StringVar(&o.Endpoint, "otel-endpoint", "", "the `URL` of an OpenTelemetry collector for traces; otherwise $OTEL_EXPORTER_OTLP_ENDPOINT")
	c.Flags().Float64Var(&o.Ratio, "otel-sample-ratio", 0.01, "the `fraction` of records that start a trace, from 0 to 1")
	return func(log *slog.Logger) (trace.TracerProvider, func(), error) {
		if !(o.Ratio >= 0 && o.Ratio <= 1) {
			return nil, nil, usagef("--otel-sample-ratio %v: write a number from 0 to 1", o.Ratio)
		}
		o.RatioGiven = c.Flags().Changed("otel-sample-ratio")
		o.Version = node.Version()
		o.Log = log
		traces, err := http.NewTraces(o)
		if traces == nil {
			return nil, func() {}, err
		}
		return traces.Provider(), func() { traces.Close(log) }, nil
	}
}

// connectBrokers is the function Brokers of a cli.Program.
func connectBrokers(c *cobra.Command, patience time.Duration) cli.Dial {
	b := &clusterAddress{wait: &brokerWait{}}
	b.flag(c)
	c.Flags().Var(when.Flag(&b.wait.limit, patience), "timeout",
		"how long to wait for a broker at the start; 0 waits forever")
	return func(ctx context.Context, properties map[string]string) (*sdk.Client, error) {
		s, err := b.settings()
		if err != nil {
			return nil, err
		}
		configured, err := b.login.options(s.over(properties))
		if err != nil {
			return nil, err
		}
		b.configured = func() ([]kgo.Opt, error) { return configured, nil }
		b.wait.out = c.ErrOrStderr()
		var seeds string
		err = b.wait.during(ctx, func(ctx context.Context) error {
			return b.withClient(ctx, func(probe *kgo.Client) error {
				seeds = seedsOf(probe)
				return nil
			})
		})
		if err != nil {
			return nil, err
		}
		var client *sdk.Client
		err = fault.Redial(ctx, fault.StartPatience, nil, func() (err error) {
			client, err = sdk.Connect(ctx, seeds,
				append([]kgo.Opt{kgo.ClientID("troupe-connect")}, ssl.KafkaOptions(configured, nil)...)...)
			return err
		})
		return client, err
	}
}

// over returns the settings with further properties, over which they take precedence.
func (s clientSettings) over(properties map[string]string) clientSettings {
	all := map[string]string{}
	maps.Copy(all, properties)
	if s.address != "" {
		delete(all, "bootstrap.servers")
	}
	if s.properties["sasl.username"] != "" {
		delete(all, "sasl.jaas.config")
	}
	maps.Copy(all, s.properties)
	return clientSettings{s.address, all}
}
