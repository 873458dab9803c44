package image

import (
	"github.com/tidwall/btree"

	"github.com/troupe-broker/troupe/actors/message"
)

// LoginVersion identifies the passwords and delegation tokens of an image.
type LoginVersion struct {
	credentials *btree.Map[string, *message.SCRAMCredential]
	tokens      *btree.Map[string, *message.DelegationToken]
}

// LoginVersion returns different versions for two images if a password or a token differs.
func (i *Image) LoginVersion() LoginVersion { return LoginVersion{i.credentials, i.tokens} }
