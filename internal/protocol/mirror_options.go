package protocol

import "encoding/json"

// MirrorOptions returns what a failback inherits of a stored MirrorDefinition. That is no address
// and no credential. The number of replicas depends on the cluster, so it is left out too.
func MirrorOptions(stored string) MirrorDefinition {
	var d MirrorDefinition
	_ = json.Unmarshal([]byte(stored), &d) // an unreadable mirror has copied nothing
	return MirrorDefinition{Topics: d.Topics, ExcludeTopics: d.ExcludeTopics, Groups: d.Groups,
		ExcludeGroups: d.ExcludeGroups, SkipACLs: d.SkipACLs, BytesPerSecond: d.BytesPerSecond,
		CopyUsers: d.CopyUsers, RenameUsers: d.RenameUsers}
}
