package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// passwordCheckInterval is how often the password of a session in use is tried again, since brokers
// keep the connections of a user whose password has changed.
const passwordCheckInterval = 5 * time.Second

// otherLogin makes the clients of one user of an otherCluster.
type otherLogin struct {
	cluster  *otherCluster
	settings clientSettings
	options  []kgo.Opt
	// checked is when the password was last tried, in nanoseconds since 1970.
	checked atomic.Int64
	revoked atomic.Bool
}

func (c *otherCluster) newLogin(settings clientSettings) (*otherLogin, error) {
	options, err := c.flags.cluster.login.options(settings)
	return &otherLogin{cluster: c, settings: settings, options: options}, err
}

// asUser returns the login with these settings and a password.
func (l *otherLogin) asUser(user, password, mechanism string) (*otherLogin, error) {
	if user == "" || password == "" {
		return nil, console.ErrWrongPassword
	}
	properties := maps.Clone(l.settings.properties)
	maps.Copy(properties, map[string]string{"sasl.username": user, "sasl.password": password, "sasl.mechanism": mechanism,
		"security.protocol": "SASL_PLAINTEXT"})
	if l.cluster.encryption != nil {
		properties["security.protocol"] = "SASL_SSL"
	}
	return l.cluster.newLogin(clientSettings{l.settings.address, properties})
}

func (l *otherLogin) newClient() (*kgo.Client, error) {
	return kgo.NewClient(ssl.KafkaOptions(l.options, console.KafkaOptions())...)
}

// askSeeds calls ask for one seed broker after the other, until one answers or refuses the login.
func (l *otherLogin) askSeeds(ctx context.Context, ask func(context.Context, *kgo.Broker) error) error {
	client, err := l.newClient()
	if err != nil {
		return err
	}
	defer client.Close()
	for _, seed := range client.SeedBrokers() {
		ctx, cancel := context.WithTimeout(ctx, brokerCheckTimeout)
		err = ask(ctx, seed)
		cancel()
		if err == nil || errors.Is(err, kerr.SaslAuthenticationFailed) {
			return err
		}
	}
	return explainBrokers(client, err)
}

// logIn makes a new connection, and sends a request that needs a login but no right.
func (l *otherLogin) logIn(ctx context.Context) error {
	l.checked.Store(time.Now().UnixNano())
	return l.askSeeds(ctx, func(ctx context.Context, seed *kgo.Broker) error {
		_, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, seed)
		return err
	})
}

// isValid reports the result of the last check, and begins another one if that is due.
func (l *otherLogin) isValid() bool {
	last := l.checked.Load()
	if time.Since(time.Unix(0, last)) > passwordCheckInterval && l.checked.CompareAndSwap(last, time.Now().UnixNano()) {
		go func() {
			if errors.Is(l.logIn(context.Background()), kerr.SaslAuthenticationFailed) {
				l.revoked.Store(true)
			}
		}()
	}
	return !l.revoked.Load()
}

// open returns the user's clients. Brokers see the console's address, not the browser's.
func (l *otherLogin) open(netip.AddrPort) (*console.Clients, error) {
	client, err := l.newClient()
	if err != nil {
		return nil, err
	}
	c := &console.Clients{User: web.User{Kafka: client, KafkaFlags: l.kafkaFlags(client), Registry: noRegistry}}
	c.User.Connect = l.cluster.workers.As(l.settings.properties["sasl.username"], l.settings.properties["sasl.password"])
	if l.isShared() && c.User.Connect != nil {
		c.User.Connect.Flags = l.cluster.workers.As("", "").Flags
	}
	if registry, err := l.openRegistry(); !errors.Is(err, rest.ErrNoURL) {
		c.User.Registry = func() (*rest.Client, error) { return registry, err }
		if err == nil {
			c.User.RegistryFlags = slices.Concat([]string{"--registry", registry.Address()}, l.userFlag())
		}
	}
	if address, _ := parseNATS(l.cluster.flags.nats); address != nil { // it was checked at the start
		c.User.NATSFlags = slices.Concat([]string{"--server", address.Scheme + "://" + address.Host}, l.userFlag())
		c.DialNATS = func(options ...nats.Option) (*nats.Conn, error) { return l.dialNATS(address, options) }
	}
	return c, nil
}

// openRegistry leaves it to package rest whether the registry gets the user's password.
func (l *otherLogin) openRegistry() (*rest.Client, error) {
	return rest.Open(rest.Config{URL: withHost(l.cluster.flags.registry), Kafka: l.settings.address, Properties: l.settings.properties})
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

// dialNATS sends the user's password only where the network cannot read it.
func (l *otherLogin) dialNATS(address *url.URL, options []nats.Option) (*nats.Conn, error) {
	if user := l.settings.properties["sasl.username"]; user != "" && (address.Scheme == "tls" || isThisMachine(address.Hostname())) {
		options = append(options, nats.UserInfo(user, l.settings.properties["sasl.password"]),
			nats.CustomInboxPrefix(rights.OwnInbox("User:"+user)))
	}
	if brokers := l.cluster.encryption; brokers != nil {
		options = append(options, func(o *nats.Options) error {
			o.TLSConfig = &tls.Config{RootCAs: brokers.RootCAs, Certificates: brokers.Certificates,
				GetClientCertificate: brokers.GetClientCertificate}
			return nil
		})
	}
	return nats.Connect(address.String(), options...)
}

// isShared reports whether this is the service user behind single sign-on. Commands on pages then
// name neither it nor its files, since people run them with their own credentials.
func (l *otherLogin) isShared() bool { return l.cluster.flags.file.OIDC != nil }

func (l *otherLogin) userFlag() []string {
	if user := l.settings.properties["sasl.username"]; user != "" && !l.isShared() {
		return []string{"--user", user}
	}
	return nil
}

// kafkaFlags returns the console's own flags for the cluster, with this user.
func (l *otherLogin) kafkaFlags(client *kgo.Client) []string {
	switch {
	case l.isShared() && (l.cluster.hasOwnLogin || l.cluster.encryption != nil):
		return []string{"-b", seedsOf(client), "--command-config", "client.properties"}
	case l.isShared():
		return []string{"-b", seedsOf(client)}
	}
	given := &l.cluster.flags.cluster
	flags := []string{"-b", cmp.Or(given.bootstrap, seedsOf(client))}
	if given.login.tls {
		flags = append(flags, "--tls")
	}
	files := [][]string{{"--command-config", given.login.config}, {"--ca", given.login.ca},
		{"--cert", given.login.cert}, {"--key", given.login.key}}
	for _, flag := range files {
		if flag[1] != "" {
			flags = append(flags, flag...)
		}
	}
	flags = append(flags, l.userFlag()...)
	if mechanism := l.settings.properties["sasl.mechanism"]; mechanism != "" {
		flags = append(flags, mechanismFlag(mechanism)...)
	}
	return flags
}
