package standalone

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// userLogin makes the clients of one user of a Cluster.
type userLogin struct {
	*callers.Login
	cluster *Cluster
}

// open returns the user's clients. Brokers see the console's address, not the browser's.
func (l *userLogin) open(netip.AddrPort) (*console.Clients, error) {
	options := l.Options()
	if l.cluster.isPersonal { // the right to see the overview must not name other teams' groups
		options = append(options, tagged.OnlyDescribable())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	c := &console.Clients{User: web.User{Kafka: client, KafkaFlags: l.kafkaFlags(), Registry: web.NoRegistry}}
	c.User.Connect = l.cluster.Workers.As(l.Property("sasl.username"), l.Property("sasl.password"))
	if l.isShared() && c.User.Connect != nil {
		c.User.Connect.Flags = l.cluster.Workers.As("", "").Flags
	}
	if registry, err := l.OpenRegistry(0); !errors.Is(err, rest.ErrNoURL) {
		c.User.Registry = func() (*rest.Client, error) { return registry, err }
		if err == nil {
			c.User.RegistryFlags = slices.Concat([]string{"--registry", registry.Address()}, l.userFlag())
		}
	}
	if address := l.cluster.NATS; address != nil {
		c.User.NATSFlags = slices.Concat([]string{"--server", address.Scheme + "://" + address.Host}, l.userFlag())
		c.DialNATS = func(options ...nats.Option) (*nats.Conn, error) { return l.dialNATS(address, options) }
	}
	return c, nil
}

// dialNATS sends the user's password only where the network cannot read it.
func (l *userLogin) dialNATS(address *url.URL, options []nats.Option) (*nats.Conn, error) {
	user := l.Property("sasl.username")
	if user != "" && (address.Scheme == "tls" || callers.IsThisMachine(address.Hostname())) {
		options = append(options, nats.UserInfo(user, l.Property("sasl.password")),
			nats.CustomInboxPrefix(rights.OwnInbox("User:"+user)))
	}
	if brokers := ssl.Current(l.cluster.Brokers.Encryption); brokers != nil {
		options = append(options, func(o *nats.Options) error {
			o.TLSConfig = &tls.Config{RootCAs: brokers.RootCAs, Certificates: brokers.Certificates,
				GetClientCertificate: brokers.GetClientCertificate}
			return nil
		})
	}
	return nats.Connect(address.String(), options...)
}

// isShared reports whether people use single sign-on. Commands on pages then name neither the
// service user nor the console's files, since people run them with their own credentials.
func (l *userLogin) isShared() bool { return l.cluster.HasSignOn }

func (l *userLogin) userFlag() []string {
	if user := l.Property("sasl.username"); user != "" && !l.isShared() {
		return []string{"--user", user}
	}
	return nil
}

// kafkaFlags returns the console's own flags for the cluster, with this user.
func (l *userLogin) kafkaFlags() []string {
	seeds := strings.Join(l.cluster.Brokers.Seeds, ",")
	switch {
	case l.cluster.isPersonal && l.cluster.Brokers.Encryption != nil:
		return []string{"-b", seeds, "--tls", "--token-file", "token.txt"}
	case l.cluster.isPersonal:
		return []string{"-b", seeds, "--token-file", "token.txt"}
	case l.isShared() && (l.cluster.HasOwnLogin() || l.cluster.Brokers.Encryption != nil):
		return []string{"-b", seeds, "--command-config", "client.properties"}
	case l.isShared():
		return []string{"-b", seeds}
	}
	flags := slices.Concat([]string{"-b", cmp.Or(l.cluster.Bootstrap, seeds)}, l.cluster.Flags, l.userFlag())
	if mechanism := l.Property("sasl.mechanism"); mechanism != "" {
		flags = append(flags, console.MechanismFlag(mechanism)...)
	}
	return flags
}
