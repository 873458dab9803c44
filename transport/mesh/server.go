package mesh

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

// user is the user name of routes, and the name of the control lane's connection.
const user = "troupe"

// noPort is an invalid client port, so that there is no client listener. DontListen cannot be used:
// in v2.15.2 the routes wait for the client listener, and so does Shutdown. They do not wait for a
// client listener that fails.
const noPort = 1 << 16

// startTimeout is how long the server may take to open its listener.
const startTimeout = 10 * time.Second

// pendingBytesMax limits what the server buffers for the control lane's connection. It is far above
// the sum of all credits.
const pendingBytesMax = 1 << 30

// newServer starts the embedded server, with routes and in-process connections only.
func newServer(o *Options) (*server.Server, error) {
	opts, err := o.natsOptions()
	if err != nil {
		return nil, err
	}
	if err := checkListen(o.Listen); err != nil {
		return nil, err
	}
	return startServer(opts, o)
}

// natsOptions returns the embedded server's options.
func (o *Options) natsOptions() (*server.Options, error) {
	routes, err := o.routes()
	if err != nil {
		return nil, err
	}
	host, port, err := o.listen()
	if err != nil {
		return nil, err
	}
	return &server.Options{
		ServerName: o.serverName(),
		Port:       noPort,
		NoSigs:     true, NoLog: true, NoSystemAccount: true,
		MaxPayload: int32(o.Limits.FrameBytes[message.Control] + link.HeaderMax),
		MaxPending: pendingBytesMax,
		// After a shorter deadline, the lane of a process that was suspended would be closed for
		// good.
		WriteDeadline: math.MaxInt64 / 4,
		Routes:        routes,
		Cluster: server.ClusterOpts{
			Name: o.Cluster, Host: host, Port: port, Advertise: o.Advertise,
			Username: user, Password: password(o.Secret), TLSConfig: o.TLS,
			// Nodes that were found by gossip are retried for ever, as those in Join are. Otherwise
			// a network partition that outlasts the retries would never heal.
			ConnectRetries: math.MaxInt32,
			// A silent route is closed a little after its link breaks. Otherwise TCP would retry at
			// growing intervals, and reconnect as long after a network partition as that has
			// lasted.
			PingInterval: o.Limits.SilenceTimeout / 2, MaxPingsOut: 2,
			WriteDeadline: server.DEFAULT_FLUSH_DEADLINE,
			PoolSize:      1,
			Compression:   server.CompressionOpts{Mode: server.CompressionOff},
		},
	}, nil
}

// inProcessAuth admits the control lane's connection. There can be no other: it is a pipe in this
// process, and there is no client listener.
//
// With a password, NATS would warn at every start that it is stored in plain text. And a user that
// is not in the server's options is disconnected when those are reloaded (Mesh.ReloadTLS).
type inProcessAuth struct{ server *server.Server }

// Check implements server.Authentication.
func (d *inProcessAuth) Check(c server.ClientAuthentication) bool {
	if c.Kind() != server.CLIENT || c.GetOpts().Name != user {
		return false
	}
	c.RegisterUser(&server.User{Account: d.server.GlobalAccount()})
	return true
}

func startServer(opts *server.Options, o *Options) (*server.Server, error) {
	d := &inProcessAuth{}
	opts.CustomClientAuthentication = d
	s, err := server.NewServer(opts)
	if err != nil {
		return nil, fmt.Errorf("mesh: %w", err)
	}
	d.server = s
	s.SetLoggerV2(NewNATSLogger(o.Log), false, false, false)
	s.Start()
	for end := time.Now().Add(startTimeout); s.ClusterAddr() == nil; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			s.Shutdown()
			s.WaitForShutdown()
			return nil, fmt.Errorf("cluster listener %s: not open after %v", o.Listen, startTimeout)
		}
	}
	return s, nil
}

// checkListen reports at once an address that the server would only fail to listen on.
func checkListen(address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("cluster listener %s: %w: another process listens there, or it is no address of this machine", address, err)
	}
	return l.Close()
}

// serverName is unique for each process of a node: NATS refuses two servers with one name. It
// ends with the address of the node, which the server does not report for routes that it accepts.
func (o *Options) serverName() string {
	return fmt.Sprintf("troupe-%d-%s@%s", o.Node, o.Incarnation, cmp.Or(o.Advertise, o.Listen))
}

// addressOfRoute returns where the node at the other end of a route listens; empty if that is not
// known.
func addressOfRoute(r *server.RouteInfo) string {
	if _, address, named := strings.Cut(r.RemoteName, "@"); named && !strings.HasSuffix(address, ":0") {
		return address
	}
	if r.DidSolicit {
		return net.JoinHostPort(r.IP, strconv.Itoa(r.Port))
	}
	return ""
}

// nodeOfServer returns the node id in a server's name.
func nodeOfServer(name string) (message.NodeID, bool) {
	number, _, _ := strings.Cut(strings.TrimPrefix(name, "troupe-"), "-")
	n, err := strconv.ParseInt(number, 10, 32)
	return message.NodeID(n), err == nil && n >= 0
}

// subject is the NATS subject of a node's control lane.
func subject(cluster string, n message.NodeID) string {
	return fmt.Sprintf("troupe.%s.%d", cluster, n)
}
