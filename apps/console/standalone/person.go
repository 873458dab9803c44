package standalone

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/troupe-broker/troupe/apps/console"
)

// LogInAsPerson has the cluster expect people's own tokens. It refuses the settings by which people
// would share an identity after all, or the network would see their tokens.
func (c *Cluster) LogInAsPerson() error {
	c.isPersonal = true
	switch registry, _ := c.Brokers.Operator.OpenRegistry(0); { // NewBrokers has checked it
	case c.HasOwnLogin():
		return errors.New("with kafka-login: person, the console has no login of its own: " +
			"leave out users, tokens and client certificates")
	case c.NATS != nil:
		return errors.New("with kafka-login: person, leave out nats: that port takes no tokens")
	case registry != nil && registry.IsExposed() && c.Brokers.Encryption != nil:
		return errors.New("with kafka-login: person, the registry gets people's tokens: give it an address with https")
	}
	return nil
}

// OpenWithToken implements console.TokenCluster.
func (c *Cluster) OpenWithToken(token func(context.Context) (string, error)) (*console.Clients, error) {
	return (&userLogin{c.Brokers.WithTokens(token), c}).open(netip.AddrPort{})
}

// checkTakesTokens returns an error if people need a mechanism that the brokers do not offer.
func (c *Cluster) checkTakesTokens(ctx context.Context, offered []string) (err error) {
	if c.isPersonal && !slices.Contains(offered, "OAUTHBEARER") {
		offered, err = c.Brokers.CurrentMechanisms(ctx)
		if err == nil && !slices.Contains(offered, "OAUTHBEARER") {
			return errors.New("kafka-login: person needs a listener with OAUTHBEARER in sasl.enabled.mechanisms")
		}
	}
	return err
}
