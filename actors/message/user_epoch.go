package message

// ResourceUser is no resource of Kafka, and clients can neither read nor alter it. It has the name
// of a stored user. The empty name stands for the next user that is created.
const ResourceUser ResourceKind = 115

// UserEpoch is the key of a ResourceUser that distinguishes a user from a deleted namesake. It is
// the metadata index of the last deletion of any user before this user was created.
const UserEpoch = "epoch"

// UserDeleted is the key of a ResourceUser that marks the name of a deleted user, whose initial
// password in a node's settings never counts again. For the empty name it counts these marks.
const UserDeleted = "deleted"

// DeletedUserNote follows the name in the error for describing a user who was deleted.
const DeletedUserNote = " (the user was deleted)"

// ConfiguredPasswordStays is the message for a deletion that leaves the user a way in.
const ConfiguredPasswordStays = "The user can still log in with the password in the nodes' sasl.jaas.config: " +
	"remove it there, and restart them."

// MarkUsersDeleted asks the controller to set UserDeleted for names that a backup has. It deletes
// no stored user. Results answers it, with one problem.
type MarkUsersDeleted struct{ Names []string }

func (m *MarkUsersDeleted) fields(c *codec) { list(c, &m.Names, (*codec).string) }
