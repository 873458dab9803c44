package callers

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/format/jaas"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// ErrWrongPassword does not reveal whether the user exists.
var ErrWrongPassword = errors.New("the user or the password is wrong")

// ErrWrongToken is the error for a token that is invalid, or for brokers without OAUTHBEARER.
var ErrWrongToken = errors.New("the brokers do not accept the token")

// Config has the operator's settings for a cluster.
type Config struct {
	// Address and Properties are the arguments of sdk.OptionsWith.
	Address    string
	Properties map[string]string
	// Registry is the URL of the schema registry; empty: the properties decide.
	Registry string
	// RegistryLogin sends the credentials of callers to the registry. Otherwise package rest decides.
	RegistryLogin bool
	// Options apply to every client.
	Options []kgo.Opt
	// Explain adds a remedy to the error for brokers that have not answered.
	Explain func(*kgo.Client, error) error
}

// Brokers check the logins of callers. They can be any Kafka cluster.
type Brokers struct {
	// Operator has the settings of the Config.
	Operator *Login
	// Seeds are the bootstrap addresses.
	Seeds []string
	// Encryption is for connections to brokers; nil: there is none.
	Encryption *tls.Config
	// HasOwnLogin is set if the settings have any proof of who the operator is.
	HasOwnLogin bool

	// mechanisms is the result of Mechanisms; nil before a broker has answered.
	mechanisms atomic.Pointer[[]string]
}

// NewBrokers checks the settings. It connects to nobody.
func NewBrokers(config Config) (*Brokers, error) {
	operator, err := newLogin(config)
	if err != nil {
		return nil, err
	}
	// Options can be read from a client only. This one connects to nobody.
	probe, err := kgo.NewClient(slices.Concat(config.Options, operator.configured)...)
	if err != nil {
		return nil, err
	}
	defer probe.Close()
	registry, err := operator.OpenRegistry(0)
	if err != nil && !errors.Is(err, rest.ErrNoURL) {
		return nil, err
	}
	b := &Brokers{Operator: operator, HasOwnLogin: registry != nil && registry.HasLogin()}
	b.Seeds, _ = probe.OptValue(kgo.SeedBrokers).([]string)
	b.Encryption, _ = probe.OptValue(kgo.DialTLSConfig).(*tls.Config)
	if b.Encryption != nil && (len(b.Encryption.Certificates) > 0 || b.Encryption.GetClientCertificate != nil) {
		b.HasOwnLogin = true
	}
	if mechanisms, _ := probe.OptValue(kgo.SASL).([]sasl.Mechanism); len(mechanisms) > 0 {
		b.HasOwnLogin = true
		b.mechanisms.Store(&[]string{})
	}
	return b, nil
}

// Mechanisms returns the SASL mechanisms with which callers can log in. Without any, all callers
// use the Operator: the listener has no SASL, or the operator has logged in.
func (b *Brokers) Mechanisms(ctx context.Context) ([]string, error) {
	if known := b.mechanisms.Load(); known != nil {
		return *known, nil
	}
	offered, err := b.askMechanisms(ctx)
	if err == nil {
		b.mechanisms.Store(&offered)
	}
	return offered, err
}

// CurrentMechanisms asks again, since brokers may have restarted with other mechanisms. If none
// answers, the login reports that.
func (b *Brokers) CurrentMechanisms(ctx context.Context) ([]string, error) {
	if offered, _ := b.askMechanisms(ctx); len(offered) > 0 {
		b.mechanisms.Store(&offered)
	}
	return b.Mechanisms(ctx)
}

// askMechanisms returns the SASL mechanisms of the brokers; none if their listener has no SASL.
func (b *Brokers) askMechanisms(ctx context.Context) (offered []string, err error) {
	err = b.Operator.askSeeds(ctx, func(ctx context.Context, seed *kgo.Broker) error {
		response, err := (&kmsg.SASLHandshakeRequest{Mechanism: "SCRAM-SHA-512"}).RequestWith(ctx, seed)
		if err != nil {
			return err
		}
		if response.ErrorCode == kerr.IllegalSaslState.Code {
			return nil
		}
		offered = response.SupportedMechanisms
		if len(offered) == 0 {
			return cmp.Or(kerr.ErrorForCode(response.ErrorCode), errors.New("the broker names no SASL mechanism"))
		}
		return nil
	})
	return offered, err
}

// Ping returns an error unless a broker answers. It needs no caller's login.
func (b *Brokers) Ping(ctx context.Context) error {
	offered, err := b.Mechanisms(ctx)
	if err != nil {
		return err
	}
	if len(offered) == 0 {
		return b.Operator.check(ctx)
	}
	_, err = b.askMechanisms(ctx) // brokers answer nothing else before a login
	return err
}

// CheckPassword returns ErrWrongPassword, or another error if it cannot tell. A user may have a
// password for only one of the mechanisms.
func (b *Brokers) CheckPassword(ctx context.Context, user, password string) (*Login, error) {
	if user == "" || password == "" {
		return nil, ErrWrongPassword
	}
	offered, err := b.CurrentMechanisms(ctx)
	if err != nil {
		return nil, err
	}
	for _, mechanism := range PasswordMechanisms(offered) {
		login, err := b.logIn(ctx, ErrWrongPassword,
			map[string]string{"sasl.username": user, "sasl.password": password, "sasl.mechanism": mechanism})
		if !errors.Is(err, ErrWrongPassword) {
			return login, err
		}
	}
	return nil, ErrWrongPassword
}

// CheckToken returns ErrWrongToken, or another error if it cannot tell.
func (b *Brokers) CheckToken(ctx context.Context, token string) (*Login, error) {
	offered, err := b.CurrentMechanisms(ctx)
	if err != nil || token == "" || !slices.Contains(offered, "OAUTHBEARER") {
		return nil, cmp.Or(err, ErrWrongToken)
	}
	// Only Strimzi's handler takes a given token. The empty location hides the environment's token.
	module := jaas.Module{Class: "OAuthBearerLoginModule",
		Options: map[string]string{"oauth.access.token": token, "oauth.access.token.location": ""}}
	return b.logIn(ctx, ErrWrongToken, map[string]string{
		"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": module.Text(),
		"sasl.login.callback.handler.class": "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"})
}

// WithTokens returns a login at brokers and registry that calls token whenever it needs one. It is
// not checked.
func (b *Brokers) WithTokens(token func(context.Context) (string, error)) *Login {
	configured := append(slices.Clip(b.Operator.configured), kgo.SASL(clientconfig.Bearer(token)))
	return &Login{config: b.Operator.config, configured: configured, token: token}
}

// logIn tries the operator's settings with a caller's credentials. It returns wrong for a refusal.
func (b *Brokers) logIn(ctx context.Context, wrong error, credentials map[string]string) (*Login, error) {
	config := b.Operator.config
	config.Properties = map[string]string{}
	maps.Copy(config.Properties, b.Operator.config.Properties)
	maps.Copy(config.Properties, credentials)
	config.Properties["security.protocol"] = "SASL_PLAINTEXT"
	if b.Encryption != nil {
		config.Properties["security.protocol"] = "SASL_SSL"
	}
	if config.RegistryLogin {
		config.Properties["schema.registry.basic.auth.credentials.source"] = "SASL_INHERIT" // tokens too
	}
	login, err := newLogin(config)
	if err != nil {
		return nil, wrong
	}
	switch err := login.check(ctx); {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return nil, wrong
	case err != nil:
		return nil, err
	}
	return login, nil
}

// PasswordMechanisms returns the offered mechanisms that take a password, the best first.
func PasswordMechanisms(offered []string) []string {
	return slices.DeleteFunc([]string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"},
		func(m string) bool { return !slices.Contains(offered, m) })
}
