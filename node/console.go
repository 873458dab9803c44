package node

import (
	"cmp"
	"net"
	nethttp "net/http"
	"slices"

	"github.com/troupe-broker/troupe/transport/http"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/login"
)

// ConsolePort is what a node offers to a console at its HTTP port: it checks logins, and opens
// connections that have a login's rights. See Config.Console.
type ConsolePort struct {
	node   *Node
	logins *login.Gateway
}

// Console is a handler for the paths that it has.
type Console = http.Console

// openConsole hands the HTTP port to the console, if there is one.
func (n *Node) openConsole() {
	if n.config.Console == nil || !n.config.Layers().Bool("console.enabled") {
		return
	}
	n.console = n.newConsolePort()
	n.http.SetConsole(n.config.Console(n.console))
}

func (n *Node) newConsolePort() *ConsolePort {
	var realms, ports []login.Realm
	for _, model := range n.config.consoleModels() {
		realms = append(realms, model.realm())
	}
	for _, port := range []Listener{n.config.otherPorts.registry, n.config.otherPorts.nats} {
		if port.Address != "" {
			ports = append(ports, port.realm())
		}
	}
	return &ConsolePort{node: n, logins: login.NewGateway(kafka.DirectListener, realms, ports, n.currentImage, n.audit)}
}

// consoleModels returns the listeners whose logins count in the console.
//
// Users of the HTTP port count only if no listener for Kafka clients has any, since a password for
// /metrics must not open what those have closed. For the same reason a listener on localhost does
// not count where only its login would let other machines in.
func (c *Config) consoleModels() []Listener {
	all := slices.Clone(c.Listeners)
	if !slices.ContainsFunc(all, Listener.authenticates) {
		all = append(all, c.otherPorts.http)
	}
	all = slices.DeleteFunc(all, func(one Listener) bool { return one.sasl == nil && !one.realm().TakesCertificates() })
	if c.consoleIsPublic() && len(c.Layers().Strings("console.hosts")) == 0 {
		return slices.DeleteFunc(all, func(one Listener) bool { return one.isLocal() && one.Name != c.otherPorts.http.Name })
	}
	return all
}

// consoleIsPublic reports whether the console has TLS, and logins with which other machines can
// reach the cluster anyway.
func (c *Config) consoleIsPublic() bool {
	port, public := c.otherPorts.http, slices.DeleteFunc(slices.Clone(c.Listeners), Listener.isLocal)
	if slices.ContainsFunc(c.Listeners, Listener.authenticates) {
		return port.tls != nil && slices.ContainsFunc(public, Listener.authenticates)
	}
	return port.tls != nil && port.authenticates() && len(public) > 0
}

func (l Listener) isLocal() bool { return onlyLocal(l.Address) }

// IsPublic reports whether browsers on other machines may log in without console.hosts.
func (p *ConsolePort) IsPublic() bool { return p.node.config.consoleIsPublic() }

// Name returns the host of http.listener.
func (p *ConsolePort) Name() string {
	host, _, _ := net.SplitHostPort(p.node.config.HTTP) // it is listened on
	return host
}

// Slots returns for how many requests at a time the console may call Hold.
func (p *ConsolePort) Slots() int { return p.node.http.ConsoleSlots() }

// Hold keeps the connection of a request open, until release is called.
func (p *ConsolePort) Hold(r *nethttp.Request) (release func()) { return p.node.http.Hold(r) }

// Unready returns why the node lets nobody in; empty if it does. A node that has lost its majority
// continues.
func (p *ConsolePort) Unready() string {
	switch n := p.node; {
	case n.closing.Load():
		return "stopping"
	case !n.started.Load():
		return cmp.Or(n.http.Readiness().Unready, "starting")
	}
	return ""
}

// consoleURL returns the address at which a browser on this machine finds the console.
func (n *Node) consoleURL() string {
	scheme := "http://"
	if n.config.otherPorts.http.tls != nil {
		scheme = "https://"
	}
	return scheme + reachableAddress(n.config.HTTP, n.http.Address(), "localhost")
}

// reachableAddress returns the host of a setting with the port that is listened on. The host
// fallback stands for all addresses of the machine.
func reachableAddress(configured, listened, fallback string) string {
	host, _, _ := net.SplitHostPort(configured) // it is listened on
	_, port, _ := net.SplitHostPort(listened)
	if unspecified(host) {
		host = fallback
	}
	return net.JoinHostPort(host, port)
}
