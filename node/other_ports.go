package node

import (
	"crypto/tls"
	"fmt"
	nethttp "net/http"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/http"
	"github.com/troupe-broker/troupe/transport/login"
	"github.com/troupe-broker/troupe/transport/nats"
)

// readOtherPorts reads how the HTTP port and the one for NATS clients are protected. Their settings
// are those of Kafka listeners with the names HTTP and NATS.
func (c *Config) readOtherPorts(l setting.Layers) error {
	ports := &c.otherPorts
	ports.http = Listener{Name: "HTTP", Protocol: l.Text("http.security.protocol"), Address: l.Text("http.listener"), passwordsOnly: true}
	ports.nats = Listener{Name: "NATS", Protocol: l.Text("nats.security.protocol"), Address: l.Text("nats.listener"), passwordsOnly: true}
	for _, p := range []*Listener{&ports.http, &ports.nats} {
		if p.Address == "" {
			continue
		}
		if err := c.secure(l, p); err != nil {
			return err
		}
	}
	if p := &ports.http; p.Address != "" && !onlyLocal(p.Address) && p.sasl == nil && access.NewPolicy(l) != nil {
		c.Notes = append(c.Notes, fmt.Sprintf("http.listener=%s checks no rights for /metrics, which names all topics and groups: "+
			"set http.security.protocol=SASL_SSL to require the right to describe the cluster", p.Address))
	}
	if l.Text("nats.leaf.listener") != "" && (ports.nats.Protocol != "PLAINTEXT" || access.NewPolicy(l) != nil) {
		return fmt.Errorf("nats.leaf.listener=%s: leaf nodes do not log in, and could do everything: leave it out, or nats.security.protocol and authorizer.class.name", l.Text("nats.leaf.listener"))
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
		s.Login = login.NewPort(port.realm(), n.currentImage, n.audit).CheckOperator(access.NewPolicy(n.config.Layers()))
	}
	return s
}

// httpClient returns who has sent a request that httpSecurity has let in.
func (n *Node) httpClient(r *nethttp.Request) access.Client {
	port := n.config.otherPorts.http
	who := access.Client{Principal: login.Anonymous, Address: access.RemoteAddress(r.RemoteAddr)}
	switch given := login.FromRequest(r); {
	case port.sasl != nil:
		who.Principal = "User:" + given.User
	case len(given.Chain) > 0:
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
