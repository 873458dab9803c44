package nats

import (
	"net"
	"net/url"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
)

// acceptLeaf has the server treat a connection as one that a leaf node has made.
//
// The server's API has that only for clients (InProcessConn). Over loopback, a delivery costs a
// quarter more CPU time. TestCreateLeafNodeSignature fails if another version of the server changes
// the method.
func acceptLeaf(s *server.Server, conn net.Conn) { createLeafNode(s, conn, nil, nil, nil) }

//go:linkname createLeafNode github.com/nats-io/nats-server/v2/server.(*Server).createLeafNode
func createLeafNode(s *server.Server, conn net.Conn, remoteURL *url.URL, remote, webSocket unsafe.Pointer) unsafe.Pointer
