package image

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/sorted"
)

// LoginVersion identifies the passwords and delegation tokens of an image.
type LoginVersion struct {
	credentials sorted.Map[*message.SCRAMCredential]
	tokens      sorted.Map[*message.DelegationToken]
}

// LoginVersion returns different versions for two images if a password or a token differs.
func (i *Image) LoginVersion() LoginVersion { return LoginVersion{i.credentials, i.tokens} }
