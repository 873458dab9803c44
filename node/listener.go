package node

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
	"github.com/troupe-broker/troupe/transport/login"
)

// Listener is an address to listen on, and the one that clients are given for it.
type Listener struct {
	// Name is like "PLAINTEXT" or "INTERNAL".
	Name string
	// Protocol is PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
	Protocol string
	// Address is a "host:port". An empty host is every address, port 0 is a free one.
	Address string
	// Advertised is what clients connect to. An empty host, or port 0, stands for what the client
	// used.
	Advertised message.Endpoint

	// passwordsOnly is set if clients send their passwords as they are, over HTTP and NATS.
	passwordsOnly bool
	// sasl is how clients authenticate; nil if they need not.
	sasl *auth.Settings
	// keys check the tokens of OAUTHBEARER; nil if there are none.
	keys *tokenKeys
	// tls is nil if connections are not encrypted.
	tls *listenerTLS
}

// authenticates reports whether every client needs a login or a certificate.
func (l Listener) authenticates() bool { return l.realm().Authenticates() }

// realm returns what the listener asks its clients to prove.
func (l Listener) realm() login.Realm {
	r := login.Realm{Name: l.Name, SASL: l.sasl}
	if l.tls != nil {
		r.ClientAuth = l.tls.options.ClientAuth
		r.Trust = &l.tls.clients
		r.Principal = l.tls.principal
	}
	return r
}

// listenerAddress is one element of listeners or advertised.listeners.
type listenerAddress struct {
	name, host string
	port       int32
}

// readListeners combines listeners, advertised.listeners and listener.security.protocol.map.
// Listeners of Kafka's controllers are left out, because controllers have none of their own here.
func (c *Config) readListeners(l setting.Layers) error {
	listen, err := parseListeners("listeners", l.Strings("listeners"))
	if err != nil {
		return err
	}
	advertise, err := parseListeners("advertised.listeners", l.Strings("advertised.listeners"))
	if err != nil {
		return err
	}
	protocols, err := parseProtocolMap(l.Text("listener.security.protocol.map"))
	if err != nil {
		return err
	}
	controllers := l.Strings("controller.listener.names")
	for _, p := range listen {
		if slices.Contains(controllers, p.name) {
			continue // see adoptQuorum
		}
		one, err := p.listener(protocols, advertise)
		if err == nil {
			err = c.secure(l, &one)
		}
		if err != nil {
			return err
		}
		c.Listeners = append(c.Listeners, one)
	}
	if len(c.Listeners) == 0 {
		return fmt.Errorf("listeners=%s: there is none for clients: name one, as in PLAINTEXT://:9092", l.Text("listeners"))
	}
	return c.refuseUnknownAdvertised(advertise, controllers)
}

// noteOpenListeners adds a note if other machines can use the broker without authentication.
func (c *Config) noteOpenListeners() {
	var open []string
	all := slices.Clone(c.Listeners)
	if c.otherPorts.nats.Address != "" {
		all = append(all, c.otherPorts.nats)
	}
	for _, l := range all {
		if !l.authenticates() && !onlyLocal(l.Address) {
			open = append(open, l.Name+"://"+l.Address)
		}
	}
	if len(open) > 0 {
		c.note("%s: everybody who reaches this address can read, write and delete all data: use a listener with SASL_SSL, or listen on localhost", strings.Join(open, ", "))
	}
}

// onlyLocal reports whether an address is reachable only from this machine.
func onlyLocal(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return isLoopback(host)
}

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// secure reads how a listener encrypts connections and authenticates clients.
func (c *Config) secure(l setting.Layers, one *Listener) (err error) {
	if strings.HasSuffix(one.Protocol, "SSL") {
		one.tls, err = c.readTLS(l, one.Name, one.Protocol, one.Advertised.Host)
	}
	if err == nil && strings.HasPrefix(one.Protocol, "SASL") {
		err = c.readSASL(l, one)
	}
	return err
}

// noteControllerListeners adds a note for each listener that is opened neither for clients nor for
// other nodes.
func (c *Config) noteControllerListeners(l setting.Layers) {
	controllers := l.Strings("controller.listener.names")
	// They were already checked by readListeners.
	listen, _ := parseListeners("listeners", l.Strings("listeners"))
	for _, p := range listen {
		if slices.Contains(controllers, p.name) {
			c.Notes = append(c.Notes, fmt.Sprintf("the listener %s is for Kafka's controllers and is not opened", p.name))
		}
	}
}

// refuseUnknownAdvertised refuses advertised listeners that are not in listeners.
func (c *Config) refuseUnknownAdvertised(advertise []listenerAddress, controllers []string) error {
	for _, a := range advertise {
		known := func(l Listener) bool { return l.Name == a.name }
		if !slices.ContainsFunc(c.Listeners, known) && !slices.Contains(controllers, a.name) {
			return fmt.Errorf("advertised.listeners names %s, which is not in listeners: add it there or take it out", a.name)
		}
	}
	return nil
}

func (p listenerAddress) listener(protocols map[string]string, advertise []listenerAddress) (Listener, error) {
	protocol, ok := protocols[p.name]
	if !ok {
		return Listener{}, fmt.Errorf("listeners names %s, and listener.security.protocol.map does not say what it speaks: add %s:PLAINTEXT there", p.name, p.name)
	}
	l := Listener{Name: p.name, Protocol: protocol, Address: net.JoinHostPort(p.host, strconv.Itoa(int(p.port)))}
	l.Advertised = message.Endpoint{Listener: p.name, Protocol: protocol}
	if strings.HasSuffix(protocol, "SSL") && net.ParseIP(p.host) == nil {
		l.Advertised.Host = p.host // certificates are for the name, not for its address
	}
	if i := slices.IndexFunc(advertise, func(a listenerAddress) bool { return a.name == p.name }); i >= 0 {
		if advertise[i].host == "0.0.0.0" || advertise[i].host == "::" {
			return l, fmt.Errorf("advertised.listeners: clients cannot connect to %s: name an address, or leave advertised.listeners out", advertise[i].host)
		}
		l.Advertised.Host = advertise[i].host
		l.Advertised.Port = advertise[i].port
	}
	return l, nil
}

// parseListeners parses NAME://HOST:PORT. A duplicate name is refused; a duplicate address is
// refused by the operating system.
func parseListeners(setting string, elements []string) ([]listenerAddress, error) {
	var all []listenerAddress
	for _, e := range elements {
		name, address, ok := strings.Cut(e, "://")
		host, port, err := net.SplitHostPort(address)
		number, wrong := strconv.ParseUint(port, 10, 16)
		if !ok || name == "" || err != nil || wrong != nil {
			return nil, fmt.Errorf("%s: %q is not like NAME://HOST:PORT, as in PLAINTEXT://localhost:9092", setting, e)
		}
		name = strings.ToUpper(name)
		if slices.ContainsFunc(all, func(p listenerAddress) bool { return p.name == name }) {
			return nil, fmt.Errorf("%s names %s twice: give each listener its own name", setting, name)
		}
		all = append(all, listenerAddress{name, host, int32(number)})
	}
	return all, nil
}

// parseProtocolMap parses NAME:PROTOCOL.
func parseProtocolMap(value string) (map[string]string, error) {
	all := map[string]string{}
	for _, e := range setting.Elements(value) {
		name, protocol, ok := strings.Cut(e, ":")
		name, protocol = strings.ToUpper(strings.TrimSpace(name)), strings.ToUpper(strings.TrimSpace(protocol))
		if !ok || !slices.Contains(setting.SecurityProtocols, protocol) {
			return nil, fmt.Errorf("listener.security.protocol.map: %q is not like NAME:PROTOCOL with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", e)
		}
		if before := all[name]; before != "" && before != protocol {
			return nil, fmt.Errorf("listener.security.protocol.map gives %s both %s and %s: leave one out", name, before, protocol)
		}
		all[name] = protocol
	}
	for _, protocol := range setting.SecurityProtocols {
		all[protocol] = cmp.Or(all[protocol], protocol)
	}
	return all, nil
}
