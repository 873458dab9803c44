package node

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/keystore"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/login"
)

const (
	// clusterPortName names the ports for other nodes in a report.
	clusterPortName = "CLUSTER"
	// authoritiesMax is how many authorities of a port are reported: those that expire first. A trust
	// store may have all public ones.
	authoritiesMax = 20
)

// openPorts returns the ports of a node that has started.
func (n *Node) openPorts() (all []vitals.Port) {
	add := func(kind vitals.PortKind, name, address string, encrypted, login bool) {
		all = append(all, vitals.Port{Kind: kind, Name: name, Address: address, Local: onlyLocal(address), Encrypted: encrypted, Login: login})
	}
	addListener := func(kind vitals.PortKind, l Listener, address string) {
		add(kind, l.Name, address, l.tls != nil, l.authenticates())
		all[len(all)-1].Tokens = l.tokens()
	}
	for i, l := range n.config.Listeners {
		addListener(vitals.KafkaPort, l, n.listeners[i].Addr().String())
	}
	others := &n.config.otherPorts
	if n.http != nil {
		addListener(vitals.HTTPPort, others.http, n.http.Address())
		all[len(all)-1].ConsoleLogin = n.console != nil && n.console.logins.Any(login.Realm.Authenticates)
	}
	if n.nats != nil {
		addListener(vitals.NATSPort, others.nats, n.NATS())
		if leaf := n.config.Layers().Text("nats.leaf.listener"); leaf != "" {
			add(vitals.LeafPort, "LEAF", leaf, false, false)
		}
	}
	if n.schemaPort != nil {
		addListener(vitals.RegistryPort, others.registry, n.Registry())
	}
	if n.mesh != nil {
		add(vitals.ClusterPort, clusterPortName, n.mesh.Addr(), n.config.Cluster.TLS != nil, true)
		add(vitals.ClusterPort, clusterPortName+"_BULK", n.mesh.BulkAddr(), n.config.Cluster.TLS != nil, true)
	}
	return all
}

// certificates returns the certificates that new connections get, and the trusted authorities.
func (c *Config) certificates() (all []vitals.Certificate) {
	for _, l := range c.openListeners() {
		if l.tls != nil {
			all = append(all, l.tls.certificates(l.Name)...)
		}
	}
	if c.Cluster.TLS != nil {
		all = append(all, c.Cluster.TLS.certificates()...)
	}
	return all
}

func (t *listenerTLS) certificates(port string) []vitals.Certificate {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Concat(describeChains(port, t.keySource, t.current.Certificates), describeAuthorities(port, t.trustSource, t.authorities))
}

func (c *Credentials) certificates() []vitals.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := describeChains(clusterPortName, absolutePath(c.files[0]), c.current.Certificates)
	if trusted, err := keystore.Parse(c.content[2], keystore.Passwords{WithoutKeys: true}); err == nil {
		all = append(all, describeAuthorities(clusterPortName, absolutePath(c.files[2]), trusted.Trusted)...)
	}
	return all
}

func describeChains(port, source string, keys []tls.Certificate) (all []vitals.Certificate) {
	for _, key := range keys {
		for _, der := range key.Certificate {
			if c, err := x509.ParseCertificate(der); err == nil {
				all = append(all, describeCertificate(port, source, c))
			}
		}
	}
	return all
}

func describeAuthorities(port, source string, trusted []*x509.Certificate) (all []vitals.Certificate) {
	trusted = slices.SortedFunc(slices.Values(trusted), func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	for _, c := range trusted[:min(len(trusted), authoritiesMax)] {
		one := describeCertificate(port, source, c)
		one.Authority = true
		all = append(all, one)
	}
	return all
}

func describeCertificate(port, source string, c *x509.Certificate) vitals.Certificate {
	subject := c.Subject.String()
	if len(c.DNSNames) > 0 {
		subject = cmp.Or(subject, c.DNSNames[0])
	}
	return vitals.Certificate{Port: port, Subject: subject, NotBefore: c.NotBefore, NotAfter: c.NotAfter, Source: source}
}

// absolutePath returns a path that means the same in another directory. An empty one stays empty.
func absolutePath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil && path != "" {
		return absolute
	}
	return path
}
