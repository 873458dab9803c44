package rights

// Pending is the note of an account while it is being changed. It equals no checksum.
const Pending = "pending"

// Account has the checksums of a user's passwords, or of an entity's quotas. An empty one stands
// for an account that does not exist.
type Account struct {
	Here, Source string
	// Copied is that of the source when it was last copied; empty for an account of this cluster.
	Copied string
	// Given is the source's Copied, from the time when it was the standby of this cluster.
	Given string
	// IsProtected: it is a super user here, or has its password in the configuration.
	IsProtected bool
	// HasMoved: it belongs to a service that runs here already.
	HasMoved   bool
	IsFailback bool
}

// Decide returns whether the account is made equal to the source's, and Copied for afterwards.
func (a Account) Decide() (follows bool, copied string) {
	switch {
	case a.IsProtected:
		return false, ""
	case a.Here == a.Source:
		return false, a.Source
	case a.Copied == Pending:
	case a.HasMoved && a.Copied != "" && (a.Source == "" || a.Here != a.Copied):
		return false, a.Copied
	case a.Here != "" && (a.Here == a.Copied || a.Here == a.Given):
	case a.IsFailback && a.Source != "" && a.Source == a.Given: // changed here in the outage
		return false, a.Source
	case a.Here == "":
	case a.Copied == "" || a.Copied == a.Source:
		return false, a.Copied
	}
	return true, a.Source
}

// The values of message.AccountSeen.
const (
	SeenAtSource = "source"
	SeenOnBoth   = "both"
	SeenDeleted  = "deleted"
)

// Seen returns a user's next note. It outlasts a deletion at the source for as long as the user
// exists here, which distinguishes that user from this cluster's own.
func Seen(before string, isAtSource, isHere bool) string {
	switch {
	case isAtSource && isHere:
		return SeenOnBoth
	case isAtSource:
		return SeenAtSource
	case isHere && before != "":
		return SeenDeleted
	}
	return ""
}
