package image

import "github.com/troupe-broker/troupe/actors/message"

// WasDeleted reports whether the cluster remembers that it has deleted a user of a name.
func (i *Image) WasDeleted(user string) bool {
	return user != "" && i.Config(message.ResourceUser, user)[message.UserDeleted] != ""
}
