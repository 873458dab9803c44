package image

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/sorted"
)

// LoginVersion identifies the passwords, delegation tokens and blocks of an image.
type LoginVersion struct {
	credentials sorted.Map[*message.SCRAMCredential]
	tokens      sorted.Map[*message.DelegationToken]
	blocks      blocks
}

// LoginVersion returns different versions for two images if a password, token or block differs.
func (i *Image) LoginVersion() LoginVersion { return LoginVersion{i.credentials, i.tokens, i.blocks} }

// User identifies a stored user. It outlasts a change of the password, but not a deletion.
type User struct {
	// Exists is set if the name has a password for any mechanism.
	Exists bool
	// Epoch is the value of message.UserEpoch. It is empty until the cluster has deleted a user.
	Epoch string
}

// User returns the stored user with a name.
func (i *Image) User(name string) User {
	exists := i.Credential(name, message.SCRAMSHA256) != nil || i.Credential(name, message.SCRAMSHA512) != nil
	return User{Exists: exists, Epoch: i.Config(message.ResourceUser, name)[message.UserEpoch]}
}
