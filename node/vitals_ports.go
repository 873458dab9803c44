package node

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/login"
)

// clusterPortName names the ports for other nodes in a report.
const clusterPortName = "CLUSTER"

// openPorts returns the ports of a node that has started.
func (n *Node) openPorts() (all []vitals.Port) {
	add := func(kind vitals.PortKind, name, address string, encrypted, login bool) {
		all = append(all, vitals.Port{Kind: kind, Name: name, Address: address, Local: onlyLocal(address), Encrypted: encrypted, Login: login})
	}
	addListener := func(kind vitals.PortKind, l Listener, address string) {
		add(kind, l.Name, address, l.tls != nil, l.authenticates())
		all[len(all)-1].Tokens = l.tokens()
		all[len(all)-1].LacksTokenKeys = l.tokens() != "" && l.sasl.Tokens().LacksKeys()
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

// rotationTime is for how long a new authority is taken for the successor of the others.
const rotationTime = 7 * 24 * time.Hour

func (t *listenerTLS) certificates(port string) []vitals.Certificate {
	t.mu.Lock()
	own, trusted, preceding, gained := t.own, t.trusted, t.preceding, t.gained
	t.mu.Unlock()
	authorities := describeAuthorities(port, trusted.source, trusted.authorities)
	reliances := t.clients.Reliances()
	for i, c := range renewal.FirstToExpire(trusted.authorities) {
		reliance := reliances.On(c)
		authorities[i].Connections = reliance.Connections
		if reliance.Connections > 0 && time.Since(gained) < rotationTime && slices.ContainsFunc(preceding, c.Equal) {
			authorities[i].Client = reliance.Client.Subject.String()
		}
	}
	return slices.Concat(describeChains(port, own.source, own.keys), authorities)
}

func (c *Credentials) authorities() []*x509.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.trusted.all
}

func (c *Credentials) certificates() []vitals.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Concat(describeChains(clusterPortName, absolutePath(c.files[0]), c.current.Certificates),
		describeAuthorities(clusterPortName, absolutePath(c.files[2]), c.trusted.all))
}

// certificateProblems returns why a start or a new connection would fail.
func (c *Config) certificateProblems() (all []vitals.CertificateProblem) {
	add := func(kind vitals.CertificateProblemKind, port, cause string) {
		if cause != "" {
			all = append(all, vitals.CertificateProblem{Kind: kind, Port: port, Cause: cause})
		}
	}
	for _, l := range c.openListeners() {
		if l.tls != nil && l.tls.listener == l.Name {
			add(vitals.UnusableFiles, l.Name, describeGuarded(&l.tls.mu, &l.tls.problem))
			add(vitals.RefusedClients, l.Name, l.tls.refusals.describe(time.Now()))
			add(vitals.RefusedClients, l.Name, l.tls.describeLostFitness())
		}
	}
	if own := c.Cluster.TLS; own != nil {
		add(vitals.UnusableFiles, clusterPortName, describeGuarded(&own.mu, &own.problem))
		all = append(all, own.trials.problems()...)
	}
	return all
}

// describeGuarded returns an error that a mutex guards as one line; empty for nil.
func describeGuarded(mu *sync.Mutex, err *error) string {
	mu.Lock()
	defer mu.Unlock()
	if *err == nil {
		return ""
	}
	return strings.ReplaceAll((*err).Error(), "\n", "; ")
}

func describeChains(port, source string, keys []tls.Certificate) (all []vitals.Certificate) {
	for _, c := range renewal.Chains(keys) {
		all = append(all, describeCertificate(port, source, c))
	}
	return all
}

func describeAuthorities(port, source string, trusted []*x509.Certificate) (all []vitals.Certificate) {
	for _, c := range renewal.FirstToExpire(trusted) {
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
	return vitals.Certificate{Port: port, Subject: subject, NotBefore: c.NotBefore, NotAfter: c.NotAfter,
		Source: source, Fingerprint: renewal.Fingerprint(c)}
}

// absolutePath returns a path that means the same in another directory. An empty one stays empty.
func absolutePath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil && path != "" {
		return absolute
	}
	return path
}
