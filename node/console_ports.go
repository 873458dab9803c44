package node

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	nethttp "net/http"
	"net/netip"
	"strconv"

	"github.com/troupe-broker/troupe/transport/login"
	"github.com/troupe-broker/troupe/transport/nats/rights"
	"github.com/troupe-broker/troupe/transport/registry"
)

// PortAddress describes a port for a command that is to reach it as the console's user.
type PortAddress struct {
	// Address is a "host:port"; empty if the port is switched off.
	Address string
	HasTLS  bool
	// Mechanisms are those of SASL.
	Mechanisms []string
}

// Ports returns the ports for Kafka clients, for schemas and for NATS clients.
func (l *ConsoleLogin) Ports() (kafka, schemas, nats PortAddress) {
	n, i := l.node, l.node.listenerIndex(l.proven.Realm)
	own := n.config.Listeners[i]
	host, port, _ := net.SplitHostPort(reachableAddress(own.Address, n.listeners[i].Addr().String(), "localhost"))
	host = cmp.Or(own.Advertised.Host, host)
	if own.Advertised.Port != 0 {
		port = strconv.Itoa(int(own.Advertised.Port))
	}
	kafka = own.describe(net.JoinHostPort(host, port))
	if one := n.config.otherPorts.registry; n.schemaPort != nil {
		schemas = one.describe(reachableAddress(one.Address, n.Registry(), host))
	}
	if one := n.config.otherPorts.nats; n.nats != nil {
		nats = one.describe(reachableAddress(one.Address, n.NATS(), host))
	}
	return kafka, schemas, nats
}

func (l Listener) describe(address string) PortAddress {
	p := PortAddress{Address: address, HasTLS: l.tls != nil}
	if l.sasl != nil {
		for _, m := range l.sasl.Mechanisms {
			p.Mechanisms = append(p.Mechanisms, m.Name)
		}
	}
	return p
}

// ClosedPortError is the error for a user whom the registry's port or that for NATS clients would
// not let in.
type ClosedPortError struct {
	// Needs names what the user lacks, as the object of "needs".
	Needs string
}

// Error implements error.
func (e *ClosedPortError) Error() string { return "the port needs " + e.Needs }

// checkPort refuses a user at a remote address whom a port would not let in. As with the listeners
// in consoleModels, only console.hosts opens a port on localhost to other machines.
func (l *ConsoleLogin) checkPort(port Listener, remote netip.AddrPort) error {
	switch c := l.node.config; {
	case l.proven.Lacks[port.Name] != "":
		return &ClosedPortError{l.proven.Lacks[port.Name]}
	case port.isLocal() && !remote.Addr().IsLoopback() && c.consoleIsPublic() && len(c.Layers().Strings("console.hosts")) == 0:
		return &ClosedPortError{"a browser at localhost, since it listens only there. The setting console.hosts opens it to others"}
	case !l.IsValid():
		return login.ErrEnded
	}
	return nil
}

// DialNATS returns a connection to the port for NATS clients, with the user's rights at a remote
// address. There must be such a port. The caller closes it when the login is no longer valid.
func (l *ConsoleLogin) DialNATS(remote netip.AddrPort) (net.Conn, error) {
	if err := l.checkPort(l.node.config.otherPorts.nats, remote); err != nil {
		return nil, err
	}
	// The connection would lose the denies of the groups.
	if img := l.node.currentImage(); img == nil || l.proven.Groups.AreNeeded(img) {
		return nil, &ClosedPortError{"a login without groups, since NATS clients have none"}
	}
	return l.node.nats.DialDirect(l.Principal, remote), nil
}

// InboxPrefix returns the subject below which the user may receive responses.
func (l *ConsoleLogin) InboxPrefix() string { return rights.OwnInbox(l.Principal) }

// Registry returns a transport to the schema registry, with the user's rights at a remote address.
// There must be a registry.
func (l *ConsoleLogin) Registry(remote netip.AddrPort) (nethttp.RoundTripper, error) {
	return directRegistry{l, remote}, l.checkPort(l.node.config.otherPorts.registry, remote)
}

// directRegistry passes requests to the registry's port without a socket.
type directRegistry struct {
	login  *ConsoleLogin
	remote netip.AddrPort
}

// directLoginKey is the key of the *ConsoleLogin in the context of such a request.
type directLoginKey struct{}

// RoundTrip implements http.RoundTripper.
func (d directRegistry) RoundTrip(q *nethttp.Request) (response *nethttp.Response, err error) {
	r := q.Clone(context.WithValue(q.Context(), directLoginKey{}, d.login))
	r.RemoteAddr = d.remote.String()
	r.Host = "localhost"
	r.RequestURI = r.URL.RequestURI()
	if r.Body == nil {
		r.Body = nethttp.NoBody
	}
	defer r.Body.Close()
	defer func() { // as net/http does for a handler that aborts its response
		if cause := recover(); cause != nil {
			response, err = nil, fmt.Errorf("the response was aborted: %v", cause)
		}
	}()
	w := &directResponse{header: nethttp.Header{}}
	d.login.node.schemaPort.port.ServeHTTP(w, r)
	return &nethttp.Response{StatusCode: cmp.Or(w.status, nethttp.StatusOK), Header: w.header, Body: io.NopCloser(&w.body), Request: q}, nil
}

// directResponse keeps a response in memory.
type directResponse struct {
	header nethttp.Header
	status int
	body   bytes.Buffer
}

// Header implements http.ResponseWriter.
func (w *directResponse) Header() nethttp.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *directResponse) WriteHeader(status int) { w.status = cmp.Or(w.status, status) }

// Write implements http.ResponseWriter.
func (w *directResponse) Write(b []byte) (int, error) { return w.body.Write(b) }

// withDirect returns the options with which the registry's port also admits directRegistry.
func withDirect(o registry.PortOptions) registry.PortOptions {
	logIn, hold := o.Login, o.Hold
	o.Login = func(r *nethttp.Request, admit func() error) (*login.Login, error) {
		l, isDirect := r.Context().Value(directLoginKey{}).(*ConsoleLogin)
		switch {
		case !isDirect:
			return logIn(r, admit)
		case !l.IsValid():
			return nil, login.ErrEnded
		}
		return &l.proven, nil
	}
	o.Hold = func(r *nethttp.Request) func() {
		if r.Context().Value(directLoginKey{}) != nil {
			return func() {}
		}
		return hold(r)
	}
	return o
}
