package main

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/connect/cli"
	"github.com/troupe-broker/troupe/internal/connect/rest/client"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect/builtin"
)

func newConnect() *cobra.Command {
	p := cli.Program{Name: "troupe connect", Version: node.Version, Connectors: builtin.Connectors, Brokers: connectBrokers,
		StopOnSignal: func(c *cobra.Command) context.Context { return stopOnSignal(c.Context(), c.ErrOrStderr(), nil) }}
	return commandGroup("connect", "Copy records between topics and databases, buckets, files or HTTP",
		`  troupe connect run orders.yaml
  troupe connect worker
  troupe connect create orders.yaml
  troupe connect status orders`,
		withUsageErrors(cli.Run(p)), withUsageErrors(cli.Worker(p)),
		newConnectList(), newConnectStatus(), newConnectCreate(), newConnectValidate(), newConnectRestart(), newConnectDelete(),
		newConnectState("pause", "paused", "Pause connectors; their tasks close their connections", (*client.Client).Pause),
		newConnectState("resume", "resumed", "Let paused or stopped connectors run", (*client.Client).Resume),
		newConnectState("stop", "stopped", "Stop connectors, so that their offsets can be changed", (*client.Client).Stop),
		newConnectOffsets(), newConnectPlugins())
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

// connectBrokers is the function Brokers of a cli.Program.
func connectBrokers(c *cobra.Command, patience time.Duration) cli.Dial {
	b := &clusterAddress{wait: &brokerWait{}}
	b.flag(c)
	c.Flags().DurationVar(&b.wait.limit, "timeout", patience, "how long to wait for a broker at the start; 0 waits for ever")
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
		return sdk.Connect(ctx, seeds, append([]kgo.Opt{kgo.ClientID("troupe-connect")}, ssl.KafkaOptions(configured, nil)...)...)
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
