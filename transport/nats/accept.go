package nats

import (
	"fmt"
	"io"
	"net"
	"net/url"
	"reflect"
	"strconv"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
)

// knownServer is set for the version of nats-server whose internals were checked. A program that
// imports Troupe can have a newer one. The compiler then leaves out the code that depends on them.
const knownServer = server.VERSION == "2.15.4"

// acceptLeaf has the server treat a connection as one that a leaf node has made.
//
// The server's API has that only for clients (InProcessConn). Over loopback, a delivery costs a
// quarter more CPU time.
func acceptLeaf(s *server.Server, conn net.Conn) {
	if knownServer {
		createLeafNode(s, conn, nil, nil, nil)
	} else {
		relayLeaf(s, conn)
	}
}

//go:linkname createLeafNode github.com/nats-io/nats-server/v2/server.(*Server).createLeafNode
func createLeafNode(s *server.Server, conn net.Conn, remoteURL *url.URL, remote, webSocket unsafe.Pointer) unsafe.Pointer

// relayLeaf joins a connection to the server's port for leaf nodes. It closes the connection if
// that fails.
func relayLeaf(s *server.Server, conn net.Conn) {
	var socket net.Conn
	v, err := s.Varz(nil)
	if err == nil {
		socket, err = net.DialTimeout("tcp", net.JoinHostPort(v.LeafNode.Host, strconv.Itoa(v.LeafNode.Port)), startTimeout)
	}
	if err != nil {
		_ = conn.Close()
		return
	}
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // the bridge connects again
		_ = to.Close()
		_ = from.Close()
	}
	go relay(socket, conn)
	go relay(conn, socket)
}

// setClientListener has a server that has not started take its clients from l.
//
// The server's API has no option for that, and InProcessConn costs two goroutines and a copy for
// each client. A version that ignored the field would fail to start, since l has its port.
func setClientListener(s *server.Server, l net.Listener) error {
	field := reflect.ValueOf(s).Elem().FieldByName("listener")
	if !field.IsValid() || field.Type() != reflect.TypeFor[net.Listener]() {
		return fmt.Errorf("nats-server %s cannot be embedded: build this program with the version in Troupe's go.mod", server.VERSION)
	}
	*(*net.Listener)(field.Addr().UnsafePointer()) = l
	return nil
}
