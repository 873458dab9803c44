package protocol

import (
	"maps"
	"slices"
	"strings"
)

// Group settings that decide how a queue reads its jobs.
const (
	QueueDelayMax         = "share.delay.max.ms"
	QueueDelayTooLong     = "share.delay.too.long"
	QueueDelayUnreadable  = "share.delay.unreadable"
	QueueHeaderFormats    = "share.header.formats"
	QueuePriorityOutside  = "share.priority.out.of.range"
	QueueRetentionLetters = "share.retention.letters.enable"
)

// QueueRules04 returns the values that a migration stores for a queue of release 0.4.0.
func QueueRules04() map[string]string {
	return map[string]string{
		QueueDelayMax:         "0",
		QueueDelayTooLong:     "shorten",
		QueueDelayUnreadable:  "ignore",
		QueueHeaderFormats:    "basic",
		QueuePriorityOutside:  "ignore",
		QueueRetentionLetters: "false",
	}
}

// SettingsText lists settings with their values for a message.
func SettingsText(settings map[string]string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		all = append(all, name+"="+settings[name])
	}
	return strings.Join(all, ", ")
}

// IsQueueRule04 reports whether a migration may have stored a setting. The queue's owner then does
// not know of it, so a request or a file that replaces all settings must not remove it.
func IsQueueRule04(name, value string) bool {
	rule, ok := QueueRules04()[name]
	return ok && rule == value
}
