// Package auth authenticates the clients of one connection with SASL, as a state machine: requests
// and tokens go in, answers come out. The connection actor passes time, random numbers and the
// users that the metadata has.
package auth

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
)

// Settings are how a listener authenticates its clients. They never change once connections use
// them.
type Settings struct {
	// Mechanisms are those that clients may use, in the order in which they are announced.
	Mechanisms []Mechanism
	// FailureDelay is how long the answer to wrong credentials is held back.
	FailureDelay time.Duration
}

// Mechanism is a SASL mechanism with the users that only this listener knows.
type Mechanism struct {
	Name string
	// MaxReauth is the time after which a client must authenticate again (KIP-368). 0 is never.
	MaxReauth time.Duration
	// AllowedUsers are the only users who can log in with SCRAM. If it is empty, all can.
	AllowedUsers []string
	// begin starts an exchange of tokens.
	begin func() exchange
}

func (m *Mechanism) allows(user string) bool {
	return len(m.AllowedUsers) == 0 || slices.Contains(m.AllowedUsers, user)
}

// Environment is what a step depends on besides the client's token.
type Environment struct {
	Now time.Time
	// Nonce returns a text that nobody can predict, without commas.
	Nonce func() string
	// Users has the credentials of the cluster.
	Users Users
	// TokenKey is the cluster's secret for delegation tokens, empty if there is none.
	TokenKey string
}

// Users has the credentials in the metadata, as image.Image does.
type Users interface {
	message.Logins
	// Credentials returns all credentials.
	Credentials() iter.Seq[*message.SCRAMCredential]
}

// exchange is a mechanism's exchange of tokens for one login. An error is a *Failure.
type exchange interface {
	step(env *Environment, token []byte) (outcome, error)
}

// outcome is the result of a step. The exchange is over once user is set.
type outcome struct {
	answer []byte
	user   string
	groups *access.Groups
	// claimed is the name that the client has given in this step, also beside an error.
	claimed string
	// refusal is not nil if the login has failed, and the client is to get the answer first.
	refusal *Failure
	// expires is when the client's credentials do. The zero time is never.
	expires time.Time
	// proof is what the client has logged in with.
	proof proof
}

// Failure is a refused login.
type Failure struct {
	// Text is the message for the client. It does not reveal whether the user exists.
	Text string
	// Reason is for the broker's log.
	Reason string
}

func (f *Failure) Error() string { return f.Reason }

// Keys of the requests that a client may send before it is authenticated.
const (
	handshakeKey    = 17
	versionsKey     = 18
	authenticateKey = 36
)

// state is what the client may send next.
type state uint8

const (
	expectAny       state = iota // ApiVersions or SaslHandshake
	expectHandshake              // SaslHandshake: ApiVersions was answered
	expectToken                  // SaslAuthenticate
	expectRawToken               // a token without a header (SaslHandshake v0)
	authenticated                // any request
)

// minReauthInterval is the least time between two times that a client authenticates again.
const minReauthInterval = time.Second

// Authenticator authenticates one connection, and may do so again while the connection is in use
// (KIP-368).
type Authenticator struct {
	settings  *Settings
	state     state
	mechanism *Mechanism
	exchange  exchange
	// refusal is not nil if the next token will be refused, whatever it is.
	refusal *Failure
	// claimed is the last name that the client has given.
	claimed string

	// user is empty until the client has been authenticated once.
	user string
	// groups come from the last login.
	groups *access.Groups
	// userMechanism is what the user has authenticated with.
	userMechanism string
	proof         proof
	// expires is when the client must have authenticated again. The zero time is never.
	expires time.Time
	// reauthStarted is when it last began to.
	reauthStarted time.Time
}

// New returns the authenticator of a new connection.
func New(s *Settings) *Authenticator { return &Authenticator{settings: s} }

// Principal returns whom the client has been authenticated as, like "User:alice". It is empty
// before.
func (a *Authenticator) Principal() string {
	if a.user == "" {
		return ""
	}
	return "User:" + a.user
}

// Groups returns the groups in the client's token; nil for other logins.
func (a *Authenticator) Groups() *access.Groups { return a.groups }

// HasExpired reports whether the client had to authenticate again.
func (a *Authenticator) HasExpired(now time.Time) bool {
	return !a.expires.IsZero() && now.After(a.expires)
}

// Claimed returns the name under which the client has last tried to log in. It is not checked, and
// empty if the client has given none.
func (a *Authenticator) Claimed() string { return a.claimed }

// Refusal returns the failure that the next step will return, whatever the token is; nil if the
// login can succeed.
func (a *Authenticator) Refusal() *Failure { return a.refusal }

// ByToken reports whether the client has used a delegation token.
func (a *Authenticator) ByToken() bool { return a.proof.stored != nil && a.proof.stored.Token != "" }

// Authenticated reports whether the client may send any request.
func (a *Authenticator) Authenticated() bool { return a.state == authenticated }

// ExpectsToken reports whether a SaslAuthenticate request is due.
func (a *Authenticator) ExpectsToken() bool { return a.state == expectToken }

// ExpectsRawToken reports whether the next frame is a token without a request header.
func (a *Authenticator) ExpectsRawToken() bool { return a.state == expectRawToken }

// ErrExpired is the reason to close a connection whose client had to authenticate again.
var ErrExpired = errors.New("the client has not authenticated again within its session's lifetime (connections.max.reauth.ms, or that of its token)")

// Admit returns why a request must not be served now. The connection is closed then, without an
// answer.
func (a *Authenticator) Admit(key int16, now time.Time) error {
	switch a.state {
	case authenticated:
		if key != handshakeKey && a.HasExpired(now) {
			return ErrExpired
		}
		return nil
	case expectAny:
		if key == versionsKey || key == handshakeKey {
			return nil
		}
	case expectHandshake:
		if key == handshakeKey {
			return nil
		}
	case expectToken:
		if key == authenticateKey {
			return nil
		}
	}
	return fmt.Errorf("the client has not authenticated, and API key %d must wait: set security.protocol and sasl.mechanism in the client", key)
}

// VersionsAnswered records that the client has got the versions of the APIs.
func (a *Authenticator) VersionsAnswered() {
	if a.state == expectAny {
		a.state = expectHandshake
	}
}

// Handshake begins an exchange with a mechanism. UnsupportedSASLMechanism ends the connection after
// the answer. IllegalSASLState does not.
func (a *Authenticator) Handshake(version int16, mechanism string, now time.Time) message.Code {
	again := a.state == authenticated
	if again && now.Sub(a.reauthStarted) < minReauthInterval {
		return message.IllegalSASLState
	}
	i := slices.IndexFunc(a.settings.Mechanisms, func(m Mechanism) bool { return m.Name == mechanism })
	if i < 0 {
		return message.UnsupportedSASLMechanism
	}
	a.mechanism = &a.settings.Mechanisms[i]
	a.exchange = a.mechanism.begin()
	a.state = expectToken
	if version == 0 {
		a.state = expectRawToken
	}
	if again {
		a.reauthStarted = now
		if mechanism != a.userMechanism {
			a.refusal = failure(fmt.Sprintf("SASL mechanism '%s' requested by client is not supported for re-authentication of mechanism '%s'", mechanism, a.userMechanism))
		}
	}
	return message.OK
}

// Mechanisms returns the names of the enabled mechanisms.
func (a *Authenticator) Mechanisms() []string {
	names := make([]string, len(a.settings.Mechanisms))
	for i, m := range a.settings.Mechanisms {
		names[i] = m.Name
	}
	return names
}

// Step answers a token. lifetime is how long the session may last until the client authenticates
// again; 0 is for ever, or that the exchange goes on. After a failure the connection ends.
func (a *Authenticator) Step(env *Environment, token []byte) (answer []byte, lifetime time.Duration, failed *Failure) {
	if a.refusal != nil {
		return nil, 0, a.refusal
	}
	o, err := a.exchange.step(env, token)
	a.claimed = cmp.Or(o.claimed, a.claimed)
	a.refusal = o.refusal
	if err != nil {
		return nil, 0, a.complete(err)
	}
	if o.user == "" {
		return o.answer, 0, nil
	}
	if !a.mechanism.allows(o.user) { // the client gets the text for a wrong password
		return nil, 0, a.complete(errors.New("the user is not in sasl.scram.allowed.users"))
	}
	if a.user != "" && a.user != o.user {
		return nil, 0, failure(fmt.Sprintf("Cannot change principals during re-authentication from User.%s: User.%s", a.user, o.user))
	}
	if o.proof.at(env.Now).Revoked(env.Users) { // a client can pause between two steps
		return nil, 0, a.complete(errors.New("the password or token was revoked during the login"))
	}
	a.user = o.user
	a.groups = o.groups
	a.userMechanism = a.mechanism.Name
	a.proof = o.proof
	a.state = authenticated
	a.exchange = nil
	lifetime = a.mechanism.MaxReauth
	if !o.expires.IsZero() {
		left := max(o.expires.Sub(env.Now), time.Millisecond)
		if lifetime == 0 || left < lifetime {
			lifetime = left
		}
	}
	a.expires = time.Time{}
	if lifetime > 0 {
		a.expires = env.Now.Add(lifetime)
	}
	return o.answer, lifetime, nil
}

// FailureDelay is how long the answer to a failed login is held back.
func (a *Authenticator) FailureDelay() time.Duration { return a.settings.FailureDelay }

// complete gives a failure without a text for the client Kafka's text.
func (a *Authenticator) complete(err error) *Failure {
	f, ok := err.(*Failure)
	if !ok {
		f = &Failure{Reason: err.Error()}
	}
	if f.Text == "" {
		during := "authentication"
		if a.user != "" {
			during = "re-authentication"
		}
		f.Text = "Authentication failed during " + during + " due to invalid credentials with SASL mechanism " + a.mechanism.Name
	}
	return f
}

// failure returns a failure whose text is for the client, too.
func failure(text string) *Failure { return &Failure{Text: text, Reason: text} }

// Quote shortens a client's text for the log.
func Quote(s string) string {
	if len(s) > 100 {
		s = s[:100] + "..."
	}
	return fmt.Sprintf("%q", strings.ToValidUTF8(s, "?"))
}
