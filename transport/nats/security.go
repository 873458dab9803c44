package nats

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/subject"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// Security protects the listener. The zero value lets everybody in without encryption.
type Security struct {
	// TLS is the configuration for clients; nil: connections are not encrypted.
	TLS *tls.Config
	// Login checks a client's user and password. nil: clients need none.
	Login func(user, password string, from netip.Addr) bool
	// Principal returns the principal of a client's certificate. nil: certificates do not count.
	Principal func(*x509.Certificate) (string, error)
	// Policy decides what clients may do. nil: everything.
	Policy *access.Policy
	// PrivateInboxes lets a client receive responses only on subjects that begin with _INBOX. and
	// its user name, so that no other client can read them.
	PrivateInboxes bool
}

const (
	// loginTimeout is how long a client may take to log in.
	loginTimeout = 5 * time.Second
	// rightsInterval is how often the rights of connected clients are checked.
	rightsInterval = 250 * time.Millisecond
)

// doorkeeper decides who may connect, and what a client may publish and subscribe to.
type doorkeeper struct {
	security Security
	image    func() *image.Image
	// open is closed when the bridge is connected. Requests would find nobody before.
	open chan struct{}

	mu sync.Mutex
	// sessions are the connected clients with limited rights, by their number.
	sessions map[uint64]*session
	// checked is the index of the metadata on which the sessions' rights rest. rules and streams are
	// what they depend on.
	checked int64
	rules   image.ACLVersion
	streams []rights.Stream
	// subjects are those of all streams; nil: everything may be sent to clients.
	subjects atomic.Pointer[subject.Routes[bool]]
}

// session is a client that has connected.
type session struct {
	client    server.ClientAuthentication
	user      string
	principal access.Client
	rights    *rights.Permissions
}

func newDoorkeeper(s Security, node message.NodeID, st stage.Stage) *doorkeeper {
	return &doorkeeper{security: s, open: make(chan struct{}), sessions: map[uint64]*session{}, image: func() *image.Image {
		img, _ := st.Published(message.BrokerAt(node)).(*image.Image)
		return img
	}}
}

// Check implements server.Authentication.
func (d *doorkeeper) Check(c server.ClientAuthentication) bool {
	<-d.open
	s := &session{client: c, user: c.GetOpts().Username}
	s.principal.Address = addressOf(c.RemoteAddress())
	if !d.identify(s) {
		return false
	}
	if d.security.Policy == nil {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	img := d.image()
	if img == nil {
		return false
	}
	streams := d.streams
	if img.Index != d.checked {
		streams = rights.Streams(img)
	}
	s.rights = d.rightsOf(img, streams, s.principal)
	s.register()
	d.sessions[c.GetID()] = s
	return true
}

// identify finds the client's principal. It returns false if the client must not connect.
func (d *doorkeeper) identify(s *session) bool {
	s.principal.Principal = "User:ANONYMOUS"
	if d.security.Login != nil {
		s.principal.Principal = "User:" + s.user
		return d.security.Login(s.user, s.client.GetOpts().Password, s.principal.Address)
	}
	state := s.client.GetTLSConnectionState()
	if state == nil || len(state.PeerCertificates) == 0 || d.security.Principal == nil {
		return true
	}
	name, err := d.security.Principal(state.PeerCertificates[0])
	s.principal.Principal = name
	return err == nil
}

// addressOf returns the IP address of a client.
func addressOf(remote net.Addr) netip.Addr {
	if tcp, ok := remote.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

func (d *doorkeeper) rightsOf(img *image.Image, streams []rights.Stream, c access.Client) *rights.Permissions {
	return rights.Of(img, streams, d.security.Policy, c, d.security.PrivateInboxes)
}

// register has the server enforce the client's rights. They have no server.ResponsePermission: with
// it, a client that sends itself a request may publish to whatever subject the request names for
// the response.
func (s *session) register() {
	u := &server.User{Username: s.user}
	if p := s.rights; p != nil {
		u.Permissions = &server.Permissions{
			Publish:   &server.SubjectPermission{Allow: p.Publish.Allow, Deny: p.Publish.Deny},
			Subscribe: &server.SubjectPermission{Allow: p.Subscribe.Allow, Deny: p.Subscribe.Deny},
		}
	}
	s.client.RegisterUser(u)
}

// refresh applies changed rules and streams to the connected clients. A client that loses a right
// is disconnected, because it may have subscriptions that are no longer allowed.
func (d *doorkeeper) refresh(s *server.Server) {
	if d.security.Policy == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.sessions, func(id uint64, _ *session) bool { return s.GetClient(id) == nil })
	img := d.image()
	if img == nil || img.Index == d.checked {
		return
	}
	d.checked = img.Index
	streams := rights.Streams(img)
	if d.subjects.Load() != nil && d.rules == img.ACLVersion() && slices.EqualFunc(d.streams, streams, rights.Stream.Equal) {
		return
	}
	d.rules = img.ACLVersion()
	d.streams = streams
	d.subjects.Store(subjectsOf(streams))
	all := map[access.Client]*rights.Permissions{} // many clients have the same user
	for id, one := range d.sessions {
		next, known := all[one.principal]
		if !known {
			next = d.rightsOf(img, streams, one.principal)
			all[one.principal] = next
		}
		switch {
		case !next.Includes(one.rights):
			delete(d.sessions, id)
			_ = s.DisconnectClientByID(id) // it connects again with its new rights
		case !one.rights.Includes(next):
			one.rights = next
			one.register()
		}
	}
}

func subjectsOf(streams []rights.Stream) *subject.Routes[bool] {
	all := &subject.Routes[bool]{}
	for _, one := range streams {
		for _, s := range one.Subjects {
			all.Add(s, true)
		}
	}
	return all
}

// mayReceive reports whether a response or delivery may go to a subject. A client chooses that
// subject, and could otherwise write to a stream, or send another node a request, without the right
// to.
func (d *doorkeeper) mayReceive(to string) bool {
	all := d.subjects.Load()
	return all == nil || !strings.HasPrefix(to, "$JS.") && len(all.Match(nil, to)) == 0
}
