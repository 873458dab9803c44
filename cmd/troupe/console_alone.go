package main

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/connectors"
	"github.com/troupe-broker/troupe/apps/console/standalone"
	"github.com/troupe-broker/troupe/transport/audit"
)

// forCallers returns the brokers at which the callers of the console or the proxy log in.
func (b *clusterAddress) forCallers(config callers.Config) (*callers.Brokers, error) {
	settings, err := b.settings()
	if err == nil {
		_, err = b.login.options(settings) // its errors name flags
	}
	if err != nil {
		return nil, err
	}
	config.Address = settings.address
	config.Properties = settings.properties
	config.Explain = explainBrokers
	brokers, err := callers.NewBrokers(config)
	if err != nil {
		return nil, usageError{err}
	}
	return brokers, nil
}

// standalone returns the cluster that the flags name.
func (f *consoleFlags) standalone(log *audit.Log) (c *standalone.Cluster, err error) {
	given := &f.cluster.login
	c = &standalone.Cluster{Audit: log, User: given.user, Bootstrap: f.cluster.bootstrap,
		IsEncrypted: f.cert != "", HasSignOn: f.file.OIDC != nil}
	if given.tls {
		c.Flags = []string{"--tls"}
	}
	for _, flag := range [][]string{{"--command-config", given.config}, {"--ca", given.ca}, {"--cert", given.cert},
		{"--key", given.key}} {
		if flag[1] != "" {
			c.Flags = append(c.Flags, flag...)
		}
	}
	c.Workers, err = connectors.NewWorkers(withHost(f.connect), f.connectCA)
	if err != nil {
		return nil, usagef("--connect: %w", err)
	}
	c.Brokers, err = f.cluster.forCallers(callers.Config{Registry: withHost(f.registry),
		Options: console.KafkaOptions()})
	if err == nil {
		c.NATS, err = parseNATS(f.nats)
	}
	return c, err
}

// parseNATS returns nil for an empty address.
func parseNATS(address string) (*url.URL, error) {
	if address == "" {
		return nil, nil
	}
	if !strings.Contains(address, "://") {
		address = "nats://" + withHost(address)
	}
	u, err := url.Parse(address)
	// The text can have a password, which the parser's error would repeat.
	if err != nil || u.Hostname() == "" || u.Scheme != "nats" && u.Scheme != "tls" || strings.Contains(address, ",") {
		return nil, usagef("--nats is not one URL: write nats://HOST:PORT or tls://HOST:PORT")
	}
	return u, nil
}

// explainBrokers returns the error for brokers that have not answered, with a remedy if there is
// one.
func explainBrokers(client *kgo.Client, err error) error {
	if remedy, _ := refusalRemedy(client, err); remedy != "" {
		return fmt.Errorf("at %s: %s (%w)", seedsOf(client), remedy, err)
	}
	return fmt.Errorf("no broker answers at %s (%w)", seedsOf(client), err)
}
