package security

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestANodeConfirmsABlockOnlyWithItsNewPrincipals(t *testing.T) {
	set := protocol.Block{Name: "ann", Principals: []string{"User:2"}}
	with := func(principals ...string) protocol.BlockReply {
		return protocol.BlockReply{Blocks: []protocol.Block{{Name: "ann", Principals: principals}}}
	}
	if hasBlock(protocol.BlockReply{}, set) || hasBlock(with("User:1"), set) {
		t.Error("a node without the principal confirms the block")
	}
	if !hasBlock(with("User:1", "User:2"), set) {
		t.Error("a node with the principal does not confirm the block")
	}
}
