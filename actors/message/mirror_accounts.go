package message

// ResourceAccount is no resource of Kafka, and clients cannot alter it. It has what mirrors know
// about a user or a quota of another cluster, and outlives them. Its name is that cluster's id, a
// space, and the account's key.
const ResourceAccount ResourceKind = 110

// The keys of a ResourceAccount.
const (
	// AccountCopied has the checksum of the source's account when it was last copied.
	AccountCopied = "copied"
	// AccountSeen has whether only the source, or both clusters, have had the user.
	AccountSeen = "seen"
)

// NoteAccounts asks the controller to change a key of resources of the kind ResourceAccount.
// Results answers it, with one problem.
type NoteAccounts struct {
	// Mirror is the name of the one whose source has the accounts.
	Mirror string
	Key    string
	// Accounts has the new values by the accounts' keys. Nil removes one.
	Accounts []ConfigEntry
}

func (m *NoteAccounts) fields(c *codec) {
	c.string(&m.Mirror)
	c.string(&m.Key)
	list(c, &m.Accounts, configEntryFields)
}
