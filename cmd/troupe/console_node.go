package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/connectors"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/saslprep"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

const nodeHostsAdvice = "This console serves other machines, other names and proxies only if the operator allows it. " +
	"Add the name in your address bar to the setting console.hosts (TROUPE_CONSOLE_HOSTS), " +
	"or give the cluster logins and this port TLS (http.security.protocol)."

// addConsole has a node serve the console until ctx ends.
func addConsole(ctx context.Context, config *node.Config) error {
	listed, err := console.ParseHosts(config.Layers().Strings("console.hosts"))
	if err != nil {
		return fmt.Errorf("console.hosts: %w", err)
	}
	layers := config.Layers()
	workers, err := connectors.NewWorkers(strings.Join(layers.Strings("console.connect.url"), ","), layers.Text("console.connect.ca"))
	if err != nil {
		return fmt.Errorf("console.connect.url: %w", err)
	}
	config.Console = func(port *node.ConsolePort) node.Console {
		member := console.Member{Cluster: ownCluster{port, workers}, Name: layers.Text("console.cluster.name")}
		member.ReadOnly = layers.Bool("console.read.only")
		return console.New(ctx, console.Options{Member: member, Instance: config.Data, Slots: port.Slots(),
			Hold: port.Hold, Hosts: console.Hosts{Own: port.Name(), Listed: listed, Setting: "console.hosts", Advice: nodeHostsAdvice}})
	}
	return nil
}

// ownCluster is the cluster of the node that serves the console.
type ownCluster struct {
	port    *node.ConsolePort
	workers *connectors.Workers
}

// Entry implements console.Cluster.
func (c ownCluster) Entry(context.Context) (entry console.Entry, err error) {
	if why := c.port.Unready(); why != "" {
		err = fmt.Errorf("the node is not ready: %s", why)
	}
	return console.Entry{TakesPasswords: c.port.TakesPasswords(), Advice: c.port.Advice(),
		IsPublic: c.port.IsPublic()}, err
}

// Identify implements console.Cluster.
func (c ownCluster) Identify(r *http.Request) (*console.Login, error) {
	login, err := c.port.Identify(r)
	if errors.Is(err, auth.ErrKeysUnknown) {
		return nil, console.ErrTokenUnchecked
	}
	if login == nil {
		return nil, err
	}
	return ownLogin{login, c.workers.As("", "")}.forConsole(), nil
}

// CheckPassword implements console.Cluster. The commands store the normal form of a password, and
// Kafka's tools the one that was typed.
func (c ownCluster) CheckPassword(r *http.Request, user, password string) (*console.Login, error) {
	normal, _ := saslprep.Normalize(password)
	for _, form := range slices.Compact([]string{normal, password}) {
		if login := c.port.CheckPassword(r, user, form); login != nil {
			return ownLogin{login, c.workers.As(user, form)}.forConsole(), nil
		}
	}
	return nil, console.ErrWrongPassword
}

// ownLogin makes the clients of a login at the node.
type ownLogin struct {
	*node.ConsoleLogin
	connect *web.Connect
}

func (l ownLogin) forConsole() *console.Login {
	return &console.Login{Principal: l.Principal, Key: l.Key, Lifetime: l.Lifetime, IsValid: l.IsValid, Accepts: l.Accepts, Open: l.open}
}

func (l ownLogin) open(remote netip.AddrPort) (*console.Clients, error) {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return l.DialKafka(ctx, remote, address)
	}
	client, err := kgo.NewClient(append(console.KafkaOptions(), kgo.SeedBrokers(l.Seed()), kgo.Dialer(dial))...)
	if err != nil {
		return nil, err
	}
	kafka, schemas, streams := l.Ports()
	c := &console.Clients{User: web.User{Kafka: client, KafkaFlags: l.kafkaFlags(kafka), Registry: web.NoRegistry,
		CutOff: l.CutOff, Connect: l.connect}}
	if schemas.Address != "" {
		address := withScheme(schemas, "http://", "https://")
		c.User.RegistryFlags = append([]string{"--registry", address}, l.userFlag(schemas)...)
		c.User.Registry = sync.OnceValues(func() (*rest.Client, error) {
			transport, err := l.Registry(remote)
			if err != nil {
				return nil, explainClosedPort(err, "The schema registry")
			}
			return rest.OpenDirect(address, transport)
		})
	}
	if streams.Address != "" {
		c.User.NATSFlags = append([]string{"--server", withScheme(streams, "nats://", "tls://")}, l.userFlag(streams)...)
		c.DialNATS = func(options ...nats.Option) (*nats.Conn, error) {
			conn, err := l.DialNATS(remote)
			if err != nil {
				return nil, explainClosedPort(err, "The port for NATS clients")
			}
			if _, isCutOff := l.CutOff(); isCutOff {
				_ = conn.Close() // the port would end it
				return nil, web.Errorf(http.StatusServiceUnavailable, web.CutOffAdvice)
			}
			return nats.Connect("", append(options, nats.InProcessServer(openConn{conn}), nats.CustomInboxPrefix(l.InboxPrefix()))...)
		}
	}
	return c, nil
}

func explainClosedPort(err error, port string) error {
	if closed, ok := errors.AsType[*node.ClosedPortError](err); ok {
		return web.Errorf(http.StatusForbidden, "%s needs %s.", port, closed.Needs)
	}
	return err
}

// openConn hands a connection to a NATS client.
type openConn struct{ conn net.Conn }

// InProcessConn implements nats.InProcessConnProvider.
func (o openConn) InProcessConn() (net.Conn, error) { return o.conn, nil }

func withScheme(port node.PortAddress, plain, encrypted string) string {
	if port.HasTLS {
		return encrypted + port.Address
	}
	return plain + port.Address
}

func (l ownLogin) userFlag(port node.PortAddress) []string {
	if len(port.Mechanisms) == 0 || l.Key != "" || l.Principal == console.Anonymous {
		return nil
	}
	return []string{"--user", strings.TrimPrefix(l.Principal, "User:")}
}

func (l ownLogin) kafkaFlags(port node.PortAddress) []string {
	flags := []string{"-b", port.Address}
	if l.Key != "" { // a certificate or a token
		return append(flags, "--command-config", "client.properties")
	}
	if port.HasTLS {
		flags = append(flags, "--tls")
	}
	user, usable := l.userFlag(port), callers.PasswordMechanisms(port.Mechanisms)
	if user != nil && len(usable) > 0 {
		user = append(user, console.MechanismFlag(usable[0])...)
	}
	return append(flags, user...)
}
