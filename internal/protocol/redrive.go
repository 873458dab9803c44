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

// IsForOtherGroup reports whether a group skips a record of a topic, given the value of its
// RedrivenForHeader. The header counts only in a transaction, as a redrive writes it.
func IsForOtherGroup(address []byte, topic, group string) bool {
	recipient, isOfTopic := strings.CutPrefix(string(address), topic+"/")
	return isOfTopic && recipient != group
}
