package mesh

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestATunnelNeedsTheToken(t *testing.T) {
	own, other := bulkEndpoint{token: [16]byte{1}}, bulkEndpoint{token: [16]byte{2}}
	if isTunnel, err := own.checkHandshake(bytes.NewReader(own.handshake(tunnelMagic))); !isTunnel || err != nil {
		t.Errorf("the right token gives %v, %v", isTunnel, err)
	}
	if isTunnel, err := own.checkHandshake(bytes.NewReader(other.handshake(tunnelMagic))); isTunnel || !errors.Is(err, errHandshake) {
		t.Errorf("another token gives %v, %v", isTunnel, err)
	}
}

func TestNoTunnelLeadsToAnOlderOrUnknownNode(t *testing.T) {
	m := &Mesh{opts: Options{PeerLacks: func(node message.NodeID, _ message.Level) bool { return node == 2 }}}
	for node, want := range map[message.NodeID]string{2: "older release", 3: "not connected"} {
		if _, err := m.OpenTunnel(t.Context(), node); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("node %d gives %v", node, err)
		}
	}
}
