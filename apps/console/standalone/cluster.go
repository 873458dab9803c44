// Package standalone is the cluster of a console that runs as a process of its own. The brokers
// check the logins, and can be those of any Kafka cluster.
package standalone

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/connectors"
	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/audit"
)

// Cluster implements console.Cluster.
type Cluster struct {
	Brokers *callers.Brokers
	// Workers and NATS are nil if the operator names none.
	Workers *connectors.Workers
	NATS    *url.URL
	Audit   *audit.Log
	// User is the operator's name at the brokers; empty if there is none.
	User string
	// Bootstrap and Flags let a command reach the brokers, without a user. Either may be empty.
	Bootstrap string
	Flags     []string
	// IsEncrypted is set if browsers use TLS, and HasSignOn if people use single sign-on.
	IsEncrypted, HasSignOn bool

	// isPersonal is set by LogInAsPerson.
	isPersonal bool
	blocked    blocks.Cache
}

// HasOwnLogin reports whether the settings have any proof of who the operator is.
func (c *Cluster) HasOwnLogin() bool {
	return c.Brokers.HasOwnLogin || (c.NATS != nil && c.NATS.User != nil)
}

// Entry implements console.Cluster.
func (c *Cluster) Entry(ctx context.Context) (console.Entry, error) {
	entry := console.Entry{IsPublic: c.IsEncrypted && !c.HasOwnLogin()}
	offered, err := c.Brokers.Mechanisms(ctx)
	if err != nil {
		return entry, err
	}
	entry.IsPublic = entry.IsPublic && len(offered) > 0
	entry.TakesPasswords = len(callers.PasswordMechanisms(offered)) > 0
	if len(offered) > 0 && !entry.TakesPasswords {
		entry.Advice = "These brokers take no passwords. Start the console with a client.properties file that has your own login."
	}
	return entry, c.checkTakesTokens(ctx, offered)
}

// Identify implements console.Cluster. Entry has succeeded before.
func (c *Cluster) Identify(r *http.Request) (*console.Login, error) {
	if offered, err := c.Brokers.Mechanisms(r.Context()); err != nil || len(offered) > 0 {
		return nil, err
	}
	operator := &userLogin{c.Brokers.Operator, c}
	principal := "User:" + cmp.Or(c.User, "ANONYMOUS")
	return &console.Login{Principal: principal, IsValid: func() bool { return true }, Open: operator.open}, nil
}

// CheckPassword implements console.Cluster.
func (c *Cluster) CheckPassword(r *http.Request, user, password string) (*console.Login, error) {
	who := console.AuditClient(r, "")
	login, err := c.Brokers.CheckPassword(r.Context(), user, password)
	if errors.Is(err, callers.ErrWrongPassword) {
		c.Audit.LoginFailed(who, user, "wrong user or password")
	}
	if err != nil {
		return nil, err
	}
	who.Principal = "User:" + user
	c.Audit.LoggedIn(who)
	return &console.Login{Principal: who.Principal, IsValid: login.IsValid, Open: (&userLogin{login, c}).open}, nil
}

// WatchBlock implements console.BlockingCluster.
func (c *Cluster) WatchBlock(who protocol.Visitor, token func(context.Context) (string, error)) blocks.Watch {
	return blocks.Watch{Cache: &c.blocked, Key: who.Principal, Ask: func(ctx context.Context) (bool, error) {
		if c.isPersonal {
			return c.Brokers.WithTokens(token).IsBlocked(ctx, who)
		}
		return c.Brokers.Operator.IsBlocked(ctx, who)
	}}
}
