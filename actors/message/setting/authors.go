package setting

import (
	"slices"
	"strings"
)

// AuthorPrefix begins the name of a hidden group setting, which records the user who has set the
// one with the rest of the name. The broker acts with that user's rights.
const AuthorPrefix = "author.of."

// Settings of share groups that have an author, like DeadLetterTopic.
const (
	DeadLetterCopy = "errors.deadletterqueue.copy.record.enable"
	RetentionHold  = "share.retention.hold.enable"
	RecordTTL      = "share.record.ttl.ms"
)

// Authored lists the group settings that have an author. They copy or keep a topic's records, or
// can turn them into dead letters.
var Authored = []string{
	DeadLetterTopic, DeadLetterCopy, RetentionHold, RecordTTL, "share.record.ttl.from", "share.delay.max.ms",
	"share.delivery.count.limit", "share.record.lock.duration.ms", "share.record.lock.keepalive.max.ms", "share.paused",
	delayTooLong, delayUnreadable, headerFormats, retentionLetters,
}

// IsAuthor reports whether a group setting records the author of another.
func IsAuthor(name string) bool {
	of, found := strings.CutPrefix(name, AuthorPrefix)
	return found && slices.Contains(Authored, of)
}
