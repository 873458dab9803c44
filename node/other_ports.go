package node

import (
	"crypto/tls"
	"fmt"
	nethttp "net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/http"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
	"github.com/troupe-broker/troupe/transport/login"
	"github.com/troupe-broker/troupe/transport/nats"
)

// readOtherPorts reads how the ports for operators, NATS clients and schemas are protected. A port
// without a protocol of its own shares the certificates and the users of a listener for Kafka
// clients, so that adding the port opens nothing that was closed.
func (c *Config) readOtherPorts(l setting.Layers) error {
	if err := c.readHTTPPort(l); err != nil {
		return err
	}
	if err := c.readNATSPort(l); err != nil {
		return err
	}
	c.noteOpenListeners()
	return c.readRegistryPort(l)
}

// readHTTPPort follows a listener only if that has logins and other machines reach the port. It
// serves no records, and its console has a login of its own.
func (c *Config) readHTTPPort(l setting.Layers) error {
	port := &c.otherPorts.http
	*port = Listener{Name: "HTTP", Protocol: l.Text("http.security.protocol"), Address: l.Text("http.listener"),
		passwordsOnly: true}
	if port.Address == "" {
		return nil
	}
	model := strictestListener(c.Listeners)
	if port.isLocal() || !model.authenticates() {
		model = Listener{Protocol: "PLAINTEXT"}
	}
	if err := c.securePort(l, port, model); err != nil {
		return err
	}
	if !port.isLocal() && port.sasl == nil && access.NewPolicy(l) != nil {
		c.note("http.listener=%s checks no rights for /metrics, which names all topics and groups: "+
			"set http.security.protocol=SASL_SSL to require the right to describe the cluster", port.Address)
	}
	return nil
}

func (c *Config) readNATSPort(l setting.Layers) error {
	port := &c.otherPorts.nats
	*port = Listener{Name: "NATS", Protocol: l.Text("nats.security.protocol"), Address: l.Text("nats.listener"),
		passwordsOnly: true}
	if port.Address == "" {
		return nil
	}
	model, isUsable := natsModel(c.Listeners)
	if port.Protocol == "" && !isUsable {
		return fmt.Errorf("nats.listener=%s: %s needs an OAuth token, which NATS clients cannot send: "+
			"set nats.security.protocol=SASL_SSL and listener.name.nats.sasl.enabled.mechanisms=SCRAM-SHA-512, "+
			"or nats.security.protocol=PLAINTEXT for a port without logins", port.Address, model.Name)
	}
	if err := c.securePort(l, port, model); err != nil {
		return err
	}
	leaf := l.Text("nats.leaf.listener")
	if leaf != "" && (port.Protocol != "PLAINTEXT" || access.NewPolicy(l) != nil) {
		return fmt.Errorf("nats.leaf.listener=%s: leaf nodes do not log in, and could do everything: "+
			"leave it out, or set nats.security.protocol=PLAINTEXT and leave out authorizer.class.name", leaf)
	}
	return nil
}

// strictestListener returns the first listener that authenticates and encrypts, or else the first
// that authenticates, or else the first.
func strictestListener(all []Listener) Listener {
	i := slices.IndexFunc(all, func(l Listener) bool { return l.authenticates() && l.tls != nil })
	if i < 0 {
		i = slices.IndexFunc(all, Listener.authenticates)
	}
	return all[max(i, 0)]
}

// natsModel returns the strictest listener whose login NATS clients can have, without its tokens.
// If every login needs a token, it returns the strictest listener and false.
func natsModel(all []Listener) (model Listener, isUsable bool) {
	strictest := strictestListener(all)
	usable := slices.DeleteFunc(slices.Clone(all), func(l Listener) bool {
		return l.sasl != nil && !l.sasl.TakesPasswords()
	})
	if strictest.authenticates() && !slices.ContainsFunc(usable, Listener.authenticates) {
		return strictest, false
	}
	model = strictestListener(usable)
	if model.sasl != nil {
		passwords := *model.sasl
		passwords.Mechanisms = slices.DeleteFunc(slices.Clone(passwords.Mechanisms), func(m auth.Mechanism) bool {
			return m.Name == "OAUTHBEARER"
		})
		model.sasl = &passwords
	}
	return model, true
}

// securePort gives a port the settings of a Kafka listener with its name if it has a protocol, and
// otherwise the protections of a model.
func (c *Config) securePort(l setting.Layers, port *Listener, model Listener) error {
	if port.Protocol != "" {
		return c.secure(l, port)
	}
	port.Protocol = model.Protocol
	port.sasl = model.sasl
	port.tls = model.tls
	isNamesake := slices.ContainsFunc(c.Listeners, func(other Listener) bool { return other.Name == port.Name })
	if isNamesake || (port.passwordsOnly && model.Protocol == "PLAINTEXT") {
		return nil // see checkListenerSetting
	}
	for _, name := range c.Values.Names() {
		if strings.EqualFold(setting.ParseListenerSetting(name).Listener, port.Name) {
			return fmt.Errorf("%s would have no effect: set %s.security.protocol, too", name, strings.ToLower(port.Name))
		}
	}
	return nil
}

// portSecurity returns how the connections of a port that speaks HTTP are protected.
func (n *Node) portSecurity(port Listener) http.Security {
	s := http.Security{TLS: port.tls.serverConfig(), Audit: n.audit}
	if port.tls != nil {
		s.Watch = port.tls.clients.Watcher(n.log, port.Name, port.tls.sessionMax)
	}
	return s
}

func (n *Node) httpSecurity() http.Security {
	port := n.config.otherPorts.http
	s := n.portSecurity(port)
	s.Connections = httpConnectionsMax()
	if port.sasl != nil {
		logins, policy := login.NewPort(port.realm(), n.currentImage, n.audit), access.NewPolicy(n.config.Layers())
		s.Login = func(r *nethttp.Request) (access.Client, error) { return logins.LogInOperator(policy, r) }
	} else if port.tls != nil {
		s.RefuseBlocked = func(r *nethttp.Request) error {
			who := audit.Client{Listener: port.Name, Principal: n.httpClient(r).Principal, Remote: r.RemoteAddr}
			return n.audit.RefuseBlocked(n.currentImage(), who)
		}
	}
	return s
}

// httpClient returns who has sent a request that httpSecurity has let in.
func (n *Node) httpClient(r *nethttp.Request) access.Client {
	if who, hasLogin := http.OperatorOf(r); hasLogin {
		return who
	}
	port := n.config.otherPorts.http
	who := access.Client{Principal: login.Anonymous, Address: access.RemoteAddress(r.RemoteAddr)}
	if given := login.FromRequest(r); len(given.Chain) > 0 {
		if principal, err := port.tls.principal(given.Chain[0]); err == nil {
			who.Principal = principal
		}
	}
	return who
}

func (n *Node) natsSecurity() (s nats.Security) {
	port, l := n.config.otherPorts.nats, n.config.Layers()
	s.TLS = port.tls.serverConfig()
	s.Audit = n.audit
	s.Traffic = n.usage.Traffic
	s.Policy = access.NewPolicy(l)
	s.PrivateInboxes = l.Bool("nats.private.inboxes")
	if port.sasl != nil {
		s.Login = login.NewPort(port.realm(), n.currentImage, n.audit).CheckPassword
		s.SessionMax = port.realm().Lifetime()
	}
	if port.tls != nil {
		s.Principal = port.tls.principal
		s.Watch = port.tls.clients.Watcher(n.log, port.Name, port.tls.sessionMax)
	}
	return s
}

// serverConfig returns the configuration of a port that stays open while the files change; nil if
// it is not encrypted.
func (t *listenerTLS) serverConfig() *tls.Config {
	if t == nil {
		return nil
	}
	server := t.Config().Clone()
	server.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return t.Config(), nil }
	return server
}
