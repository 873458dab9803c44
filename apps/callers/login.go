package callers

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk"
)

const (
	// CheckTimeout is how long a broker may take for a handshake or a login.
	CheckTimeout = 5 * time.Second
	// recheckInterval is how often a login in use is tried again, so that a block, a deletion or a
	// new password ends its session.
	recheckInterval = blocks.Interval
)

// Login makes the clients of one user.
type Login struct {
	config Config
	// configured has the options that the properties stand for.
	configured []kgo.Opt
	// token is nil unless the login has tokens that change.
	token func(context.Context) (string, error)
	// checked is when the login was last tried, in nanoseconds since 1970.
	checked atomic.Int64
	revoked atomic.Bool
}

func newLogin(config Config) (*Login, error) {
	configured, err := sdk.OptionsWith(config.Address, config.Properties)
	return &Login{config: config, configured: configured}, err
}

// Property returns a client property that the flags or the caller have given.
func (l *Login) Property(name string) string { return l.config.Properties[name] }

// Options returns the options of the user's clients.
func (l *Login) Options() []kgo.Opt { return ssl.KafkaOptions(l.configured, l.config.Options) }

// OpenRegistry returns a client of the schema registry. cacheBytes is as in rest.Config.
func (l *Login) OpenRegistry(cacheBytes int) (*rest.Client, error) {
	c := &l.config
	return rest.Open(rest.Config{URL: c.Registry, Kafka: c.Address, Properties: c.Properties, Token: l.token,
		CacheBytes: cacheBytes})
}

// askSeeds calls ask for one seed broker after the other, until one answers or refuses the login.
func (l *Login) askSeeds(ctx context.Context, ask func(context.Context, *kgo.Broker) error) error {
	client, err := kgo.NewClient(l.Options()...)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, seed := range client.SeedBrokers() {
		ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
		err = ask(ctx, seed)
		cancel()
		if err == nil || errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, level.ErrTooOld) {
			return err
		}
	}
	return l.config.Explain(client, err)
}

// check makes a new connection, and sends a request that needs a login but no right. It refuses
// a Troupe that is too old.
func (l *Login) check(ctx context.Context) error {
	l.checked.Store(time.Now().UnixNano())
	return l.askSeeds(ctx, func(ctx context.Context, seed *kgo.Broker) error {
		_, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, seed)
		if err == nil {
			_, err = level.Of(ctx, seed)
		}
		return err
	})
}

// IsValid reports the result of the last check, and begins another one if that is due.
func (l *Login) IsValid() bool {
	last := l.checked.Load()
	if time.Since(time.Unix(0, last)) > recheckInterval && l.checked.CompareAndSwap(last, time.Now().UnixNano()) {
		go func() {
			if errors.Is(l.check(context.Background()), kerr.SaslAuthenticationFailed) {
				l.revoked.Store(true)
			}
		}()
	}
	return !l.revoked.Load()
}

// IsThisMachine reports whether a host is a name or an address of the loopback interface.
func IsThisMachine(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}
