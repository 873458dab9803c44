package image

import "github.com/troupe-broker/troupe/actors/message"

// WasDeleted reports whether the cluster remembers that it has deleted a user of a name.
func (i *Image) WasDeleted(user string) bool {
	return user != "" && i.Config(message.ResourceUser, user)[message.UserDeleted] != ""
}

// DeletedUsers returns the sorted names of the users that were deleted, and not created again.
func (i *Image) DeletedUsers() (names []string) {
	for name := range i.Configured(message.ResourceUser) {
		if i.WasDeleted(name) && !i.User(name).Exists {
			names = append(names, name)
		}
	}
	return names
}
