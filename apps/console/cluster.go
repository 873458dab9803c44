package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console/sso"
	"github.com/troupe-broker/troupe/apps/console/web"
)

// Cluster checks logins, and opens clients with their rights. Its errors appear on pages.
type Cluster interface {
	// Entry returns how people get in. With an error nobody does now.
	Entry(context.Context) (Entry, error)
	// Identify returns the login that a request proves without a form; nil if there is none.
	Identify(*http.Request) (*Login, error)
	// CheckPassword returns ErrWrongPassword, or another error if it cannot tell.
	CheckPassword(r *http.Request, user, password string) (*Login, error)
}

// TokenCluster is a Cluster whose brokers and registry can take a person's access token.
type TokenCluster interface {
	// OpenWithToken returns clients that have no other login. It does not wait.
	OpenWithToken(token func(context.Context) (string, error)) (*Clients, error)
}

// ErrWrongPassword does not reveal whether the user exists.
var ErrWrongPassword = callers.ErrWrongPassword

// ErrTokenUnchecked is the error of Identify while the cluster cannot check any token.
var ErrTokenUnchecked = errors.New("the node has not got the identity provider's keys yet")

// Entry is how people get in.
type Entry struct {
	TakesPasswords bool
	// Advice has sentences about other ways to log in.
	Advice string
	// IsPublic is set if everybody needs a login and TLS, so that any machine may be served.
	IsPublic bool
}

// Login is somebody who has proven who they are.
type Login struct {
	Principal string
	// Key is the same for the logins that Identify finds by one proof.
	Key string
	// Lifetime shortens that of a session; 0: it does not.
	Lifetime time.Duration
	// IsValid reports whether the proof still counts. It does not wait.
	IsValid func() bool
	// Accepts reports whether a request with the session's cookie has the other proofs of the login,
	// such as its certificate; nil: there are none.
	Accepts func(*http.Request) bool
	// Open returns the user's clients for a browser's address. It does not wait.
	Open func(remote netip.AddrPort) (*Clients, error)

	// grant and person are set after single sign-on, and service is then the principal of the
	// clients. A cluster's session lasts for as long as the grant has this person.
	grant   *sso.Grant
	person  *sso.Person
	service string
	// checkBlock returns nil once the cluster has answered that the person is not blocked. It does
	// not wait, and is nil for other logins.
	checkBlock func() error
}

// Clients are those of a user.
type Clients struct {
	// User lacks the identity, the policy and NATS, which the console sets.
	User web.User
	// DialNATS connects with the options given and its own; nil: there is no such port.
	DialNATS func(...nats.Option) (*nats.Conn, error)

	// nats has the connection, or nil, unless somebody is connecting or closing.
	nats chan *nats.Conn
}

// KafkaOptions returns the options of every user's client.
func KafkaOptions() []kgo.Opt {
	return []kgo.Opt{kgo.ClientID("troupe-console"), kgo.DisableClientMetrics(), kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.DialTimeout(2 * time.Second), kgo.RetryTimeout(5 * time.Second)}
}

// prepare completes the user.
func (c *Clients) prepare(s *session) {
	c.User.Principal = s.login.Principal
	c.User.KafkaPrincipal = cmp.Or(s.login.service, s.login.Principal)
	c.User.Name = strings.TrimPrefix(s.login.Principal, "User:")
	c.User.HasSession = s.hasCookie || s.login.person != nil
	c.User.NATS = c.connectNATS
	c.nats = make(chan *nats.Conn, 1)
	c.nats <- nil
}

// connectNATS returns the connection, and makes another one if it has ended.
func (c *Clients) connectNATS(ctx context.Context) (conn *nats.Conn, err error) {
	if c.DialNATS == nil {
		return nil, web.ErrNoNATS
	}
	select {
	case conn = <-c.nats:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if conn == nil || conn.IsClosed() {
		// Without a handler the library prints each refusal. Pages read Conn.LastError.
		conn, err = c.DialNATS(nats.Name("troupe-console"), nats.NoReconnect(),
			nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	}
	c.nats <- conn
	return conn, err
}

// Close closes the clients for good.
func (c *Clients) Close() {
	if conn := <-c.nats; conn != nil {
		conn.Close()
	}
	c.User.Kafka.Close()
}

// MechanismFlag returns the flag with which a command uses a SASL mechanism.
func MechanismFlag(mechanism string) []string {
	if mechanism == "SCRAM-SHA-512" { // the default
		return nil
	}
	return []string{"--mechanism", mechanism}
}
