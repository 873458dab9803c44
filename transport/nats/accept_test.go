package nats

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// The linker finds the method by its name, and checks nothing else.
func TestCreateLeafNodeSignature(t *testing.T) {
	if !knownServer {
		t.Errorf("nats-server is %s now; check what depends on knownServer, and set it", server.VERSION)
	}
	dir, err := exec.Command("go", "list", "-f", "{{.Dir}}", "github.com/nats-io/nats-server/v2/server").Output()
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(filepath.Join(string(bytes.TrimSpace(dir)), "leafnode.go"))
	if err != nil {
		t.Fatal(err)
	}
	const want = "func (s *Server) createLeafNode(conn net.Conn, rURL *url.URL, remote *leafNodeCfg, ws *websocket) *client {"
	if !bytes.Contains(source, []byte(want)) {
		t.Errorf("nats-server no longer has %s; adapt accept.go", want)
	}
}

// With a version of the server that is not known, the bridge uses the port for leaf nodes.
func TestRelayedLeaf(t *testing.T) {
	l, conn := open(t)
	got := must(conn.SubscribeSync("news"))
	near, far := net.Pipe()
	defer near.Close()
	relayLeaf(l.server.Load(), far)
	go func() { _, _ = io.Copy(io.Discard, near) }()
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	hello := must(json.Marshal(map[string]any{"user": l.user, "pass": l.password, "name": "other", "server_id": "other"}))
	must(fmt.Fprintf(near, "CONNECT %s\r\nLMSG news $JS.ACK.a.b 2\r\nhi\r\n", hello))
	if m := must(got.NextMsg(20 * time.Second)); string(m.Data) != "hi" || m.Reply != "$JS.ACK.a.b" {
		t.Errorf("the client gets %+v", m)
	}
}
