package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/connectors"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/transport/audit"
)

// brokerCheckTimeout is how long a broker may take for a handshake or a login.
const brokerCheckTimeout = 5 * time.Second

// otherCluster is the cluster of a console that runs alone. Its brokers check the logins.
type otherCluster struct {
	flags *consoleFlags
	audit *audit.Log
	// workers is nil without --connect.
	workers *connectors.Workers
	// operator has the settings of the flags.
	operator *otherLogin
	// encryption is that of connections to brokers; nil: there is none.
	encryption *tls.Config
	// hasOwnLogin is set if the flags have any proof of who the operator is.
	hasOwnLogin bool
	// mechanisms are those that the brokers offer; empty without SASL, nil before one has answered.
	mechanisms atomic.Pointer[[]string]
}

func newOtherCluster(f *consoleFlags, log *audit.Log) (*otherCluster, error) {
	settings, err := f.cluster.settings()
	if err != nil {
		return nil, err
	}
	c := &otherCluster{flags: f, audit: log}
	c.workers, err = connectors.NewWorkers(withHost(f.connect), f.connectCA)
	if err != nil {
		return nil, usagef("--connect: %w", err)
	}
	c.operator, err = c.newLogin(settings)
	if err != nil {
		return nil, err
	}
	// Options can be read from a client only. This one connects to nobody.
	probe, err := kgo.NewClient(append(console.KafkaOptions(), c.operator.options...)...)
	if err != nil {
		return nil, usageError{err}
	}
	defer probe.Close()
	mechanisms, _ := probe.OptValue(kgo.SASL).([]sasl.Mechanism)
	c.encryption, _ = probe.OptValue(kgo.DialTLSConfig).(*tls.Config)
	hasCertificate := c.encryption != nil && (len(c.encryption.Certificates) > 0 || c.encryption.GetClientCertificate != nil)
	if len(mechanisms) > 0 {
		c.mechanisms.Store(&[]string{})
	}
	registry, err := c.operator.openRegistry()
	if err != nil && !errors.Is(err, rest.ErrNoURL) {
		return nil, usageError{err}
	}
	streams, err := parseNATS(f.nats)
	if err != nil {
		return nil, err
	}
	c.hasOwnLogin = len(mechanisms) > 0 || hasCertificate || registry != nil && registry.HasLogin() || streams != nil && streams.User != nil
	return c, nil
}

// Entry implements console.Cluster.
func (c *otherCluster) Entry(ctx context.Context) (console.Entry, error) {
	entry := console.Entry{IsPublic: c.flags.cert != "" && !c.hasOwnLogin}
	if c.mechanisms.Load() == nil {
		offered, err := c.askMechanisms(ctx)
		if err != nil {
			return entry, err
		}
		c.mechanisms.Store(&offered)
	}
	offered := *c.mechanisms.Load()
	entry.IsPublic = entry.IsPublic && len(offered) > 0
	entry.TakesPasswords = len(passwordMechanisms(offered)) > 0
	if len(offered) > 0 && !entry.TakesPasswords {
		entry.Advice = "These brokers take no passwords. Start the console with a client.properties file that has your own login."
	}
	return entry, nil
}

// askMechanisms returns the SASL mechanisms of the brokers; none if their listener has no SASL.
func (c *otherCluster) askMechanisms(ctx context.Context) (offered []string, err error) {
	err = c.operator.askSeeds(ctx, func(ctx context.Context, seed *kgo.Broker) error {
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

// Identify implements console.Cluster. Entry has succeeded before.
func (c *otherCluster) Identify(*http.Request) (*console.Login, error) {
	if len(*c.mechanisms.Load()) > 0 {
		return nil, nil
	}
	principal := "User:" + cmp.Or(c.flags.cluster.login.user, "ANONYMOUS")
	return &console.Login{Principal: principal, IsValid: func() bool { return true }, Open: c.operator.open}, nil
}

// CheckPassword implements console.Cluster. A user may have a password for only one of the
// mechanisms.
func (c *otherCluster) CheckPassword(r *http.Request, user, password string) (*console.Login, error) {
	who := console.AuditClient(r, "")
	// Brokers may have restarted with other mechanisms. If none answers, the login reports that.
	if offered, _ := c.askMechanisms(r.Context()); len(passwordMechanisms(offered)) > 0 {
		c.mechanisms.Store(&offered)
	}
	for _, mechanism := range passwordMechanisms(*c.mechanisms.Load()) {
		login, err := c.operator.asUser(user, password, mechanism)
		if err != nil { // such as an empty password
			continue
		}
		err = login.logIn(r.Context())
		if errors.Is(err, kerr.SaslAuthenticationFailed) {
			continue
		}
		if err != nil {
			return nil, err
		}
		who.Principal = "User:" + user
		c.audit.LoggedIn(who)
		return &console.Login{Principal: who.Principal, IsValid: login.isValid, Open: login.open}, nil
	}
	c.audit.LoginFailed(who, user, "wrong user or password")
	return nil, console.ErrWrongPassword
}

// explainBrokers returns the error for brokers that have not answered, with a remedy if there is
// one.
func explainBrokers(client *kgo.Client, err error) error {
	if remedy, _ := refusalRemedy(client, err); remedy != "" {
		return fmt.Errorf("at %s: %s (%w)", seedsOf(client), remedy, err)
	}
	return fmt.Errorf("no broker answers at %s (%w)", seedsOf(client), err)
}
