package nats

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The linker finds the method by its name, and checks nothing else.
func TestCreateLeafNodeSignature(t *testing.T) {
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
