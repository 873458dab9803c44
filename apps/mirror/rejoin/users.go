package rejoin

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Ended is a mirror of this cluster that copies no more.
type Ended struct {
	Name string
	// Cluster is the ID of its source.
	Cluster string
	// Options is its stored definition.
	Options string
}

// Predecessor returns the options of the mirror that a new one of a cluster succeeds: that of the
// same name, or else the last. They are zero if there is none.
func Predecessor(all []Ended, name, cluster string) protocol.MirrorDefinition {
	var found Ended
	for _, m := range all {
		if m.Cluster == cluster && found.Name != name {
			found = m
		}
	}
	return protocol.MirrorOptions(found.Options)
}

// InheritUsers adds a predecessor's options for users to a new mirror's, and returns them as flags.
// Filters are not inherited, since scripts for release 0.4.0 rely on that.
func InheritUsers(d *protocol.MirrorDefinition, earlier protocol.MirrorDefinition) (flags []string) {
	if earlier.CopyUsers && !d.CopyUsers {
		d.CopyUsers = true
		flags = append(flags, "--copy-users")
	}
	if len(d.RenameUsers) > 0 || (d.SkipACLs && !d.CopyUsers) {
		return flags
	}
	d.RenameUsers = earlier.RenameUsers
	for _, old := range slices.Sorted(maps.Keys(d.RenameUsers)) {
		flags = append(flags, "--rename-user "+old+"="+d.RenameUsers[old])
	}
	return flags
}
