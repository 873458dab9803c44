package mesh

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

// Options configure a mesh.
type Options struct {
	Node message.NodeID
	// Incarnation identifies this process. It must never have been used before.
	Incarnation message.TopicID
	// Cluster is the cluster's id. Nodes of different clusters never connect.
	Cluster string
	// Listen is where other nodes connect: "host:port", with port 0 for a free one and no host for
	// all addresses.
	Listen string
	// Advertise is the address that other nodes use, if it differs from Listen.
	Advertise string
	// Bulk is the bulk lane's listener. Other nodes learn its address over the control lane.
	Bulk BulkOptions
	// Join lists addresses of other nodes. One that answers is enough; it knows the others. The
	// list may contain this node.
	Join []string
	// Secret is shared by the nodes of the cluster. Without TLS it is sent in plain text.
	Secret string
	// TLS authenticates both ends of each connection between nodes, and serves as server and as
	// client configuration; nil: plain TCP.
	TLS *tls.Config
	// EncryptBulk encrypts the bulk streams and tunnels that this node opens, if TLS is nil. Their
	// keys are derived from Secret. The control lane stays plain.
	EncryptBulk bool
	// Log gets links that come up and break, and invalid frames; nil: they are dropped. NATS's own
	// notices are logged at the debug level.
	Log *slog.Logger
	// Receive gets the envelopes from other nodes, on one goroutine for the control lane and one
	// per peer for the bulk lane. It must not block for long, because nothing else is received
	// there meanwhile.
	Receive func(stage.Envelope)
	// PeerDown reports that a node was lost. Envelopes to it and from it may be lost, too. No
	// envelope of the next session is received or sent until PeerDown returns.
	PeerDown func(message.NodeID)
	// PeerStops reports whether a node is in a controlled shutdown, so that the end of its link is
	// no reason for a warning; nil: none is.
	PeerStops func(message.NodeID) bool
	// Tunnel gets each connection that another node makes with OpenTunnel, and closes it sooner or
	// later; nil: the mesh closes it.
	Tunnel func(net.Conn)
	// Limits are those of each link. Zero values select the defaults.
	Limits Limits
}

// BulkOptions configure the bulk lane's listener.
type BulkOptions struct {
	// Listen is "host:port", with port 0 for a free one; empty: a free port at the host of
	// Options.Listen.
	Listen string
	// Advertise is the "host:port" that other nodes use; empty: the host by which they reach
	// Options.Listen, and the port that is listened on.
	Advertise string
}

// Limits are the limits of a link. The defaults are:
//
//	                  control lane  bulk lane
//	frame             63 KiB        1 MiB + 64 KiB
//	in transit        1 MiB         8 MiB, and up to WindowMax over a distance
//	waiting to send   16 MiB        128 MiB
//
// A message may be as large as a batch that a topic accepts (2 GiB). Heartbeats are sent every 500
// ms, and a lane may be silent for 2 s. With its headers, a frame of the control lane fits the 64
// KiB that the NATS server reads at once, and one of the bulk lane holds what a follower fetches at
// once.
type Limits = link.Limits

var defaultLimits = Limits{
	FrameBytes: [link.Lanes]int{63 << 10, 1<<20 + 64<<10}, MessageBytes: math.MaxInt32,
	Window: [link.Lanes]int{1 << 20, 8 << 20}, Queue: [link.Lanes]int{16 << 20, 128 << 20},
	HeartbeatInterval: 500 * time.Millisecond, SilenceTimeout: 2 * time.Second,
	GetBuffer: bufpool.Get, PutBuffer: bufpool.Put,
}

func withDefaults(l Limits) Limits {
	or := func(n *int, otherwise int) {
		if *n <= 0 {
			*n = otherwise
		}
	}
	or(&l.MessageBytes, defaultLimits.MessageBytes)
	for i := range l.Window {
		or(&l.FrameBytes[i], defaultLimits.FrameBytes[i])
		or(&l.Window[i], defaultLimits.Window[i])
		or(&l.Queue[i], defaultLimits.Queue[i])
	}
	if l.HeartbeatInterval <= 0 {
		l.HeartbeatInterval = defaultLimits.HeartbeatInterval
	}
	if l.SilenceTimeout <= 0 {
		l.SilenceTimeout = defaultLimits.SilenceTimeout
	}
	if l.GetBuffer == nil {
		l.GetBuffer = defaultLimits.GetBuffer
		l.PutBuffer = defaultLimits.PutBuffer
	}
	return l
}

// clusterID matches what can be a token of a subject. Kafka's cluster ids are base64 of 16 bytes.
var clusterID = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// check refuses invalid options with an error that names the remedy.
func (o *Options) check() error {
	switch {
	case o.Node < 0:
		return fmt.Errorf("node id %d is negative", o.Node)
	case o.Incarnation.IsZero():
		return errors.New("a mesh needs an incarnation that was never used before")
	case !clusterID.MatchString(o.Cluster):
		return fmt.Errorf("cluster id %q: write up to 64 letters, digits, - or _", o.Cluster)
	case o.Secret == "":
		return errors.New("a mesh needs a secret, the same on every node: otherwise anybody who reaches its port could act as a broker")
	case o.Receive == nil || o.PeerDown == nil:
		return errors.New("a mesh needs Receive and PeerDown")
	}
	return nil
}

// routes returns the addresses in Join in NATS's form.
func (o *Options) routes() ([]*url.URL, error) {
	var routes []*url.URL
	for _, address := range o.Join {
		if _, _, err := net.SplitHostPort(address); err != nil {
			return nil, fmt.Errorf("join %q: %w: write HOST:PORT of another node's cluster listener", address, err)
		}
		routes = append(routes, o.routeTo(address))
	}
	return routes, nil
}

func (o *Options) routeTo(address string) *url.URL {
	return &url.URL{Scheme: "nats-route", User: url.UserPassword(user, password(o.Secret)), Host: address}
}

// listen returns the host and port of Listen. NATS wants port -1 for a free one.
func (o *Options) listen() (host string, port int, err error) {
	host, number, err := net.SplitHostPort(o.Listen)
	if err == nil {
		port, err = strconv.Atoi(number)
	}
	if err != nil {
		return "", 0, fmt.Errorf("cluster listener %q: %w: write HOST:PORT with an address of this machine", o.Listen, err)
	}
	if port == 0 {
		port = -1
	}
	return host, port, nil
}
