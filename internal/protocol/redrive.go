package protocol

import "strings"

// RedriveSuffix ends the name of the group whose offsets record which dead letters of another group
// were redriven.
const RedriveSuffix = ".redrive"

// IsRedriveGroup reports whether a group is such a one. It has never had a member, and so has no
// protocol type. Its offsets do not expire, and it has no lag.
func IsRedriveGroup(name, protocolType string) bool {
	return protocolType == "" && strings.HasSuffix(name, RedriveSuffix)
}
