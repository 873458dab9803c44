package mesh

import (
	"bytes"
	"errors"
	"strings"
	"testing"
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

func TestNoTunnelLeadsToAnUnknownNode(t *testing.T) {
	if _, err := new(Mesh).OpenTunnel(t.Context(), 3); err == nil || !strings.Contains(err.Error(), "not connected") {
		t.Errorf("got %v", err)
	}
}
